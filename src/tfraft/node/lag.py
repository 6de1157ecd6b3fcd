"""Notices that a node does not keep up with its leader, although it receives its heartbeats.

Its disk may hang, its replies may be lost, or it may need a snapshot. Its clients must then go elsewhere: their
watches, caches and waits depend on entries that it does not apply.

The measure is that of stale reads (`staleness` in `core/reads.py`): the node is up to date when it has applied all that
the leader had committed at a heartbeat. But the time is taken from the node's own clock, because the difference to the
leader's clock drifts by seconds within days.

A node whose own messages are lost may be up to date, but can forward nothing. Heartbeats do not show that, so it
*pings* the leader with a request for a read index, which every release answers.
"""

from collections.abc import Callable
from math import inf
from typing import Final

from tfraft.core.busy import leader_is_busy
from tfraft.core.raft import Raft
from tfraft.core.state import RaftState, Role

_LEADER: Final = Role.LEADER


def outage_after_s(election_timeout_s: float) -> float:
    """How long it takes to tell an outage from an election: two election timeouts at their longest, at least 1 s."""
    return max(1.0, 4 * election_timeout_s)


def saving_s(raft: RaftState, now: float) -> float:
    """How long the save in progress has waited without any response of the disk; 0 if there is none."""
    return 0.0 if raft.save_under_way is None else now - raft.save_started_at


class Lag:
    """Measures the lag of one server. Call `update` after each turn.

    Unless it `pings_regularly`, it pings only after a follower read has got no read index."""

    def __init__(self, raft: Raft, schedule_turn: Callable[[], None], *, pings_regularly: bool) -> None:
        self._raft = raft
        self._schedule_turn = schedule_turn
        self._pings_regularly = pings_regularly
        self._limit_s = outage_after_s(raft.state.config.election_timeout_s)
        self._updated_at = self._asked_at = raft.state.now
        self._fresh_at = -inf
        self._goal_index: int | None = None
        """The node is up to date when it has applied this entry."""
        self._saving_s = 0.0
        self._unanswered_s: float | None = None
        """For how long it has asked for a read index without getting any; None if it has got one since."""
        self.seconds = 0.0
        """For how long the node has had a leader without being up to date."""
        self.was_up_to_date = False
        """Whether it has been up to date since it last had no leader."""
        self.is_behind = False
        """Whether it has lagged, or waited for its disk or a read index, for longer than an election explains."""

    def update(self, *, is_expiring: bool) -> None:
        """Take the current state into account. While the node `is_expiring` many keys in steps, it does not fall
        behind: every server has to do that before the next entry."""
        raft = self._raft.state
        if raft.role is _LEADER:  # It steps down if its disk hangs, or a majority does not follow.
            self.was_up_to_date = self.was_up_to_date or raft.log.term_at(raft.last_applied) == raft.current_term
            self.seconds, self.is_behind, self._unanswered_s = 0.0, False, None
            self._updated_at = raft.now
            return
        # After a pause or a long command of this node, the leader's messages are still waiting to be read.
        elapsed_s, self._updated_at = min(raft.now - self._updated_at, self._limit_s / 2), raft.now
        waited_s = 0.0 if leader_is_busy(raft) else elapsed_s
        if raft.fresh_at != self._fresh_at and self._goal_index is None:
            self._fresh_at = raft.fresh_at
            self._goal_index = None if raft.fresh_at == -inf else raft.commit_index
        if self._goal_index is not None and raft.last_applied >= self._goal_index and raft.installing is None:
            self.seconds, self.was_up_to_date, self._goal_index = 0.0, True, None
        elif raft.leader_id is None:
            self.was_up_to_date = False
        else:
            self.seconds += 0.0 if is_expiring else waited_s
        self._saving_s = min(self._saving_s + elapsed_s, saving_s(raft, raft.now))
        self._check_contact(raft, waited_s)
        self.is_behind = max(self.seconds, self._saving_s, self._unanswered_s or 0.0) >= self._limit_s

    def on_read_index(self) -> None:
        """Note that the leader has sent a read index, however late."""
        self._unanswered_s = None

    def _check_contact(self, raft: RaftState, waited_s: float) -> None:
        if raft.leader_id is None:
            self._unanswered_s = None
            return
        if self._unanswered_s is not None:
            self._unanswered_s += waited_s
            interval_s = raft.config.heartbeat_interval_s
        else:
            interval_s = self._limit_s / 2 if self._pings_regularly else inf
        if raft.asked_read is None:
            if raft.now < self._asked_at + interval_s:
                return
            self._raft.ping_leader()
            self._schedule_turn()
        self._asked_at, self._unanswered_s = raft.now, self._unanswered_s or 0.0
