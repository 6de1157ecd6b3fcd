"""A new cluster accepts no write until all its founders vote.

The first founder creates the cluster alone, and the others join it one by one (`server/joining/join.py`). A write that
it confirmed meanwhile would be lost with that one server. So until then, the leader opens no session and answers each
write with NOT_LEADER, which clients repeat within their timeouts, as during an election.

The rule stores nothing: a cluster is new for as long as its store has never had data, unless it was restored.
Founders are counted rather than compared by address, since a server may have several names. A founder that an operator
has removed is not awaited, nor is one that `recover` has excluded.
"""

from tfraft.core.requests import AnswerStatus
from tfraft.core.state import RaftState
from tfraft.ports import OnAnswer
from tfraft.store.store import Store


class FoundingWait:
    """The rule for a server whose settings list this many `founders`."""

    def __init__(self, raft: RaftState, store: Store, founders: int) -> None:
        self._raft = raft
        self._store = store
        self.founders = founders
        """How many founders must vote before the first write; 0 once the cluster is known not to be new."""

    def is_pending(self) -> bool:
        """Whether writes must wait. After a restart, they also wait until the log has shown that there are data."""
        if self.founders and (self._store.has_had_data or self._is_restored()):
            self.founders = 0
        configuration = self._raft.configuration
        return len(configuration.voters) + len(configuration.removed) < self.founders

    def _is_restored(self) -> bool:
        # The log of a restored cluster begins with one server, like that of a new cluster, but not at index 0.
        # Later configurations prove nothing: a change of the members can leave a first founder alone, too.
        index, oldest = self._raft.configurations[0]
        return index > 0 and len(oldest.members) == 1 and not oldest.removed

    def reason(self) -> str:
        """Why writes wait; empty if they do not, or if this server has not yet applied enough to know that."""
        raft = self._raft
        is_up_to_date = raft.leader_id is not None and raft.log.term_at(raft.last_applied) == raft.current_term
        if not is_up_to_date or not self.is_pending():
            return ""
        return (
            f"the cluster is new, and accepts no write until all {self.founders} founders vote. So far, the voters are "
            f"{' '.join(raft.configuration.ids)}: start the other founders, or read their logs"
        )

    def refuse_if_pending(self, on_answer: OnAnswer) -> bool:
        """Answer a write, or the opening of a session, if it must wait. Returns whether it was answered."""
        if not self.is_pending():
            return False
        self._raft.settle(on_answer, AnswerStatus.NOT_LEADER, self.reason())
        return True
