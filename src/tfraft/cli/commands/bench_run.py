"""Runs `bench` on a fast event loop, shows its progress, and prints the results."""

import asyncio
import os
import resource
import sys
from pathlib import Path
from typing import Final

from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.results import print_line, print_result
from tfraft.cli.prompt.session_runner import run_until_signal
from tfraft.cli.signals import Signals
from tfraft.errors import CommandError, SettingError
from tfraft.terminal.streams import print_to_stderr
from tfraft.terminal.style import Style, wants_colour
from tfraft.testing.load.html_report import page_of
from tfraft.testing.load.plan import LoadPlan
from tfraft.testing.load.progress import progress_on_stderr
from tfraft.testing.load.run import Interrupts, LoadResult, run_load
from tfraft.testing.load.statistics import document_of
from tfraft.testing.load.text_report import lines_of

_OTHER_FILES: Final = 64


def bench(plan: LoadPlan, page: Path | None, *, as_json: bool) -> ExitCode:
    """Run the load, print the results, and write them to the file `page`. Raises Unavailable, SettingError."""
    _allow_files(plan.clients + _OTHER_FILES)
    results: list[LoadResult] = []

    async def work(signals: Signals) -> ExitCode:
        interrupts = Interrupts()
        with progress_on_stderr() as progress, signals.interrupt_calls(interrupts.interrupt):
            results.append(await run_load(plan, progress, interrupts))
        return _code_of(results[0])

    with asyncio.Runner(loop_factory=_new_loop) as runner:
        try:
            code = runner.run(run_until_signal(work))
        except CommandError as refusal:
            print_to_stderr(f"error: {refusal}")
            return ExitCode.COMMAND_FAILED
    for result in results:
        _print_load_result(result, page, as_json=as_json)
    return code


def _print_load_result(result: LoadResult, page: Path | None, *, as_json: bool) -> None:
    if as_json:
        has_worked = result.counts.successes > 0
        print_result(document_of(result), lines_of(result, Style(False)), as_json=True, ok=has_worked)
    else:
        for line in lines_of(result, Style(wants_colour(sys.stdout, os.environ))):
            print_line(line)
    if page is not None:
        page.write_text(page_of(result), encoding="utf-8")


def _new_loop() -> asyncio.AbstractEventLoop:
    try:
        from uvloop import new_event_loop
    except ImportError:  # uvloop does not support every platform.
        return asyncio.new_event_loop()
    return new_event_loop()


def _code_of(result: LoadResult) -> ExitCode:
    if result.interrupted:
        return ExitCode.INTERRUPTED
    return ExitCode.OK if result.counts.successes else ExitCode.COMMAND_FAILED


def _allow_files(count: int) -> None:
    """Raise the limit of open files to `count`. Raises SettingError if the system does not allow it."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if resource.RLIM_INFINITY not in (soft, hard) and count > hard:
        raise SettingError(
            f"the system allows {hard} open files, but these clients need {count}: use fewer clients, or raise "
            "the limit with ulimit -n"
        )
    if soft != resource.RLIM_INFINITY and count > soft:
        resource.setrlimit(resource.RLIMIT_NOFILE, (count, hard))
