"""Keeps writes that are `in_order` from being executed after later ones, for a state machine without cluster versions.

For the key-value store, the sessions enforce the order, using a flag in the log entry. But servers of 0.1.0 cannot read
such an entry, and without cluster versions it is unknown whether the cluster has such servers. So the leader refuses
the write before it enters the log. That is equally safe, since an entry is only ever committed after the same entries
as in the log of its leader (§3.5).
"""

import sys
from typing import Final

from tfraft.core.entry import EntryKind
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.core.state import RaftState
from tfraft.errors import OVERTAKEN, Cause
from tfraft.store.envelope import numbers_in
from tfraft.store.sessions import Sessions

MAX_REMEMBERED: Final = 10_000
"""The maximum number of sessions in `WriteOrder._highest`."""
_OVERTAKEN: Final = Answer(AnswerStatus.REFUSED, reason=OVERTAKEN, cause=Cause.OVERTAKEN)
_UNDECIDED: Final = Answer(AnswerStatus.NOT_LEADER, reason="other requests of the session are not applied yet")


class WriteOrder:
    """Checks the order of the writes that a leader receives."""

    def __init__(self, raft: RaftState, sessions: Sessions) -> None:
        self._raft = raft
        self._sessions = sessions
        self._term = 0
        self._highest: dict[int, int] = {}
        """For some sessions, an upper bound on the sequence numbers of their unapplied entries. It saves searching the
        log for each write."""

    def objection(self, request: ClientRequest) -> Answer | None:
        """The answer to a write that may not be proposed now; otherwise None. Call this for each write, as it records
        the number."""
        client_id = request.client_id
        number = request.sequence_num
        if self._term != self._raft.current_term or len(self._highest) > MAX_REMEMBERED:
            self._term = self._raft.current_term
            self._highest = {}
        if request.in_order and client_id and not self._sessions.has_outcome(client_id, number):
            if self._raft.snapshots.installing:
                return _UNDECIDED
            if self._sessions.is_past(client_id, number):
                is_logged = number in self._unapplied(client_id)  # By a leader of a release without this check.
                return _UNDECIDED if is_logged else _OVERTAKEN
            if self._highest.get(client_id, number) >= number:
                self._highest[client_id] = max(self._unapplied(client_id), default=0)
            if self._highest[client_id] > number:  # The later write may yet be refused, or follow a copy of this one.
                return _UNDECIDED
        if client_id in self._highest:
            self._highest[client_id] = max(self._highest[client_id], number)
        return None

    def _unapplied(self, client_id: int) -> list[int]:
        """The sequence numbers of this client's writes that are proposed, but not yet applied."""
        raft = self._raft
        logged = raft.log.batch(raft.last_applied + 1, raft.log.last_index, sys.maxsize)
        entries = [(entry.kind, entry.data) for entry in logged]
        entries += [(kind, data) for kind, data, *_ in raft.transfers.delayed_proposals]
        sequence_nums = []
        for kind, data in entries:
            if kind is EntryKind.COMMAND:
                numbers = numbers_in(data)  # The client id and the sequence number, if the entry has them.
                if numbers and numbers[0] == client_id:
                    sequence_nums.append(numbers[1])
        return sequence_nums
