"""Rules for upgrades.

The cluster version decides which features all servers use. It can be raised, but never lowered. Each release of tf-raft
supports the cluster versions up to some number.
"""

from collections.abc import Iterator
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.server.health.cluster_status import cluster_version_of, describe_version, writes_pause
from tfraft.support.sentences import join_names
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.formatting import with_verb
from tfraft.version import OLDEST_LIVE_VERSION

_UNSUPPORTED_RELEASES: Final = ("0.1.", "0.2.", "0.3.", "0.4.")


def too_old(facts: Facts) -> Iterator[Diagnosis]:
    """A server does not support the version of its cluster, because it was rolled back too late."""
    statuses = facts.cluster.statuses
    version = cluster_version_of(statuses.values())
    for server, status in statuses.items():
        if status.newest_version >= version:
            continue
        yield Diagnosis(
            "too-old",
            Severity.CRITICAL,
            f"{server} is too old for this cluster.",
            f"It runs tf-raft {describe_version(status)}, and the cluster has version {version}. The others refuse it.",
            f"Upgrade {server}. A cluster version cannot be lowered.",
            (server,),
        )


def unsupported_release(facts: Facts) -> Iterator[Diagnosis]:
    """Servers of a release before 0.5.0 report too little for the other rules, which must not call them healthy."""
    statuses = facts.cluster.statuses
    old = [server for server, status in statuses.items() if status.version.startswith(_UNSUPPORTED_RELEASES)]
    if old:
        yield Diagnosis(
            "unsupported-release",
            Severity.WARNING,
            f"This doctor cannot examine {join_names(old)}: findings may be missing or wrong.",
            f"It needs tf-raft 0.5.0 or later on the servers, but {describe_versions(facts)}.",
            "Upgrade the cluster through 0.14.0, or with all servers stopped. Until then, use the doctor of 0.14.0.",
            tuple(old),
        )


def old_cluster_version(facts: Facts) -> Iterator[Diagnosis]:
    """The cluster version is so old that the servers of this release refuse all writes."""
    statuses = facts.cluster.statuses
    if writes_pause(statuses.values()):
        yield Diagnosis(
            "old-cluster-version",
            Severity.CRITICAL,
            f"Servers of 0.14.0 or later refuse all writes until the cluster has version {OLDEST_LIVE_VERSION}.",
            f"{describe_versions(facts)}.",
            "Upgrade all members, and start them without max_cluster_version. Remove those that are gone for good.",
            tuple(statuses),
        )


def versions(facts: Facts) -> Iterator[Diagnosis]:
    """The servers run different versions, because an upgrade is in progress or was not completed."""
    statuses = facts.cluster.statuses
    if len({(status.version, status.newest_version) for status in statuses.values()}) > 1:
        yield Diagnosis(
            "versions",
            Severity.NOTE,
            "The servers run different versions of tf-raft.",
            f"{describe_versions(facts)}.",
            "This is normal during an upgrade. Upgrade the others one at a time, the leader last.",
            tuple(statuses),
        )


def held_back(facts: Facts) -> Iterator[Diagnosis]:
    """A setting keeps the cluster at an older version than its servers support."""
    statuses = facts.cluster.statuses
    version = cluster_version_of(statuses.values())
    holding = []
    for server, status in statuses.items():
        is_at_its_limit = 0 < status.accepted_version <= version
        if is_at_its_limit and status.newest_version > version:
            holding.append(server)
    if holding:
        yield Diagnosis(
            "held-back",
            Severity.NOTE,
            f"The cluster is held at version {version}: newer commands are refused.",
            f"{with_verb(holding, 'has', 'have')} the setting max_cluster_version; {describe_versions(facts)}.",
            f"When you no longer need to roll back, restart {join_names(holding)} without the setting.",
            tuple(holding),
        )


def describe_versions(facts: Facts) -> str:
    """The version of each server and of the cluster; empty for nodes inside one process, which report none."""
    statuses = facts.cluster.statuses
    by_version: dict[str, list[ServerId]] = {}
    for server, status in statuses.items():
        by_version.setdefault(describe_version(status), []).append(server)
    if not any(by_version):
        return ""
    parts = [f"{with_verb(servers, 'has', 'have')} {version}" for version, servers in by_version.items()]
    version = cluster_version_of(statuses.values())
    if version:
        parts.append(f"the cluster has version {version}")
    return "; ".join(parts)
