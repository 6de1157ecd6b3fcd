"""The rule for commands that keep a server from serving its other clients."""

from collections.abc import Iterator
from typing import Final

from tfraft.doctor.diagnosis import Diagnosis, Severity
from tfraft.doctor.facts import Facts
from tfraft.doctor.formatting import duration, join_names

NOTICEABLE_S: Final = 0.25
"""Commands that take at least this long are reported."""
MAX_NAMED: Final = 5


def slow_commands(facts: Facts) -> Iterator[Diagnosis]:
    """The slow log of a server has a command for which other clients had to wait noticeably."""
    found = [
        (duration_s, labels["command"], server)
        for server, status in facts.cluster.statuses.items()
        for metric, labels, duration_s in status.metrics
        if metric == "slow_command_seconds" and duration_s >= NOTICEABLE_S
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
            f"SLOWLOG GET at {join_names(servers)} shows them, and SLOWLOG RESET clears this note. Read and change "
            "large values in parts, for example with ZSCAN or LIMIT.",
            tuple(servers),
        )
