"""The two processes of a submission. Each reads an `Assignment` from its input, and writes only its result.

The first process gets the student's files, runs them, and writes a transcript (see `transcript.py`). The second
process gets that transcript, and writes the report.
"""

import os
import shutil
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import IO, Final

import msgspec

from tfraft.learn.course.classroom.runtimes import LimitedProgram, environment_for, reserved_bytes
from tfraft.learn.course.classroom.sandbox import GO_CACHE, leave_root
from tfraft.learn.course.classroom.transcript import (
    RecordedProgram,
    RecordedStudent,
    ReplayedProgram,
    ReplayedStudent,
    TranscriptReader,
    TranscriptWriter,
)
from tfraft.learn.course.final.verdict import check_node
from tfraft.learn.course.own_modules import allow_imports_beside
from tfraft.learn.course.steps.check import FailedRun, Report
from tfraft.learn.course.steps.order import CourseStep
from tfraft.learn.course.steps.runs import random_run, run_actions, run_scene
from tfraft.learn.course.student import Student
from tfraft.learn.course.syllabus import FinalStep, program_of, step_named
from tfraft.learn.course.time_limit import CALL_SHARE, GRACE_S, TimeLimit
from tfraft.support.record import prepare_decoding, record

MAX_FILE_BYTES: Final = 256 * 2**20
"""Maximum size of a file that a process writes, including the transcript, which needs about 16 MB with snapshots."""
WALL_TIME_FACTOR: Final = 60
"""A process may take this many times its CPU time in real time. Only code that defeats its `TimeLimit` does."""


@record
class GradingSettings:
    """What is the same for all submissions. `cpu_s` and `memory_bytes` are the limits of each.

    If there is a `command`, it starts a submission's node, after `build`. The limits are then those of each process.
    With `requires_shown`, a node gets no points unless it shows its log and its vote."""

    step: str
    seeds: int
    first_seed: int
    cpu_s: int
    memory_bytes: int
    command: tuple[str, ...] = ()
    build: tuple[str, ...] = ()
    snapshots: bool = False
    requires_shown: bool = False


@prepare_decoding
@record
class Assignment:
    """The input of a process. `files` has the content of each file by its name; that of the step is `STEP.py`.

    Files that are trusted come from tf-raft or from the teacher, and fill Go's build cache for the class."""

    settings: GradingSettings
    files: dict[str, bytes]
    transcript: bytes = b""
    is_trusted: bool = False


def verdict(step: CourseStep, student: Student, settings: GradingSettings) -> Report:
    """The report for one of the first five steps, without an explanation.

    Random clusters also run after a failure, because they may still find a violation of safety."""
    runs = {scene.title: list(run_scene(step.world, student, scene)) for scene in step.scenes}
    failed = {}
    for title, runs_of_scene in runs.items():
        if failing := [run for run in runs_of_scene if run.mistake]:
            failed[title] = failing
    titles = list(failed)
    rules = dict.fromkeys(rule for failing in failed.values() for run in failing for rule in run.rules)
    passed_seeds = 0
    for number in range(settings.seeds):
        if any(rule.is_safety for rule in rules):
            break
        run = run_actions(step.world, student, *random_run(step.world, settings.first_seed + number))
        rules |= dict.fromkeys(run.rules)
        if run.mistake is not None:
            failed[f"random cluster {number + 1}"] = [run]
        if not failed:
            passed_seeds += 1
    failed_runs = [(title, run) for title, failing in failed.items() for run in failing]
    # An unsafe run is the reason for the grade, so it comes first.
    unsafe_runs = [(title, run) for title, run in failed_runs if any(rule.is_safety for rule in run.rules)]
    failures = (FailedRun(title, [], run.mistake) for title, run in unsafe_runs + failed_runs if run.mistake)
    failure = next(failures, None)
    passed = [title for title in runs if title not in titles]
    return Report(passed, titles, passed_seeds, settings.seeds, failure, tuple(rules))


def record_transcript(path: Path, settings: GradingSettings, write: Callable[[str], object]) -> None:
    """Run a student's file in this process, and write the line of each run."""
    step = step_named(settings.step, settings.snapshots)
    writer = TranscriptWriter(write)
    if isinstance(step, FinalStep):
        with program_of(path, settings.command, settings.build, writer.next_run) as program:
            limited = LimitedProgram(program, settings.memory_bytes) if settings.command else program
            check_node(
                RecordedProgram(limited, writer), settings.seeds, first_seed=settings.first_seed, scenes=step.scenes
            )
    else:
        verdict(step, RecordedStudent(path, step.world.functions, writer, writer.next_run), settings)
    writer.next_run()


def judge_transcript(assignment: Assignment) -> Report:
    """Play the check with a transcript. May raise anything if the transcript is forged."""
    settings = assignment.settings
    reader = TranscriptReader(iter(assignment.transcript.splitlines()))
    step = step_named(settings.step, settings.snapshots)
    if isinstance(step, FinalStep):
        report = check_node(ReplayedProgram(reader), settings.seeds, first_seed=settings.first_seed, scenes=step.scenes)
        # An unsafe run is the reason for the grade.
        return replace(report, failure=report.unsafe_failure or report.failure, unsafe_failure=None)
    return verdict(step, ReplayedStudent(reader), settings)


def _set_resource_limits(settings: GradingSettings, *, runs_command: bool = False) -> None:
    import resource  # Not at the top: Windows lacks it, and `tf-raft learn` imports this module there, too.

    limits = {
        resource.RLIMIT_CPU: settings.cpu_s + GRACE_S,
        resource.RLIMIT_AS: settings.memory_bytes,
        resource.RLIMIT_FSIZE: MAX_FILE_BYTES,
        resource.RLIMIT_NOFILE: 32,
        resource.RLIMIT_NPROC: 0,
        resource.RLIMIT_CORE: 0,
    }
    if runs_command:  # Other languages need threads, and reserve far more addresses than they use.
        limits[resource.RLIMIT_DATA] = limits.pop(resource.RLIMIT_AS) + reserved_bytes(settings.build, settings.command)
        # RLIMIT_NPROC counts the threads of all submissions together, and each core grades one submission.
        limits |= {resource.RLIMIT_NOFILE: 1024, resource.RLIMIT_NPROC: 4096 + 256 * (os.cpu_count() or 1)}
    for kind, limit in limits.items():
        with suppress(ValueError):  # The limit is lower already, or this system does not have it.
            resource.setrlimit(kind, (limit, limit))


def _run_command(assignment: Assignment, output: IO[bytes]) -> None:
    # Compilers keep caches in the home folder, and the check has temporary files.
    os.environ["HOME"] = os.getcwd()
    os.environ["TMPDIR"] = os.getcwd()
    os.environ.update(environment_for(assignment.settings.memory_bytes))
    if shared := os.environ[GO_CACHE]:
        os.environ["GOCACHE"] = _go_cache_from(shared, assignment)
    os.mkdir("submission")
    os.chdir("submission")
    for name, content in assignment.files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content)
        Path(name).chmod(0o755)
    _set_resource_limits(assignment.settings, runs_command=True)
    record_transcript(Path(), assignment.settings, lambda line: output.write(line.encode()))


def _go_cache_from(shared: str, assignment: Assignment) -> str:
    """The folder for Go's build cache.

    Go trusts its cache. So a submission gets a copy, and cannot change what other submissions are built from."""
    if assignment.is_trusted:
        return shared
    return shutil.copytree(shared, os.path.abspath("go-cache"), copy_function=shutil.copy)


def _run_files(assignment: Assignment, output: IO[bytes]) -> None:
    settings = assignment.settings
    for name, content in assignment.files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content)
    path = Path(f"{settings.step}.py")
    allow_imports_beside(path)
    threading.stack_size(2**18)
    # TimeLimit starts a thread, so it must come before the resource limits, which forbid new threads.
    TimeLimit(CALL_SHARE * settings.cpu_s, settings.cpu_s)
    _set_resource_limits(settings)
    record_transcript(path, settings, lambda line: output.write(line.encode()))


def main() -> None:
    """Do the assignment. Anything else that is written to the standard streams is discarded."""
    assignment = msgspec.msgpack.decode(sys.stdin.buffer.read(), type=Assignment)
    with os.fdopen(os.dup(1), "wb") as output, open(os.devnull, "wb") as nowhere:
        os.dup2(nowhere.fileno(), 1)
        os.dup2(nowhere.fileno(), 2)
        leave_root()
        if assignment.files:
            if assignment.settings.command:
                _run_command(assignment, output)
            else:
                _run_files(assignment, output)
        else:
            # The memory limit is for the student's code. This process holds a few copies of the transcript.
            memory_bytes = assignment.settings.memory_bytes + 4 * len(assignment.transcript)
            _set_resource_limits(replace(assignment.settings, memory_bytes=memory_bytes))
            output.write(msgspec.json.encode(judge_transcript(assignment)))
    os._exit(0)  # The student's code may have left threads and exit handlers.


if __name__ == "__main__":
    main()
