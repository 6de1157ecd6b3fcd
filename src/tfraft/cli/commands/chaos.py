"""The command `chaos`: injects faults into real servers on this machine under load, and checks their answers."""

import asyncio
import random
import shutil
import signal
import tempfile
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import uvloop

from tfraft.cli.clones import require_code_of_clone
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.options import checked_page, json_option, options_with_variables
from tfraft.cli.output.results import print_result
from tfraft.cli.parameter_types import KEYWORD, PATH
from tfraft.cli.signals import Signals, run_until_signal
from tfraft.errors import SettingError
from tfraft.server.config.user_paths import as_argument
from tfraft.support.terminal.progress import ProgressDisplay
from tfraft.support.terminal.streams import print_to_stderr
from tfraft.testing.chaos.checks import linearizability_errors
from tfraft.testing.chaos.faults import FAULTS, selected_faults, split_by_availability
from tfraft.testing.chaos.plan import ChaosPlan, ChaosResult, disks_for, random_options
from tfraft.testing.chaos.report import document_of, lines_of, page_of
from tfraft.testing.chaos.run import run_chaos
from tfraft.testing.judge.history_files import write_history

EPILOG = """
\b
Examples:
  tf-raft chaos
      one minute, with all faults that can be injected here
  tf-raft chaos --minutes 30 --nodes 5 --html chaos.html
  tf-raft chaos --faults kill,partition,power
      only these; --faults list shows all

It starts its own servers, in a temporary directory and on free ports of 127.0.0.1. Afterwards it removes all processes,
mounts and files, unless it has found an error. Ctrl-C ends the run early, and checks the operations so far.

\b
Exit codes:
  0 no errors    2 wrong arguments    3 the servers did not form a cluster
  6 a property was violated    130 ended by Ctrl-C
"""

LEAST_PER_MINUTE: Final = 600
"""A run with fewer operations than this is too short to prove anything."""


PREFIX: Final = "tf-raft-chaos-"

_option = options_with_variables("TFRAFT_CHAOS_")


@_option("--minutes", metavar="M", type=float, default=1.0, help="The duration of fault injection.")
@_option(
    "--faults",
    metavar="all|none|list|NAME,…",
    type=KEYWORD,
    default="all",
    help="The faults to inject; list shows all of them.",
)
@_option("--nodes", metavar="N", type=int, default=3, help="Number of servers, from 3 to 9.")
@_option("--clients", metavar="N", type=int, default=8, help="Number of clients; 8 or more include all kinds.")
@_option(
    "--seed", metavar="N", type=int, help="Determines the order of faults and the affected servers.  [default: random]"
)
@_option("--html", metavar="FILE", type=PATH, help="Also write a page with charts.")
@json_option
def command(
    minutes: float, faults: str, nodes: int, clients: int, seed: int | None, html: str | None, as_json: bool
) -> int:
    """It starts the servers itself, and puts them under load over the Redis protocol."""
    if faults == "list":
        return print_faults(as_json=as_json)
    require_code_of_clone()
    possible, skipped = split_by_availability(selected_faults(faults))
    number = random.randrange(10_000) if seed is None else seed
    plan = ChaosPlan(
        nodes=between("--nodes", nodes, 3, 9),
        duration_s=60 * between("--minutes", minutes, 0.05, 10_000),
        faults=possible,
        clients=between("--clients", clients, 1, 200),
        seed=number,
        least_operations=int(LEAST_PER_MINUTE * minutes),
        options=random_options(random.Random(number)),
        disks=disks_for(possible),
    )
    return chaos(plan, skipped, None if html is None else checked_page(html), as_json=as_json)


def between(option: str, number: Any, least: float, most: float) -> Any:
    """`number`, if it is within the limits. Raises SettingError otherwise."""
    if not least <= number <= most:
        raise SettingError(f"{option} must be from {least:g} to {most:g}, not {number:g}")
    return number


def chaos(plan: ChaosPlan, skipped: Mapping[str, str], page: Path | None, *, as_json: bool) -> ExitCode:
    """Run the plan, print the result, and write it to the file `page`. Returns VIOLATION if any check has failed.

    `skipped` has the faults that cannot be injected here, with the reasons. Raises Unavailable or SettingError."""
    for name, why in skipped.items():
        print_to_stderr(f"{name} is skipped: {why}")
    directory = Path(tempfile.mkdtemp(prefix=PREFIX))
    results: list[ChaosResult] = []

    async def work(signals: Signals) -> ExitCode:
        ending = asyncio.Event()

        def interrupt() -> None:
            if ending.is_set():  # The second Ctrl-C: do not wait any longer.
                signal.raise_signal(signal.SIGTERM)
            ending.set()

        with ProgressDisplay() as progress, signals.interrupt_calls(interrupt):
            results.append(await run_chaos(plan, directory, progress, ending))
        return ExitCode.INTERRUPTED if ending.is_set() else ExitCode.OK

    try:
        with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
            code = runner.run(run_until_signal(work))
        results = [with_verdict(result) for result in results]
        if any(result.broken for result in results):
            code = ExitCode.VIOLATION
        is_ok = code is ExitCode.OK
        for result in results:
            print_result(document_of(result, skipped), lines_of(result, skipped), as_json=as_json, ok=is_ok)
            if page is not None:
                page.write_text(page_of(result, skipped), encoding="utf-8")
    finally:
        if any(result.broken for result in results):
            history = directory / "history.jsonl"
            write_history(history, results[0].operations, "chaos", f"seed {plan.seed}")
            print_to_stderr(
                f"the logs and data of the servers are in {directory}; to check the history of the clients again: "
                f"tf-raft check {as_argument(history)}"
            )
        else:
            shutil.rmtree(directory, ignore_errors=True)
    return code


def print_faults(*, as_json: bool) -> ExitCode:
    """List all faults, and those that cannot be injected here."""
    _, skipped = split_by_availability(FAULTS.values())
    value = {name: {"what": fault.what, "obstacle": skipped.get(name)} for name, fault in FAULTS.items()}
    lines = []
    for name, fault in FAULTS.items():
        remark = f"   (unavailable here: {skipped[name]})" if name in skipped else ""
        lines.append(f"{name:14} {fault.what}{remark}")
    print_result(value, lines, as_json=as_json)
    return ExitCode.OK


def with_verdict(result: ChaosResult) -> ChaosResult:
    """The result, with the errors added that a check of the clients' history finds."""
    done = result.answered.total()
    broken = list(result.broken)
    if done < result.plan.least_operations:
        broken.append(f"{done} operations are too few for a result")
    broken.extend(linearizability_errors(result.operations))
    return replace(result, broken=tuple(broken))
