"""Rare states that a campaign must reach, and how often it has reached each of them.

Most bugs occur only in such states. A campaign that never reaches one of them has not tested it, and therefore fails.
"""

from collections.abc import Mapping
from enum import StrEnum


class RareState(StrEnum):
    """A state that is rarely reached, and in which errors are likely."""

    NEW_LEADER_WITH_UNCOMMITTED = "a leader is elected with uncommitted entries of older terms"
    TRUNCATION = "a follower drops entries"
    CONFIGURATION_DROPPED = "a follower drops a configuration that it was using"
    LEADER_DIES_IN_CHANGE = "a leader crashes while its configuration is not committed"
    READ_AT_STEP_DOWN = "a leader steps down while a read waits"
    WRITE_AT_STEP_DOWN = "a leader steps down while a write waits"
    ORPHAN_COMMITTED = "a write is committed by another leader than the one that received it"
    ORPHAN_REFUSED = "a write is refused after another leader has overwritten it"
    RESTART_WITH_VOTE = "a server restarts in a term in which it has voted"
    CRASH_IN_SAVE = "a server crashes during a save"
    LEADER_REMOVED_ITSELF = "a leader commits its own removal"
    TWO_LEADERS = "two servers lead at once, in different terms"
    SPLIT_VOTE = "a candidate times out and starts another election"
    PAUSED_LEADER_RETURNS = "a paused leader continues after another one was elected"
    DISK_FAILS_LEADER = "the disk of a leader fails"
    REPAIRED = "a server that had lost its disk votes again"
    ALL_DOWN = "no server runs"
    SERVER_ADDED = "a new server catches up and is added"
    SERVER_REMOVED = "a server is removed"
    CHANGE_REFUSED = "a change of the membership is refused"
    LEARNER_ADDED = "a learner is added"
    JOINT_CHANGE_DONE = "several voters change at once"
    LEADER_DIES_IN_JOINT = "a leader crashes during joint consensus"
    STOPPED_AS_REMOVED = "a removed server shuts down"
    TRANSFER_DONE = "leadership is transferred"
    TRANSFER_GIVEN_UP = "a transfer fails, and the leader continues"
    LEADER_DIES_IN_TRANSFER = "a leader crashes during a transfer"
    WRITE_AFTER_TRANSFER = "a write waits for a transfer, and is executed after the transfer has failed"
    SNAPSHOT_RECEIVED = "a snapshot is received completely"
    SNAPSHOT_INSTALLED = "a snapshot replaces log and state"
    SNAPSHOT_KEEPS_LOG = "a snapshot is received whose last entry is in the log"
    SNAPSHOT_BEGUN_ANEW = "a snapshot is sent again from the beginning"
    SNAPSHOT_DAMAGED = "a received snapshot is damaged"
    CRASH_BEFORE_INSTALLED = "a server crashes between the end of a snapshot and the save that follows"
    CRASH_BEFORE_TRIM = "a server crashes between its own snapshot and the trimming of its log"
    CRASH_IN_SNAPSHOT = "a server crashes while it receives a snapshot"
    ANSWERED_FROM_SESSION = "a repeated write gets the stored reply"
    SESSION_EXPIRED = "a write is refused because its session has expired"
    OVERLOADED = "a request is refused because there are too many"
    FOLLOWER_READ = "a follower answers a read"
    LEASE_READ = "a leader answers a lease read"
    STALE_READ = "a stale read is answered"
    TRANSACTION_UNKNOWN = "the outcome of a transaction over several keys is unknown"
    NUMBER_BELOW_0 = "a counter falls below 0"
    EXPIRED = "a read finds no value because the key has expired"
    URN_EMPTY = "a random member is requested from an empty set"
    CLOCK_BEHIND = "a server finds its wall clock behind log time"
    REPAIR_GIVEN_UP = "a server stops its repair because there is no leader"
    HANDED_OVER = "a stopping leader transfers its leadership first"
    WRITTEN_TOGETHER = "writes of Redis clients go through the log as one command"
    FORWARDED = "a server forwards requests of Redis clients to the leader"
    WATCH_FAILED = "a transaction is aborted because a watched key has changed"
    BACKUP_TAKEN = "a backup is completed"
    DISK_HANGS_LEADER = "a leader steps down because its disk hangs"


Coverage = dict[RareState, int]


def empty_coverage() -> Coverage:
    """Zero for each rare state."""
    return dict.fromkeys(RareState, 0)


def add(total: Coverage, counts: Mapping[RareState, int]) -> None:
    """Add `counts` to `total`."""
    for state, count in counts.items():
        total[state] += count
