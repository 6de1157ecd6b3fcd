"""Checks a student's file in a separate process, so that code that never ends, or ends the process, does no harm.

This is no sandbox: the file is the student's own, and has the same permissions as the student.

`tf-raft learn check` calls `check_apart`. That runs this module as a program, whose arguments are the step, the file,
the number of seeds and a directory for its files: the report, and the place at which it had to be stopped.
"""

import os
import re
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from tfraft.course.check import FailedRun, Report
from tfraft.course.own_modules import allow_imports_beside
from tfraft.course.student import ENDS, Mistake
from tfraft.course.syllabus import NODE_WITH_SNAPSHOTS, AnyStep, check_step, seeds_of, step_named, time_factor_of
from tfraft.course.time_limit import TIME_IS_UP, TimeLimit, is_stuck

RUN_TIMEOUT_S: Final = 5.0
"""The CPU time for one run, which needs some milliseconds. Time in which the code sleeps counts, too."""
TIMEOUT_S: Final = 90.0
"""The same for all runs together with the default number of random clusters. They need a few seconds."""


def check_apart(
    step: AnyStep, path: Path, seeds: int, run_timeout_s: float = RUN_TIMEOUT_S, first_seed: int = 1
) -> Report:
    """Check a student's file in a separate process."""
    with tempfile.TemporaryDirectory(prefix="tf-raft-learn-") as name:
        # -P: the file of a student may be called random.py.
        command = [sys.executable, "-P", "-m", "tfraft.course.check_process"]
        arguments = [step.name, str(path.absolute()), str(seeds), name, str(run_timeout_s), str(first_seed)]
        arguments += ["snapshots"] * (step is NODE_WITH_SNAPSHOTS)
        report, stacks, errors = (Path(name, file) for file in ("report", "stacks", "errors"))
        code = _exit_code([*command, *arguments], stacks, errors)
        if report.exists():
            return msgspec.json.decode(report.read_bytes(), type=Report)
        assert code == TIME_IS_UP or "check_process.py" not in _text(errors), _text(errors)
        return ended_report(step, path, seeds, _text(stacks) if code == TIME_IS_UP else "", code)


def _exit_code(command: list[str], stacks: Path, errors: Path) -> int:
    quiet = subprocess.DEVNULL
    # With a fixed hash seed, sets of names have the same order in each check.
    environ = {**os.environ, "PYTHONHASHSEED": "0"}
    stacks.touch()
    with (
        errors.open("wb") as stderr,
        subprocess.Popen(command, stdin=quiet, stdout=quiet, stderr=stderr, env=environ) as process,
    ):
        try:
            while not is_stuck(_text(stacks)):
                with suppress(subprocess.TimeoutExpired):
                    return process.wait(1.0)
            return TIME_IS_UP
        finally:
            process.kill()


def _text(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace")


def ended_report(step: AnyStep, path: Path, seeds: int, stopped: str, code: int) -> Report:
    """The report if the process has not written one, because the student's code has hung or ended the process."""
    # The form in which faulthandler writes file names.
    file = re.escape(str(path.absolute()).encode("ascii", "backslashreplace").decode())
    place = re.search(rf'File "{file}", line (\d+)', stopped)
    facts = (
        "it was still running when the time was up" if stopped else f"it has ended the process with exit code {code}"
    )
    advice = "Is there an endless loop, a sleep or an input()? Does each call do more work than the one before?"
    line = None if place is None else int(place[1])
    mistake = Mistake(ENDS, facts, line, advice=advice if stopped else "", is_fatal=True)
    failure = FailedRun("a function that does not return", [], mistake)
    return Report([], [scene.title for scene in step.scenes], 0, seeds, failure, (ENDS,))


def main(
    step: str, path: str, seeds: str, directory: str, run_timeout_s: str, first_seed: str, snapshots: str = ""
) -> None:
    """Check the file, and write the report into the directory."""
    chosen = step_named(step, bool(snapshots))
    factor = time_factor_of(chosen)
    allow_imports_beside(Path(path))
    total_s = TIMEOUT_S * max(int(seeds) / seeds_of(chosen), 1)
    with Path(directory, "stacks").open("wb", buffering=0) as stacks:
        limit = TimeLimit(factor * float(run_timeout_s), factor * total_s, stacks)
        report = check_step(chosen, Path(path), int(seeds), limit.begin_run, first_seed=int(first_seed))
        Path(directory, "report").write_bytes(msgspec.json.encode(report))
        os._exit(0)  # The student's code may have left threads.


if __name__ == "__main__":
    main(*sys.argv[1:])
