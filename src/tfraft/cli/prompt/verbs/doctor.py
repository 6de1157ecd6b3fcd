"""DOCTOR: finds problems of the cluster, explains them, and suggests solutions."""

# `tf-raft doctor` needs only `describe`.
__lazy_modules__ = [
    "tfraft.cli.prompt.verb",
]

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from tfraft.cli.prompt.verb import Context

if TYPE_CHECKING:
    from tfraft.tools.doctor.diagnosis import Diagnosis
    from tfraft.tools.doctor.facts import Facts


async def doctor(context: Context, args: list[str]) -> None:
    """Query all nodes, wait for an election that may be in progress, and report problems."""
    # Imported only here: most sessions never need it.
    from tfraft.tools.doctor.facts_from_cluster import collect_settled, facts_of
    from tfraft.tools.doctor.rules import examine

    facts = await collect_settled(lambda: facts_of(context.cluster))
    for line in describe(facts, examine(facts)):
        context.output.say(line)


def describe(facts: "Facts", diagnoses: "Iterable[Diagnosis]") -> Iterator[str]:
    """The diagnoses, in three lines each, or what was checked if nothing is wrong; then the versions."""
    from tfraft.tools.doctor.versions import describe_versions

    diagnoses = list(diagnoses)
    for diagnosis in diagnoses:
        yield f"{diagnosis.severity.upper():<10}{diagnosis.what}"
        yield f"  why     {diagnosis.why}"
        yield f"  do      {diagnosis.remedy}"
    if not diagnoses:
        yield "; ".join(["no problems found", *_describe_servers(facts)])
    if versions := describe_versions(facts):
        yield f"{'VERSIONS':<10}{versions}"


def _describe_servers(facts: "Facts") -> Iterator[str]:
    if leader := facts.cluster.leader:
        yield f"{leader.server_id} leads, and all {len(facts.cluster.statuses)} nodes answer"
    if facts.stored:
        yield f"the data of {' '.join(server.server_id for server in facts.stored)} is intact, or in use"
