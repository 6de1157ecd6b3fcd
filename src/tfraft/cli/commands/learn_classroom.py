"""The actions of `learn` for teachers: `grade` and `package`."""

import os
from collections.abc import Sequence
from itertools import count
from pathlib import Path
from zipfile import BadZipFile

from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.results import print_result
from tfraft.course.classroom.exports import StudentUpload, entries_of
from tfraft.course.classroom.feedback import as_archive
from tfraft.course.classroom.grading import Graded, grade_all
from tfraft.course.classroom.overview import as_csv, as_html, row_of, summary
from tfraft.course.classroom.programs import language_in
from tfraft.course.classroom.sandbox import best_confinement
from tfraft.course.classroom.starter import write_wheel
from tfraft.course.classroom.worker import GradingSettings
from tfraft.course.final.command import require_program
from tfraft.course.syllabus import NODE
from tfraft.errors import SettingError
from tfraft.terminal.escapes import safe
from tfraft.terminal.streams import print_to_stderr


def package(folder: Path, *, as_json: bool) -> int:
    """Write the package for a class."""
    try:
        wheel = write_wheel(folder)
    except OSError as error:
        raise SettingError(f"{folder} cannot be written: {error.strerror or error}") from None
    lines = [f"{wheel} has the course without solutions and hints. Students install it: pip install {wheel.name}"]
    print_result({"file": str(wheel)}, lines, as_json=as_json)
    return ExitCode.OK


def grade(folder: Path, settings: GradingSettings, secret: str, output: str, *, as_json: bool) -> int:
    """Grade a folder or an archive, and write `output` with the endings .csv, .html and -feedback.zip."""
    stem = output.removesuffix(".csv").removesuffix(".html")
    table, page, feedback = written = Path(f"{stem}.csv"), Path(f"{stem}.html"), Path(f"{stem}-feedback.zip")
    own = [path.name for path in written if path.parent.resolve() == folder.resolve()]
    try:
        entries, others = entries_of(folder, settings.step, own, in_any_language=bool(settings.command))
    except OSError as error:
        raise SettingError(f"{folder} is not a folder that can be read: {error.strerror or error}") from None
    except (BadZipFile, ValueError, NotImplementedError):
        raise SettingError(f"{folder} is neither a folder nor a complete zip archive") from None
    if not entries:
        raise SettingError(f"{folder} has no submissions: expected a Python file, a folder or a zip for each student")
    for path in written:
        _write(path, b"", "ab")  # Better to fail now than after minutes.
    how = best_confinement(_programs_for(entries, settings))
    notes = ["Each submission has run in a sandbox (bubblewrap)."]
    if how.lack:
        notes = [f"NO SANDBOX: {how.lack}. Submissions can read and change your files, and use the network."]
        print_to_stderr(safe(notes[0]))
    if others:
        notes.append(f"Not graded, because they are no submissions for this step: {', '.join(others)}")
    done = count(1)

    def show_progress(graded: Graded) -> None:
        print_to_stderr(
            f"{next(done):4}/{len(entries)}  {graded.report.grade:3}  {graded.result:11}{safe(graded.name)}"
        )

    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    grades = grade_all(entries, settings, how, cores, show_progress)
    _write(table, as_csv(grades))
    _write(page, as_html(settings.step, grades, notes))
    _write(feedback, as_archive(settings.step, grades))
    lines = [summary(grades), *notes, f"Grades: {table}   Overview: {page}   Feedback: {feedback}"]
    lines.append(f"The same seeds again: --secret {secret}")
    value = {"step": settings.step, "grades": list(map(row_of, grades)), "sandbox": not how.lack, "secret": secret}
    print_result(value | {"csv": str(table), "html": str(page), "feedback": str(feedback)}, lines, as_json=as_json)
    return ExitCode.OK


def _programs_for(entries: Sequence[StudentUpload], settings: GradingSettings) -> list[str] | None:
    """The paths of the tools that the class needs, or None if that is only Python. Raises SettingError."""
    if settings.command:
        # A program with a path, such as ./node, is a file of each submission.
        return [
            require_program(words) for words in (settings.build, settings.command) if words and not _is_own(words[0])
        ]
    programs = set()
    for entry in entries if settings.step == NODE.name else ():
        if language := language_in(entry):
            try:
                language.require_tools()
            except SettingError as error:
                raise SettingError(f"{safe(entry.name)} cannot be graded, because {error}") from None
            programs |= {require_program([program]) for program in language.programs}
    return sorted(programs) or None


def _is_own(program: str) -> bool:
    return "/" in program and not os.path.isabs(program)


def _write(path: Path, data: bytes, mode: str = "wb") -> None:
    try:
        with path.open(mode) as file:
            file.write(data)
    except OSError as error:
        raise SettingError(f"{path} cannot be written: {error.strerror or error}") from None
