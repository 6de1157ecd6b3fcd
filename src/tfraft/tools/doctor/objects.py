"""Rules for the deploy of a changed class of a replicated object."""

from collections.abc import Iterator
from typing import Final

from tfraft.node.reporting.status import ObjectCondition
from tfraft.server.health.object_problems import ObjectProblem, object_problems
from tfraft.support.sentences import join_names
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts


def deploy_blocked(facts: Facts) -> Iterator[Diagnosis]:
    """A migration is pending, runs or has failed, or a class does not fit the stored data."""
    problems = object_problems(facts.cluster.statuses.values())
    begun = {problem.status.name for problem in problems if problem.status.condition != ObjectCondition.PENDING}
    for problem in problems:
        if problem.status.condition == ObjectCondition.PENDING and problem.status.name in begun:
            continue
        if problem.status.condition in _DIAGNOSES:  # Other rules report a server that is catching up.
            yield _DIAGNOSES[problem.status.condition](problem)


def _failed(problem: ObjectProblem) -> Diagnosis:
    servers = join_names(problem.servers)
    return Diagnosis(
        "migration-failed",
        Severity.CRITICAL,
        f"The migration of {problem.status.name} has failed on {servers}.",
        f"{problem.status.reason}.",
        f"Do not go on with the deploy. Restart {servers} with the old class, or with a corrected migration that "
        "passes tf-raft check-class.",
        problem.servers,
    )


def _refused(problem: ObjectProblem) -> Diagnosis:
    servers = join_names(problem.servers)
    return Diagnosis(
        "class-refused",
        Severity.CRITICAL,
        f"The class {problem.status.name} on {servers} does not fit the stored data, so it runs no calls.",
        problem.status.reason,
        f"Do not give this class to more servers. Restart {servers} with the class that has stored the data, or with a "
        "corrected one that passes tf-raft check-class.",
        problem.servers,
    )


def _outdated(problem: ObjectProblem) -> Diagnosis:
    return Diagnosis(
        "class-outdated",
        Severity.CRITICAL,
        f"No server that answers can serve the data of {problem.status.name}.",
        f"On {join_names(problem.servers)}, {problem.status.reason}. A rollback does not undo a migration.",
        "Start the servers with the newer class. A restore from before the migration would lose all later writes.",
        problem.servers,
    )


def _migrating(problem: ObjectProblem) -> Diagnosis:
    return Diagnosis(
        "migration-running",
        Severity.WARNING,
        f"The migration of {problem.status.name} is running on {join_names(problem.servers)}.",
        "Calls of this object wait until it has ended. Other keys and objects are served.",
        "Wait before you restart another server: the migration may still fail.",
        problem.servers,
    )


def _pending(problem: ObjectProblem) -> Diagnosis:
    return Diagnosis(
        "migration-pending",
        Severity.WARNING,
        f"The data of {problem.status.name} are not yet migrated to the class on {join_names(problem.servers)}.",
        "A migration begins with the first call on a leader that has the new class, so it may still fail.",
        "Before you restart another server, call any method with the new class. That cannot be rolled back.",
        problem.servers,
    )


_DIAGNOSES: Final = {
    ObjectCondition.PENDING.value: _pending,
    ObjectCondition.FAILED.value: _failed,
    ObjectCondition.REFUSED.value: _refused,
    ObjectCondition.OUTDATED.value: _outdated,
    ObjectCondition.MIGRATING.value: _migrating,
}
