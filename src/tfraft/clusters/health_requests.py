"""Asks all nodes of a cluster for their status. `health.py` judges the answers."""

import asyncio
from collections.abc import Callable
from dataclasses import replace

from tfraft.clusters.cluster import MemberStatuses, NodeState
from tfraft.clusters.health import ClusterHealth, are_connected, is_silent_to_leader
from tfraft.server.health.cluster_status import awaits_first_contact

_RECONNECT_S = 1.0
"""A leader connects to a restarted server within this time: it tries twice a second."""
_POLL_S = 0.02


async def request_health(cluster: MemberStatuses) -> ClusterHealth:
    """Query all nodes at the same time. Takes up to a second if one does not answer, or has just been restarted."""
    health = await _query(cluster)
    leader = health.leader
    restarted = []
    for server, status in health.statuses.items():
        if status is None or leader is None:
            continue
        if awaits_first_contact(status, leader) and are_connected(health.network, server, leader.server_id):
            restarted.append(server)

    def awaits_reconnection(current: ClusterHealth) -> bool:
        return any(is_silent_to_leader(current, server) for server in restarted)

    return await query_while(cluster, health, awaits_reconnection, _RECONNECT_S)


async def query_while(
    cluster: MemberStatuses, health: ClusterHealth, is_unsettled: Callable[[ClusterHealth], bool], limit_s: float
) -> ClusterHealth:
    """Repeat the query while `is_unsettled(health)`, for up to `limit_s`. Returns the last result."""
    now = asyncio.get_running_loop().time
    give_up_at_s = now() + limit_s
    while is_unsettled(health) and now() < give_up_at_s:
        await asyncio.sleep(_POLL_S)
        health = await _query(cluster)
    return health


async def _query(cluster: MemberStatuses) -> ClusterHealth:
    members = tuple(cluster.members)
    is_local = cluster.info.is_ours
    statuses = await asyncio.gather(*(cluster.status(member.server_id) for member in members))
    by_id = dict(zip((member.server_id for member in members), statuses, strict=True))
    if any(member.state is NodeState.RUNNING and by_id[member.server_id] is None for member in members):
        # While we have waited for that node, its leader may have noticed that it is silent.
        for leader in (status for status in statuses if status is not None and status.role == "leader"):
            by_id[leader.server_id] = await cluster.status(leader.server_id) or leader
    if not is_local:  # The state of a remote member is from the last refresh, when it may still have been down.
        members = tuple(
            replace(member, state=NodeState.RUNNING, detail="", error=None) if by_id[member.server_id] else member
            for member in members
        )
    return ClusterHealth(members, by_id, cluster.network, is_local, cluster.info.is_manual)
