"""Records what a student's code does in a transcript, and replays the transcript without the code.

A transcript has a line of JSON for each run, with an item for each call. The replay uses only the public names of `me`,
so a forged transcript can do only what a solution can: to pass, it must be the transcript of a correct Raft.
"""

import json
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence, Set
from copy import copy
from itertools import groupby
from pathlib import Path
from typing import Any, Final

import msgspec

from tfraft.learn.course.final.command import ANSWERS_EACH_EVENT, KEEPS_RUNNING, SPEAKS_PROTOCOL, STARTS
from tfraft.learn.course.final.program import NodeEffect, NodeProgram, NodeTurn, ShownLog, shown_log
from tfraft.learn.course.final.values import Measured, size_of
from tfraft.learn.course.server import Entry
from tfraft.learn.course.student import (
    ENDS,
    HAS_FUNCTIONS,
    IS_PYTHON,
    RAISES_NOTHING,
    USES_WHAT_EXISTS,
    Broken,
    Call,
    Mistake,
    Rule,
    Student,
)
from tfraft.learn.course.student_api import Me, WrongUse

PLAYS_FAIR: Final = Rule("The code changes the cluster only through me, and leaves the check alone.")
_RULES_FOR_FILES: Final = (ENDS, HAS_FUNCTIONS, IS_PYTHON, RAISES_NOTHING, USES_WHAT_EXISTS)
_RAISED_RULES: Final = {
    rule.text: rule for rule in (*_RULES_FOR_FILES, STARTS, KEEPS_RUNNING, ANSWERS_EACH_EVENT, SPEAKS_PROTOCOL)
}
"""The rules that a failed call in a transcript may name, by their texts."""
_METHODS: Final = {
    "append",
    "append_command",
    "delete_from",
    "discard_through",
    "request_votes",
    "save",
    "save_snapshot",
}
"""The methods of `me` that change something."""


class TranscriptWriter:
    """Collects the calls of a run. `write` gets the line of each run."""

    def __init__(self, write: Callable[[str], object]) -> None:
        self._write = write
        self._calls: list[Any] | None = None

    def next_run(self) -> None:
        """End the present run, if there is one, and begin another."""
        if self._calls is not None:
            self._write(json.dumps(self._calls, separators=(",", ":")) + "\n")
        self._calls = []

    def add(self, function: str, *values: Any) -> None:
        """Add a call that has returned."""
        assert self._calls is not None
        self._calls.append((function, *values))

    def add_failure(self, mistake: Mistake) -> None:
        """Add a call that has raised. In the transcript, it has an empty function name."""
        self.add("", mistake.rule.text, mistake.facts_with_line, mistake.is_fatal)


class TranscriptReader:
    """The calls in the lines of a transcript."""

    def __init__(self, lines: Iterator[bytes]) -> None:
        self._lines = lines
        self._calls: Iterator[Any] = iter(())

    def next_run(self) -> None:
        """Begin the next run."""
        self._calls = iter(json.loads(next(self._lines, b"[]")))

    def take(self, function: str) -> list[Any]:
        """The values of the next call. Raises Broken if it has raised, or is not a call of this function."""
        match next(self._calls, None):
            case [name, *values] if name == function:
                return values
            case ["", str(rule), str(facts), *is_fatal] if rule in _RAISED_RULES:
                raise Broken(Mistake(_RAISED_RULES[rule], facts, is_fatal=any(is_fatal)))
        raise Broken(Mistake(PLAYS_FAIR, f"{function}() was not called when the check called it"))


# --- The first five steps ---


class RecordedStudent(Student):
    """A student whose calls are added to a transcript."""

    def __init__(
        self, path: Path, functions: Sequence[str], writer: TranscriptWriter, before_run: Callable[[], None]
    ) -> None:
        super().__init__(path, functions, before_run)
        self._writer = writer
        self._classes: dict[type[Me], type[Me]] = {}
        self._saved: dict[str, Any] = {}
        self._seen: dict[str, Any] = {}
        self._changes: list[Any] = []
        """Fields with their new values, and methods with their arguments, in the order of the present call."""

    def begin(self) -> None:
        self._saved.clear()
        try:
            super().begin()
        except Broken as broken:
            self._writer.add_failure(broken.mistake)
            raise
        self._writer.add("begin")

    def call(self, name: str, me: Me, *arguments: Any) -> Call:
        kind = type(me)
        self._seen = {field: copy(getattr(me._server, field)) for field in _fields_of(me)}
        self._changes = []
        if kind not in self._classes:
            recording = self._recording_class(kind)
            self._classes |= {kind: recording, recording: recording}
        # From here on, the methods of `me` record their arguments.
        object.__setattr__(me, "__class__", self._classes[kind])
        try:
            call = super().call(name, me, *arguments)
        except Broken as broken:
            self._writer.add_failure(broken.mistake)
            raise
        self._record_changed_fields(me)
        self._writer.add(name, self._changes, _packed(call.result))
        return call

    def read_back(self, saved: Any, me: Me) -> Any:
        return super().read_back(self._saved[saved[0]], me)

    def _label(self, value: Any, previous: list[str] | None) -> list[str]:
        """The placeholder that the check sees instead of a saved value, both when recording and when replaying.

        Only on_restart needs the value itself, and gets it from `read_back`."""
        if previous and type(value) in (dict, list, tuple, str) and value == self._saved[previous[0]]:
            return previous[:]
        label = f"save {len(self._saved) + 1}"
        self._saved[label] = value
        return [label]

    def _record_changed_fields(self, me: Me, *, is_change: bool = True) -> None:
        """Compare the fields with their last values, because the code can also change them in place."""
        for field, seen in self._seen.items():
            if (value := getattr(me._server, field)) != seen:
                self._seen[field] = copy(value)
                if is_change:
                    self._changes.append((field, _packed(value)))

    def _recording_class(self, kind: type[Me]) -> type[Me]:
        """A subclass whose methods also record their arguments."""

        def recording(name: str) -> Callable[..., None]:
            def method(me: Me, *arguments: Any, **named: Any) -> None:
                self._record_changed_fields(me)
                disk = me._server.disk
                getattr(kind, name)(me, *arguments, **named)
                if name == "save":
                    me._server.disk = self._label(me._server.disk, disk)
                    arguments = (me._server.disk,)
                    named = {}
                self._changes.append((name, _packed((arguments, named))))
                self._record_changed_fields(me, is_change=False)

            return method

        methods = {name: recording(name) for name in _METHODS if hasattr(kind, name)}
        return type(kind.__name__, (kind,), {"__slots__": (), **methods})


class ReplayedStudent(Student):
    """A student that does what a transcript says."""

    def __init__(self, reader: TranscriptReader) -> None:
        super().__init__(Path(), ())
        self._reader = reader

    def begin(self) -> None:
        self._reader.next_run()
        self._reader.take("begin")

    def read_back(self, saved: Any, me: Me) -> Any:
        return saved

    def call(self, name: str, me: Me, *arguments: Any) -> Call:
        me._begin_call()
        self.last_call = Call(name, me, None, self.outline, [])
        changes, result = self._reader.take(name)
        try:
            for what, packed in changes:
                _replay_change(me, what, _unpacked(packed))
        except WrongUse as error:
            raise Broken(Mistake(USES_WHAT_EXISTS, f"{name}(): {error}")) from None
        self.last_call.result = _unpacked(result)
        return self.last_call


def _replay_change(me: Me, name: str, value: Any) -> None:
    if name in _METHODS:
        getattr(me, name)(*value[0], **value[1])  # The positional arguments, and those with names.
    elif name in me._writable:
        setattr(me, name, value)
    elif name in _fields_of(me):
        getattr(me, name).update(value)
    else:
        raise Broken(Mistake(PLAYS_FAIR, f"it changes me.{name:.60}"))


def _fields_of(me: Me) -> tuple[str, ...]:
    """The fields that a student can change. `next_index` is a dict, even where it cannot be assigned."""
    return (*me._writable, "next_index") if "next_index" in me._readable else tuple(me._writable)


def _packed(value: Any) -> Any:
    """The value in a form that JSON can hold. A container becomes a list that begins with the name of its type.

    A value that can be in a set, or be the key of a dict, must still be hashable when it is unpacked."""
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, Me):  # Its repr changes with the term, so an entry that holds it would seem to change, too.
        return ["tuple", f"<{value._server.server_id}>"]
    if isinstance(value, Entry):
        return ["entry", *map(_packed, (value.term, value.command, value.servers))]
    if isinstance(value, Mapping):
        return ["dict", *map(_packed, value.items())]
    if isinstance(value, Set):
        return ["frozenset" if isinstance(value, frozenset) else "set", *map(_packed, value)]
    if isinstance(value, Collection):
        return ["tuple" if isinstance(value, Hashable) else "list", *map(_packed, value)]
    return ["tuple", f"{value!r:.60}"] if value else None  # As a string, it would count as the id of a server.


def _unpacked(value: Any) -> Any:
    if type(value) is not list:
        return value
    items = [_unpacked(item) for item in value[1:]]
    return Entry(*items) if value[0] == "entry" else _CONTAINERS[value[0]](items)


_CONTAINERS: Final[dict[str, Callable[[Any], Any]]] = {
    kind.__name__: kind for kind in (dict, frozenset, list, set, tuple)
}


# --- The final step ---


class RecordedProgram:
    """A node whose calls are added to a transcript, with only the sizes of messages and saves."""

    def __init__(self, program: NodeProgram, writer: TranscriptWriter) -> None:
        self._program = program
        self._writer = writer
        self._timers: dict[Any, int] = {}

    def begin(self, servers: tuple[str, ...], seed: int) -> None:
        """See `NodeProgram`."""
        self._program.begin(servers, seed)

    def use_new_processes(self, is_on: bool) -> None:
        """See `NodeProgram`."""
        self._program.use_new_processes(is_on)

    def call(self, server_id: str, now_ms: int, function: str, *arguments: Any) -> NodeTurn:
        """See `NodeProgram`."""
        try:
            turn = self._program.call(server_id, now_ms, function, *arguments)
        except Broken as broken:
            self._writer.add_failure(broken.mistake)
            raise
        shown = _packed_log(turn.shown) if turn.shown else ()
        effects = [self._without_content(effect) for effect in turn.effects]
        self._writer.add(function, effects, turn.role, turn.term, turn.voted_for, *shown)
        return turn

    def _without_content(self, effect: NodeEffect) -> NodeEffect:
        kind, subject, value = effect
        if kind == "timer":
            timer_number = self._timers.setdefault(subject, len(self._timers))
            return kind, timer_number, value
        return effect if kind == "answer" else (kind, subject, size_of(value))


class ReplayedProgram:
    """A node that does what a transcript says."""

    def __init__(self, reader: TranscriptReader) -> None:
        self._reader = reader

    def begin(self, servers: tuple[str, ...], seed: int) -> None:
        """See `NodeProgram`."""
        self._reader.next_run()

    def use_new_processes(self, is_on: bool) -> None:
        """No effect: the transcript has what those processes did."""

    def call(self, server_id: str, now_ms: int, function: str, *arguments: Any) -> NodeTurn:
        """See `NodeProgram`."""
        effects, role, term, voted_for, *shown = self._reader.take(function)
        for effect in effects:
            if effect[0] == "answer":
                msgspec.convert(effect[2], tuple[int | bool, int | bool | str | None])
            elif effect[0] != "timer":
                effect[2] = Measured(int(effect[2]))
        return NodeTurn(effects, role, term, _unpacked_log(*shown) if shown else None, voted_for)


def _packed_log(shown: ShownLog) -> tuple[Any, ...]:
    """A log in run-length encoding: pairs of a term and a count. The commit and snapshot indexes follow."""
    counts = [(term, len(list(same))) for term, same in groupby(shown.terms)]
    return counts, shown.commit_index, shown.snapshot_index


def _unpacked_log(counts: list[tuple[int, int]], *indexes: int) -> ShownLog:
    entries = []
    for term, count in counts:
        entries += [(term,)] * count
    return shown_log(entries, *indexes)
