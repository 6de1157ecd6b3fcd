"""Distinguishes an outage from an ordinary election."""

from tfraft.core.configuration import Configuration
from tfraft.node.lag import outage_after_s
from tfraft.node.reporting.status import NodeStatus
from tfraft.resp.gateway.causes import NO_MANUAL_LEADER, cut_off
from tfraft.resp.gateway.gateway import NodeGateway


class LeaderContact:
    """Measures how long the node of `gateway` has had no leader. Call `is_cut_off` regularly."""

    def __init__(self, gateway: NodeGateway) -> None:
        self._gateway = gateway
        self._lost_at_s: float | None = None

    @property
    def cause(self) -> str:
        """The reason that clients get while the node is cut off (see `causes.py`)."""
        return _cause_in(self._gateway.status())

    def why_leader_is_missing(self) -> str | None:
        """The `cause` if the node cannot use a leader at this moment, even during an election; otherwise None."""
        status = self._gateway.status()
        if status.is_manual:
            has_leader = _hears_working_leader(status)
        else:
            has_leader = status.leader_id is not None and not status.is_behind
        return None if has_leader else _cause_in(status)

    def is_cut_off(self, now_s: float) -> bool:
        """Whether the node lags behind its leader, or has had no leader for longer than an election takes.

        Each call updates the measurement. A learner starts no election, so it never forgets a silent leader; it only
        falls behind."""
        status = self._gateway.status()
        if status.is_manual:
            return not _hears_working_leader(status)
        if status.leader_id is not None:
            self._lost_at_s = None
        elif self._lost_at_s is None:
            self._lost_at_s = now_s
        lost_s = 0.0 if self._lost_at_s is None else now_s - self._lost_at_s
        return status.is_behind or lost_s >= outage_after_s(status.election_timeout_s)


def _cause_in(status: NodeStatus) -> str:
    return NO_MANUAL_LEADER if status.is_manual else cut_off(status.server_id, status.leader_id)


def _hears_working_leader(status: NodeStatus) -> bool:
    """With manual elections, a follower keeps a silent leader, and a leader keeps its role without a majority."""
    heard = {server for server, silent_s in status.heard_s.items() if silent_s < status.election_timeout_s}
    if status.role == "leader":
        return Configuration.of(status.voters, old_voters=status.old_voters).can_commit({status.server_id, *heard})
    return status.leader_id in heard
