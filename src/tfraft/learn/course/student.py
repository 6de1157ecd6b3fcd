"""The file of a student: loads it, and calls its functions.

Each call is traced line by line. So a mistake can be shown with its line, and an endless loop ends after a number of
lines, the same on a slow machine and on a fast one. A loop in other code, such as `sum(range(10**15))`, is not
noticed here; the process in which the checks run has a time limit for it.

Like a process, each server has its own global variables, and loses them when it restarts.
"""

import ast
import builtins
import difflib
import random
import traceback
import warnings
from collections.abc import Callable, Sequence
from copy import copy
from enum import StrEnum
from importlib.machinery import SourceFileLoader
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, Final

from tfraft.learn.course.own_modules import MODULE, copy_value, modules_with_state, switch_to
from tfraft.learn.course.ran_lines import MAX_LINES, RAN, TooManyLines, reserve_tool_id, watch
from tfraft.learn.course.source import Outline, Trail, outline_of, reads_attribute
from tfraft.learn.course.student_api import Me, WrongUse, expect_log
from tfraft.support.record import record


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

    Mistakes are classified by their rules, so they can be counted across files. `guarantee` is the property of Raft
    that depends on the rule. It is None if code that breaks the rule cannot run at all."""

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

    `line` is the line of the file that caused it, or None if something is missing. `function` is the function of the
    step that was called, and `helper` another function of the file in which the cause is, if any. `harm` is what
    happened to the cluster because of it."""

    rule: Rule
    facts: str
    line: int | None = None
    function: str = ""
    helper: str = ""
    harm: str = ""
    symptom: str = ""
    """Only in the final step: the name of the symptom (see final/symptoms.py). `facts` begins with this name."""
    advice: str = ""
    is_fatal: bool = False
    """Whether the check cannot go on, because the code hangs or cannot be started. Then no scene has a result."""
    exit_code: int | None = None
    """Only for a node that is a program: the exit code of a process that has ended instead of answering."""

    @property
    def facts_with_line(self) -> str:
        """The facts, followed by the number of the line if it is known."""
        return f"{self.facts} (line {self.line})" if self.line else self.facts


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
ANSWERS_YES_OR_NO: Final = Rule("A function that answers a question returns True or False.")


def plain_text(value: object) -> str:
    """`str(value)` in a form that any file or terminal takes. It is empty if the student's `__str__` raises."""
    try:
        return str(value).encode(errors="backslashreplace").decode()
    except Exception:
        return ""


class Call(Trail):
    """A call of a student's function: its result, and the lines that ran."""

    def __init__(self, function: str, me: Me | None, result: Any, outline: Outline, ran: list[int]) -> None:
        super().__init__(outline, function, ran, {} if me is None else me._lines)
        self.result = result
        self._me = me

    @property
    def answer(self) -> bool:
        """The result of a function that answers a question. Raises Broken if it is neither True nor a false value."""
        if self.result and self.result != 1:
            raise self.breaks(ANSWERS_YES_OR_NO, f"{self.function}() has returned {self.result!r:.60}")
        return bool(self.result)

    def used_argument(self, position: int) -> int | None:
        """The last line of the called function, not of a helper, that used the argument at this position."""
        function = self.outline.function_at(self.ran[-1]) if self.ran else None
        names = [argument.arg for argument in function.args.args[position : position + 1]] if function else []
        lines = (line for line in reversed(self.ran) if self.outline.function_at(line) is function)
        for line in lines:
            if any(getattr(node, "id", "") in names for node in self.outline.nodes[line]):
                return line
        return None

    def mistake(self, rule: Rule, facts: str, line: int | None = None, near: int | None = None) -> Mistake:
        """The mistake of this call.

        If code is missing, `line` is None, and `near` is a line of the incomplete function."""
        for name, assigned_line in self.assigned.items():
            # A new attribute that is never read, and whose name resembles a field, is probably misspelt.
            fields = self._me._writable if self._me else ()
            meant = difflib.get_close_matches(name, fields, n=1, cutoff=0.8)
            if meant and name in vars(self._me) and not reads_attribute(self.outline.tree, name):
                facts = f"{facts}. The code sets me.{name}; did you mean {meant[0]}?"
                line = assigned_line
        function = self.outline.function_at(line or near or 0)
        helper = function.name if function and function.name != self.function else ""
        return Mistake(rule, plain_text(facts), line, self.function, helper)

    def breaks(self, rule: Rule, facts: str, *fields: str) -> Broken:
        """The error to raise if this call breaks a rule.

        It names the line that wrote one of `fields` or, if none are given, the last line that ran."""
        last = self.ran[-1] if self.ran else None
        return Broken(self.mistake(rule, facts, self.wrote(*fields) if fields else last))


class Student:
    """Loads a student's file and calls its functions. `before_run` is called at the start of each run."""

    def __init__(self, path: Path, functions: Sequence[str], before_run: Callable[[], None] = lambda: None) -> None:
        reserve_tool_id()  # While the file is loaded, this error would count as the student's mistake.
        self._file = str(path.absolute())
        self._spec = spec_from_file_location(MODULE, self._file, loader=SourceFileLoader(MODULE, self._file))
        self._before_run = before_run
        self._functions = functions
        self._code: CodeType | None = None
        self._ran: list[int] = []
        self._first_module: ModuleType | None = None
        self._modules_with_state: set[str] = set()
        self._modules: dict[int, tuple[object, ModuleType]] = {}
        """The module of each server, by the `id` of its `Server.own`. A restart replaces that dict, and so the
        module."""
        self.outline = Outline(ast.Module([], []))
        self.last_call = Call("", None, None, self.outline, [])
        self.has_returned: dict[str, bool] = {}
        """For each function that has been called, whether all of its calls have returned."""

    def edited(self) -> Student:
        """The same student with the code that the syntax tree in `outline` has now. Raises SyntaxError."""
        student = copy(self)
        student._code = self._compiled(self.outline.tree)
        student._first_module = None
        return student

    def begin(self) -> None:
        """Begin a run, in which all global variables have their initial values.

        Raises Broken if the file cannot be loaded or lacks one of the functions."""
        self._before_run()
        random.seed(0)
        self._modules = {}
        self._load()

    def own_module(self, seed: int) -> ModuleType:
        """The module for a server that has just started, with this seed for `random`. Raises like `begin`.

        The caller calls its functions directly, so no lines are recorded from now on."""
        first = self._load()
        assert self._code is not None
        watch(self._code, is_on=False)
        random.seed(seed)
        return self.new_module() if self._modules_with_state else first

    def _load(self) -> ModuleType:
        if self._first_module is None:
            self._first_module = self.new_module()
        for name in self._functions:
            if not callable(getattr(self._first_module, name, None)):
                raise Broken(Mistake(HAS_FUNCTIONS, f"there is no function {name}()"))
        return self._first_module

    def call(self, name: str, me: Me, *arguments: Any) -> Call:
        """Call a function of the file. Raises Broken if it raises, does not end, or spoils the log."""
        module = self._module_of(me)
        switch_to(module)
        me._begin_call()
        try:
            result = self._call_traced(f"{name}() on {me._server.server_id}", getattr(module, name), me, *arguments)
        except Broken:
            self.last_call = Call(name, me, None, self.outline, self._ran)
            self.has_returned[name] = False
            raise
        self.last_call = Call(name, me, result, self.outline, self._ran)
        self.has_returned.setdefault(name, True)
        # `me` checks assignments, but does not see `me.log.append(command)`.
        if "log" in me._writable and (expected := expect_log(me._server.log, me._server)):
            raise self.last_call.breaks(USES_WHAT_EXISTS, f"after {name}(), me.log is not {expected}", "log")
        return self.last_call

    def read_back(self, saved: Any, me: Me) -> Any:
        """A copy of a saved value for a server that has restarted. Its objects get the classes of the new module."""
        switch_to(self._module_of(me))
        return copy_value(saved)

    def _module_of(self, me: Me) -> ModuleType:
        # Most files are only functions and classes. Loading them for each server would double the time of a check.
        if self._first_module is not None and not self._modules_with_state:
            return self._first_module
        own = me._server.own
        if id(own) not in self._modules:
            self._modules[id(own)] = own, self.new_module()
        return self._modules[id(own)][1]

    def new_module(self) -> ModuleType:
        """Load the file once more, with its own global variables."""
        assert self._spec is not None
        module = module_from_spec(self._spec)
        # Functions in C that import a module, such as `strftime`, look for `__import__` there.
        vars(module)["__builtins__"] = vars(builtins)
        # Tracing is slow, and the first load has shown that the top level of the file has no endless loop.
        self._call_traced("the file", self._run_file, module, is_traced=self._first_module is None)
        return module

    def _run_file(self, module: ModuleType) -> None:
        if self._code is None:
            self.outline = outline_of(Path(self._file))
            self._modules_with_state = modules_with_state(self.outline, Path(self._file).parent)
            self._code = self._compiled(self.outline.tree)
        switch_to(module, self._modules_with_state - {MODULE})
        FunctionType(self._code, vars(module))()

    def _compiled(self, tree: ast.Module) -> CodeType:
        with warnings.catch_warnings(action="ignore"):
            code = compile(tree, self._file, "exec", dont_inherit=True)
        watch(code)
        return code

    def _call_traced(self, what: str, function: Any, *arguments: Any, is_traced: bool = True) -> Any:
        """Call `function`, and record the lines of the student's file that it runs."""
        self._ran = []
        try:
            with RAN.set(self._ran if is_traced else None):
                return function(*arguments)
        except KeyboardInterrupt:
            raise
        except BaseException as error:  # Also SystemExit: the checks continue when the student's code exits.
            mistake = self._mistake_of(what, error)
        raise Broken(mistake)

    def _mistake_of(self, what: str, error: BaseException) -> Mistake:
        frames = traceback.extract_tb(error.__traceback__)
        line = next((frame.lineno for frame in reversed(frames) if frame.filename == self._file), None)
        match error:
            case TooManyLines():
                facts = f"{what} has run {MAX_LINES:,} lines and has not ended: is this loop endless?"
                return Mistake(ENDS, facts, self._ran[MAX_LINES])
            case SyntaxError() | ValueError() if "U+FFFD" in str(error) or "null bytes" in str(error):
                return Mistake(
                    IS_PYTHON, "the file is not in UTF-8: save it in that encoding", getattr(error, "lineno", None)
                )
            case SyntaxError() if error.filename in (self._file, None):
                return Mistake(IS_PYTHON, str(error.msg), error.lineno)
            case WrongUse():
                return Mistake(USES_WHAT_EXISTS, f"{what}: {error}", line)
            case _:
                text = f"{type(error).__name__}: {plain_text(error)}".removesuffix(": ")
                return Mistake(RAISES_NOTHING, f"{what} has raised {text}"[:300], line)
