"""Runs `chaos`: a run, its verdict, and the files that are kept if something was wrong."""

import asyncio
import shutil
import signal
import tempfile
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Final

import uvloop

from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.results import print_result
from tfraft.cli.prompt.session_runner import run_until_signal
from tfraft.cli.signals import Signals
from tfraft.clusters.user_paths import as_argument
from tfraft.terminal.streams import print_to_stderr
from tfraft.testing.chaos.faults import FAULTS, split_by_availability
from tfraft.testing.chaos.history_check import linearizability_errors
from tfraft.testing.chaos.plan import ChaosPlan, ChaosResult
from tfraft.testing.chaos.report import document_of, lines_of
from tfraft.testing.chaos.run import run_chaos
from tfraft.testing.judge.history_files import write_history
from tfraft.testing.load.progress import progress_on_stderr

PREFIX: Final = "tf-raft-chaos-"


def chaos(plan: ChaosPlan, skipped: Mapping[str, str], page: Path | None, *, as_json: bool) -> ExitCode:
    """Run the plan, print the result, and write it to the file `page`; returns VIOLATION unless everything held.

    Raises Unavailable, SettingError."""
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

        with progress_on_stderr() as progress, signals.interrupt_calls(interrupt):
            results.append(await run_chaos(plan, directory, progress, ending))
        return ExitCode.INTERRUPTED if ending.is_set() else ExitCode.OK

    try:
        with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
            code = runner.run(run_until_signal(work))
        results = [with_verdict(result) for result in results]
        for result in results:
            print_result(document_of(result, skipped), lines_of(result, skipped), as_json=as_json, ok=not result.broken)
            if page is not None:
                from tfraft.testing.chaos.html_report import page_of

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
    return ExitCode.VIOLATION if any(result.broken for result in results) else code


def print_faults(*, as_json: bool) -> ExitCode:
    """List all faults, and those that cannot be injected here."""
    _, skipped = split_by_availability(FAULTS.values())
    value = {name: {"what": fault.what, "obstacle": skipped.get(name)} for name, fault in FAULTS.items()}
    lines = [
        f"{name:14} {fault.what}{f'   (unavailable here: {skipped[name]})' if name in skipped else ''}"
        for name, fault in FAULTS.items()
    ]
    print_result(value, lines, as_json=as_json)
    return ExitCode.OK


def with_verdict(result: ChaosResult) -> ChaosResult:
    """The result, extended by the verdict on the history."""
    done = result.answered.total()
    few = [] if done >= result.plan.least_operations else [f"{done} operations are too few for a result"]
    return replace(result, broken=(*result.broken, *few, *linearizability_errors(result.operations)))
