"""STATUS: shows a row for each node, and the health of the cluster in one sentence."""

import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from tfraft.adapters.network.wire.names import host_of
from tfraft.cli.output.answers import Output, Table, TableRow
from tfraft.clusters import health
from tfraft.clusters.cluster import Member, MemberStatuses, NodeState
from tfraft.clusters.health import SILENT_S, ClusterHealth
from tfraft.clusters.health_requests import query_while, request_health
from tfraft.node.reporting.status import NodeStatus, PeerStatus
from tfraft.server.config.addresses import OFF, is_loopback, port_of
from tfraft.server.health.cluster_status import (
    cluster_version_of,
    describe_version,
    entries_to_replay,
    members_of,
    shortage_of,
)
from tfraft.server.health.object_problems import describe_object
from tfraft.server.health.setup_problems import servers_by_problem

if TYPE_CHECKING:
    from tfraft.cli.prompt.verb import Context


_COLUMNS = ("node", "role", "term", "log", "commit", "applied", "match", "health")
_CHANGES_WITHIN_S = 600.0
_NOTICED_WITHIN_S = 1.5
"""With the default timeouts, a leader has noticed a failure after this time, and its followers a lost quorum."""


async def status(context: "Context", args: list[str]) -> None:
    """Show the status, with the leader changes that this session has seen."""
    await show_status(context.cluster, context.output, context.watcher.leader_changes)


async def show_status(
    cluster: MemberStatuses, output: Output, leader_changes: Callable[[float], int | None] = lambda since_s: None
) -> ClusterHealth:
    """Query all nodes and show their status. The summary is the last line, where scripts expect it."""
    cluster_health, goal_index = await _after_entries_in_flight(cluster)
    table = _table(cluster_health, goal_index)
    output.table(table if cluster.info.shows_logs else _without_logs(table))
    for problem in cluster_health.object_problems:
        if problem.status.reason:
            output.say(f"{' '.join(problem.servers)}: {problem.status.reason}")
    for setup_problem, servers in servers_by_problem(cluster_health.setup_problems).items():
        output.say(f"{' '.join(servers)}: {setup_problem.why}")
    quorum = health.quorum_in(cluster_health)
    text = health.describe_health(quorum)
    if quorum.holds:
        changes = leader_changes(time.time() - _CHANGES_WITHIN_S)
        if changes is not None:
            counted = "1 leader change" if changes == 1 else f"{changes} leader changes"
            text += f" · {counted} in the last 10 min"
    answers = cluster_health.answers.statuses.values()
    version = cluster_version_of(answers)
    if version and any(status.version for status in answers):
        text += f" · cluster version {version}"
    output.say(text)
    return cluster_health


async def _after_entries_in_flight(cluster: MemberStatuses) -> tuple[ClusterHealth, int]:
    """The health of the cluster, and the leader's last index when this function was called.

    While clients write, every follower lacks the newest entries most of the time. So a follower counts as behind only
    if it has not reached that index an election timeout later."""
    first = await request_health(cluster)
    # A node that has just failed seems to be merely out of our reach, until the others notice.
    first = await query_while(cluster, first, lambda current: bool(current.out_of_reach), _NOTICED_WITHIN_S)
    if first.leader is None:
        return first, 0
    goal_index = first.leader.last_index

    def is_any_behind(cluster_health: ClusterHealth) -> bool:
        peers = cluster_health.leader.peers if cluster_health.leader else ()
        for peer in peers:
            status = cluster_health.statuses.get(peer.server_id)
            is_in_contact = (peer.heard_s or 0) <= SILENT_S
            if status and is_in_contact and _reached_index(status, peer) < goal_index:
                return True
        return False

    limit_s = min(first.leader.election_timeout_s, SILENT_S)
    return await query_while(cluster, first, is_any_behind, limit_s), goal_index


def _reached_index(status: NodeStatus, peer: PeerStatus) -> int:
    """The index up to which a follower has stored the log. If it reports that it lags, only applied entries count."""
    stored_index = max(peer.match_index, status.commit_index)  # A new leader begins with a match index of 0.
    return min(stored_index, status.last_applied) if status.is_behind or status.catching_up else stored_index


def _table(cluster_health: ClusterHealth, goal_index: int) -> Table:
    """A row for each node. There are columns for addresses and for versions only if a node has one."""
    answers = cluster_health.answers.statuses
    versions = {server: describe_version(status) for server, status in answers.items()}
    redis_cells = [_redis_cell(member, answers.get(member.server_id)) for member in cluster_health.members]
    addresses = {} if cluster_health.is_local or cluster_health.latest is None else members_of(cluster_health.latest)
    address_cells = [addresses.get(member.server_id) for member in cluster_health.members]
    version_cells = [versions.get(member.server_id) or None for member in cluster_health.members]
    optional = {"address": address_cells, "redis": redis_cells, "version": version_cells}
    shown = {name: cells for name, cells in optional.items() if any(cells)}
    rows = []
    for position, row in enumerate(_rows(cluster_health, goal_index)):
        *first_cells, health_cell = row.cells
        optional_cells = [cells[position] for cells in shown.values()]
        rows.append(replace(row, cells=(*first_cells, *optional_cells, health_cell)))
    details = tuple(name for name in ("address", "redis") if name in shown and not cluster_health.is_local)
    return Table((*_COLUMNS[:-1], *shown, "health"), rows, long="health", details=details)


def _without_logs(table: Table) -> Table:
    return table.only([column for column in table.columns if column not in ("log", "commit", "applied", "match")])


def _redis_cell(member: Member, status: NodeStatus | None) -> str | None:
    """The address for Redis clients. For a node that we have started, it is as short as `redis-cli` allows."""
    if member.redis:
        return str(port_of(member.redis)) if is_loopback(host_of(member.redis)) else member.redis
    if status is None or status.redis_address in ("", OFF):
        return None
    return status.redis_address


def _rows(cluster_health: ClusterHealth, goal_index: int) -> Iterator[TableRow]:
    leader = cluster_health.leader
    peers = {peer.server_id: peer for peer in leader.peers} if leader else {}
    for member in cluster_health.members:
        server_id = member.server_id
        status = cluster_health.statuses[server_id]
        if status is None:
            yield TableRow((server_id, None, None, None, None, None, None, _absence(member, cluster_health)), "faint")
            continue
        is_leader = leader is not None and server_id == leader.server_id
        if is_leader:
            match_index = status.last_index
        elif server_id in peers:
            match_index = peers[server_id].match_index
        else:
            match_index = None
        numbers = (status.current_term, status.last_index, status.commit_index, status.last_applied, match_index)
        health = _health(status, cluster_health, peers.get(server_id), goal_index)
        if leader is not None and server_id not in {
            leader.server_id,
            *peers,
            *members_of(cluster_health.latest or leader),
        }:
            health = "not a member"  # As after an ADD that was not completed.
        elif server_id not in cluster_health.configuration:
            is_learner = leader is not None and server_id in leader.learners
            health = f"{'learner' if is_learner else 'no vote'}, {health}"
        yield TableRow((server_id, status.role, *numbers, health), "leader" if is_leader else "")


def _health(status: NodeStatus, cluster_health: ClusterHealth, peer: PeerStatus | None, goal_index: int) -> str:
    """The node's main problem, then its setup problems, and its replicated objects that are not ready.

    Without any problem, the text starts with "ok"."""
    summaries = [
        found.problem.summary for found in cluster_health.setup_problems if found.server_id == status.server_id
    ]
    parts = list(dict.fromkeys(summaries))
    has_problem = bool(parts) or any(status.server_id in problem.servers for problem in cluster_health.object_problems)
    parts += filter(None, map(describe_object, status.objects))
    if main_problem := _main_problem(status, cluster_health, peer, goal_index):
        parts.insert(0, main_problem)
    elif not has_problem:
        heard_s = peer.heard_s if peer else None
        parts.insert(0, "ok" if heard_s is None else f"ok, last contact {heard_s * 1000:.0f} ms ago")
    return ", ".join(parts)


def _absence(member: Member, cluster_health: ClusterHealth) -> str:
    if member.state is NodeState.FAILED and member.server_id in cluster_health.out_of_reach:
        return f"out of reach: {member.detail}"
    if member.state is NodeState.RUNNING:
        return "does not answer"
    return f"{member.state.value}: {member.detail}" if member.detail else member.state.value


def _main_problem(status: NodeStatus, cluster_health: ClusterHealth, peer: PeerStatus | None, goal_index: int) -> str:
    """The most important problem of a node; empty if it has none."""
    leader = cluster_health.leader
    if status.saving_s > status.election_timeout_s:
        return f"waiting for its disk for {status.saving_s:.1f} s"
    if missing := shortage_of(status):
        return f"no {missing} left for writes"
    if entries_to_replay(status):
        return f"starting: it is replaying its log, at entry {status.last_applied} of {status.commit_index}"
    if leader is None:
        return f"follows {status.leader_id}" if status.leader_id in cluster_health.out_of_reach else "no leader"
    if status.server_id == leader.server_id:
        return ""
    if peer is None or peer.heard_s is None:
        return "no contact yet"
    if peer.snapshot_bytes:
        percent = 100 * peer.snapshot_sent // peer.snapshot_bytes
        return f"receiving a snapshot: {percent} % of {peer.snapshot_bytes:,} bytes"
    if peer.heard_s > SILENT_S:
        return f"no contact for {peer.heard_s:.1f} s"
    if status.current_term < leader.current_term:  # The leader counts the time from its election.
        return "no contact yet"
    if status.repairing:
        return "its disk is being repaired: no vote"
    reached_index = _reached_index(status, peer)
    behind = leader.last_index - reached_index
    if behind > 0 and (reached_index < goal_index or status.is_behind):
        return "1 entry behind" if behind == 1 else f"{behind} entries behind"
    return ""
