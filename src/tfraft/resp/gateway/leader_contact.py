"""Tells an outage from an ordinary election."""

from tfraft.node.status import NodeStatus
from tfraft.resp.gateway.gateway import Gateway, leader_wait_s


class LeaderContact:
    """Measures how long the node of `gateway` has had no leader. Call `is_cut_off` regularly."""

    def __init__(self, gateway: Gateway) -> None:
        self._gateway = gateway
        self._lost_at_s: float | None = None

    def is_cut_off(self, now_s: float) -> bool:
        """Whether the node has had no leader for as long as a request waits for one."""
        status = self._gateway.status()
        patience_s = leader_wait_s(status.election_timeout_s)
        if _has_leader(status, patience_s):
            self._lost_at_s = None
            return False
        if self._lost_at_s is None:
            self._lost_at_s = now_s
        return now_s - self._lost_at_s >= patience_s


def _has_leader(status: NodeStatus, patience_s: float) -> bool:
    if status.leader_id is None:
        return False
    # A server without a vote starts no election, so it never forgets its leader.
    has_vote = status.server_id in status.voters and not status.repairing
    return has_vote or status.heard_s.get(status.leader_id, 0.0) < patience_s
