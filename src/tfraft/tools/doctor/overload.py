"""The rules for a server that gets more work than it can do, or commands that make its other clients wait."""

from collections.abc import Iterator
from typing import Final

from tfraft.node.reporting.status import NodeStatus
from tfraft.support.sentences import join_names
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import RECENT_S, Facts, values_of
from tfraft.tools.doctor.formatting import duration

NOTICEABLE_S: Final = 0.25
"""Commands that take at least this long are reported."""
MAX_NAMED: Final = 5


def overloaded(facts: Facts) -> Iterator[Diagnosis]:
    """Requests wait for a long time in a backlog, or have just been refused for that reason."""
    for server, status in facts.cluster.statuses.items():
        if not is_overloaded(status):
            continue
        wait_s = max(values_of(status, "backlog_seconds"), default=0.0)
        late_count = int(sum(values_of(status, "late_requests_total")))
        signs = []
        if wait_s:
            signs.append(f"The oldest request has waited {duration(wait_s)}.")
        if late_count:
            signs.append(f"Since its start, it has refused {late_count:,} that could not begin within their timeouts.")
        signs.append("A server runs one of them at a time.")
        yield Diagnosis(
            "overloaded",
            Severity.WARNING,
            f"{server} is overloaded, or was within the last minute: requests arrive faster than it can serve them.",
            " ".join(signs),
            f"SLOWLOG GET at {server} shows the slow calls. Make them faster, or let clients call them less often. "
            "If it shows none, the network or a disk is too slow for the writes. More servers do not help.",
            (server,),
        )


def is_overloaded(status: NodeStatus) -> bool:
    """Whether the server's metric `overloaded` is set."""
    return any(values_of(status, "overloaded"))


def slow_commands(facts: Facts) -> Iterator[Diagnosis]:
    """The slow log of a server has a recent command for which other clients had to wait noticeably."""
    found = [
        (duration_s, labels["command"], server)
        for server, status in facts.cluster.statuses.items()
        for metric, labels, duration_s in status.metrics
        if metric == "slow_command_seconds" and duration_s >= NOTICEABLE_S and not _is_old(status, labels["command"])
    ]
    longest: dict[str, str] = {}
    for duration_s, name, server in sorted(found, reverse=True):
        longest.setdefault(name, f"{name} took {duration(duration_s)} on {server}")
    if found:
        servers = sorted({server for _, _, server in found})
        yield Diagnosis(
            "slow-commands",
            Severity.NOTE,
            "Slow commands have made other clients wait.",
            f"{'; '.join(list(longest.values())[:MAX_NAMED])}. A server executes one command at a time.",
            f"SLOWLOG GET at {join_names(servers)} shows them. Read and change "
            "large values in parts, for example with ZSCAN or LIMIT.",
            tuple(servers),
        )


def _is_old(status: NodeStatus, command: str) -> bool:
    """Whether this command has not been slow recently. Release 0.5.0 does not report that."""
    for metric, labels, age_s in status.metrics:
        if metric == "slow_command_age_seconds" and labels["command"] == command:
            return age_s > RECENT_S
    return False
