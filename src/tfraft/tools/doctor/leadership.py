"""Rules for clusters without a leader: broken connections, and who could win an election (§3.4, §3.6.1)."""

from collections import Counter
from collections.abc import Iterator
from itertools import chain, combinations

from tfraft.core.configuration import ServerId
from tfraft.server.health.setup_problems import certificate_remedy
from tfraft.support.sentences import join_names
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.formatting import with_verb


def held_entries(facts: Facts) -> Iterator[Diagnosis]:
    """The user has typed HOLD for the leader."""
    if facts.hold:
        yield Diagnosis("hold", Severity.WARNING, "Writes wait.", f"With HOLD, {facts.hold}.", "Type HEAL.")


def no_leader(facts: Facts) -> Iterator[Diagnosis]:
    """There are enough voters, but no leader. If there are too few voters, `quorum.py` reports that instead."""
    if facts.needs_timeout:
        yield Diagnosis(
            "no-leader",
            Severity.WARNING,
            "No leader reaches a majority: writes and reads are refused.",
            "Elections are manual, so no timer starts one.",
            "Type TIMEOUT and the name of a node that reaches a majority. START, RESUME and HEAL bring nodes back.",
            facts.available_voters,
        )
        return
    available_voters = facts.available_voters
    if facts.cluster.leader is not None or facts.is_leader_hidden or not facts.has_enough_voters:
        return
    quorum = facts.quorum
    if quorum.holds:
        yield Diagnosis(
            "no-leader",
            Severity.WARNING,
            "There is no leader now, but one can be elected.",
            f"{with_verb(quorum.connected, 'forms', 'form')} a quorum. Elections can fail several "
            "times in a row if servers or the network are too slow for the election timeout.",
            "Check again. If this persists, use a longer election_timeout_s on all servers, or faster machines.",
            available_voters,
        )
        return
    longest = longest_logs(facts)
    log = facts.cluster.statuses[longest[0]]
    connections = "; ".join(broken_connections(facts)) or "All reach each other"
    next_leader = join_names(longest) if len(longest) == 1 else f"one of {join_names(longest)}"
    network_remedy = f"Repair the network between {join_names(available_voters)}: addresses, firewalls, certificates."
    yield Diagnosis(
        "no-leader",
        Severity.CRITICAL,
        "There is no leader, and none can be elected: writes and reads wait.",
        f"{connections}. {with_verb(longest, 'has', 'have')} the "
        f"longest log, through entry {log.last_index} of term {log.last_term}, and will not vote for a server with a "
        "shorter one.",
        f"{certificate_remedy(facts.cluster.statuses.values()) or network_remedy} Then {next_leader} will lead. Do not "
        "remove servers before that: their logs may contain committed entries.",
        available_voters,
    )


def longest_logs(facts: Facts) -> list[ServerId]:
    """The servers with the most up-to-date logs among those that answer."""
    longest = max(last_entry_of(facts, server) for server in facts.available_voters)
    return [server for server in facts.available_voters if last_entry_of(facts, server) == longest]


def last_entry_of(facts: Facts, server: ServerId) -> tuple[int, int]:
    """The values that are compared in an election (§3.6.1)."""
    status = facts.cluster.statuses[server]
    return status.last_term, status.last_index


def broken_connections(facts: Facts) -> Iterator[str]:
    """The broken connections, in as few phrases as possible, starting with the server that has most of them."""
    health = facts.quorum.health
    broken = [pair for pair in combinations(facts.available_voters, 2) if not health.are_linked(*pair)]
    while broken:
        isolated, _ = Counter(chain.from_iterable(broken)).most_common(1)[0]
        others = [server for pair in broken if isolated in pair for server in pair if server != isolated]
        yield f"{join_names(others)} cannot reach {isolated}"
        broken = [pair for pair in broken if isolated not in pair]
