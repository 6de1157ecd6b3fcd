"""Rules for missing servers, and for the number of further failures that the cluster can tolerate (§2.1)."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.errors import FOR_LOCAL_CLUSTERS, SEE_WHAT_IS_LEFT
from tfraft.server.health.cluster_status import HOW_TO_REACH
from tfraft.support.sentences import join_names
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.formatting import with_verb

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
    if name in facts.starting:
        return Diagnosis("starting", Severity.WARNING, f"{subject} is starting.", f"{why}.", _WAIT)
    if name in facts.waiting:
        remedy = "Remove that cause. The server keeps trying, and needs a restart only if you change its settings."
        return Diagnosis("no-member", Severity.WARNING, f"{subject} is waiting to join.", f"{why}.", remedy)
    if name in facts.refused:
        what = f"{subject} is running, but the connection to it fails."
        remedy = facts.refused[name] or "check the address, the certificates and the login"
        return Diagnosis("refused", Severity.WARNING, what, f"{why}.", _as_sentence(remedy))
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


def no_quorum(facts: Facts) -> Iterator[Diagnosis]:
    """The voters that work together are no quorum."""
    quorum = facts.quorum
    if not _can_judge(facts) or quorum.holds:
        return
    heard = _heard_by_leader(facts)
    if heard and quorum.configuration.can_commit({*quorum.connected, *heard}):
        return
    if facts.cluster.leader is None and facts.has_enough_voters and not facts.is_manual:
        return  # `no_leader` names the broken connections, which is more informative.
    working = (*quorum.connected, *heard)
    missing = _missing(facts, working)
    why = _describe_count(facts, working)
    if quorum.obstacle and not quorum.configuration.is_joint:
        why += f", but {quorum.obstacle}"
    yield Diagnosis(
        "no-quorum",
        Severity.CRITICAL,
        f"There is no majority: writes and reads {'are refused' if facts.is_manual else 'wait'}.",
        f"{why}.",
        _how_to_regain_quorum(facts, missing),
        tuple(missing),
    )


def no_spare(facts: Facts) -> Iterator[Diagnosis]:
    """There is a quorum, but there may be none after one more failure."""
    quorum = facts.quorum
    if not _can_judge(facts) or quorum.can_lose or facts.hold:
        return
    heard = _heard_by_leader(facts)
    working = (*quorum.connected, *heard)
    doubtful = [voter for voter in quorum.connected if voter not in quorum.dependable]
    if heard:  # We cannot vouch for these servers, but they work for the cluster.
        if quorum.spare_among((*quorum.dependable, *heard)) > 0 or not quorum.configuration.can_commit(working):
            return
    elif not quorum.holds:
        return
    missing = _missing(facts, working)
    why = _describe_count(facts, working)
    has_too_few = quorum.spare_among(working) <= 0
    if missing:
        restore = _how_to_restore(facts, missing)
        remedy = f"{restore}." if _are_running(facts, missing) else f"{restore}, or replace lost servers."
    elif has_too_few:
        remedy = _how_to_grow(facts)
    elif doubtful:
        why += f", but {with_verb(doubtful, 'is', 'are')} behind, or may fail because of another problem"
        remedy = f"Solve the other problems of {join_names(doubtful)}, or wait if there are none."
    elif quorum.held_voters:
        why += f", but the entries of {join_names(quorum.held_voters)} are held back after an election"
        remedy = "Type HEAL."
    else:
        why += ", but an election may fail on the connections between them"
        remedy = "Type HEAL." if facts.is_local else "Check again when there is a leader."
    is_certain = has_too_few and not quorum.configuration.describe_unequal_quorums()
    what = f"If one more server fails, the cluster {'stops' if is_certain else 'can stop'}."
    yield Diagnosis("no-spare", Severity.WARNING, what, f"{why}.", remedy, working)


def _can_judge(facts: Facts) -> bool:
    """Not if we know no voters, or if there is a quorum whose size only its leader could tell us."""
    latest = facts.cluster.latest
    return latest is not None and bool(latest.voters) and not facts.is_leader_hidden


def _heard_by_leader(facts: Facts) -> tuple[ServerId, ...]:
    """The voters whose address, certificate or login fails only for us."""
    leader = facts.cluster.leader
    if leader is None:
        return ()
    heard = facts.out_of_reach | {server for server in facts.refused if facts.reaches(server, leader.server_id)}
    return tuple(server for server in leader.old_voters | leader.voters if server in heard)


def _missing(facts: Facts, working: Collection[ServerId]) -> list[ServerId]:
    quorum = facts.quorum
    return [server for server in quorum.health.in_order(quorum.configuration.ids) if server not in working]


def _describe_count(facts: Facts, working: Collection[ServerId]) -> str:
    """How many voters work, how many must, and which are missing."""
    quorum = facts.quorum
    configuration = quorum.configuration
    if configuration.is_joint:
        needed = ", and a change of members needs a majority of both the old and the new ones"
    elif unequal := configuration.describe_unequal_quorums():
        needed = f" ({unequal})"
    else:
        needed = f", and {quorum.majority} must"
    verb = "works" if len(working) == 1 else "work"
    text = f"{len(working)} of {len(configuration.ids)} voters {verb} together{needed}"
    if missing := _missing(facts, working):
        text += f": {with_verb(missing, 'is', 'are')} missing"
    return text


def _are_running(facts: Facts, servers: Collection[ServerId]) -> bool:
    return set(servers) <= {*facts.cluster.statuses, *facts.starting, *facts.refused}


def _how_to_regain_quorum(facts: Facts, missing: Sequence[ServerId]) -> str:
    if (facts.network.groups or facts.network.cuts or facts.network.losses) and facts.has_enough_voters:
        return "Type HEAL."
    restore = _how_to_restore(facts, missing) if missing else "Repair the network"
    if not _are_running(facts, missing):
        restore += ", with their data"
    last_resort = FOR_LOCAL_CLUSTERS if facts.is_local else SEE_WHAT_IS_LEFT
    return f"{restore}. Only if a majority is permanently lost, {last_resort}."


def _how_to_restore(facts: Facts, missing: Sequence[ServerId]) -> str:
    if stopped := [server for server in missing if not _are_running(facts, [server])]:
        return f"Start {join_names(stopped)}"
    if set(missing) <= {*facts.starting, *facts.replaying}:
        action = "Wait for"
    elif set(missing) <= set(facts.hanging):
        action = "Repair the disk of"
    else:
        action = "Solve the other problems of"
    return f"{action} {join_names(missing)}"


def _how_to_grow(facts: Facts) -> str:
    latest = facts.cluster.latest
    assert latest is not None
    if facts.foreign_servers or any(problem.kind == "two-clusters" for problem in latest.setup_problems):
        return "Add no server until only one cluster is left."
    remedy = "Add servers: three voters tolerate one failure, and five tolerate two."
    if len(latest.voters) == 1:
        remedy += " If founders names only this server, first restart it with all addresses there."
    return remedy
