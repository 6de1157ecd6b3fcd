"""Keeps a fault of the grading machine from giving a whole class the grade 0.

Before the submissions, known good code is graded with the same commands, limits and sandbox: a probe for each tool (see
`probes.py`), and the teacher's solution if there is one. After the submissions, `doubt_about` warns if no submission in
a language could run.
"""

import io
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from shlex import join
from typing import Final
from zipfile import BadZipFile

from tfraft.errors import SettingError
from tfraft.learn.course.classroom.exports import StudentUpload
from tfraft.learn.course.classroom.grading import Graded, grade_one
from tfraft.learn.course.classroom.probes import Probe, probe_for, starter_of, with_commands
from tfraft.learn.course.classroom.programs import language_in
from tfraft.learn.course.classroom.sandbox import ConfinedProcesses, Confinement
from tfraft.learn.course.classroom.stored_files import StoredFile, files_at, is_archive
from tfraft.learn.course.classroom.worker import GradingSettings
from tfraft.learn.course.final.languages import GO, LANGUAGES, Language, language_of_file
from tfraft.learn.course.syllabus import NODE, step_named
from tfraft.learn.course.time_limit import IS_FAST_ENOUGH

_IDLE_NODE: Final = "on_start = on_timer = on_message = on_request = lambda me, *arguments: None\n"
_MEMORY_RETRY_FACTOR: Final = 8
_ABOUT_THE_SANDBOX: Final = (
    "A submission has no network and no home folder. It sees /usr, and the installation of each program in the commands"
)
_USE_SOLUTION: Final = "If the commands need files of your own, pass a submission that has them as --solution"


def solution_at(path: Path, step: str) -> StudentUpload:
    """A teacher's file, folder or archive as an entry. Raises SettingError if it cannot be read."""
    try:
        if path.is_dir() or is_archive(path.name):
            return StudentUpload(path.name, files_at(path), "")
        return _entry({f"{step}.py" if path.suffix == ".py" else path.name: path.read_bytes()})
    except (OSError, BadZipFile) as error:
        raise SettingError(f"the solution {path} cannot be read: {getattr(error, 'strerror', None) or error}") from None


class SelfTest:
    """Grades known good code. The methods raise SettingError, with the cause and a remedy, if that code fails."""

    def __init__(self, settings: GradingSettings, confinement: Confinement) -> None:
        self._settings = settings
        self._how = confinement

    def try_languages(self, languages: Collection[Language | None]) -> None:
        """Try the tools that the grader chooses for these languages. None stands for Python."""
        for language in languages:
            if language is None:
                self._try_python()
            else:
                self._try_probe(starter_of(language), f"A node in {language.name} needs {language.tools}")

    def try_commands(self, *, has_solution: bool) -> bool:
        """Try the tools in the teacher's commands. Returns whether exactly these commands could be tried."""
        build = self._settings.build
        command = self._settings.command
        probe = probe_for((build or command)[0])
        if probe is None:
            return False
        language = language_of_file(probe.file)
        remedy = f"A node in {language.name} needs {language.tools}" if language else _ABOUT_THE_SANDBOX
        # The commands may be made for a solution, and need files that the probe lacks.
        exact = None if has_solution else with_commands(probe, build, command)
        # The plain probe also fills Go's build cache. Without the cache, `go run` would time out.
        if language is GO or (exact is None and not has_solution):
            self._try_probe(probe, remedy)
        if exact is not None:
            self._try_probe(exact, f"Check the commands. {remedy}. {_USE_SOLUTION}")
        return exact is not None

    def try_solution(self, solution: StudentUpload) -> None:
        """Grade the teacher's solution like a submission. It must get 100."""
        graded = self._graded(solution, self._settings)
        if graded.grade < 100:
            remedy = "Try it with `tf-raft learn check`"
            if graded.result == "broken":
                remedy = f"{remedy}. {_ABOUT_THE_SANDBOX}"
            raise _refusal(f"your solution gets {graded.grade} ({graded.result})", graded, remedy)

    def _try_python(self) -> None:
        step = step_named(self._settings.step)
        # The solution of the whole node would take too long, and a package for a class has no solutions.
        has_answer = step is not NODE and bool(step.answer)
        code = step.answer if has_answer else _IDLE_NODE
        settings = self._settings if has_answer else self._for_probe(Probe("", ""))
        graded = self._graded(_entry({f"{settings.step}.py": code.encode()}), settings)
        if graded.result == "broken" or (has_answer and graded.grade < 100):
            raise _refusal("known good code in Python fails here", graded, "Raise the limits")

    def _try_probe(self, probe: Probe, remedy: str) -> None:
        files = {name: text.encode() for name, text in (*probe.project, (probe.file, probe.text))}
        settings = self._for_probe(probe)
        graded = self._graded(_entry(files), settings)
        if graded.result != "broken":
            return
        # Many tools do not report that they lack memory, so try again with more.
        generous = replace(settings, memory_bytes=_MEMORY_RETRY_FACTOR * settings.memory_bytes)
        if self._graded(_entry(files), generous).result != "broken":
            remedy = f"It works with --memory-limit {generous.memory_bytes // 2**20}"
        commands = " and ".join(f"`{join(words)}`" for words in (probe.build, probe.command) if words)
        raise _refusal(f"a known good {probe.file} fails with {commands or 'the tools here'}", graded, remedy)

    def _for_probe(self, probe: Probe) -> GradingSettings:
        settings = replace(self._settings, build=probe.build, command=probe.command)
        return replace(settings, step=NODE.name, seeds=1, snapshots=False, requires_shown=False)

    def _graded(self, entry: StudentUpload, settings: GradingSettings) -> Graded:
        return grade_one(entry, settings, self._how, ConfinedProcesses(), is_trusted=True)


def _entry(files: dict[str, bytes]) -> StudentUpload:
    return StudentUpload("", {name: StoredFile(name, partial(io.BytesIO, data)) for name, data in files.items()}, "")


def _refusal(what: str, graded: Graded, remedy: str) -> SettingError:
    assert graded.report.failure is not None
    facts = graded.report.failure.mistake.facts
    for option in ("--memory-limit", "--time-limit"):
        if option in facts and option not in remedy:
            remedy = f"Raise {option}"
    return SettingError(f"nothing was graded, because {what}: {facts.rstrip('.')}. {remedy}")


def doubt_about(grades: Sequence[Graded], *, are_commands_tried: bool) -> str:
    """Why these grades may be the fault of the machine or of the commands. Empty if there is no sign of that.

    A single broken submission is no such sign, once known good code has run with the same commands."""
    broken = [graded for graded in grades if graded.result == "broken"]
    if len(broken) == len(grades) and (len(grades) > 1 or not are_commands_tried):
        return _doubt("no submission", broken[0])
    languages = [(graded, language_in(graded.entry)) for graded in grades] if broken else []
    for language in LANGUAGES:
        group = [graded for graded, its_language in languages if its_language is language]
        if len(group) > 1 and all(graded.result == "broken" for graded in group):
            return _doubt(f"no submission in {language.name}", group[0])
    return ""


def _doubt(subject: str, example: Graded) -> str:
    assert example.report.failure is not None
    facts = example.report.failure.mistake.facts.rstrip(".")
    return (
        f"DO NOT USE THESE GRADES YET: {subject} can run, so the cause may be the step, the commands, the limits or "
        f"the version of a tool. {example.name}: {facts}. Pass a correct submission as --solution to find out."
    )


def note_on_slow(grades: Sequence[Graded], cpu_s: int) -> str:
    """A note on the submissions that a faster machine might have passed. Empty if there are none."""
    names = ", ".join(graded.name for graded in grades if IS_FAST_ENOUGH in graded.report.broken_rules)
    if not names:
        return ""
    return f"Only too slow on this machine, and may pass with --time-limit {min(4 * cpu_s, 3600)}: {names}"
