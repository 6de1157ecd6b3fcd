"""Keeps the log from growing faster than the snapshot that will shorten it.

A snapshot is generated in short steps between turns, but a turn can add megabytes to the log. So the log may use its
growth budget, the bytes by which it may grow during the snapshot, only in proportion to the part of the snapshot that
has been written. Beyond that, a leader keeps writes in its backlog (see `admission/rule.py`), and a follower holds
its AppendEntries. These wait in order, before the core has seen them, which for Raft is the same as a slow network.
Reads continue, and the snapshot gets the time that the writes would have taken.

A snapshot that is very slow must not stop the service. So after a short wait, more input is accepted anyway, until it
is clear that the snapshot hangs (`Compaction.is_stuck`).
"""

from collections import deque
from collections.abc import Callable
from math import inf
from typing import Final

from tfraft.core.messages import AppendEntries
from tfraft.core.state import RaftState, Role
from tfraft.ports import ScheduledCall, Scheduler

FREE_SHARE: Final = 0.25
"""The fraction of its growth budget that the log may use before any of the snapshot has been written."""
EARNED_SHARE: Final = 0.5
"""The fraction that is added gradually as the snapshot is written. The rest is for the last write, and for wrong
estimates."""
OVERDUE_BYTES: Final = 1 << 20
"""How much more input is accepted each time that input has waited for `MAX_WAIT_S`."""
MAX_WAIT_S: Final = 0.125
"""The longest wait, or a quarter of the election timeout if that is less."""


class LogPace:
    """Holds the input of one node while the log has grown too far ahead of the snapshot in progress.

    `on_room` is called when a write that was not admitted may be offered again."""

    def __init__(self, raft: RaftState, loop: Scheduler, on_room: Callable[[], None]) -> None:
        self._on_room = on_room
        self._raft = raft
        self._loop = loop
        self._max_wait_s = min(MAX_WAIT_S, raft.config.election_timeout_s / 4)
        self.is_active = False
        """Whether input must be offered to `hold` or `admits_write` first."""
        self._held: deque[tuple[int, Callable[[], None]]] = deque()
        self._timer: ScheduledCall | None = None
        self._is_releasing = False
        self._grown_bytes = 0
        """How much the log has grown since the last entry of the snapshot."""
        self._allowed_bytes = inf
        """How much the log may grow: `_earned_bytes`, or more after input has waited for too long."""
        self._earned_bytes = 0.0
        """How much growth the progress of the snapshot allows."""
        self._growth_per_written_byte = 0.0

    @property
    def is_behind(self) -> bool:
        """Whether the log has grown as much as the progress of the snapshot allows."""
        return bool(self._held) or self._grown_bytes >= self._earned_bytes

    def begin(self, max_bytes: float, expected_bytes: int, grown_bytes: int) -> None:
        """Let the log grow by `max_bytes` while a snapshot of `expected_bytes` is written.

        `grown_bytes` are already in the log after the last entry of the snapshot."""
        self._grown_bytes = grown_bytes
        self._earned_bytes = FREE_SHARE * max_bytes
        self._allowed_bytes = self._earned_bytes
        self._growth_per_written_byte = EARNED_SHARE * max_bytes / max(expected_bytes, 1)
        self.is_active = not self._is_releasing

    def note_applied(self, size_bytes: int) -> None:
        """Note the size of all entries that were applied since `begin`: scripts add more than their requests."""
        self._grown_bytes = max(self._grown_bytes, size_bytes)

    def note_written(self, size_bytes: int) -> None:
        """Note that the snapshot has advanced."""
        self._earned_bytes += size_bytes * self._growth_per_written_byte
        self._allow(self._earned_bytes)

    def end(self) -> None:
        """Let all input continue, after the current turn: the snapshot is complete, or was given up."""
        self._allowed_bytes = inf
        if self._timer is not None or self._held:
            self._loop.call_soon(self._release)
        else:
            self.is_active = False

    def stop(self) -> None:
        """Pass on all input at once, so that a node that has stopped refuses it."""
        self._allow(inf)

    def admits_write(self) -> bool:
        """Whether a leader may add a write to its log now. If not, `on_room` will be called."""
        if self._grown_bytes < self._allowed_bytes:
            return True
        self._set_timer()
        return False

    def note_proposed(self, size_bytes: int) -> None:
        """Note that a leader has added a write."""
        self._grown_bytes += size_bytes

    def hold(self, message: AppendEntries, process: Callable[[], None]) -> None:
        """Call `process` when `message` may continue. A heartbeat waits, too: it must not overtake held entries."""
        self._held.append((sum(map(len, message.entries.data)), process))
        self._release()

    def _allow(self, size_bytes: float) -> None:
        self._allowed_bytes = max(self._allowed_bytes, size_bytes)
        self._release()

    def _release(self) -> None:
        if self._is_releasing:
            return
        if self._timer is not None and self._grown_bytes < self._allowed_bytes:
            self._timer.cancel()
            self._timer = None
            self._on_room()
        self._is_releasing = True
        self.is_active = False
        try:
            while self._held and self._grown_bytes < self._allowed_bytes:
                size_bytes, process = self._held.popleft()
                self._grown_bytes += size_bytes
                process()
        finally:
            self._is_releasing = False
            self.is_active = self._allowed_bytes < inf or bool(self._held)
        if self._held:
            self._set_timer()

    def _set_timer(self) -> None:
        if self._timer is None:
            self._timer = self._loop.call_at(self._loop.time() + self._max_wait_s, self._on_overdue)

    def _on_overdue(self) -> None:
        self._timer = None
        if self._raft.role is Role.LEADER:
            self._allow(self._allowed_bytes + OVERDUE_BYTES)
            self._on_room()
        else:
            # A follower must not wait until the snapshot has made up for a large entry: it would miss heartbeats.
            self._allow(self._grown_bytes + OVERDUE_BYTES)
