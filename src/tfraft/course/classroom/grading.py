"""Grades the submissions of a class, several at a time. No submission can stop the others."""

import signal
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import replace
from typing import Final

import msgspec

from tfraft.course.check import FailedRun, Report
from tfraft.course.classroom.exports import StudentUpload
from tfraft.course.classroom.programs import language_in, read_program
from tfraft.course.classroom.sandbox import ConfinedProcesses, Confinement
from tfraft.course.classroom.submissions import Submission, read_submission
from tfraft.course.classroom.transcript import PLAYS_FAIR
from tfraft.course.classroom.worker import WAITING, Assignment, GradingSettings
from tfraft.course.final.command import ANSWERS_EACH_EVENT
from tfraft.course.student import ENDS, Mistake, Rule
from tfraft.course.syllabus import NODE, step_named
from tfraft.course.time_limit import TIME_IS_UP
from tfraft.record import record

HAS_FILE: Final = Rule("A submission has one readable file for the step.")
_WORKER: Final = "tfraft.course.classroom.worker"
_TIME_SIGNALS: Final = [one for one in signal.Signals if one.name in ("SIGPROF", "SIGXCPU", "SIGKILL")]
_TIME_IS_UP: Final = {
    None,
    TIME_IS_UP,
    *(-number for number in _TIME_SIGNALS),
    *(128 + number for number in _TIME_SIGNALS),
}
"""The exit codes after a time limit, without bubblewrap and with it."""


@record
class Graded:
    """The report on a student's file."""

    entry: StudentUpload
    file: str
    report: Report

    @property
    def name(self) -> str:
        """The student's name."""
        return self.entry.name

    @property
    def result(self) -> str:
        """`passed`, `unsafe`, `incomplete`, or `broken` if nothing passes because the code cannot run."""
        report = self.report
        if report.failure is None:
            return "passed"
        if report.is_unsafe:
            return "unsafe"
        return "incomplete" if report.passed or report.failure.mistake.rule.guarantee else "broken"


def grade_all(
    entries: Sequence[StudentUpload],
    settings: GradingSettings,
    how: Confinement,
    jobs: int,
    on_done: Callable[[Graded], None],
) -> list[Graded]:
    """The grades for the entries of a folder, in their order. `on_done` is called as each becomes known."""
    processes = ConfinedProcesses()

    def grade(entry: StudentUpload) -> Graded:
        if settings.command or (settings.step == NODE.name and language_in(entry)):
            submission = read_program(entry, settings.command, settings.build)
        else:
            submission = read_submission(entry, settings.step)
        own = replace(settings, command=submission.command, build=submission.build)
        return Graded(entry, submission.file, _report(submission, own, how, processes))

    pool = ThreadPoolExecutor(jobs)
    try:
        futures = [pool.submit(grade, entry) for entry in entries]
        for future in as_completed(futures):
            on_done(future.result())
        return [future.result() for future in futures]
    finally:
        processes.stop()
        pool.shutdown(cancel_futures=True)


def _report(
    submission: Submission, settings: GradingSettings, how: Confinement, processes: ConfinedProcesses
) -> Report:
    def failed(rule: Rule, facts: str) -> Report:
        titles = [scene.title for scene in step_named(settings.step, settings.snapshots).scenes]
        return Report([], titles, 0, settings.seeds, FailedRun("", [], Mistake(rule, facts)), (rule,))

    def run(assignment: Assignment, how: Confinement) -> tuple[int | None, bytes]:
        return processes.run(how, _WORKER, msgspec.msgpack.encode(assignment), WAITING * settings.cpu_s)

    if submission.problem:
        return failed(HAS_FILE, submission.problem)
    files = submission.modules | ({} if settings.command else {f"{settings.step}.py": submission.code})
    code, transcript = run(Assignment(settings, files), how)
    if code in _TIME_IS_UP:
        return failed(ENDS, "it was still running when the time was up")
    if code != 0 or not transcript:
        return failed(ENDS, f"it has ended the process with exit code {code}, or used up its memory")
    code, report = run(Assignment(settings, {}, transcript), Confinement())
    if code != 0:
        return failed(PLAYS_FAIR, "what it has done cannot be repeated")
    result = msgspec.json.decode(report, type=Report)
    # The check has ended at that point, so the rest may be unsafe.
    if ANSWERS_EACH_EVENT in result.broken_rules and not result.is_unsafe:
        return failed(ANSWERS_EACH_EVENT, "it has not answered an event when the time was up")
    return result
