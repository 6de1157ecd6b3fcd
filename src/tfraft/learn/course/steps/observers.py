"""Records a run as a story for the explanation, and as a trace for `tf-raft replay`.

In this file, a step is one line of a trace, not a step of the course.
"""

from collections.abc import Callable, Iterable
from dataclasses import fields
from typing import Any, Final

from tfraft.learn.course.server import CANDIDATE, FOLLOWER, LEADER, Entry, OwnMessage, Server
from tfraft.learn.course.steps.world import Sent
from tfraft.learn.course.student import Mistake, plain_text
from tfraft.trace.step import Header, LogChange, Step, TracedMessage, line_of

_SECONDS_APART: Final = 0.05
"""The time between two steps of a trace. The course has no clock, but the page shows them one after the other."""


class CourseHeader(Header, kw_only=True):
    """The header of a failed run. `opens_at` is the number of steps before the one at which a replay opens."""

    opens_at: int


class OwnTracedMessage(TracedMessage):
    """A message of the student's own design. The page must not interpret its kind or its fields."""

    routine: bool
    own: bool = True


class StepMaker:
    """Creates the steps of a trace. Each contains the changes since the previous step of the same server.

    `describe` gives a short text for an entry of the log."""

    def __init__(self, describe: Callable[[Entry], str] = lambda entry: plain_text(entry.command)) -> None:
        self._describe = describe
        self._states: dict[str, dict[str, Any]] = {}
        self._logs: dict[str, dict[int, Entry]] = {}

    @property
    def servers(self) -> list[str]:
        """All servers that had a step."""
        return list(self._states)

    def role_of(self, server_id: str) -> str | None:
        """The role of a server in its last step."""
        return self._states.get(server_id, {}).get("role")

    def forget(self, server_id: str) -> None:
        """Make the next step of a server contain its complete state."""
        self._states.pop(server_id, None)
        self._logs.pop(server_id, None)

    def step(self, t: float, action: str, server: Server, text: str, section: str, message: Sent | None) -> Step:
        """The step that has led to the present state of this server."""
        name = server.server_id
        state = _state_of(server)
        before = self._states.get(name, {})
        changes = {field: value for field, value in state.items() if field not in before or before[field] != value}
        entries = dict(enumerate(server.log, server.base_index + 1))
        log = self._change(self._logs.get(name, {}), entries, server)
        self._states[name] = state
        self._logs[name] = entries
        traced = None if message is None else _message_view(message)
        return Step(t, action, name, state=changes, log=log, message=traced, text=text, section=section)

    def _change(self, before: dict[int, Entry], after: dict[int, Entry], server: Server) -> LogChange | None:
        """The change of a log: all entries from the first different one on."""
        first = server.base_index + 1
        while first in after and before.get(first) == after[first]:
            first += 1
        new = [after[index] for index in range(first, server.last_index + 1)]
        if not new and max(before, default=0) < first:
            return None
        return LogChange(first, [entry.term for entry in new], [0] * len(new), list(map(self._describe, new)))


class CourseStory:
    """Records a run as sentences and as a trace."""

    def __init__(self) -> None:
        self.sentences: list[str] = []
        self._reported_at: list[int] = []
        self._maker = StepMaker()
        self._steps: list[Step] = []

    def on_action(self, action: str, server: Server, text: str, section: str, message: Sent | None) -> None:
        """Add what happened at this server."""
        # A follower that adopts a term needs no sentence, because the next sentence gives the reason.
        is_implied = action == "UpdateTerm" and self._maker.role_of(server.server_id) == FOLLOWER
        if text and not is_implied:
            self.sentences.append(text)
            self._reported_at.append(len(self._steps))
        self._steps.append(self._maker.step(self._time_of(action), action, server, text, section, message))

    def split(self, reports: int) -> tuple[list[str], list[str]]:
        """The sentences of the first `reports` actions, and the others."""
        count = sum(at < reports for at in self._reported_at)
        return self.sentences[:count], self.sentences[count:]

    def trace(self, title: str, mistake: Mistake, reports: int) -> bytes:
        """The run as a trace that opens after the first `reports` actions, with the broken rule at its end."""
        servers = self._maker.servers
        where = next((server for server in servers if mistake.facts.startswith(server)), None)
        text = f"What happened: {mistake.facts.removesuffix('.')}."
        if mistake.harm and mistake.harm != mistake.facts:
            text = f"{text} Harm: {mistake.harm.removesuffix('.')}."
        text = f'{text} This breaks the rule "{mistake.rule.text}"'
        self._steps.append(Step(self._time_of(""), "Violation", where, text=text, section=mistake.rule.section))
        header = CourseHeader(source="simulator", title=title, servers=servers, opens_at=max(reports - 1, 0))
        lines = [line_of(header), *(line_of(step) for step in self._steps)]
        return b"".join(line + b"\n" for line in lines)

    def _time_of(self, action: str) -> float:
        # The servers start at the same time.
        return 0.0 if action == "Restart" else round((len(self._steps) + 1) * _SECONDS_APART, 3)


def _state_of(server: Server) -> dict[str, Any]:
    is_leader = server.role == LEADER
    return {
        "role": _plain_name(server.role, (FOLLOWER, CANDIDATE, LEADER)),
        "term": server.current_term,
        "voted_for": _plain_name(server.voted_for, server.servers),
        "leader": server.server_id if is_leader else None,
        "votes": sorted(map(plain_text, server.votes_granted or ())),
        "first": server.base_index + 1,
        "last": server.last_index,
        "saved": server.last_index,
        "commit": server.commit_index,
        "applied": server.commit_index,
        "voters": list(server.servers),
        "old_voters": [],
        "to_elect": [server.majority],
        "to_commit": [server.majority],
        "learners": [],
        "next": plain_indexes(server.next_index) if is_leader else {},
        "match": plain_indexes(server.match_index) if is_leader else {},
        "timeout_at": None,
        "unknown": list(server.unknown),
    }


def _plain_name(value: str | None, names: Iterable[str]) -> str | None:
    """A role or an id as a plain string. JSON cannot hold it if it is of a class of the student."""
    return next((name for name in names if name == value), value)


def plain_indexes(by_server: dict[Any, Any]) -> dict[str, int]:
    """The part of `next_index` or `match_index` that JSON can hold. The student's code may put any object there."""
    return {plain_text(name): index for name, index in by_server.items() if type(name) is str and type(index) is int}


def _message_view(sent: Sent) -> TracedMessage:
    if isinstance(own := sent.message, OwnMessage):
        return OwnTracedMessage(sent.number, sent.source, sent.target, own.kind, own.term, own.fields, own.is_routine)
    shown = {field.name: getattr(sent.message, field.name) for field in fields(sent.message) if field.name != "term"}
    if entries := shown.pop("entries", None):
        shown["entries"] = {"count": len(entries), "terms": sorted({entry.term for entry in entries}), "bytes": 0}
    return TracedMessage(sent.number, sent.source, sent.target, type(sent.message).__name__, sent.message.term, shown)
