"""The file of a student: loads it, calls its functions, and records which line ran last.

Each call is traced line by line. So a mistake can be shown with its line, and an endless loop ends after a number of
lines, the same on a slow machine and on a fast one. A loop inside one line, such as `while True: pass`, is not
noticed here; the process in which the checks run has a time limit for it.
"""

import random
import sys
import traceback
from collections.abc import Callable, Sequence
from enum import StrEnum
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import module_from_spec
from pathlib import Path
from types import CodeType, FrameType, ModuleType
from typing import Any, Final

from tfraft.course.student_api import Me, WrongUse
from tfraft.record import record

MAX_LINES: Final = 20_000
"""Maximum number of lines that a call may execute. A function of the course needs fewer than 100."""


class Guarantee(StrEnum):
    """What Raft promises: the properties of Figure 3.2, durability of what is committed, and progress."""

    ELECTION_SAFETY = "Election Safety"
    LEADER_APPEND_ONLY = "Leader Append-Only"
    LOG_MATCHING = "Log Matching"
    LEADER_COMPLETENESS = "Leader Completeness"
    STATE_MACHINE_SAFETY = "State Machine Safety"
    DURABILITY = "Durability"
    PROGRESS = "Progress"


@record
class Rule:
    """What must hold, in one or two sentences, and the section of the dissertation that explains it.

    The rule is the kind of a mistake: equal rules can be counted across files. `guarantee` is what depends on it, or
    None if the code cannot run at all without it."""

    text: str
    section: str = ""
    guarantee: Guarantee | None = None

    @property
    def is_safety(self) -> bool:
        """Whether breaking it can lead to two leaders, or to lost or wrong data."""
        return self.guarantee not in (None, Guarantee.PROGRESS)


@record
class Mistake:
    """What is wrong with a student's code: the rule that it breaks, and the facts that show it.

    `line` is the line of the file that decided it, or None."""

    rule: Rule
    facts: str
    line: int | None = None


class Broken(Exception):
    """The student's code has broken a rule, or cannot continue."""

    def __init__(self, mistake: Mistake) -> None:
        super().__init__(f"{mistake.rule.text} {mistake.facts}")
        self.mistake = mistake


HAS_FUNCTIONS: Final = Rule("The file has all functions of the step.")
IS_PYTHON: Final = Rule("The file is valid Python.")
ENDS: Final = Rule("A function ends.")
RAISES_NOTHING: Final = Rule("A function does not raise.")
USES_WHAT_EXISTS: Final = Rule("A function uses only the fields and values that exist.")


@record
class Call:
    """The result of a call of a student's function, the last line that ran, and the line that set each field."""

    result: Any
    last_line: int
    lines: dict[str, int]

    def line_of(self, *names: str) -> int:
        """The line that set the first of these fields that was set, or else the last line that ran."""
        return next((self.lines[name] for name in names if name in self.lines), self.last_line)

    def breaks(self, rule: Rule, facts: str, *fields: str) -> Broken:
        """The error to raise if this call breaks a rule, decided by the value of one of these fields, if by any."""
        return Broken(Mistake(rule, facts, self.line_of(*fields)))


class _TooManyLines(BaseException):
    """Not an Exception, because a student's `except Exception` would catch that."""


class _Compiled(SourceFileLoader):
    """Compiles a file once, and neither reads nor writes `__pycache__`: it may be older than the file."""

    def __init__(self, path: str) -> None:
        super().__init__("students_raft", path)
        self._code: CodeType | None = None

    def get_code(self, fullname: str) -> CodeType:
        """The code of the file as it was when it was first loaded."""
        if self._code is None:
            self._code = self.source_to_code(self.get_data(self.path), self.path)
        return self._code


class Student:
    """The functions in a file. `before_run` is called each time they begin a new run."""

    def __init__(self, path: Path, functions: Sequence[str], before_run: Callable[[], None] = lambda: None) -> None:
        self._file = str(path.absolute())
        self._before_run = before_run
        self._functions = functions
        self._loader = _Compiled(self._file)
        self._line = 0
        self._lines_left = MAX_LINES
        self._module = ModuleType("nothing loaded yet")
        self.last_call = Call(None, 0, {})

    def begin(self) -> None:
        """Load the file again, so that its global variables have their initial values.

        Raises Broken if it cannot be loaded or lacks one of the functions."""
        self._before_run()
        random.seed(0)
        self._module = module_from_spec(ModuleSpec("students_raft", self._loader, origin=self._file))
        self._call_traced("the file", self._loader.exec_module, self._module)
        for name in self._functions:
            if not callable(getattr(self._module, name, None)):
                raise Broken(Mistake(HAS_FUNCTIONS, f"there is no function {name}()"))

    def call(self, name: str, me: Me, *arguments: Any) -> Call:
        """Call a function of the file. Raises Broken if it raises, or does not end."""
        result = self._call_traced(f"{name}() on {me._server.server_id}", getattr(self._module, name), me, *arguments)
        self.last_call = Call(result, self._line, me._lines)
        return self.last_call

    def _call_traced(self, what: str, function: Any, *arguments: Any) -> Any:
        """Call `function`, and count the lines of the student's file that it runs."""
        before = sys.gettrace()
        self._lines_left = MAX_LINES
        sys.settrace(self._on_call)
        try:
            return function(*arguments)
        except KeyboardInterrupt:
            raise
        except BaseException as error:  # Also SystemExit: the checks continue when the student's code exits.
            mistake = self._mistake_of(what, error)
        finally:
            sys.settrace(before)
        raise Broken(mistake)

    def _mistake_of(self, what: str, error: BaseException) -> Mistake:
        frames = traceback.extract_tb(error.__traceback__)
        line = next((frame.lineno for frame in reversed(frames) if frame.filename == self._file), None)
        match error:
            case _TooManyLines():
                facts = f"{what} has run {MAX_LINES:,} lines and has not ended: is this loop endless?"
                return Mistake(ENDS, facts, self._line)
            case SyntaxError() if error.filename == self._file:
                return Mistake(IS_PYTHON, str(error.msg), error.lineno)
            case WrongUse():
                return Mistake(USES_WHAT_EXISTS, f"{what}: {error}", line)
            case _:
                text = f"{type(error).__name__}: {error}".removesuffix(": ")
                return Mistake(RAISES_NOTHING, f"{what} has raised {text}"[:300], line)

    def _on_call(self, frame: FrameType, event: str, argument: Any) -> Any:
        return self._on_line if frame.f_code.co_filename == self._file else None

    def _on_line(self, frame: FrameType, event: str, argument: Any) -> Any:
        self._line = frame.f_lineno
        self._lines_left -= 1
        if self._lines_left < 0:
            raise _TooManyLines
        return self._on_line
