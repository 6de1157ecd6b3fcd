"""The breaks between slow calls, such as scripts, in which a node does its other work.

A commit, a new connection or a request for the status needs many iterations of the event loop. Without breaks, it would
wait for a slow call in each iteration. A time slice is one uninterrupted period of running the slow calls of writes or
of reads. After a long slice, there is a break:

1. No slow call or large write begins during a short pause.
2. For the whole break, none begins while writes are being committed. So a lease renewal waits for only one slice.
3. During the break, slow calls of the other kind (reads after writes, and vice versa) go first, if any are waiting.
"""

from collections.abc import Callable
from enum import Enum, auto
from math import inf
from typing import Any, Final

from tfraft.core.state import Role
from tfraft.node.admission.backlog import Backlog
from tfraft.node.parts import NodeParts

SLOW_S: Final = 0.1
"""Shorter slices need no break."""
PAUSE_SHARE: Final = 0.05
BREAK_SHARE: Final = 0.25
"""The pause and the longest break, as fractions of the duration of the slice."""
COUNTED_S: Final = 2.0
"""A longer slice is followed by the same break as one of this duration."""
SATURATED_S: Final = 5.0
"""After this much time with nothing but slow slices and their breaks, the node reports that it is overloaded."""


class SliceKind(Enum):
    """What the calls of a slice belong to."""

    WRITE = auto()
    READ = auto()


class Breaks:
    """The breaks of one node."""

    def __init__(self, node: NodeParts) -> None:
        self._node = node
        self._raft = node.raft.state
        self._time = node.loop.time
        self.is_on = False
        """Whether a break has begun, and is not over."""
        self.is_waiting: dict[SliceKind, Callable[[], bool]] = {}
        """For each kind, whether any of its requests wait."""
        self.backlogs: list[Backlog[Any]] = []
        """Each slice is reported to all of them, since a slice delays the requests of both kinds."""
        self.on_break: Callable[[], None] = lambda: None
        self._last_kind = SliceKind.WRITE
        self.is_pausing = False
        self._break_number = 0
        self._series_began_at = -inf
        self._series_ends_at = -inf

    @property
    def is_saturated(self) -> bool:
        """Whether slow slices have followed each other for `SATURATED_S`, with nothing but their breaks in between."""
        return self._series_began_at + SATURATED_S <= self._time() < self._series_ends_at

    def note_slice(self, kind: SliceKind, began_at: float, commit_s: float = 0.0) -> None:
        """Begin a break, if the slice that ends now was slow.

        A built-in write runs only `commit_s` after it has begun, which can replace most of the pause."""
        for backlog in self.backlogs:
            backlog.note_slice(began_at)
        now = self._time()
        took_s = min(now - began_at, COUNTED_S)
        if took_s < SLOW_S:
            return
        if began_at >= self._series_ends_at:
            self._series_began_at = began_at
        self._series_ends_at = now + BREAK_SHARE * took_s + SLOW_S
        self._last_kind = kind
        self.is_on = True
        self.is_pausing = True
        self._break_number += 1
        pause_s = PAUSE_SHARE * took_s
        self._node.loop.call_at(now + max(pause_s - commit_s, pause_s / 5), self._end_pause, self._break_number)
        self._node.loop.call_at(now + BREAK_SHARE * took_s, self._end_break, self._break_number)
        self.on_break()

    def allows(self, kind: SliceKind) -> bool:
        """Whether a slow call of this kind may begin now."""
        if not self.is_on:
            return True
        raft = self._raft
        is_committing = raft.role is Role.LEADER and raft.last_applied < raft.log.last_index
        if self.is_pausing or is_committing:
            return False
        other = SliceKind.READ if kind is SliceKind.WRITE else SliceKind.WRITE
        return kind is not self._last_kind or not self.is_waiting[other]()

    def _end_pause(self, break_number: int) -> None:
        if break_number == self._break_number:
            self.is_pausing = False
            self._node.schedule_turn()

    def _end_break(self, break_number: int) -> None:
        if break_number == self._break_number:
            self.is_on = False
            self.is_pausing = False
            self._node.schedule_turn()
