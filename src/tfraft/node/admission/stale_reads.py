"""Keeps slow stale reads from starving elections and writes.

A stale read accepts old data up to a maximum age, so any server answers it from its own state. Other requests wait
for messages, and so leave gaps for other work. Stale reads do not: a few clients can keep a node busy in every
iteration of its event loop. A write needs dozens of iterations on several nodes, and busy time does not count towards
the election timeout (`core/busy.py`). So after stale reads have kept a node busy, there is a pause: further stale reads
wait, while all other work continues.
"""

from collections.abc import Callable
from math import inf
from typing import Final

from tfraft.core.busy import follower_is_busy
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery
from tfraft.core.state import RaftState, Role
from tfraft.node.busy import SAMPLE_S, BusyWatch
from tfraft.ports import OnAnswer, Scheduler

SHORT_PAUSE_S: Final = 0.01
"""The shortest pause. It is enough to read the messages that have arrived meanwhile, and to pass on the writes of
clients."""
LONGEST_WAIT_TIMEOUTS: Final = 2
"""No read waits for longer than this many election timeouts."""
ELECTION_FACTOR: Final = 2
"""Without a leader, a pause is this many times as long as the reads before it took, so that the pauses of two nodes
overlap."""


class StaleReads:
    """Holds the stale reads of one node during a pause. `request` passes a read to the node again."""

    def __init__(
        self, raft: RaftState, loop: Scheduler, busy: BusyWatch, request: Callable[[ClientQuery, OnAnswer], None]
    ) -> None:
        self._raft = raft
        self._loop = loop
        self._busy = busy
        self._request = request
        self._longest_wait_s = LONGEST_WAIT_TIMEOUTS * raft.config.election_timeout_s
        self._held: list[tuple[ClientQuery, OnAnswer]] = []
        self._held_since = -inf
        self._admitted_at = -inf
        self._paused_at = -inf
        self._busy_s = 0.0
        self._is_releasing = False
        busy.on_busy = self._begin_pause

    def try_hold(self, read: ClientQuery, on_answer: OnAnswer) -> bool:
        """Returns True if this stale read has to wait. It is then requested again later, or refused."""
        now = self._loop.time()
        if not self._is_releasing:
            self._busy.catch_up_if_late(now)
            if self._held or self._is_paused(now):
                if not self._held:
                    self._held_since = now
                    self._loop.call_at(now + SHORT_PAUSE_S, self._check)
                self._held.append((read, on_answer))
                return True
        self._admitted_at = now
        return False

    def release(self) -> None:
        """Pass on all reads that wait."""
        held = self._held
        self._held = []
        self._is_releasing = True
        try:
            for read, on_answer in held:
                self._request(read, on_answer)
        finally:
            self._is_releasing = False

    def _begin_pause(self, since: float, until: float) -> None:
        """The node was busy from `since` to `until`. Begin a pause if it has admitted stale reads in that period."""
        if self._admitted_at >= since - SAMPLE_S:
            self._paused_at = until
            self._busy_s = until - since

    def _is_paused(self, now: float) -> bool:
        paused_s = now - self._paused_at
        raft = self._raft
        if paused_s >= ELECTION_FACTOR * self._busy_s:
            return False
        has_writes = raft.last_applied < raft.log.last_index
        wanted_s = min(self._busy_s, self._longest_wait_s) if has_writes else SHORT_PAUSE_S
        return paused_s < wanted_s or self._lacks_leader(now)

    def _lacks_leader(self, now: float) -> bool:
        raft = self._raft
        if raft.role is Role.LEADER:  # A leader needs a pause to find out whether it has to step down.
            return now - raft.last_quorum_contact_at() >= raft.config.election_timeout_s and not follower_is_busy(raft)
        return now - raft.leader_health.heard_at >= raft.config.election_timeout_s

    def _check(self) -> None:
        now = self._loop.time()
        is_overdue = now - self._held_since >= self._longest_wait_s
        if not self._is_paused(now) or (is_overdue and not self._lacks_leader(now)):
            self.release()
        elif is_overdue:
            reason = f"{self._raft.server_id} has no leader, and leaves time for an election after slow reads"
            held = self._held
            self._held = []
            for _, on_answer in held:
                on_answer(Answer(AnswerStatus.NOT_LEADER, reason=reason))
        elif self._held:
            self._loop.call_at(now + SHORT_PAUSE_S, self._check)
