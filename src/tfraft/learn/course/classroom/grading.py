"""Grades the submissions of a class, several at a time. No submission can stop the others.

Each submission gets two processes: one runs its code, and the other judges the transcript (see `worker.py`).
"""

import signal
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import replace
from typing import Final

import msgspec

from tfraft.learn.course.check_process import NEVER_RETURNS, stopped_report, too_slow
from tfraft.learn.course.classroom.exports import StudentUpload
from tfraft.learn.course.classroom.programs import language_in, read_program
from tfraft.learn.course.classroom.sandbox import ConfinedProcesses, Confinement
from tfraft.learn.course.classroom.submissions import read_submission
from tfraft.learn.course.classroom.transcript import PLAYS_FAIR
from tfraft.learn.course.classroom.worker import WALL_TIME_FACTOR, Assignment, GradingSettings
from tfraft.learn.course.final.command import ANSWERS_EACH_EVENT
from tfraft.learn.course.steps.check import FailedRun, Report
from tfraft.learn.course.student import ENDS, Mistake, Rule
from tfraft.learn.course.syllabus import NODE, step_named
from tfraft.learn.course.time_limit import HANGS, TOO_SLOW
from tfraft.support.record import record

HAS_FILE: Final = Rule("A submission has one readable file for the step.")
SHOWS_STATE: Final = Rule("In this class, a node shows its log and its vote, so that the check can judge each step.")
_HOW_TO_SHOW: Final = {
    "log": "Put `log` and `commit_index` into each answer; in Python, return them from on_inspect.",
    "vote": "Put `voted_for` into each answer; in Python, keep the vote in me.voted_for.",
}
_WORKER: Final = "tfraft.learn.course.classroom.worker"


def _exit_codes(*names: str) -> set[int]:
    """The exit codes of a process that these signals kill: -N without bubblewrap, and 128 + N with it."""
    numbers = [member.value for member in signal.Signals if member.name in names]
    return {code for number in numbers for code in (-number, 128 + number)}


_HANGS: Final = {None, HANGS, *_exit_codes("SIGPROF")}
"""The exit codes of a submission that hangs. None stands for the timeout of `ConfinedProcesses.run`."""
_TOO_SLOW: Final = {TOO_SLOW, *_exit_codes("SIGXCPU", "SIGKILL")}
"""The exit codes of a submission that has used up its CPU time."""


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
    def grade(self) -> int:
        """From 0 to 100.

        A node that hides its state may be unsafe, so it gets 0, like a node that is known to be unsafe."""
        return 0 if SHOWS_STATE in self.report.broken_rules else self.report.grade

    @property
    def result(self) -> str:
        """`passed`, `unsafe`, `incomplete`, `not shown`, or `broken` if nothing passes because the code cannot run."""
        report = self.report
        if SHOWS_STATE in report.broken_rules:
            return "not shown"
        if report.failure is None:
            return "passed"
        if report.is_unsafe:
            return "unsafe"
        return "incomplete" if report.passed or report.failure.mistake.rule.guarantee else "broken"


def grade_all(
    entries: Sequence[StudentUpload],
    settings: GradingSettings,
    confinement: Confinement,
    jobs: int,
    on_done: Callable[[Graded], None],
) -> list[Graded]:
    """The grades for the entries of a folder, in their order. `on_done` is called as each becomes known."""
    processes = ConfinedProcesses()
    pool = ThreadPoolExecutor(jobs)
    try:
        futures = [pool.submit(grade_one, entry, settings, confinement, processes) for entry in entries]
        for future in as_completed(futures):
            on_done(future.result())
        return [future.result() for future in futures]
    finally:
        processes.stop()
        pool.shutdown(cancel_futures=True)


def grade_one(
    entry: StudentUpload,
    settings: GradingSettings,
    confinement: Confinement,
    processes: ConfinedProcesses,
    *,
    is_trusted: bool = False,
) -> Graded:
    """The grade for one entry. Only a trusted entry may write to Go's shared build cache."""
    if settings.command or (settings.step == NODE.name and language_in(entry)):
        submission = read_program(entry, settings.command, settings.build)
    else:
        submission = read_submission(entry, settings.step)
    if submission.problem:
        return Graded(entry, submission.file, _failed(settings, Mistake(HAS_FILE, submission.problem)))
    own_settings = replace(settings, command=submission.command, build=submission.build)
    files = dict(submission.modules)
    if not own_settings.command:
        files[f"{own_settings.step}.py"] = submission.code
    report = _report(Assignment(own_settings, files, is_trusted=is_trusted), confinement, processes)
    graded = Graded(entry, submission.file, report)
    if settings.requires_shown and report.not_shown and graded.result in ("passed", "incomplete"):
        return replace(graded, report=_with_hidden_state(report))
    return graded


def _report(assignment: Assignment, confinement: Confinement, processes: ConfinedProcesses) -> Report:
    settings = assignment.settings

    def run(given: Assignment, confinement: Confinement) -> tuple[int | None, bytes]:
        return processes.run(confinement, _WORKER, msgspec.msgpack.encode(given), WALL_TIME_FACTOR * settings.cpu_s)

    code, transcript = run(assignment, confinement)
    if code in _HANGS:
        return _failed(settings, Mistake(ENDS, NEVER_RETURNS))
    if code in _TOO_SLOW:
        return _failed(settings, too_slow(settings.cpu_s))
    if code != 0 or not transcript:
        facts = f"it has ended the process with exit code {code}, or used up its memory"
        return _failed(settings, Mistake(ENDS, facts))
    code, report = run(Assignment(settings, {}, transcript), Confinement())
    if code in _TOO_SLOW:
        return _failed(settings, too_slow(settings.cpu_s))
    if code != 0:
        return _failed(settings, Mistake(PLAYS_FAIR, "what it has done cannot be repeated"))
    result = msgspec.json.decode(report, type=Report)
    # A node that stops answering ends the check, so the scenes that were not played may be unsafe.
    if ANSWERS_EACH_EVENT in result.broken_rules and not result.is_unsafe:
        return _failed(settings, Mistake(ANSWERS_EACH_EVENT, "it has not answered an event when the time was up"))
    return result


def _failed(settings: GradingSettings, mistake: Mistake) -> Report:
    return stopped_report(step_named(settings.step, settings.snapshots), settings.seeds, mistake)


def _with_hidden_state(report: Report) -> Report:
    facts = f"it never shows its {' or its '.join(report.not_shown)}"
    advice = " ".join(_HOW_TO_SHOW[what] for what in report.not_shown)
    failure = FailedRun("", [], Mistake(SHOWS_STATE, facts, advice=advice))
    return replace(report, failure=failure, broken_rules=(SHOWS_STATE, *report.broken_rules))
