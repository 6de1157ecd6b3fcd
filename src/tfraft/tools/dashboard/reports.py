"""The state of the cluster as documents: an overview, a single node, and parts of a log."""

from dataclasses import replace
from itertools import chain
from typing import Final

from tfraft.clusters import health
from tfraft.clusters.cluster import Cluster, Member
from tfraft.clusters.health import ClusterHealth, Quorum
from tfraft.clusters.health_requests import request_health
from tfraft.core.configuration import ServerId
from tfraft.core.entry import EntryKind
from tfraft.node.reporting.status import KIND_NAMES, LogEntry, NodeStatus
from tfraft.tools.dashboard.documents import (
    ClusterDocument,
    EntryDocument,
    LogDocument,
    NodeDocument,
    NodePreviews,
    PreviewDocument,
    QuorumDocument,
    StatusDocument,
)
from tfraft.tools.dashboard.metrics import by_name
from tfraft.tools.dashboard.problems import RequestRefused
from tfraft.trace.entries import describe_entry

LONGEST_TEXT: Final = 1_000
MAX_ENTRIES: Final = 1_000
_KIND_BY_NAME: Final = {name: kind for kind, name in KIND_NAMES.items() if kind is not EntryKind.VERSION}
"""The kind of a log entry by its name."""


async def status(cluster: Cluster, name: str, *, can_fork: bool) -> StatusDocument:
    """The cluster and all its nodes; takes about a second if one does not answer."""
    cluster_health = await request_health(cluster)
    nodes = [_node(member, cluster_health.statuses[member.server_id]) for member in cluster_health.members]
    previews = {node.id: _previews(cluster_health, node.id) for node in nodes}
    return StatusDocument(_cluster(cluster, name, cluster_health, can_fork), nodes, previews)


async def partition_preview(cluster: Cluster, groups: list[list[ServerId]]) -> PreviewDocument:
    """The quorum if the network were divided further into these groups. Raises `RequestRefused` for an unknown node."""
    for server_id in chain.from_iterable(groups):
        find_member(cluster, server_id)
    return _preview(health.quorum_after_partition(await request_health(cluster), groups))


async def node(cluster: Cluster, server_id: ServerId) -> NodeDocument:
    """One node. Raises `RequestRefused` if it does not exist."""
    member = find_member(cluster, server_id)
    return _node(member, await cluster.status(server_id))


async def log(cluster: Cluster, server_id: ServerId, first: int, limit: int) -> LogDocument:
    """Up to `limit` log entries of a node from `first` on."""
    entries = await cluster.log(server_id, first, first + min(limit, MAX_ENTRIES) - 1)
    return LogDocument([_entry(entry) for entry in entries])


def find_member(cluster: Cluster, server_id: ServerId) -> Member:
    """The node with this id. Raises `RequestRefused` if it does not exist."""
    for member in cluster.members:
        if member.server_id == server_id:
            return member
    names = " ".join(member.server_id for member in cluster.members)
    raise RequestRefused(404, "there is no such node", f"the nodes are {names}")


def _cluster(cluster: Cluster, name: str, cluster_health: ClusterHealth, can_fork: bool) -> ClusterDocument:
    quorum = health.quorum_in(cluster_health)
    leader = cluster_health.leader
    latest = cluster_health.latest
    return ClusterDocument(
        name=name,
        kind=cluster.info.kind,
        healthy=health.is_healthy(quorum),
        sentence=health.describe_health(quorum),
        quorum=QuorumDocument(
            have=len(quorum.connected_voters),
            need=quorum.majority,
            of=len(quorum.voters),
            holds=quorum.holds,
            can_lose=quorum.can_lose,
        ),
        leader=leader.server_id if leader else None,
        term=latest.current_term if latest else 0,
        can_break=cluster.info.is_ours,
        can_fork=can_fork,
        has_slow_motion=cluster.info.has_slow_motion,
        is_manual=cluster.info.is_manual,
        network=cluster.network,
        pace=cluster.pace,
    )


def _previews(cluster_health: ClusterHealth, server_id: ServerId) -> NodePreviews:
    return NodePreviews(
        down=_preview(health.quorum_without(cluster_health, server_id)),
        isolated=_preview(health.quorum_after_partition(cluster_health, [[server_id]])),
        removed=_preview(health.quorum_after_removal(cluster_health, server_id)),
    )


def _preview(quorum: Quorum) -> PreviewDocument:
    return PreviewDocument(quorum.holds, quorum.connected, len(quorum.configuration.ids))


def _node(member: Member, node_status: NodeStatus | None) -> NodeDocument:
    return NodeDocument(
        id=member.server_id,
        address=member.address,
        redis=member.redis,
        state=member.state.value,
        detail=member.detail,
        status=None if node_status is None else replace(node_status, metrics=[]),
        metrics={} if node_status is None else by_name(node_status),
    )


def _entry(entry: LogEntry) -> EntryDocument:
    text = describe_entry(_KIND_BY_NAME[entry.kind], entry.data, LONGEST_TEXT)
    return EntryDocument(entry.index, entry.term, entry.kind, text)
