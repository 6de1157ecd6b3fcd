"""The command `learn`: a course in which students write their own Raft, and a simulated cluster checks it."""

from pathlib import Path
from typing import Annotated, Any

import typer

from tfraft.cli.commands.simulate import above_0
from tfraft.cli.commands.verbs import AsJson
from tfraft.errors import SettingError

_EPILOG = """
\b
Examples:
  tf-raft learn                            the steps, and which ones you have finished
  tf-raft learn new election               create election.py, which explains the step
  tf-raft learn check election             check it
  tf-raft learn check election my_raft.py  the same for a file with another name
  tf-raft learn hint election              a hint, and another one each time
  tf-raft learn answer election            a solution
  tf-raft learn check election --json      a grade from 0 to 100, for classes
  tf-raft learn check election --trace bug.trace      the run that failed, for tf-raft replay

\b
check runs your file in a separate process with a time limit. This is not a sandbox: check only files that you trust.

\b
Exit codes:
  0 all checks passed    2 wrong arguments    6 a check failed
"""


def add_learn(app: typer.Typer) -> None:
    """Add it to `app`."""
    app.command(name="learn", epilog=_EPILOG)(learn_command)


def _option(name: str, metavar: str, help_: str) -> Any:
    """An option that can also be set by an environment variable."""
    return typer.Option(name, metavar=metavar, envvar=f"TFRAFT_LEARN_{name.strip('-').upper()}", help=help_)


What = Annotated[str, typer.Argument(metavar="[list|new|check|hint|answer|run]", help="What to do.")]
StepName = Annotated[str | None, typer.Argument(metavar="STEP", help="The step of the course.")]
File = Annotated[str | None, typer.Argument(metavar="FILE", help="Your file.  [default: the step's name with .py]")]
Seeds = Annotated[int, _option("--seeds", "N", "Number of random clusters to simulate.")]
TraceTo = Annotated[
    str | None, _option("--trace", "FILE", "Write a trace of a failed run to this file, for tf-raft replay.")
]


def learn_command(
    what: What = "list",
    step: StepName = None,
    file: File = None,
    seeds: Seeds = 200,
    trace: TraceTo = None,
    as_json: AsJson = False,
) -> int:
    """Write your own Raft, step by step.

    Each step is a file with a few functions. A simulated cluster runs them, finds mistakes and explains them."""
    from tfraft.cli.commands import lessons
    from tfraft.course.steps import step_named

    above_0("--seeds", seeds)
    if trace is not None and what != "check":
        raise SettingError("--trace is only for check   (tf-raft learn check STEP --trace FILE)")
    if what == "list" and step is None:
        return lessons.show_all(as_json=as_json)
    if what == "run" and step is None:
        from tfraft.cli.commands.learn_run import run

        return run(Path(), as_json=as_json)
    if what not in ("new", "check", "hint", "answer"):
        names = "list, new, check, hint, answer or run"
        raise SettingError(f"expected {names}, not {what!r}   (tf-raft learn new election)")
    if step is None:
        raise SettingError(f"{what} needs the name of a step   (`tf-raft learn` lists them)")
    chosen = step_named(step)
    path = Path(file or f"{chosen.name}.py")
    match what:
        case "new":
            return lessons.create(chosen, path, as_json=as_json)
        case "hint":
            return lessons.hint(chosen, as_json=as_json)
        case "answer":
            return lessons.answer(chosen, as_json=as_json)
        case _:
            return lessons.check(chosen, path, seeds, None if trace is None else Path(trace), as_json=as_json)
