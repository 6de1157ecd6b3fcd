"""Keeps the *tail* of a leader's log short in time: the entries that are proposed, but not yet applied.

An entry can be neither refused nor overtaken, so every later write waits for the whole tail. The tail has two limits:

* **Bytes**, for networks and disks. The *window* is as many bytes as can be committed within a target time, judging by
  the last commit (as in TCP Vegas). The target is `QUEUE_S`, plus a few times what a single write takes, so that
  distant servers and slow disks stay busy.
* **Processor time**, for commands whose time grows with the stored data. Together they may be expected to take
  `SLICE_S` (see `service/costs.py`).
"""

from collections import deque
from collections.abc import Callable
from math import inf
from typing import Final

from tfraft.core.state import RaftState

SLICE_S: Final = 0.25
"""How long the slow commands in the tail, or the scripts of one batch, may take together. The rest of a batch is left
for later: its sender sends it again."""
QUEUE_S: Final = 0.5
"""How long a write should wait behind the bytes of the tail."""
ROUND_TRIPS: Final = 3
"""The target has room for this many commits of a single write. Under load, a write waits for two syncs of a disk."""
SHORT_BYTES: Final = 64 * 1024
"""A tail of this size causes no noticeable wait. It is the smallest window; the first one is `max_batch_bytes`."""


class Tail:
    """The tail of one leader. `time` returns the time of its event loop."""

    def __init__(self, raft: RaftState, time: Callable[[], float]) -> None:
        self._raft = raft
        self._time = time
        self._term = 0
        self._first_window = raft.config.max_batch_bytes
        self._min_window = min(SHORT_BYTES, self._first_window)
        self.window: float = self._first_window
        self._sent: deque[tuple[int, float, int, bool]] = deque()
        """For each turn with uncommitted entries: the last index, the time, the size of the tail, and whether that was
        too short to cause a wait. A record would take longer to create."""
        self._sent_index = 0
        self._commit_s = 0.0
        """How long a commit takes with a short tail."""
        self.delay_s = 0.0
        """How much longer the last commit took."""
        self._measured_at = -inf
        self._costs_s: dict[int, float] = {}
        """The expected durations of the slow entries, by index."""
        self.cost_s = 0.0
        """Their sum."""
        self.timed: dict[int, Callable[[float], None]] = {}
        """For each slow entry, the callback for the time that it has really taken."""

    def is_full(self, size_bytes: int = 0) -> bool:
        """Whether a write of this size must wait. Half of it must fit, or half of the window must be free."""
        raft = self._raft
        free_bytes = self.window - raft.uncommitted_bytes - raft.delayed_bytes
        lacks_bytes = 2 * free_bytes <= size_bytes and 2 * free_bytes <= self.window
        return lacks_bytes or self.cost_s >= SLICE_S

    def expected_wait_s(self) -> tuple[float, float]:
        """How long a commit takes with a short tail, and how much longer it would take now."""
        is_idle = not self._sent and self._time() > self._measured_at + self.delay_s
        if is_idle:
            self.delay_s = 0.0
        return self._commit_s, self.delay_s

    def add_slow(self, cost_s: float, on_applied: Callable[[float], None]) -> None:
        """Note that the last entry of the log is expected to take `cost_s`."""
        index = self._raft.log.last_index
        self._costs_s[index] = cost_s
        self.cost_s += cost_s
        self.timed[index] = on_applied

    def remove_applied(self) -> None:
        """Stop counting the slow entries that have been applied."""
        for index in list(self._costs_s):
            if index <= self._raft.last_applied:
                del self._costs_s[index]
                del self.timed[index]
        self.cost_s = sum(self._costs_s.values())

    def note_turn(self) -> None:
        """Start to time the commit of the entries that this turn sends."""
        raft = self._raft
        if self._term != raft.current_term:
            self._begin_term()
        if not raft.proposals:
            return
        if self.cost_s >= SLICE_S and raft.quorum_match_index() > raft.commit_index:
            # This turn commits slow entries. A heartbeat lets the followers apply them while the leader does, too.
            raft.broadcast_due = True
        last_index = raft.log.last_index
        if last_index > self._sent_index:
            self._sent_index = last_index
            cannot_be_shorter = self.window == self._min_window and last_index == raft.commit_index + 1
            is_short = raft.uncommitted_bytes <= self._min_window or cannot_be_shorter
            self._sent.append((last_index, self._time(), raft.uncommitted_bytes, is_short))

    def note_committed(self) -> None:
        """Adjust the window to the time that the committed entries have taken."""
        sent = self._sent
        while sent and sent[0][0] <= self._raft.commit_index:
            _, sent_at, size_bytes, is_short = sent.popleft()
            self._measured_at = self._time()
            took_s = self._measured_at - sent_at
            if is_short or took_s < self._commit_s:
                self._commit_s = took_s
            if is_short and self.window == self._first_window and 2 * size_bytes < self.window:
                self.delay_s = 0.0  # The usual case, in which nothing else changes.
            else:
                self._resize(size_bytes, took_s)

    def _resize(self, size_bytes: int, took_s: float) -> None:
        # No disk or network of a working cluster needs more than an election timeout for a short write.
        target_s = min(QUEUE_S + ROUND_TRIPS * self._commit_s, ROUND_TRIPS * self._raft.config.election_timeout_s)
        self.delay_s = min(took_s - self._commit_s, target_s)
        fitting_bytes = size_bytes * target_s / max(took_s, target_s / 2)  # At most twice as many as were tried.
        if took_s <= target_s:
            # A tail that did not fill the window is no reason to shrink it, but a large window soon becomes outdated.
            self.window = max(fitting_bytes, min(self.window, self._first_window))
        elif size_bytes > self._min_window:
            self.window = max(fitting_bytes, self._min_window)

    def _begin_term(self) -> None:
        """Forget the entries of the last term, which another leader may replace."""
        self._term = self._raft.current_term
        self._sent.clear()
        self._sent_index = 0
        self._costs_s.clear()
        self.cost_s = 0.0
        self.timed.clear()
