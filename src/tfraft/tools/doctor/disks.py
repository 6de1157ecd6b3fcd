"""Rules for disks that are slow or nearly full, and for writes that are refused because of that."""

from collections.abc import Iterator
from itertools import pairwise
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus
from tfraft.server.health.cluster_status import shortages_among
from tfraft.tools.doctor.diagnosis import Diagnosis, Severity
from tfraft.tools.doctor.facts import Facts, values_of
from tfraft.tools.doctor.formatting import duration, size

SLOW_SYNCS: Final = 3
"""Minimum number of slow syncs: a single one may be a coincidence, especially if there were few syncs."""
ENOUGH_BYTES: Final = 1 << 30
"""A disk with less free space than this is nearly full."""
MANY_REPLY_BYTES: Final = 32 << 20
"""Replies in sessions are reported from this size on. A server without memory reports them from `SOME_REPLY_BYTES`."""
SOME_REPLY_BYTES: Final = 1 << 20
_FREE_REPLIES: Final = (
    "Let programs close their clients. The first write after a session has been unused for session_timeout_s frees "
    "its replies; a DEL is always accepted."
)


def hanging_disk(facts: Facts) -> Iterator[Diagnosis]:
    """A save does not return. The server then sends no replies, which looks like a broken network."""
    for server in facts.hanging:
        yield Diagnosis(
            "hanging-disk",
            Severity.WARNING,
            f"The disk of {server} hangs: a write has not returned for "
            f"{duration(facts.cluster.statuses[server].saving_s)}.",
            "Until it does, the server can neither acknowledge entries nor vote, and it sends its clients away.",
            "Check that disk and the kernel's log. The server continues when the write returns.",
            (server,),
        )


def slow_disk(facts: Facts) -> Iterator[Diagnosis]:
    """At least 1 % of the syncs of a server take longer than the heartbeat interval, and recently still did."""
    for server, status in facts.cluster.statuses.items():
        heartbeat_s = status.heartbeat_interval_s
        timeout_s = status.election_timeout_s
        at_least_s, at_most_s = slowest_syncs_s(status)
        has_recovered = any(recent_s < heartbeat_s for recent_s in values_of(status, "wal_recent_fsync_seconds"))
        if not heartbeat_s or at_least_s < heartbeat_s or has_recovered:
            continue
        yield Diagnosis(
            "slow-disk",
            Severity.WARNING,
            f"The disk of {server} is too slow: 1 of 100 syncs takes {duration(at_least_s)} or more.",
            f"Since the start of the server, their 99th percentile is between {duration(at_least_s)} and "
            f"{duration(at_most_s)}. A leader sends heartbeats every {duration(heartbeat_s)}, and entries are "
            f"acknowledged when they are on disk. Without replies for {duration(timeout_s)}, it steps down.",
            "Use a faster disk, or a separate one for the log. Until then, a longer election_timeout_s, the "
            "same for all servers, prevents elections.",
            (server,),
        )


def slowest_syncs_s(status: NodeStatus) -> tuple[float, float]:
    """The range that contains the 99th percentile of the sync duration; (0, 0) if there were too few slow syncs."""
    # The buckets of a histogram are cumulative: each counts the syncs that took at most its bound "le".
    buckets = [
        (float(labels["le"]), count)
        for name, labels, count in status.metrics
        if name == "wal_fsync_duration_seconds_bucket"
    ]
    total = buckets[-1][1] if buckets else 0
    for (lower_s, below), (upper_s, count) in pairwise([(0.0, 0.0), *buckets]):
        if count >= 0.99 * total:
            return (lower_s, upper_s) if total - below >= SLOW_SYNCS else (0.0, 0.0)
    return 0.0, 0.0


def writes_refused(facts: Facts) -> Iterator[Diagnosis]:
    """A voter has no memory or disk space left."""
    leader = facts.cluster.leader
    if leader is None:
        return
    for server, missing in shortages_among(facts.cluster.statuses.values(), leader).items():
        setting = "min_free_disk_bytes" if missing == "disk" else "max_memory_bytes"
        why = f"It has reached the limit of {setting}. On disk, the next snapshot must fit as well."
        remedy = f"Delete data, give {server} more {missing}, or change {setting}. Reads and deletes still work."
        reply_bytes = _reply_bytes(facts)
        if reply_bytes >= SOME_REPLY_BYTES:
            why += f" Besides the data, sessions keep {size(reply_bytes)} of replies, as for clients that were killed."
            remedy += f" {_FREE_REPLIES}"
        yield Diagnosis(
            "writes-refused",
            Severity.CRITICAL,
            f"Writes that add data are refused: {server} has no {missing} left.",
            why,
            remedy,
            (server,),
        )


def kept_replies(facts: Facts) -> Iterator[Diagnosis]:
    """Sessions keep many replies that their clients have not confirmed (§6.3)."""
    reply_bytes = _reply_bytes(facts)
    if reply_bytes >= MANY_REPLY_BYTES:
        yield Diagnosis(
            "kept-replies",
            Severity.NOTE,
            f"Sessions keep {size(reply_bytes)} of replies on each server.",
            "A client confirms its last replies with its next write, or when it is closed. These clients are idle, "
            "were killed, or have ended without close().",
            _FREE_REPLIES,
        )


def _reply_bytes(facts: Facts) -> float:
    latest = facts.cluster.latest
    return 0 if latest is None else sum(values_of(latest, "session_reply_bytes"))


def full_disk(facts: Facts) -> Iterator[Diagnosis]:
    """A disk is nearly full. A running server reports its free space. For a stopped one, we measure its directory."""
    free_space: dict[ServerId, tuple[float, int]] = {
        stored.server_id: (stored.free_bytes, ENOUGH_BYTES) for stored in facts.stored
    }
    for server, status in facts.cluster.statuses.items():
        # The next snapshot is written before the previous one is removed.
        needed = max(ENOUGH_BYTES, 2 * status.snapshot_bytes)
        for name, _, value in status.metrics:
            if name == "disk_free_bytes":
                free_space[server] = value, needed
    for server, (free, needed) in free_space.items():
        if free < needed:
            yield Diagnosis(
                "full-disk",
                Severity.WARNING,
                f"The disk of {server} is nearly full: {size(free)} left.",
                f"The log and the next snapshot may need {size(needed)}. Without free space, a leader refuses "
                "writes, and a server whose write fails stops.",
                "Free space on that disk, or stop the server and move its data directory to a larger one.",
                (server,),
            )
