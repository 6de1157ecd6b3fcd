"""Rules for the connections between the servers: interrupted, or too slow (§3.9)."""

from collections.abc import Iterator

from tfraft.clusters.health import are_connected, can_arrive
from tfraft.core.configuration import ServerId
from tfraft.server.health.setup_problems import certificate_remedy
from tfraft.support.sentences import join_names
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.formatting import duration
from tfraft.tools.doctor.overload import is_overloaded
from tfraft.tools.doctor.versions import too_old


def cut_off(facts: Facts) -> Iterator[Diagnosis]:
    """A server is running, but messages between it and the leader do not arrive in both directions."""
    leader = facts.cluster.leader
    refused = [diagnosis.servers[0] for diagnosis in too_old(facts)]
    if leader is None:
        return
    for peer in leader.peers:
        server = peer.server_id
        if server in refused or server in facts.hanging:
            continue
        if server not in facts.cluster.statuses or facts.connected(server, leader.server_id):
            continue
        if not are_connected(facts.network, server, leader.server_id):
            yield _cut_by_user(facts, server, leader.server_id)
            continue
        what, why = _describe_silence(facts, server, leader.server_id)
        yield Diagnosis(
            "cut-off",
            Severity.WARNING,
            what,
            why,
            certificate_remedy([leader, facts.cluster.statuses[server]])
            or f"Repair the network between them. {leader.server_id} sends to "
            f"{leader.voters.get(server) or 'where it listens'}; if {server} has a new address, change it with "
            "tf-raft update.",
            (server, leader.server_id),
        )


def _cut_by_user(facts: Facts, server: ServerId, leader: ServerId) -> Diagnosis:
    """Injected faults are known. The last messages would mislead: a follower that gets none also sends none."""
    directions = [(leader, server), (server, leader)]
    lost = [
        f"from {source} to {target}" for source, target in directions if not can_arrive(facts.network, source, target)
    ]
    return Diagnosis(
        "cut-off",
        Severity.WARNING,
        f"{server} is running, but is cut off from the leader {leader}.",
        f"Injected faults lose the messages {' and '.join(lost)}.",
        "Type HEAL.",
        (server, leader),
    )


def _describe_silence(facts: Facts, server: ServerId, leader: ServerId) -> tuple[str, str]:
    """Which server receives nothing from the other, and what that shows."""
    if facts.reaches(server, leader):
        return (
            f"{server} is running, but receives nothing from the leader {leader}.",
            f"Messages from {server} to {leader} arrive, but not those in the other direction.",
        )
    what = f"{server} is running, but the leader {leader} receives nothing from it."
    if facts.reaches(leader, server):
        return what, f"Messages from {leader} to {server} arrive, but no replies come back."
    return what, "No messages arrive in either direction."


def weak_links(facts: Facts) -> Iterator[Diagnosis]:
    """Injected faults would disturb an election. Followers exchange no messages, so their silence cannot show this."""
    if not facts.is_local:
        return
    reported = {diagnosis.servers[0] for diagnosis in cut_off(facts)}
    links = [link for link in facts.quorum.weak_links if reported.isdisjoint(link)]
    if links and facts.quorum.holds:
        yield Diagnosis(
            "weak-link",
            Severity.WARNING,
            f"An election may fail between {', and between '.join(map(join_names, links))}.",
            "Injected faults lose their messages, or make a vote take longer than the election timeout (§3.9).",
            "Type HEAL.",
            tuple(dict.fromkeys(server for link in links for server in link)),
        )


def slow_answers(facts: Facts) -> Iterator[Diagnosis]:
    """Replies take so long that the loss of one or two messages would end the leadership."""
    leader = facts.cluster.leader
    if leader is None:
        return
    if is_overloaded(leader):  # Then the replies seem slow because the leader is busy with scripts.
        return
    for peer in leader.peers:
        if peer.answered_s is None or not leader.election_timeout_s:
            continue
        if peer.answered_s >= leader.election_timeout_s / 2 and facts.reaches(peer.server_id, leader.server_id):
            why = f"Its latest reply to {leader.server_id} took {duration(peer.answered_s)}, including its disk"
            status = facts.cluster.statuses.get(peer.server_id)
            if peer.snapshot_bytes or (status is not None and (status.catching_up or status.is_behind)):
                # This duration is that of a queue, and says nothing about the election timeout.
                why += ": it is catching up, so heartbeats wait behind the data that it lacks."
                remedy = (
                    "Nothing, if tf-raft status shows that it makes progress. If it never catches up, write less, or "
                    "use a faster network or disk."
                )
            else:
                why += f"; after {duration(leader.election_timeout_s)} without a heartbeat, others start an election."
                remedy = (
                    "Use a faster network between them. Or, if replies are this slow even without large writes, use an "
                    "election_timeout_s of at least ten times this duration on all servers."
                )
            what = f"{peer.server_id} takes too long to answer."
            yield Diagnosis("slow-answers", Severity.WARNING, what, why, remedy, (peer.server_id,))
