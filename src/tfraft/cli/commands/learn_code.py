"""The student's code that the arguments of `learn` name: a file, or a command in any language."""

import shlex
from collections.abc import Sequence
from pathlib import Path

from tfraft.course.final.command import require_program, words_of
from tfraft.course.final.languages import language_of
from tfraft.course.syllabus import NODE, AnyStep
from tfraft.errors import SettingError
from tfraft.record import record

_JAVASCRIPT = (".js", ".mjs", ".cjs")


@record
class StudentCode:
    """A student's file, or the `command` that starts their whole node after `build`. `arguments` have chosen it."""

    path: Path
    command: tuple[str, ...] = ()
    build: tuple[str, ...] = ()
    arguments: Sequence[str] = ()

    @property
    def starter(self) -> str | None:
        """The text of a new file, unless that is in Python."""
        language = language_of([self.path.name])
        return None if language is None else language.starter_for(self.path)

    def line_for(self, what: str, step: AnyStep) -> str:
        """The command line that does something with this code."""
        return shlex.join(("tf-raft", "learn", what, step.name, *self.arguments))

    def require(self, step: AnyStep) -> None:
        """Raises SettingError if the file or the program does not exist."""
        if "--command" not in self.arguments and not self.path.is_file():
            raise SettingError(f"{self.path} does not exist   ({self.line_for('new', step)})")
        if self.command:
            require_program(self.build or self.command)


def code_of(what: str, step: AnyStep, file: str | None, command: str | None, build: str | None) -> StudentCode:
    """The code that the arguments name. Without any, node.js stands in for a missing node.py."""
    path = Path(file or f"{step.name}.py")
    if command is not None:
        if step is not NODE or what not in ("check", "debug", "run", "grade") or (file is not None and what != "grade"):
            raise SettingError("--command takes the place of a file in check node and run node, and is for grade node")
        arguments = ("--command", command, *(("--build", build) if build else ()))
        return StudentCode(path, tuple(words_of(command)), tuple(words_of(build)) if build else (), arguments)
    if build is not None:
        raise SettingError('--build needs --command   (--build "go build -o node ." --command ./node)')
    if (
        step is NODE
        and file is None
        and what in ("check", "debug", "run")
        and not path.exists()
        and Path("node.js").exists()
    ):
        path = Path("node.js")
    named = () if path == Path(f"{step.name}.py") else (str(path),)
    if path.suffix.lower() not in _JAVASCRIPT or what == "grade":
        return StudentCode(path, arguments=named)
    if step is not NODE:
        raise SettingError("only the step node can be written in JavaScript   (tf-raft learn new node node.js)")
    return StudentCode(path, ("node", str(path.absolute())), arguments=named)
