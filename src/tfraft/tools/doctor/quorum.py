"""Rules for missing servers, and for the number of further failures that the cluster can tolerate (§2.1)."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from tfraft.core.configuration import Configuration, ServerId
from tfraft.errors import FOR_LOCAL_CLUSTERS, SEE_WHAT_IS_LEFT
from tfraft.server.health.cluster_status import HOW_TO_REACH
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts, tolerated_failures
from tfraft.tools.doctor.formatting import join_names, with_verb

_WAIT: Final = "Wait, and stop no other server until it is ready. A restart would begin again."


def nobody_answers(facts: Facts) -> Iterator[Diagnosis]:
    """There is no server at a given address."""
    no_server = not facts.cluster.statuses and not facts.foreign_servers
    for address, why in facts.unanswered.items():
        severity = Severity.CRITICAL if no_server else Severity.WARNING
        if known := _running_but_absent(facts, address, why):
            yield replace(known, severity=severity)
            continue
        if no_server:
            remedy = "Check that a server is running there. With --data-dir, its data can be checked as well."
        else:
            remedy = "No member of the cluster has this address. Check the address, or why the server has not joined."
        yield Diagnosis("nobody-answers", severity, f"No server answers at {address}.", f"{why}.", remedy)


def down(facts: Facts) -> Iterator[Diagnosis]:
    """A member does not answer, or is still starting."""
    yield from _replaying(facts)
    intact = {stored.server_id: stored.directory for stored in facts.stored if not stored.problems}
    for server, why in facts.silent.items():
        if known := _running_but_absent(facts, server, why):
            yield replace(known, servers=(server,))
            continue
        data = f" (intact, in {intact[server]})" if server in intact else ""
        yield Diagnosis(
            "down",
            Severity.WARNING,
            f"{server} does not answer.",
            f"It is a member of the cluster, but {why}.",
            f"Start it again with its data{data}, or check why it cannot be reached. If it is permanently lost, "
            f"{'replace it with REMOVE and ADD' if facts.is_local else SEE_WHAT_IS_LEFT}.",
            (server,),
        )


def _running_but_absent(facts: Facts, name: str, why: str) -> Diagnosis | None:
    """The diagnosis for a server that gives no status because it is starting, waits to join, refuses our connection,
    or is out of our reach; else None.

    `name` is the id of a member, or an address."""
    subject = name if name in facts.silent else f"The server at {name}"
    reason, _, remedy = why.partition("   (")  # Error messages have the form "reason   (remedy)".
    if name in facts.starting:
        return Diagnosis("starting", Severity.WARNING, f"{subject} is starting.", f"{reason}.", _WAIT)
    if name in facts.waiting:
        remedy = "Remove that cause. The server keeps trying, and needs a restart only if you change its settings."
        return Diagnosis("no-member", Severity.WARNING, f"{subject} is waiting to join.", f"{why}.", remedy)
    if name in facts.refused:
        return Diagnosis(
            "refused",
            Severity.WARNING,
            f"{subject} is running, but the connection to it fails.",
            f"{reason}.",
            _as_sentence(remedy.removesuffix(")") or "check the address, the certificates and the login"),
        )
    if name in facts.out_of_reach:
        what = f"The cluster works with a quorum, but {name} cannot be reached from here."
        why = f"It gives us no answer at {facts.cluster.addresses[name]}."
        return Diagnosis("out-of-reach", Severity.WARNING, what, why, _as_sentence(HOW_TO_REACH))
    return None


def _as_sentence(remedy: str) -> str:
    """A remedy from an error message, which may consist only of options."""
    return f"Pass {remedy}." if remedy.startswith("--") else f"{remedy[0].upper()}{remedy[1:]}."


def _replaying(facts: Facts) -> Iterator[Diagnosis]:
    for server in facts.replaying:
        status = facts.cluster.statuses[server]
        why = f"It is replaying its log, and has applied {status.last_applied:,} of {status.commit_index:,} entries."
        yield Diagnosis("starting", Severity.WARNING, f"{server} is starting.", why, _WAIT, (server,))


def too_few_voters(facts: Facts) -> Iterator[Diagnosis]:
    """There is no majority, or there would be none after one more failure."""
    latest = facts.cluster.latest
    if latest is None or not latest.voters:
        return
    if facts.out_of_reach and facts.cluster.leader is None:
        return  # There is a quorum, and only its leader could tell how large it is.
    voters = {**latest.old_voters, **latest.voters}
    working = working_voters(facts)
    configuration = Configuration.of(latest.voters, old_voters=latest.old_voters)
    spare = tolerated_failures(latest, working)
    if facts.cluster.leader is not None and configuration.can_commit(working):
        spare = max(spare, 0)  # While their leader lives, they need not be enough for an election.
    if spare < 0 <= tolerated_failures(latest, facts.available_voters):
        return  # Enough servers are running, so the broken connections are more informative (see `leadership.py`).
    missing = [server for server in voters if server not in working]
    verb = "works" if len(working) == 1 else "work"
    unequal = configuration.describe_unequal_quorums()
    needed = f" ({unequal})" if unequal else f", and {configuration.majority} must"
    if configuration.is_joint:
        needed = ", and a change of members needs a majority of both the old and the new ones"
    why = f"{len(working)} of {len(voters)} voters {verb} together{needed}"
    if missing:
        why += f": {with_verb(missing, 'is', 'are')} missing"
    is_running = set(missing) <= {*facts.cluster.statuses, *facts.starting, *facts.refused}
    if not is_running:
        action = "Start"
    elif set(missing) <= {*facts.starting, *facts.replaying}:
        action = "Wait for"
    elif set(missing) <= set(facts.hanging):
        action = "Repair the disk of"
    else:
        action = "Solve the other problems of"
    restore = f"{action} {join_names(missing)}" if missing else ""
    match spare:
        case 0:
            if missing:
                remedy = f"{restore}." if is_running else f"{restore}, or replace lost servers."
            elif facts.foreign_servers or any(problem.kind == "two-clusters" for problem in latest.setup_problems):
                remedy = "Add no server until only one cluster is left."
            else:
                remedy = "Add servers: three voters tolerate one failure, and five tolerate two."
                if len(latest.voters) == 1:
                    remedy += " If founders names only this server, first restart it with all addresses there."
            what = f"If one more server fails, the cluster {'can stop' if unequal else 'stops'}."
            yield Diagnosis("no-spare", Severity.WARNING, what, f"{why}.", remedy, working)
        case number if number < 0:
            if not is_running:
                restore += ", with their data"
            last_resort = FOR_LOCAL_CLUSTERS if facts.is_local else SEE_WHAT_IS_LEFT
            yield Diagnosis(
                "no-quorum",
                Severity.CRITICAL,
                "There is no majority: writes and reads wait.",
                f"{why}.",
                f"{restore}. Only if a majority is permanently lost, {last_resort}.",
                tuple(missing),
            )


def working_voters(facts: Facts) -> tuple[ServerId, ...]:
    """The voters connected to the leader. Without a leader, the largest group that a possible leader could reach."""
    leader = facts.cluster.leader
    available_voters = facts.available_voters
    if facts.needs_timeout:  # Without elections, followers exchange no messages, so their silence shows nothing.
        return available_voters
    if leader is not None:
        connected = [server for server in available_voters if facts.connected(server, leader.server_id)]
        # A server whose address, certificate or login fails only for us still works for the cluster.
        heard = facts.out_of_reach | {server for server in facts.refused if facts.reaches(server, leader.server_id)}
        return (*connected, *(server for server in leader.old_voters | leader.voters if server in heard))
    groups = [
        tuple(server for server in available_voters if facts.connected(server, centre)) for centre in available_voters
    ]
    return max(groups, key=len, default=())
