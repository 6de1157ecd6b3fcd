"""The rule for a server that gets more work than it can do."""

from collections.abc import Iterator

from tfraft.doctor.diagnosis import Diagnosis, Severity
from tfraft.doctor.facts import Facts
from tfraft.doctor.formatting import duration
from tfraft.node.reporting.status import NodeStatus


def overloaded(facts: Facts) -> Iterator[Diagnosis]:
    """Requests wait for a long time behind scripts and methods, or have just been refused for that reason."""
    for server, status in facts.cluster.statuses.items():
        if not is_overloaded(status):
            continue
        wait_s = max(_values(status, "backlog_seconds"), default=0.0)
        late_count = int(sum(_values(status, "late_requests_total")))
        signs = []
        if wait_s:
            signs.append(f"The oldest request has waited {duration(wait_s)}.")
        if late_count:
            signs.append(f"Since its start, it has refused {late_count:,} that could not begin within their timeouts.")
        signs.append("A server runs one of them at a time.")
        yield Diagnosis(
            "overloaded",
            Severity.WARNING,
            f"{server} is overloaded, or was within the last minute: scripts and methods arrive faster than they run.",
            " ".join(signs),
            f"SLOWLOG GET at {server} shows the slow ones. Make them faster, or let clients call them less often. "
            "More servers do not help.",
            (server,),
        )


def is_overloaded(status: NodeStatus) -> bool:
    """Whether the server's metric `overloaded` is set."""
    return any(_values(status, "overloaded"))


def _values(status: NodeStatus, metric: str) -> list[float]:
    return [value for name, _, value in status.metrics if name == metric]
