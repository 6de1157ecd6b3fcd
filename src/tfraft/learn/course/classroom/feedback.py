"""Writes a feedback text for each student, into an archive that Moodle and Canvas accept.

The texts do not reveal the secret seeds of the random clusters.
"""

import io
from collections.abc import Iterable
from itertools import count
from zipfile import ZIP_DEFLATED, ZipFile

from tfraft.learn.course.classroom.grading import Graded
from tfraft.learn.course.final.scenarios.snapshot_scenes import SNAPSHOT_SCENES
from tfraft.learn.course.steps.check import advice_lines, wrap_text
from tfraft.learn.course.syllabus import step_named
from tfraft.learn.course.tried import meaning_of_a_pass
from tfraft.support.terminal.escapes import escaped

_MEANINGS = {
    "passed": "No run of the check has failed.",
    "incomplete": "Your code stalls or raises somewhere, but no run violates safety.",
    "unsafe": "A run can lead to two leaders, or to lost or wrong data. That gives 0, however many scenes pass.",
    "not shown": "This class requires a node to show its log and its vote. Without them it gets 0, whatever passes.",
    "broken": "The file is missing, cannot run, or exceeds a limit.",
}
"""An explanation for each value of `Graded.result`."""


def as_archive(step: str, grades: Iterable[Graded]) -> bytes:
    """A zip archive with the feedback for each student."""
    data = io.BytesIO()
    with ZipFile(data, "w", ZIP_DEFLATED) as archive:
        taken: set[str] = set()
        for graded in grades:
            stem = escaped(graded.entry.feedback).replace("\\", "_").removesuffix(".txt")
            paths = (f"{stem}.txt" if number == 1 else f"{stem} ({number}).txt" for number in count(1))
            path = next(path for path in paths if path.lower() not in taken)
            taken.add(path.lower())
            # Without the byte order mark, browsers show a text file in another encoding.
            archive.writestr(path, feedback(step, graded).encode("utf-8-sig"))
    return data.getvalue()


def feedback(step: str, graded: Graded) -> str:
    """The grade, the mistake that decided it, and the result of each scene."""
    report = graded.report.scored
    failure = report.failure
    has_snapshots = SNAPSHOT_SCENES[0].title in (*report.passed, *report.failed)
    lines = [f"{graded.name}: {graded.grade} of 100 for the step {step}", ""]
    lines += wrap_text("Result:    ", f"{graded.result}. {_MEANINGS[graded.result]}")
    lines += wrap_text("File:      ", graded.file)
    if failure is not None:
        mistake = failure.mistake
        lines += ["", *wrap_text("Failed in: ", failure.title), *(f"  {line}" for line in failure.story)]
        lines += wrap_text("Found:     ", mistake.facts)
        lines += wrap_text("Rule:      ", f"{mistake.rule.text} {mistake.rule.section}")
        lines += advice_lines(mistake.advice)
        lines += wrap_text("Line:      ", str(mistake.line or ""))
    if graded.result != "broken":
        lines += ["", *(f"ok      {title}" for title in report.passed)]
        lines += [f"FAILED  {title}" for title in report.failed]
    if graded.result == "passed":
        lines += ["", *meaning_of_a_pass(step_named(step, has_snapshots), report)]
    if graded.result in ("unsafe", "incomplete"):
        option = " --snapshots" if has_snapshots else ""
        lines += [
            "",
            f"`tf-raft learn check {step}{option}` explains a failed scene. Grading uses other random clusters.",
        ]
    return "".join(f"{escaped(line)}\n" for line in lines)
