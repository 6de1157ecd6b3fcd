"""Runs a student's Python file as a whole node, and defines what the check sees of any node.

Servers share no state: each server has its own global variables. A turn is one call of the student's code.
"""

import random
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from enum import Enum
from operator import attrgetter, itemgetter
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any, Final, Literal, NamedTuple, NoReturn, Protocol

from tfraft.learn.course.final.values import json_of
from tfraft.learn.course.own_modules import SaveCopier, copy_value, switch_to
from tfraft.learn.course.server import FOLLOWER
from tfraft.learn.course.student import Broken, Student
from tfraft.learn.course.student_api import WrongUse
from tfraft.support.record import record

FUNCTIONS: Final = ("on_start", "on_timer", "on_message", "on_request")
CLIENTS: Final = tuple(f"c{number}" for number in range(1, 21))
MAX_NUMBER: Final = 2**63
_MISSING_FIELD: Final = (
    "A message has only the fields that you have sent. Does each send of this type have the field, with the same "
    "spelling? In place of candidate_id, leader_id and server_id, use `sender`."
)

NodeEffect = tuple[Literal["send", "answer", "timer", "save"], Any, Any]
"""The kind of an effect, its subject and its value:

    ("send", server, message)
    ("answer", client, (number, result))
    ("timer", name, milliseconds), with None to cancel the timer
    ("save", None, value)
"""


class Packet(NamedTuple):
    """A message between two servers. `knowledge` is that of the sender (see witnesses.py).

    `number` is its position among all messages of the run."""

    source: str
    target: str
    message: Any
    knowledge: int
    number: int

    @property
    def link(self) -> tuple[str, str]:
        """The source and the target."""
        return self.source, self.target


@record
class ShownLog:
    """The log that a server reports: the terms of its entries, the entries in any form, and the commit index.

    `snapshot_index` is the number of earlier entries, which a snapshot has replaced."""

    terms: list[int]
    entries: Sequence[Any]
    commit_index: int
    snapshot_index: int = 0


@record
class NodeTurn:
    """The effects of one call, in their order, and the role and term that the server claims afterwards.

    `shown` is None if the log is the same as before, or if the server does not show it. `voted_for` is empty if the
    server has not voted in this term, and None if it does not show its vote."""

    effects: list[NodeEffect]
    role: str
    term: int
    shown: ShownLog | None = None
    voted_for: str | None = None


def shown_log(entries: Any, commit_index: Any, snapshot_index: Any = 0) -> ShownLog:
    """Validate the log that a node reports. Raises WrongUse for an entry without a term, or an invalid index."""
    if type(snapshot_index) is not int or not 0 <= snapshot_index < MAX_NUMBER:
        raise WrongUse(f"the snapshot index is the number of entries before the shown log, not {snapshot_index!r:.20}")
    if not isinstance(entries, list | tuple) or type(commit_index) is not int or commit_index < 0:
        given = f"{entries!r:.40} and {commit_index!r:.20}"
        raise WrongUse(f"a shown log is a list, and its commit index the number of committed entries, not {given}")
    terms = _terms_of_alike(entries) or [_valid_term_of(entry) for entry in entries]
    commit_index = max(min(commit_index, snapshot_index + len(terms)), snapshot_index)
    return ShownLog(terms, list(entries), commit_index, snapshot_index)


def _terms_of_alike(entries: Sequence[Any]) -> list[int] | None:
    """The terms, if all entries have one type and are valid. This is a shortcut for long logs."""
    if len(set(map(type, entries))) != 1:
        return None
    term_of: Callable[[Any], Any]
    if type(entries[0]) is dict:
        term_of = itemgetter("term")
    elif type(entries[0]) in (tuple, list):
        term_of = itemgetter(0)
    else:
        term_of = attrgetter("term")
    try:
        terms = list(map(term_of, entries))
    except LookupError, AttributeError:
        return None
    is_valid = set(map(type, terms)) == {int} and min(terms) >= 1 and max(terms) < MAX_NUMBER
    return terms if is_valid else None


def _valid_term_of(entry: Any) -> int:
    term = _term_of(entry)
    if type(term) is not int or not 1 <= term < MAX_NUMBER:
        expected = "its term, from 1 on, as its first item or as `term`; leave a placeholder at index 0 out"
        raise WrongUse(f"each entry of a shown log has {expected}. This one has not: {entry!r:.60}")
    return term


def _term_of(entry: Any) -> Any:
    if type(entry) is dict or (not hasattr(entry, "term") and isinstance(entry, Mapping)):
        return entry["term"] if "term" in entry else entry.get("Term")
    if hasattr(entry, "term"):
        return entry.term
    return entry[0] if isinstance(entry, list | tuple) and entry else entry


class NodeProgram(Protocol):
    """The code of all servers of a run."""

    def begin(self, servers: tuple[str, ...], seed: int) -> None:
        """Start a new run."""

    def use_new_processes(self, is_on: bool) -> None:
        """While this is on, each start of a server gets a process that has not been a server before."""

    def call(self, server_id: str, now_ms: int, function: str, *arguments: Any) -> NodeTurn:
        """Call one of FUNCTIONS; `on_start` begins with an empty memory. Raises Broken if the code cannot continue."""


class BareNode:
    """`me` in the final step. All other attributes are the student's."""

    def __init__(self, server_id: str, servers: tuple[str, ...], module: ModuleType) -> None:
        self.server_id = server_id
        self.servers = servers
        self.now = 0
        self.role = FOLLOWER
        self.current_term = 0
        self.__servers = servers
        self.__module = module
        self.__saved: Any = None
        self.__copier = SaveCopier()
        self.__effects: list[NodeEffect] = []
        self.__shown: tuple[Any, ...] | None = None
        self.__timers: dict[Any, tuple[str, int]] = {}

    def send(self, target: str, message: Any) -> None:
        """Send a copy of any value to a server, or an answer to a client."""
        if target in self.__servers:
            self.__effects.append(("send", target, copy_value(message)))
            return
        if target not in CLIENTS:
            raise WrongUse(f"me.send() takes the name of a server or a client, not {target!r:.60}")
        match message:
            case {"number": int(number), "result": None | int() | str() as result}:
                self.__effects.append(("answer", target, (number, result)))
            case _:
                expected = '{"number": number, "result": a string, a number or None}'
                raise WrongUse(f"a client expects {expected}, not {message!r:.80}")

    def set_timer(self, name: Any, ms: float) -> None:
        """Call `on_timer` once after this time. This replaces a timer of the same name."""
        if type(ms) not in (int, float) or not (ms == 0 or 1 <= ms < 1e12):
            raise WrongUse(f"me.set_timer() takes a name and milliseconds, such as 150, not {ms!r:.60}")
        self.__effects.append(("timer", self.__timer_key(name), ms))

    def cancel_timer(self, name: Any) -> None:
        """Stop a timer, if it is set."""
        self.__effects.append(("timer", self.__timer_key(name), None))

    def save(self, value: Any) -> None:
        """Write a copy of any value to the disk, which replaces the previous one."""
        if value is None:
            raise WrongUse("me.save() takes values to keep, such as a dict")
        if value != self.__saved:
            self.__saved = self.__copier.copied(value)
            self.__effects.append(("save", None, self.__saved))

    def __reduce__(self) -> NoReturn:
        raise WrongUse("me itself cannot be sent or saved, only the values in it")

    def __timer_key(self, name: Any) -> str | tuple[str, int]:
        """A key for a timer. It stays valid if the debugger reloads the file, unlike a member of the student's enum."""
        if type(name) is str:
            return name
        return self.__timers.setdefault(name, (json_of(name, self).decode().strip('"'), len(self.__timers)))

    def _timer_name(self, key: Any) -> Any:
        return list(self.__timers)[key[1]] if type(key) is tuple else key

    def _end_turn(self) -> NodeTurn:
        effects = self.__effects
        self.__effects = []
        role = self.role
        if type(role) is not str and isinstance(role, Enum):
            role = role.name
        is_valid_role = type(role) is str and role.isprintable()
        is_valid_term = type(self.current_term) is int and abs(self.current_term) < MAX_NUMBER
        if not (is_valid_role and is_valid_term):
            given = f"{self.role!r:.40} and {self.current_term!r:.40}"
            raise WrongUse(f"me.role must be a string and me.current_term a whole number, not {given}")
        return NodeTurn(effects, role.lower(), self.current_term, self.__changed_log(), self.__shown_vote())

    def __shown_vote(self) -> str | None:
        """The vote for `NodeTurn.voted_for`.

        `me.voted_for` is the student's own attribute, so an unexpected value is no mistake. It counts as not shown."""
        vote = vars(self).get("voted_for", False)
        if vote is None:
            return ""
        if type(vote) is not str:
            return None
        return vote if vote == "" or vote in self.__servers else None

    def __changed_log(self) -> ShownLog | None:
        on_inspect = vars(self.__module).get("on_inspect")
        match on_inspect and on_inspect(self):
            case None:
                return None
            case [entries, *indexes] if 1 <= len(indexes) <= 2:
                if (entries, indexes) == self.__shown:
                    return None
                shown = shown_log(entries, *indexes)
                self.__shown = shown.entries, indexes
                return shown
            case other:
                expected = "the log, the commit index and maybe the snapshot index, or None"
                raise WrongUse(f"on_inspect() returns {expected}, not {other!r:.60}")


class FileProgram:
    """The program in a student's file. `before_run` is called each time it begins a new run.

    `before_call` is called before each call of the student's code."""

    def __init__(
        self, path: Path, before_run: Callable[[], None] = lambda: None, before_call: Callable[[], None] = lambda: None
    ) -> None:
        self._student = Student(path, FUNCTIONS)
        self._before_run = before_run
        self._before_call = before_call
        self._servers: tuple[str, ...] = ()
        self._seeds = random.Random(0)
        self._running: dict[str, tuple[ModuleType, BareNode]] = {}

    def begin(self, servers: tuple[str, ...], seed: int) -> None:
        """See `NodeProgram`."""
        self._before_run()
        self._servers = servers
        self._running.clear()
        self._seeds.seed(seed)

    def use_new_processes(self, is_on: bool) -> None:
        """No effect, because each start has its own global variables anyway."""

    def variables_of(self, server_id: str) -> bytes:
        """The attributes of `me` that the student's code sets, in JSON."""
        if server_id not in self._running:
            return b"null"
        me = self._running[server_id][1]
        names = [name for name in vars(me) if name not in ("server_id", "servers", "now") and "_BareNode__" not in name]
        return json_of({name: vars(me)[name] for name in names}, me)

    def call(self, server_id: str, now_ms: int, function: str, *arguments: Any) -> NodeTurn:
        """See `NodeProgram`. Lines are not traced as in the other steps, because there are many more calls."""
        self._before_call()
        if function == "on_start":
            module = self._student.own_module(self._seeds.getrandbits(64))
            self._running[server_id] = module, BareNode(server_id, self._servers, module)
        module, me = self._running[server_id]
        switch_to(module)
        try:
            me.now = now_ms
            handler = getattr(module, function)
            if function == "on_timer":
                handler(me, me._timer_name(arguments[0]))
            else:
                handler(me, *copy_value(arguments))
            return me._end_turn()
        except KeyboardInterrupt:
            raise
        except BaseException as error:  # Also SystemExit: the checks continue when the student's code exits.
            mistake = self._student._mistake_of(f"{function}() on {server_id}", error)
            if function == "on_message" and type(error) is AttributeError and type(error.obj) is SimpleNamespace:
                mistake = replace(mistake, advice=_MISSING_FIELD)
            raise Broken(mistake) from None
