"""The command `museum`: shows bugs of real systems, adds them to our code, and has the simulator find them."""

import os
from pathlib import Path
from typing import Annotated, Any

import typer

from tfraft.cli.commands.simulate import above_0
from tfraft.cli.commands.verbs import AsJson
from tfraft.errors import SettingError

_EPILOG = """
\b
Examples:
  tf-raft museum                                     the bugs, by chapter
  tf-raft museum show any-log-is-good-enough         the explanation, and the system that had it
  tf-raft museum run any-log-is-good-enough          find it with random seeds, and print the shortest run
  tf-raft museum run any-log-is-good-enough --script     run its script, which always shows it
  tf-raft museum run any-log-is-good-enough --script --trace bug.trace     write each step, for tf-raft replay
  tf-raft museum run --all                           find all bugs: the number of seeds, and what breaks

\b
A bug is active only during the search, and only in this process. Each failed run is repeated with the correct code,
which must not fail.

\b
Exit codes:
  0 found    2 wrong arguments    6 a bug was not found, or the correct code fails
"""


def add_museum(app: typer.Typer) -> None:
    """Add the command to `app`."""
    app.command(name="museum", epilog=_EPILOG)(museum_command)


def _option(name: str, metavar: str | None, help_: str) -> Any:
    """An option that can also be set by an environment variable."""
    return typer.Option(name, metavar=metavar, envvar=f"TFRAFT_MUSEUM_{name.strip('-').upper()}", help=help_)


What = Annotated[str, typer.Argument(metavar="[list|show|run]", help="The action.")]
Name = Annotated[str | None, typer.Argument(metavar="NAME", help="The name of the bug.")]
All = Annotated[bool, _option("--all", None, "Run all bugs, on all cores.")]
Seeds = Annotated[int, _option("--seeds", "N", "Maximum number of random seeds to try.")]
Script = Annotated[bool, _option("--script", None, "Run the script that shows the bug, instead of random seeds.")]
TraceTo = Annotated[str | None, _option("--trace", "FILE", "Write a trace to this file, for tf-raft replay.")]
Workers = Annotated[int | None, _option("--workers", "N", "Number of processes; by default one per core.")]


def museum_command(
    what: What = "list",
    name: Name = None,
    everything: All = False,
    seeds: Seeds = 100,
    script: Script = False,
    trace: TraceTo = None,
    workers: Workers = None,
    as_json: AsJson = False,
) -> int:
    """Show bugs of real systems, and how the simulator finds them.

    Each bug is added to the real code while the simulator looks for it."""
    from tfraft.cli.commands import museum_run
    from tfraft.testing.museum.registry import exhibit_named

    above_0("--seeds", seeds)
    if trace is not None and (what != "run" or everything):
        raise SettingError("--trace is for a single bug   (tf-raft museum run NAME --trace FILE)")
    match what, name:
        case "list", None if not everything:
            return museum_run.show_all(as_json=as_json)
        case (("list" | "run"), None) if everything:
            cores = os.cpu_count() or 1 if workers is None else above_0("--workers", workers)
            return museum_run.run_all(0 if script else seeds, cores, as_json=as_json)
        case "show", str():
            return museum_run.show(exhibit_named(name), as_json=as_json)
        case "run", str():
            steps_to = None if trace is None else Path(trace)
            return museum_run.run(exhibit_named(name), 0 if script else seeds, steps_to, as_json=as_json)
        case (("show" | "run"), None):
            raise SettingError(f"{what} needs the name of a bug   (`tf-raft museum` lists them)")
        case _:
            raise SettingError(f"expected list, show or run, not {what!r}   (tf-raft museum show NAME)")
