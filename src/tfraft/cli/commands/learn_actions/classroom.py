"""The actions of `learn` for teachers: `grade` and `package`."""

import os
import shutil
from collections.abc import Sequence
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import BadZipFile

from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.options import reporting_unwritable
from tfraft.cli.output.results import print_result
from tfraft.errors import SettingError
from tfraft.learn.course.classroom.exports import StudentUpload, entries_of
from tfraft.learn.course.classroom.feedback import as_archive
from tfraft.learn.course.classroom.grading import Graded, grade_all
from tfraft.learn.course.classroom.overview import as_csv, as_html, row_of, summary
from tfraft.learn.course.classroom.probes import USUAL_TOOLS
from tfraft.learn.course.classroom.programs import language_in
from tfraft.learn.course.classroom.sandbox import Confinement, best_confinement
from tfraft.learn.course.classroom.self_test import SelfTest, doubt_about, note_on_slow, solution_at
from tfraft.learn.course.classroom.starter import write_wheel
from tfraft.learn.course.classroom.toolchains import Toolchain, toolchain_of
from tfraft.learn.course.classroom.worker import GradingSettings
from tfraft.learn.course.final.command import require_program
from tfraft.learn.course.final.languages import Language
from tfraft.learn.course.ran_lines import reserve_tool_id
from tfraft.learn.course.syllabus import NODE
from tfraft.support.system.capacity import usable_cores
from tfraft.support.terminal.escapes import escaped
from tfraft.support.terminal.streams import print_to_stderr


def package(folder: Path, *, as_json: bool) -> int:
    """Write the package for a class."""
    with reporting_unwritable(folder):
        wheel = write_wheel(folder)
    lines = [f"{wheel} has the course without solutions and hints. Students install it: pip install {wheel.name}"]
    print_result({"file": str(wheel)}, lines, as_json=as_json)
    return ExitCode.OK


def grade(
    folder: Path,
    settings: GradingSettings,
    secret: str,
    output: str,
    solution: Path | None = None,
    *,
    no_sandbox: bool,
    as_json: bool,
) -> int:
    """Grade a folder or a zip archive. Writes OUTPUT.csv, OUTPUT.html and OUTPUT-feedback.zip."""
    stem = output.removesuffix(".csv").removesuffix(".html")
    table = Path(f"{stem}.csv")
    page = Path(f"{stem}.html")
    feedback = Path(f"{stem}-feedback.zip")
    written = (table, page, feedback)
    output_names = [path.name for path in written if path.parent.resolve() == folder.resolve()]
    entries, others = _entries_in(folder, settings, output_names)
    for path in written:
        _require_writable(path)  # Better to fail now than after minutes.
    reserve_tool_id()  # In a worker, this error would look like the fault of a submission.
    known_good = None if solution is None else solution_at(solution, settings.step)
    languages = _languages_of([*entries, known_good] if known_good else entries, settings)
    confinement = best_confinement(_tools_for(languages, settings))
    notes = [_accept_confinement(confinement, no_sandbox=no_sandbox)]
    if others:
        notes.append(f"Not graded, because they are no submissions for this step: {', '.join(others)}")
    with TemporaryDirectory(prefix="tf-raft-grade-", ignore_cleanup_errors=True) as private:
        cache = Path(private, "go-cache")
        cache.mkdir()
        cache.chmod(0o777)  # If we are root, the sandbox runs as another user.
        self_test = SelfTest(settings, confinement.with_go_cache(cache, is_writable=True))
        are_commands_tried = _run_self_test(self_test, settings, languages, known_good)
        grades = _grade_with_progress(entries, settings, confinement.with_go_cache(cache, is_writable=False))
    doubt = doubt_about(grades, are_commands_tried=are_commands_tried)
    warnings = [text for text in (doubt, note_on_slow(grades, settings.cpu_s)) if text]
    notes += warnings
    _write(table, as_csv(grades))
    _write(page, as_html(settings.step, grades, notes))
    _write(feedback, as_archive(settings.step, grades))
    lines = [summary(grades), *notes, f"Grades: {table}   Overview: {page}   Feedback: {feedback}"]
    lines.append(f"The same seeds again: --secret {secret}")
    value = {
        "step": settings.step,
        "grades": [row_of(graded) for graded in grades],
        "sandbox": not confinement.lack,
        "secret": secret,
        "csv": str(table),
        "html": str(page),
        "feedback": str(feedback),
        "warnings": warnings,
    }
    print_result(value, lines, as_json=as_json, ok=not doubt)
    return ExitCode.COMMAND_FAILED if doubt else ExitCode.OK


def _entries_in(
    folder: Path, settings: GradingSettings, output_names: Sequence[str]
) -> tuple[list[StudentUpload], list[str]]:
    try:
        entries, others = entries_of(folder, settings.step, output_names, in_any_language=bool(settings.command))
    except OSError as error:
        raise SettingError(f"{folder} is not a folder that can be read: {error.strerror or error}") from None
    except BadZipFile, ValueError, NotImplementedError:
        raise SettingError(f"{folder} is neither a folder nor a complete zip archive") from None
    if not entries:
        raise SettingError(f"{folder} has no submissions: {_expected_submissions(settings)}")
    return entries, others


def _expected_submissions(settings: GradingSettings) -> str:
    if settings.step != NODE.name:
        return "expected a Python file, a folder or a zip for each student"
    expected = "expected a source file, a folder or a zip for each student"
    if settings.command:
        return expected
    return (
        f"{expected}. For a language other than Python, JavaScript, Go and Java, add --build and --command, "
        'such as --build "rustc -O node.rs" --command ./node'
    )


def _languages_of(entries: Sequence[StudentUpload], settings: GradingSettings) -> list[Language | None]:
    """The languages of the submissions, with None for Python. Empty if the teacher has given a command.

    Raises SettingError if the tools for a language are missing."""
    if settings.command:
        return []
    languages = []
    for entry in entries:
        language = language_in(entry) if settings.step == NODE.name else None
        try:
            if language is not None:
                language.require_tools()
        except SettingError as error:
            raise SettingError(f"{escaped(entry.name)} cannot be graded, because {error}") from None
        languages.append(language)
    return list(dict.fromkeys(languages))


def _tools_for(languages: Sequence[Language | None], settings: GradingSettings) -> list[Toolchain] | None:
    """The tools that the class needs, or None if that is only Python. Raises SettingError if one is missing."""
    if not settings.command:
        programs = [program for language in languages if language for program in language.programs]
        return [toolchain_of(require_program([program])) for program in programs] or None
    # A program with a path, such as ./node, is a file of each submission.
    named = [
        require_program(words)
        for words in (settings.build, settings.command)
        if words and not _is_in_submission(words[0])
    ]
    usual = [path for path in map(shutil.which, USUAL_TOOLS) if path]
    return [toolchain_of(path) for path in dict.fromkeys((*named, *usual))]


def _is_in_submission(program: str) -> bool:
    return "/" in program and not os.path.isabs(program)


def _accept_confinement(confinement: Confinement, *, no_sandbox: bool) -> str:
    """A note on how the submissions run. Raises SettingError if there is no sandbox, unless `no_sandbox`."""
    if not confinement.lack:
        return "Each submission has run in a sandbox (bubblewrap)."
    if not no_sandbox:
        raise SettingError(
            f"nothing was graded, because there is no sandbox: {confinement.lack}. {confinement.remedy}",
            remedy="or add --no-sandbox, which lets submissions read and change your files, and use the network",
        )
    note = f"NO SANDBOX: {confinement.lack}. Submissions can read and change your files, and use the network."
    print_to_stderr(escaped(note))
    return note


def _run_self_test(
    self_test: SelfTest, settings: GradingSettings, languages: Sequence[Language | None], solution: StudentUpload | None
) -> bool:
    """Run known good code, to test the tools. Returns False if the teacher's own commands could not be tested."""
    print_to_stderr("Trying the tools with known good code …")
    self_test.try_languages(languages)
    are_commands_tried = not settings.command or self_test.try_commands(has_solution=solution is not None)
    if solution is not None:
        self_test.try_solution(solution)
        return True
    if not are_commands_tried:
        print_to_stderr("No built-in node fits your commands. To have them tried first, pass your own as --solution.")
    return are_commands_tried


def _grade_with_progress(
    entries: Sequence[StudentUpload], settings: GradingSettings, confinement: Confinement
) -> list[Graded]:
    done = count(1)

    def show_progress(graded: Graded) -> None:
        print_to_stderr(f"{next(done):4}/{len(entries)}  {graded.grade:3}  {graded.result:11}{escaped(graded.name)}")

    return grade_all(entries, settings, confinement, usable_cores(), show_progress)


def _require_writable(path: Path) -> None:
    is_new = not os.path.lexists(path)
    _write(path, b"", "ab")
    if is_new:
        path.unlink()


def _write(path: Path, data: bytes, mode: str = "wb") -> None:
    with reporting_unwritable(path), path.open(mode) as file:
        file.write(data)
