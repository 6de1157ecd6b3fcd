"""The state of the cluster as documents: an overview, a single node, and parts of a log."""

from dataclasses import replace
from typing import Final

from tfraft.clusters import health
from tfraft.clusters.cluster import Cluster, Member
from tfraft.clusters.health import ClusterHealth
from tfraft.core.configuration import ServerId
from tfraft.core.entry import EntryKind
from tfraft.dashboard.documents import (
    ClusterDocument,
    EntryDocument,
    LogDocument,
    NodeDocument,
    QuorumDocument,
    StatusDocument,
)
from tfraft.dashboard.metrics import by_name
from tfraft.dashboard.problems import RequestRefused
from tfraft.node.reporting.status import KIND_NAMES, LogEntry, NodeStatus
from tfraft.trace.entries import described

LONGEST_TEXT: Final = 1_000
MAX_ENTRIES: Final = 1_000
_KINDS: Final = {name: kind for kind, name in KIND_NAMES.items() if kind is not EntryKind.VERSION}


async def status(cluster: Cluster, name: str, *, can_fork: bool) -> StatusDocument:
    """The cluster and all its nodes; takes about a second if one does not answer."""
    now = await health.request_health(cluster)
    nodes = [_node(member, now.statuses[member.server_id]) for member in now.members]
    return StatusDocument(_cluster(cluster, name, now, can_fork), nodes)


async def node(cluster: Cluster, server_id: ServerId) -> NodeDocument:
    """One node. Raises `RequestRefused` if it does not exist."""
    member = find_member(cluster, server_id)
    return _node(member, await cluster.status(server_id))


async def log(cluster: Cluster, server_id: ServerId, first: int, limit: int) -> LogDocument:
    """Up to `limit` log entries of a node from `first` on. Raises `RequestRefused` if there is no such node."""
    find_member(cluster, server_id)
    entries = await cluster.log(server_id, first, first + min(limit, MAX_ENTRIES) - 1)
    return LogDocument([_entry(entry) for entry in entries])


def find_member(cluster: Cluster, server_id: ServerId) -> Member:
    """The node with this id. Raises `RequestRefused` if it does not exist."""
    for member in cluster.members:
        if member.server_id == server_id:
            return member
    names = " ".join(member.server_id for member in cluster.members)
    raise RequestRefused(404, "there is no such node", f"the nodes are {names}")


def _cluster(cluster: Cluster, name: str, now: ClusterHealth, can_fork: bool) -> ClusterDocument:
    quorum = health.quorum_in(now)
    leader = now.leader
    latest = now.latest
    return ClusterDocument(
        name=name,
        kind=cluster.info.kind,
        healthy=health.is_healthy(now, quorum),
        sentence=health.describe_health(now, quorum),
        quorum=QuorumDocument(len(quorum.connected), quorum.majority, len(quorum.voters)),
        leader=leader.server_id if leader else None,
        term=latest.current_term if latest else 0,
        can_break=cluster.info.is_ours,
        can_fork=can_fork,
        has_slow_motion=cluster.info.has_slow_motion,
        network=cluster.network,
        pace=cluster.pace,
    )


def _node(member: Member, now: NodeStatus | None) -> NodeDocument:
    return NodeDocument(
        id=member.server_id,
        address=member.address,
        redis=member.redis,
        state=member.state.value,
        detail=member.detail,
        status=None if now is None else replace(now, metrics=[]),
        metrics={} if now is None else by_name(now),
    )


def _entry(entry: LogEntry) -> EntryDocument:
    text = described(_KINDS[entry.kind], entry.data, LONGEST_TEXT)
    return EntryDocument(entry.index, entry.term, entry.kind, text)
