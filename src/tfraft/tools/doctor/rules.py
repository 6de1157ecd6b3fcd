"""The list of all rules, and their evaluation."""

from collections.abc import Callable, Iterable
from typing import Final

from tfraft.tools.doctor.catching_up import lagging, never_catches_up, no_member, repairing
from tfraft.tools.doctor.connections import cut_off, slow_answers, weak_links
from tfraft.tools.doctor.data_directories import damaged_data, data_remarks, removed_server
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.disks import full_disk, hanging_disk, kept_replies, slow_disk, writes_refused
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.leadership import held_entries, no_leader
from tfraft.tools.doctor.mismatches import (
    clock_behind,
    clocks_apart,
    comparison_overdue,
    diverged,
    objects_missing,
    timeouts_apart,
    two_clusters,
)
from tfraft.tools.doctor.objects import deploy_blocked
from tfraft.tools.doctor.overload import overloaded, slow_commands
from tfraft.tools.doctor.quorum import down, no_quorum, no_spare, nobody_answers
from tfraft.tools.doctor.setup import closed_redis_port, expiring_certificates, small_container, wrong_setup
from tfraft.tools.doctor.versions import held_back, old_cluster_version, too_old, unsupported_release, versions

Rule = Callable[[Facts], Iterable[Diagnosis]]

RULES: Final[tuple[Rule, ...]] = (
    nobody_answers,
    no_leader,
    held_entries,
    no_quorum,
    no_spare,
    writes_refused,
    diverged,
    two_clusters,
    too_old,
    old_cluster_version,
    unsupported_release,
    damaged_data,
    down,
    hanging_disk,
    cut_off,
    weak_links,
    never_catches_up,
    lagging,
    repairing,
    no_member,
    expiring_certificates,
    wrong_setup,
    small_container,
    closed_redis_port,
    deploy_blocked,
    objects_missing,
    overloaded,
    slow_disk,
    full_disk,
    slow_answers,
    clocks_apart,
    clock_behind,
    timeouts_apart,
    slow_commands,
    kept_replies,
    versions,
    held_back,
    comparison_overdue,
    removed_server,
    data_remarks,
)
"""A rule whose results explain other problems comes before the rules for those problems."""


def examine(facts: Facts) -> list[Diagnosis]:
    """All problems, starting with the most severe."""
    diagnoses = [diagnosis for rule in RULES for diagnosis in rule(facts)]
    return sorted(diagnoses, key=lambda diagnosis: list(Severity).index(diagnosis.severity))


def is_healthy(diagnoses: Iterable[Diagnosis]) -> bool:
    """Whether no problem requires action."""
    return all(diagnosis.severity is Severity.NOTE for diagnosis in diagnoses)
