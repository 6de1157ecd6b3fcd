"""Sorts events into kinds. Events of one kind probably take the same path through the student's code.

A kind depends only on the sizes of messages and saves, because grading plays the search again without their contents.
"""

from itertools import groupby
from typing import Final, NamedTuple

from tfraft.learn.course.final.network import Handled
from tfraft.learn.course.final.scenarios.directed_network import DirectedNetwork
from tfraft.learn.course.final.scenarios.long_logs import MIN_ENTRY_BYTES
from tfraft.learn.course.final.values import size_of
from tfraft.learn.course.server import CANDIDATE, LEADER

_SHRINKING_SAVE: Final = "save -1"


class SearchEventKind(NamedTuple):
    """What is known about an event without the contents of messages and saves."""

    message: tuple[int, int] | None
    """For a received message: the bit length of its size, and the sign of its sender's term minus the server's term."""
    role_before: str
    role_after: str
    has_new_term: bool
    waiting_clients: int
    """The number of waiting clients, capped at 2 if a save shrinks, at 1 for a leader, and otherwise at 0. With 2,
    entries remain in the log after the snapshot."""
    has_rival: bool
    """Whether a server that is not involved in the event is a candidate in the same term."""
    actions: tuple[str, ...]
    """The saves, sends and replies. Equal ones in a row count once."""

    @property
    def has_snapshot(self) -> bool:
        """Whether the server seems to take or install a snapshot."""
        return _SHRINKING_SAVE in self.actions


class _Before(NamedTuple):
    role: str
    term: int
    saved_bytes: int


class EventSorter:
    """Determines the kind of each event of a run. It must see all of them, from its creation on."""

    def __init__(self, world: DirectedNetwork) -> None:
        self.actions: list[str] = []
        """All saves, sends and replies of the last event."""
        self._world = world
        self._before = {name: _Before(host.role, host.term, size_of(host.disk)) for name, host in world.hosts.items()}
        self._terms: dict[int, int] = {}
        """For the number of each message, the term of its sender."""

    def kind_of(self, event: Handled) -> SearchEventKind:
        """The kind of an event whose call has returned."""
        assert event.turn is not None
        before = self._before[event.server]
        saved_bytes = self._record_actions(event, before.saved_bytes)
        self._before[event.server] = _Before(event.turn.role, event.turn.term, saved_bytes)
        for packet in event.sent:
            self._terms[packet.number] = event.turn.term
        message = None
        involved = [event.server]
        if (received := event.received) is not None:
            term = self._terms.get(received.number, before.term)
            message = size_of(received.message).bit_length(), _sign(term - before.term)
            involved.append(received.source)
        others = [host for name, host in self._world.hosts.items() if name not in involved]
        if _SHRINKING_SAVE in self.actions:
            most_counted = 2
        elif before.role == LEADER:
            most_counted = 1
        else:
            most_counted = 0
        return SearchEventKind(
            message=message,
            role_before=before.role,
            role_after=event.turn.role,
            has_new_term=event.turn.term > before.term,
            waiting_clients=min(len(self._world.waiting), most_counted),
            has_rival=any(host.role == CANDIDATE and host.term == before.term for host in others),
            actions=tuple(action for action, _ in groupby(self.actions)),
        )

    def _record_actions(self, event: Handled, saved_bytes: int) -> int:
        """Set `actions` for this event, and return the size of the disk after it."""
        assert event.turn is not None
        self.actions = []
        for action, subject, value in event.turn.effects:
            if action == "save":
                size = size_of(value)
                entries = int((size - saved_bytes) / MIN_ENTRY_BYTES)
                self.actions.append(f"save {_sign(entries)}")
                saved_bytes = size
            elif event.received and subject == event.received.source and action == "send":
                self.actions.append("send back")
            elif action != "timer":
                self.actions.append(action)
        return saved_bytes


def _sign(number: int) -> int:
    if number == 0:
        return 0
    return 1 if number > 0 else -1
