"""What the statuses of all servers say about a deploy of replicated objects. `status` and `doctor` both use it."""

from collections.abc import Iterable
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus, ObjectCondition, ObjectStatus
from tfraft.record import record

_TEXTS: Final[dict[str, str]] = {
    ObjectCondition.FAILED: "migration of {} failed",
    ObjectCondition.REFUSED: "class {} refused",
    ObjectCondition.OUTDATED: "class {} outdated",
    ObjectCondition.MIGRATING: "migration of {} running",
    ObjectCondition.UNKNOWN: "class {} not checked yet",
    ObjectCondition.PENDING: "migration of {} pending",
}
"""The most serious condition comes first."""


@record
class ObjectProblem:
    """An object that is in the same condition, for the same reason, on these servers."""

    status: ObjectStatus
    servers: tuple[ServerId, ...]

    @property
    def is_temporary(self) -> bool:
        """Whether it ends without another class on the server."""
        return self.status.condition in (ObjectCondition.MIGRATING, ObjectCondition.UNKNOWN, ObjectCondition.PENDING)


def describe_object(status: ObjectStatus) -> str:
    """The condition in a few words, without its reason; empty if the object is ready."""
    return _TEXTS.get(status.condition, "").format(status.name)


def object_problems(statuses: Iterable[NodeStatus]) -> list[ObjectProblem]:
    """The reasons for which a deploy must stop or wait, starting with the most serious.

    A pending migration is one, since it may still fail. An outdated class is none while another server has a newer
    one: that is the usual state after a migration, until the deploy has ended."""
    servers: dict[ObjectStatus, list[ServerId]] = {}
    maybe_newer: set[str] = set()
    for status in statuses:
        for one in status.objects:
            servers.setdefault(one, []).append(status.server_id)
            if one.condition != ObjectCondition.OUTDATED:
                maybe_newer.add(one.name)
        if not status.objects:  # Release 0.3 names its classes only in a metric.
            maybe_newer.update(labels["object"] for metric, labels, _ in status.metrics if metric == "object_schema")
    problems = []
    for one, ids in servers.items():
        if one.condition == ObjectCondition.OUTDATED and one.name in maybe_newer:
            continue
        if one.condition in _TEXTS:
            problems.append(ObjectProblem(one, tuple(ids)))
    return sorted(problems, key=lambda problem: list(_TEXTS).index(problem.status.condition))
