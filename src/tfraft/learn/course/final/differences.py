"""Finds the first call in which a follower stores entries, and does not get a copy of its leader's log.

Such a call is certainly wrong, and everything after it may be only its consequence. So it explains a failure better
than the symptom does. It needs shown logs, and never makes a run fail.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from tfraft.learn.course.final.network import Handled
from tfraft.learn.course.final.picture import NO_OP, entry_text
from tfraft.learn.course.final.program import ShownLog
from tfraft.learn.course.final.symptoms import KEEPS_CONFLICT, STORES_OTHER_ENTRY, STORES_TOO_EARLY, STORES_TOO_LATE
from tfraft.learn.course.server import LEADER
from tfraft.support.record import record
from tfraft.trace.step import Step

_Entries = dict[int, tuple[int, Any]]
"""For each index of a log: the term, and the entry as it is shown."""


@record
class LogDifference:
    """A difference between the logs of a follower and its leader. `moment` is the number of events up to it."""

    moment: int
    facts: str
    advice: str


def first_difference(events: Sequence[Step | Handled], *, by_term: bool = False) -> LogDifference | None:
    """The first such call among these events. `by_term` ignores the commands of entries, which grading lacks."""
    logs: dict[str, ShownLog] = {}
    leader_logs: dict[int, ShownLog] = {}  # By the number of a message: the log of the leader that has sent it.
    for moment, event in enumerate(events, 1):
        if not isinstance(event, Handled):
            continue
        name = event.server
        if event.turn is None or event.is_forgotten:
            logs.pop(name, None)
            continue
        before = logs.get(name)
        if (after := event.turn.shown) is not None:
            logs[name] = replace(after, entries=after.terms) if by_term else after
        if event.turn.role == LEADER and name in logs:
            leader_logs.update((packet.number, logs[name]) for packet in event.sent)
        elif before and after and event.received and event.received.number in leader_logs:
            own = _entries_of(logs[name])
            leader_log = leader_logs[event.received.number]
            if found := _difference(event, moment, _entries_of(before), own, _entries_of(leader_log)):
                return found
    return None


def _difference(event: Handled, moment: int, before: _Entries, own: _Entries, leader: _Entries) -> LogDifference | None:
    assert event.received is not None
    name = event.server
    source = event.received.source
    stored = [index for index in own if not _is_same(own[index], before.get(index))]
    if not stored:
        return None
    comparable = [index for index in own if min(leader, default=index + 1) <= index <= stored[-1]]
    index = next((index for index in comparable if not _is_same(own[index], leader.get(index))), None)
    if index is None:
        return None
    start = f"The first difference: at {event.now_ms / 1000:.2f} s, {name}"
    theirs = f"{source} has {_text(leader[index]) if index in leader else 'no entry'} there"
    if index not in stored:
        facts = f"{start} stores entries of the leader {source}, but keeps {_text(own[index])} at index {index}"
        return LogDifference(moment, f"{facts}; {theirs}", KEEPS_CONFLICT)
    for shift, advice in ((1, STORES_TOO_EARLY), (-1, STORES_TOO_LATE)):
        if all(_is_same(own[other], leader.get(other + shift)) for other in stored if other >= index):
            facts = f"{start} stores entry {index + shift} of the leader {source}, {_text(own[index])}"
            return LogDifference(moment, f"{facts}, at index {index}", advice)
    return LogDifference(moment, f"{start} stores {_text(own[index])} at index {index}; {theirs}", STORES_OTHER_ENTRY)


def _entries_of(log: ShownLog) -> _Entries:
    return dict(enumerate(zip(log.terms, log.entries, strict=True), log.snapshot_index + 1))


def _is_same(entry: tuple[int, Any], other: tuple[int, Any] | None) -> bool:
    """Entries are compared by term and command, because each server may keep further data in its copy."""
    if other is None or entry[0] != other[0]:
        return False
    return entry[1] is other[1] or entry_text(entry[1]) == entry_text(other[1])


def _text(entry: tuple[int, Any]) -> str:
    term, shown = entry
    command = entry_text(shown)
    return f"an entry of term {term}" if command == NO_OP else f"{command} of term {term}"
