"""The command `simulate`: runs simulated clusters with every kind of fault, each determined by a seed."""

import os
from collections.abc import Iterable
from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any, TypeVar

import typer

from tfraft.cli.commands.verbs import AsJson
from tfraft.errors import SettingError
from tfraft.user_text import items_in

T = TypeVar("T", bound=StrEnum)

_EPILOG = """
\b
Examples:
  tf-raft simulate                              100 seeds, on all cores
  tf-raft simulate --seeds 1..2000 --until-failure
  tf-raft simulate --seed 7 --nodes 5 --faults crash,split --trace seed-7.trace
  tf-raft simulate --workload counters,transactions      only these client operations
  tf-raft simulate --seeds 1..20000 --shard 2/8          one of eight parts, for eight machines
  tf-raft simulate --seeds 1..20000 --dask tcp://scheduler:8786    on the workers of a Dask cluster
  tf-raft simulate --replay seed-7.json         repeat a failed run, in its shortened form

\b
A seed determines everything: the size of the cluster, its settings, network conditions, the requests of clients, and
the faults with their times. The same seed gives the same run on every machine. A run that violates a property is
shortened as far as possible, and saved to a file for --replay.

\b
Exit codes:
  0 no errors    2 wrong arguments    6 a property was violated, or a rare state never reached
"""


def add_simulate(app: typer.Typer) -> None:
    """Add the command to `app`."""
    app.command(name="simulate", epilog=_EPILOG)(simulate_command)


def _option(name: str, metavar: str | None, help_: str) -> Any:
    """An option that can also be set by an environment variable."""
    variable = name.strip("-").replace("-", "_").upper()
    return typer.Option(name, metavar=metavar, envvar=f"TFRAFT_SIMULATE_{variable}", help=help_)


Seed = Annotated[int | None, _option("--seed", "N", "Run only this seed.")]
Seeds = Annotated[str, _option("--seeds", "A..B", "Run these seeds, including both ends.")]
Nodes = Annotated[int | None, _option("--nodes", "N", "Number of servers; by default 3 or 5, depending on the seed.")]
Minutes = Annotated[float, _option("--minutes", "M", "Simulated minutes per seed, before everything is repaired.")]
Faults = Annotated[
    str, _option("--faults", "all|none|LIST", "Inject only these kinds of faults; with none, links lose nothing.")
]
Workloads = Annotated[
    str, _option("--workload", "drawn|LIST", "The operations of clients; by default chosen by each seed.")
]
Workers = Annotated[int | None, _option("--workers", "N", "Number of processes; by default one per core.")]
DaskAt = Annotated[str | None, _option("--dask", "ADDRESS", "Run the seeds on the workers of this Dask scheduler.")]
UntilFailure = Annotated[bool, _option("--until-failure", None, "Stop at the first seed that fails.")]
Shard = Annotated[str | None, _option("--shard", "I/N", "Run every N-th seed, starting with the I-th.")]
AtMost = Annotated[str | None, _option("--at-most", "TIME", "Start no seed after this time, such as 90s, 15m or 2h.")]
Shrink = Annotated[int, _option("--shrink", "RUNS", "Maximum number of runs for shortening one that fails.")]
TraceTo = Annotated[str | None, _option("--trace", "FILE", "Write every event to this file; for a single seed.")]
ReplayOf = Annotated[str | None, _option("--replay", "FILE", "Run only the plan in this file.")]


def simulate_command(
    seed: Seed = None,
    seeds: Seeds = "1..100",
    nodes: Nodes = None,
    minutes: Minutes = 1.0,
    faults: Faults = "all",
    workload: Workloads = "drawn",
    workers: Workers = None,
    dask: DaskAt = None,
    until_failure: UntilFailure = False,
    shard: Shard = None,
    at_most: AtMost = None,
    shrink: Shrink = 150,
    trace: TraceTo = None,
    replay: ReplayOf = None,
    as_json: AsJson = False,
) -> int:
    """Run simulated clusters with faults, and check every step.

    This uses the real node, store, sessions and snapshots, with a simulated network, disks and clocks that fail at
    random."""
    from tfraft.cli.commands import simulate_run
    from tfraft.testing.load.plan import seconds_in

    if replay is not None:
        return simulate_run.replay(Path(replay), None if trace is None else Path(trace), as_json=as_json)
    settings = simulate_run.CampaignSettings(
        seeds=seeds_in(str(seed) if seed is not None else seeds, shard),
        nodes=None if nodes is None else above_0("--nodes", nodes),
        duration_s=60 * above_0("--minutes", minutes),
        faults=faults_in(faults),
        workloads=workloads_in(workload),
        workers=above_0("--workers", workers) if workers is not None else os.cpu_count() or 1,
        dask=dask,
        until_failure=until_failure,
        at_most_s=None if at_most is None else seconds_in(at_most),
        shrink_runs=shrink,
    )
    if dask is not None and workers is not None:
        raise SettingError("--workers is for local processes; with --dask, the scheduler provides the workers")
    if trace is not None and len(settings.seeds) > 1:
        raise SettingError("--trace is for a single seed   (--seed 7 --trace FILE)")
    return simulate_run.simulate(settings, None if trace is None else Path(trace), as_json=as_json)


def above_0(option: str, number: Any) -> Any:
    """`number`. Raises SettingError unless it is above 0."""
    if number <= 0:
        raise SettingError(f"{option} must be above 0, not {number}")
    return number


def seeds_in(text: str, shard: str | None) -> range:
    """`7..9` as 7, 8, 9, or only the given shard of them; a single number as that seed. Raises SettingError."""
    first, dots, last = text.partition("..")
    try:
        seeds = range(int(first), int(last if dots else first) + 1)
    except ValueError:
        raise SettingError(f"expected A..B, such as 1..200, not {text!r}") from None
    if shard is not None:
        part, slash, parts = shard.partition("/")
        if not (slash and part.isdecimal() and parts.isdecimal() and 1 <= int(part) <= int(parts)):
            raise SettingError(f"expected I/N, such as 2/8, not {shard!r}")
        seeds = seeds[int(part) - 1 :: int(parts)]
    if not seeds:
        raise SettingError(f"{text!r} contains no seeds: the smaller number must come first")
    return seeds


def faults_in(text: str) -> Any:
    """The kinds of faults in `text`; None for all. Raises SettingError for an unknown one."""
    from tfraft.testing.simulator.plan import FaultKind

    if text == "all":
        return None
    return frozenset(() if text == "none" else chosen_in(text, "fault", FaultKind, "all, or none"))


def workloads_in(text: str) -> Any:
    """The workloads in `text`; None if each seed chooses its own. Raises SettingError for an unknown one."""
    from tfraft.testing.simulator.plan import Workload

    return None if text == "drawn" else chosen_in(text, "workload", Workload, "drawn")


def chosen_in(text: str, what: str, kinds: Iterable[T], others: str) -> tuple[T, ...]:
    """The members of `kinds` listed in `text`, separated by commas, with hyphens for spaces. Raises SettingError."""
    names = {kind.replace(" ", "-"): kind for kind in kinds}
    words = items_in(text)
    for word in words:
        if word not in names:
            raise SettingError(f"unknown {what} {word!r}. Choose from {', '.join(names)}, or {others}")
    return tuple(names[word] for word in words)
