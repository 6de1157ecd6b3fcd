"""Rules for what all servers must have in common: the cluster, the state, the time, the settings and the objects."""

from collections.abc import Iterator
from itertools import chain
from typing import Final

from tfraft.node.clock import RATE_AHEAD
from tfraft.server.health.divergence import find_divergence
from tfraft.server.health.object_problems import object_problems
from tfraft.server.joining.remedy import SEPARATE_CLUSTERS, TWO_CLUSTERS_REMEDY
from tfraft.support.sentences import join_names
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import RECENT_S, Facts, values_of
from tfraft.tools.doctor.formatting import duration, with_verb

CLOCKS_APART_S: Final = 0.5
COMPARISON_OVERDUE_S: Final = 3600.0
"""Servers regularly compare hashes of their states. A comparison that is due for longer than this is reported."""


def two_clusters(facts: Facts) -> Iterator[Diagnosis]:
    """Servers that should form one cluster belong to several."""
    servers = [(status.cluster_id, server, "") for server, status in facts.cluster.statuses.items()]
    servers += [(server.cluster_id, server.server_id, f" at {server.address}") for server in facts.foreign_servers]
    servers += [(server.cluster_id, server.server_id, f" in {server.directory}") for server in facts.stored]
    cluster_ids = dict.fromkeys(cluster_id for cluster_id, _, _ in servers if cluster_id)
    if not cluster_ids:
        return
    ours, *others = cluster_ids
    for other in others:
        locations = {server: location for cluster_id, server, location in servers if cluster_id == other}
        yield Diagnosis(
            "two-clusters",
            Severity.CRITICAL,
            f"{with_verb(locations, 'is', 'are')} of another cluster, and cannot connect to the rest.",
            f"{join_names(server + location for server, location in locations.items())}: "
            f"cluster {other[:8]}; the rest: cluster {ours[:8]}. {SEPARATE_CLUSTERS}",
            TWO_CLUSTERS_REMEDY,
            tuple(locations),
        )


def diverged(facts: Facts) -> Iterator[Diagnosis]:
    """Servers have applied the same entries, but have different states."""
    divergence = find_divergence(facts.cluster.statuses)
    if divergence is None:
        return
    latest = facts.cluster.latest
    minority = divergence.minority(latest.voters) if latest is not None else ()
    groups = " / ".join(join_names(group) for group in divergence.groups)
    if minority:
        remedy = (
            f"Stop {join_names(minority)}, since the others are a majority. Servers of tf-raft serve detect this soon, "
            "and stop. After a restart they recover from the others. Please report it: this should never happen."
        )
    else:
        remedy = (
            "No state has a majority, so the correct one is unknown. To keep them all, send SAVE to the Redis port of "
            "each server. Then stop the servers, copy their data directories, and report it."
        )
    yield Diagnosis(
        "diverged",
        Severity.CRITICAL,
        f"The states of the servers differ after entry {divergence.index}.",
        f"{groups} have different states, although they applied the same entries. A memory error or a bug in tf-raft "
        "can cause this, possibly before this entry.",
        remedy,
        minority or tuple(chain.from_iterable(divergence.groups)),
    )


def comparison_overdue(facts: Facts) -> Iterator[Diagnosis]:
    """The state of a server has changed, and has not been compared with that of another for a long time."""
    waited_s = {
        server: seconds
        for server, status in facts.cluster.statuses.items()
        for metric, _, seconds in status.metrics
        if metric == "state_uncompared_seconds" and seconds > COMPARISON_OVERDUE_S
    }
    if waited_s:
        yield Diagnosis(
            "comparison-overdue",
            Severity.NOTE,
            f"The state of {join_names(waited_s)} has not been compared for {duration(max(waited_s.values()))}.",
            "Servers compare their states to find memory errors and bugs, which would now go unnoticed. A comparison "
            "needs new writes, another voter with the same release, and a pause 100 times as long as the last one.",
            "After a burst of writes, such as an import, wait for the next writes. Otherwise check that the "
            "voters reach each other and have the same release, and that their processors are not always busy.",
            tuple(waited_s),
        )


def objects_missing(facts: Facts) -> Iterator[Diagnosis]:
    """A server lacks the class of a replicated object that another one has, or that clients have recently called."""
    schemas: dict[str, dict[str, float]] = {server: {} for server in facts.cluster.statuses}
    called_without_class: list[str] = []
    for server, status in facts.cluster.statuses.items():
        is_recent = all(age_s <= RECENT_S for age_s in values_of(status, "object_unknown_call_age_seconds"))
        for metric, labels, value in status.metrics:
            if metric == "object_schema":
                schemas[server][labels["object"]] = value
            elif metric == "object_calls_total" and not labels["object"] and value and is_recent:
                called_without_class.append(server)
    remedy = "Start all servers with the same --objects, from the same version of the application."
    # While a deploy must stop or wait, the servers that lack the new class are those that still serve the object.
    blocked = {problem.status.name for problem in object_problems(facts.cluster.statuses.values())}
    for name in sorted({name for server_schemas in schemas.values() for name in server_schemas} - blocked):
        newest = max(server_schemas.get(name, 0) for server_schemas in schemas.values())
        lacking = tuple(server for server, server_schemas in schemas.items() if server_schemas.get(name, -1) < newest)
        if lacking:
            what = f"schema {newest:g} of" if any(name in schemas[server] for server in lacking) else "the class of"
            yield Diagnosis(
                "objects-missing",
                Severity.WARNING,
                f"{with_verb(lacking, 'lacks', 'lack')} {what} the replicated object {name}.",
                "Only a leader that has it can run its methods. Calls wait while leadership moves to such a server, "
                "and are refused if none is running.",
                remedy,
                lacking,
            )
    if called_without_class and not any(schemas.values()):
        what = "Clients have called a replicated object, but no server has any."
        yield Diagnosis("objects-missing", Severity.NOTE, what, "The calls were refused.", remedy, tuple(schemas))


def clocks_apart(facts: Facts) -> Iterator[Diagnosis]:
    """The clocks of two servers differ by more than the measurement error."""
    if len(facts.clocks) < 2:
        return
    first = max(facts.clocks, key=lambda server: facts.clocks[server].ahead_s - facts.clocks[server].uncertainty_s)
    last = min(facts.clocks, key=lambda server: facts.clocks[server].ahead_s + facts.clocks[server].uncertainty_s)
    ahead = facts.clocks[first]
    behind = facts.clocks[last]
    if (ahead.ahead_s - ahead.uncertainty_s) - (behind.ahead_s + behind.uncertainty_s) > CLOCKS_APART_S:
        yield Diagnosis(
            "clocks-apart",
            Severity.WARNING,
            f"The clock of {first} is {duration(ahead.ahead_s - behind.ahead_s)} ahead of that of {last}.",
            "Raft works without synchronized clocks. But keys and sessions expire by the clock of the leader: "
            "too early if a server with a fast clock leads. Certificates and log lines have the wrong time, too.",
            "Synchronize the clocks of all machines by NTP (chrony, systemd-timesyncd), and check that it works.",
            (first, last),
        )


def clock_behind(facts: Facts) -> Iterator[Diagnosis]:
    """The leader's wall clock is behind log time, which is recorded in the log and never decreases."""
    leader = facts.cluster.leader
    if leader is None or leader.log_time_ahead_s < CLOCKS_APART_S:
        return
    behind_s = leader.log_time_ahead_s
    yield Diagnosis(
        "clock-behind",
        Severity.WARNING,
        f"The clock of {leader.server_id}, the leader, is {duration(behind_s)} behind the time in the log.",
        "The clock of a leader was ahead, or this one was set back. Time in the log never goes back: it now advances "
        "with the monotonic clock, slightly slower, until the difference is gone. Keys and locks still expire on "
        f"time, but EXPIRETIME shows their dates up to {duration(behind_s)} later.",
        "Synchronize the clocks of all machines by NTP (chrony, systemd-timesyncd), and check that it works. If "
        "the clocks are right, nothing needs to be done: the difference is gone in about "
        f"{duration(behind_s / (1 - RATE_AHEAD))}.",
        (leader.server_id,),
    )


def timeouts_apart(facts: Facts) -> Iterator[Diagnosis]:
    """One server's heartbeat interval is too long for another server's election timeout (§3.9)."""
    statuses = {server: status for server, status in facts.cluster.statuses.items() if status.election_timeout_s}
    if not statuses:
        return
    longest = max(statuses, key=lambda server: statuses[server].heartbeat_interval_s)
    shortest = min(statuses, key=lambda server: statuses[server].election_timeout_s)
    heartbeat_s = statuses[longest].heartbeat_interval_s
    timeout_s = statuses[shortest].election_timeout_s
    if heartbeat_s > timeout_s / 2:
        yield Diagnosis(
            "timeouts-apart",
            Severity.WARNING,
            f"The election timeout of {shortest} is too short for {longest}.",
            f"As leader, {longest} sends heartbeats every {duration(heartbeat_s)}, but {shortest} starts an election "
            f"after {duration(timeout_s)}.",
            "Give all servers the same heartbeat_interval_s and election_timeout_s.",
            (shortest, longest),
        )
