"""Checks a student's file in a separate process, in case the code never returns or ends its process.

This is no sandbox: the file is the student's own, and has the same permissions as the student.

`tf-raft learn check` calls `check_apart`. That function runs this module as a program, with the arguments of `main`.
The child process writes three files into a temporary directory: its progress, its report, and its stack if it hangs.
"""

import os
import re
import subprocess
import sys
import tempfile
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

import msgspec

from tfraft.learn.course.final.verdict import OnProgress
from tfraft.learn.course.own_modules import allow_imports_beside
from tfraft.learn.course.ran_lines import reserve_tool_id
from tfraft.learn.course.steps.check import FailedRun, Report
from tfraft.learn.course.student import ENDS, Mistake
from tfraft.learn.course.syllabus import NODE_WITH_SNAPSHOTS, AnyStep, check_step, seeds_of, step_named, time_factor_of
from tfraft.learn.course.time_limit import (
    CALL_SHARE,
    HANGS,
    IS_FAST_ENOUGH,
    TOO_SLOW,
    WHAT_TAKES_TIME,
    TimeLimit,
    is_stuck,
)
from tfraft.support.system.workers import running_worker

CALL_TIMEOUT_S: Final = 5.0
"""The CPU time for one call of the student's code. Time in which the code sleeps counts, too."""
TIMEOUT_S: Final = 90.0
"""The CPU time for all runs together, with the default number of random clusters. They need a few seconds."""
_POLL_S: Final = 0.25
NEVER_RETURNS: Final = "one call was still running when the time was up"


def check_apart(
    step: AnyStep,
    path: Path,
    seeds: int,
    run_timeout_s: float = CALL_TIMEOUT_S,
    first_seed: int = 1,
    time_limit_s: float | None = None,
    on_progress: OnProgress = lambda text: None,
    needs_grade: bool = True,
) -> Report:
    """Check a student's file in a separate process.

    `run_timeout_s` is for how long one call may run. With `time_limit_s`, that is a tenth of the limit instead."""
    reserve_tool_id()  # The child starts with the same tools, but could not report this error.
    if time_limit_s is None:
        call_s = time_factor_of(step) * run_timeout_s
        time_limit_s = time_factor_of(step) * TIMEOUT_S * max(seeds / seeds_of(step), 1)
    else:
        call_s = time_limit_s * CALL_SHARE
    with tempfile.TemporaryDirectory(prefix="tf-raft-learn-", ignore_cleanup_errors=True) as name:
        # -P keeps the current directory off sys.path, because a student's file may be called random.py.
        command = [sys.executable, "-P", "-m", "tfraft.learn.course.check_process"]
        arguments = [step.name, str(path.absolute()), str(seeds), name, str(call_s), str(time_limit_s), str(first_seed)]
        if step is NODE_WITH_SNAPSHOTS:
            arguments.append("snapshots")
        if needs_grade:
            arguments.append("grade")
        report = Path(name, "report")
        stacks = Path(name, "stacks")
        errors = Path(name, "errors")
        code = _run_until_exit([*command, *arguments], stacks, errors, Path(name, "progress"), on_progress)
        if report.exists():
            return msgspec.json.decode(report.read_bytes(), type=Report)
        if code == TOO_SLOW:
            return stopped_report(step, seeds, too_slow(time_limit_s), "code that is too slow")
        # A traceback through this module is a bug of the check, not a mistake of the student.
        assert code == HANGS or "check_process.py" not in _text(errors), _text(errors)
        return ended_report(step, path, seeds, _text(stacks) if code == HANGS else "", code)


def too_slow(time_limit_s: float) -> Mistake:
    """The mistake of code that has used up its time without hanging."""
    facts = f"its calls kept returning, but the time was used up (--time-limit {time_limit_s:.0f})"
    advice = f"{WHAT_TAKES_TIME} Does each call do more work than the one before? A higher --time-limit allows more."
    return Mistake(IS_FAST_ENOUGH, facts, advice=advice, is_fatal=True)


def _run_until_exit(command: list[str], stacks: Path, errors: Path, progress: Path, on_progress: OnProgress) -> int:
    """Run the child process, and pass its progress on. Returns its exit code, or HANGS if it is stuck."""
    quiet = subprocess.DEVNULL
    # With a fixed hash seed, sets of names have the same order in each check.
    environ = {**os.environ, "PYTHONHASHSEED": "0"}
    stacks.touch()
    progress.touch()
    with (
        errors.open("wb") as stderr,
        running_worker(command, stdin=quiet, stdout=quiet, stderr=stderr, env=environ) as process,
    ):
        while not is_stuck(_text(stacks)):
            with suppress(subprocess.TimeoutExpired):
                return process.wait(_POLL_S)
            *complete_lines, _unfinished = _text(progress).split("\n")
            if complete_lines:
                on_progress(complete_lines[-1])
        return HANGS


def _text(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace")


def ended_report(step: AnyStep, path: Path, seeds: int, stopped: str, code: int) -> Report:
    """The report if the process has not written one, because the student's code has hung or ended the process.

    `stopped` is the stack of a process that has hung, or else empty. `code` is the exit code."""
    # The form in which faulthandler writes file names.
    file = re.escape(str(path.absolute()).encode("ascii", "backslashreplace").decode())
    frame = re.search(rf'File "{file}", line (\d+)', stopped)
    facts = NEVER_RETURNS if stopped else f"it has ended the process with exit code {code}"
    advice = "Is there an endless loop, a sleep or an input()?"
    line = None if frame is None else int(frame[1])
    mistake = Mistake(ENDS, facts, line, advice=advice if stopped else "", is_fatal=True)
    return stopped_report(step, seeds, mistake, "a function that does not return")


def stopped_report(step: AnyStep, seeds: int, mistake: Mistake, title: str = "") -> Report:
    """The report of a check that this mistake has ended, so that all scenes count as failed."""
    titles = [scene.title for scene in step.scenes]
    failure = FailedRun(title, [], mistake)
    return Report(passed=[], failed=titles, seeds=0, wanted_seeds=seeds, failure=failure, broken_rules=(mistake.rule,))


def main(
    step: str, path: str, seeds: str, directory: str, call_s: str, total_s: str, first_seed: str, *flags: str
) -> None:
    """Check the file, and write the report into the directory."""
    chosen = step_named(step, "snapshots" in flags)

    def save(report: Report) -> None:
        draft = Path(directory, "draft")  # The time limit can end the process in the middle of a write.
        draft.write_bytes(msgspec.json.encode(report))
        draft.replace(Path(directory, "report"))

    allow_imports_beside(Path(path))
    with (
        Path(directory, "stacks").open("wb", buffering=0) as stacks,
        Path(directory, "progress").open("w", buffering=1, encoding="utf-8") as progress,
    ):
        TimeLimit(float(call_s), float(total_s), stacks)
        report = check_step(
            chosen,
            Path(path),
            int(seeds),
            first_seed=int(first_seed),
            on_progress=partial(print, file=progress),
            on_failure=None if "grade" in flags else save,
        )
        save(report)
        os._exit(0)  # The student's code may have left threads.


if __name__ == "__main__":
    main(*sys.argv[1:])
