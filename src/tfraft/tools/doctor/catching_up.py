"""Rules for servers that lack part of the log: followers that never catch up, servers under repair, and new servers."""

from collections.abc import Iterator

from tfraft.errors import FOR_LOCAL_CLUSTERS, SEE_WHAT_IS_LEFT
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.formatting import size, with_verb


def never_catches_up(facts: Facts) -> Iterator[Diagnosis]:
    """The transfer of a snapshot takes so long that a newer one replaces it before it is complete (§5.1)."""
    leader = facts.cluster.leader
    if leader is None:
        return
    for peer in leader.peers:
        if not peer.snapshots_overtaken or not facts.reaches(peer.server_id, leader.server_id):
            continue
        role = "learner" if peer.server_id in leader.learners else "follower"
        times = "once" if peer.snapshots_overtaken == 1 else f"{peer.snapshots_overtaken} times in a row"
        yield Diagnosis(
            "never-catches-up",
            Severity.WARNING,
            f"{peer.server_id}, a {role}, does not catch up: snapshots are replaced before they are sent completely.",
            f"It needs entries that were compacted away, and therefore a snapshot of {size(peer.snapshot_bytes)}. But "
            f"{times} a newer snapshot replaced it before it had arrived, and the transfer started again.",
            "Take snapshots less often: raise snapshot_log_entries and snapshot_log_bytes on all servers, the "
            "leader last. Or write less until it has caught up, or use a faster network or disk.",
            (peer.server_id,),
        )


def lagging(facts: Facts) -> Iterator[Diagnosis]:
    """A follower receives the messages of the leader, but has lacked committed entries for longer than an election."""
    leader = facts.cluster.leader
    explained = {*facts.hanging, *(diagnosis.servers[0] for diagnosis in never_catches_up(facts))}
    for server, status in facts.cluster.statuses.items():
        lags = status.is_behind and status.lag_s > status.election_timeout_s and not status.repairing
        if leader is None or not lags or server in explained or not facts.connected(server, leader.server_id):
            continue
        snapshot = ""
        if status.snapshot_received:
            snapshot = f", and has received {size(status.snapshot_received)} of a snapshot"
        yield Diagnosis(
            "lagging",
            Severity.WARNING,
            f"{server} is behind the leader {leader.server_id}, and sends its clients away.",
            f"It has applied {status.last_applied:,} of {leader.commit_index:,} entries{snapshot}.",
            "Nothing, if it has just started and the distance shrinks. Otherwise write less, or use a faster network "
            "or disk.",
            (server,),
        )


def repairing(facts: Facts) -> Iterator[Diagnosis]:
    """A server whose disk has lost data receives them from the others, and does not vote until then (§3.8)."""
    servers = tuple(server for server, status in facts.cluster.statuses.items() if status.repairing)
    if servers:
        if facts.cluster.leader is not None:
            remedy = "Nothing, as long as there is a leader, which sends the missing data. Check that disk."
        else:
            last_resort = FOR_LOCAL_CLUSTERS if facts.is_local else SEE_WHAT_IS_LEFT
            remedy = f"Start the other servers: only a leader can repair it. If too few are left, {last_resort}."
        yield Diagnosis(
            "repairing",
            Severity.WARNING,
            f"{with_verb(servers, 'repairs itself and has', 'repair themselves and have')} no vote until then.",
            "A damaged log was set aside. It may have contained votes, so the server must not vote until it is "
            "repaired.",
            remedy,
            servers,
        )


def no_member(facts: Facts) -> Iterator[Diagnosis]:
    """A server is running, but is not a member of a cluster."""
    for server, status in facts.cluster.statuses.items():
        if not status.voters and not status.learners and not status.repairing:
            yield Diagnosis(
                "no-member",
                Severity.WARNING,
                f"{server} is running, but has not joined a cluster yet.",
                f"{status.why_not_ready or 'It waits until a leader contacts it, and starts no election before'}.",
                "Check that the cluster has a leader, and that the addresses of --join belong to this cluster.",
                (server,),
            )
