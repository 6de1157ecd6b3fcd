"""The reported state of a node, and what has changed since."""

from collections.abc import Iterable
from math import inf
from typing import Final

from tfraft.core.configuration import Configuration, quorum_size
from tfraft.core.entry import EntryKind
from tfraft.core.state import RaftState, Role
from tfraft.trace.entries import texts_of
from tfraft.trace.step import Changes, LogChange

MAX_ENTRIES: Final = 1_000
"""Maximum number of log entries to report; the latest ones are used."""


def state_of(raft: RaftState) -> Changes:
    """The state of a node in the format of a trace, except for its timer."""
    log = raft.log
    configuration = raft.configuration
    return {
        "role": raft.role.value,
        "term": raft.current_term,
        "voted_for": raft.voted_for,
        "leader": raft.leader_id,
        "votes": sorted(raft.votes_granted),
        "first": log.base_index + 1,
        "last": log.last_index,
        "saved": raft.durable_index,
        "commit": raft.commit_index,
        "applied": raft.last_applied,
        "voters": _ids(configuration.voters),
        "old_voters": _ids(configuration.old_voters),
        "learners": _ids(configuration.learners),
        "next": {server: progress.next_index for server, progress in raft.progress.items()},
        "match": {server: progress.match_index for server, progress in raft.progress.items()},
    }


def quorum_sizes(configuration: Configuration) -> Changes:
    """How many voters elect and commit, so that a reader of the trace needs no rule of its own for that.

    These are reported only when the voters change, since many sets of voters are tried to find them."""
    groups = [Configuration(voters) for voters in (configuration.old_voters, configuration.voters) if voters]
    return {
        "to_elect": [quorum_size(group.can_elect, group.ids) for group in groups],
        "to_commit": [quorum_size(group.can_commit, group.ids) for group in groups],
    }


def _ids(members: Iterable[tuple[str, str]]) -> list[str]:
    return [server for server, _ in members]


class ReportedState:
    """The state, timer and log of a node as last reported, so that each step only needs to contain the changes.

    The changes are always complete, however much has happened since the last step."""

    def __init__(self) -> None:
        self._state: Changes = {}
        self._deadline = inf
        self.last_index = 0
        """The index of the last entry that was reported."""
        self._last_term = 0
        self._commit_index = 0

    def take_state_changes(self, raft: RaftState, t: float, clock_speed: float) -> Changes:
        """The fields that have changed. Marks them as reported.

        `t` is the current time in the trace. `clock_speed` is the speed of the server's clock: 1 is real time, and less
        is slow motion."""
        state = state_of(raft)
        changes = {
            name: value for name, value in state.items() if name not in self._state or self._state[name] != value
        }
        if "voters" in changes or "old_voters" in changes:
            changes |= quorum_sizes(raft.configuration)
        deadline = inf if raft.role is Role.LEADER else raft.election_deadline
        if deadline != self._deadline or not self._state:
            changes["timeout_at"] = None if deadline == inf else round(t + (deadline - raft.now) / clock_speed, 3)
            self._deadline = deadline
        self._state = state
        return changes

    def mark_reported(self, changes: Changes) -> None:
        """Mark `changes` as reported, because the caller has put them into a step itself."""
        self._state |= changes

    def lacks_entries(self, raft: RaftState) -> bool:
        """Whether the log has new entries after the reported ones, and the reported ones are unchanged."""
        return raft.log.last_index > self.last_index and raft.log.term_at(self.last_index) == self._last_term

    def take_log_changes(self, raft: RaftState) -> LogChange | None:
        """The entries that were added or replaced; None if there are none. Marks them as reported.

        Logs with the same entry at an index are equal up to it (§3.5), and committed entries never change. So if the
        last reported entry was replaced, everything after the previously reported commit index is reported again."""
        log = raft.log
        if (log.last_index, log.last_term) == (self.last_index, self._last_term):
            return None
        unchanged_index = self.last_index if self.lacks_entries(raft) else self._commit_index
        first = max(unchanged_index + 1, log.base_index + 1, log.last_index - MAX_ENTRIES + 1)
        entries = log.read(first, log.last_index)
        self.last_index = log.last_index
        self._last_term = log.last_term
        self._commit_index = raft.commit_index
        # A VERSION entry is shown as a no-op, which it is for Raft.
        kinds = entries.kinds.replace(bytes([EntryKind.VERSION]), bytes([EntryKind.NO_OP]))
        return LogChange(from_=first, terms=entries.terms.tolist(), kinds=list(kinds), commands=texts_of(entries))
