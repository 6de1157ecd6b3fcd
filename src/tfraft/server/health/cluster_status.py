"""ClusterStatus: the state of a cluster as reported by its servers."""

from collections.abc import Iterable
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus
from tfraft.record import record

_RECENT_S: Final = 2.0


@record
class ClusterStatus:
    """The members with the addresses at which we reach them, and the status of each node that answered."""

    addresses: dict[ServerId, str]
    statuses: dict[ServerId, NodeStatus]

    @property
    def leader(self) -> NodeStatus | None:
        """The leader of the highest term: a deposed leader may not have noticed yet."""
        leaders = [status for status in self.statuses.values() if status.role == "leader"]
        return max(leaders, key=lambda one: one.current_term, default=None)

    @property
    def followed(self) -> set[ServerId]:
        """The leaders that the servers name. One that does not answer in time is probably only busy."""
        return {status.leader_id for status in self.statuses.values() if status.leader_id}

    @property
    def busy(self) -> set[ServerId]:
        """The members without a status that the leader has just heard from. They may answer with more time."""
        leader = self.leader
        if leader is None:
            return set()
        limit_s = leader.heartbeat_interval_s + _RECENT_S
        heard = {server for server, heard_s in leader.heard_s.items() if heard_s < limit_s}
        return heard.intersection(self.addresses).difference(self.statuses)

    @property
    def latest(self) -> NodeStatus | None:
        """The most recent status: the leader's, otherwise the one with the highest term and index."""
        rest = max(self.statuses.values(), key=lambda one: (one.current_term, one.last_index), default=None)
        return self.leader or rest


def members_of(status: NodeStatus) -> dict[ServerId, str]:
    """The members known to a node, by id and address: voters and learners."""
    return {**status.learners, **status.old_voters, **status.voters}


def awaits_first_contact(status: NodeStatus, leader: NodeStatus) -> bool:
    """Whether a node has had no message from `leader` since its start. That is normal for a moment after a restart."""
    return status.leader_id is None and leader.server_id not in status.heard_s


def shortage_of(status: NodeStatus) -> str:
    """The resource that a node lacks, so that the leader refuses writes: `disk` or `memory`; else empty."""
    reasons = (labels.get("reason", "") for name, labels, value in status.metrics if name == "writes_refused" and value)
    return next(reasons, "")


def shortages_among(statuses: Iterable[NodeStatus], leader: NodeStatus) -> dict[ServerId, str]:
    """The resource that is short, for each voter because of which `leader` refuses writes; the leader comes first."""
    voters = (one for one in (leader, *statuses) if one is leader or one.server_id in leader.voters)
    return {one.server_id: missing for one in voters if (missing := shortage_of(one))}


def cluster_version_of(statuses: Iterable[NodeStatus]) -> int:
    """The highest cluster version that a node reports; 0 if none does."""
    return max((status.cluster_version for status in statuses), default=0)


def newest_version_of(status: NodeStatus, others: Iterable[NodeStatus]) -> int:
    """The newest cluster version that a node supports; 0 if unknown. For tf-raft 0.1.0, only the `others` can tell."""
    return status.newest_version or max((one.member_versions.get(status.server_id, 0) for one in others), default=0)


def describe_version(status: NodeStatus, others: Iterable[NodeStatus]) -> str:
    """The tf-raft of a node with the newest cluster version that it supports: 0.2.0 (3). Empty if it reports none."""
    newest = newest_version_of(status, others)
    return f"{status.version} ({newest})" if status.version and newest else status.version


def entries_to_replay(status: NodeStatus) -> int:
    """How many committed entries a node still has to apply before it is first up to date, as after its start."""
    return max(0, status.commit_index - status.last_applied) if status.catching_up else 0
