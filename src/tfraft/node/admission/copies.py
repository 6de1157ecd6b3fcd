"""Lets a write that is sent again in its session join its original, so that the copy takes no entry and no time.

A client cannot tell a lost request from one that waits, so it sends a copy. If the original has been executed, the copy
gets the stored outcome at once (§6.3). If the original is in the backlog or in the tail, both get the same answer, as
if the copy had arrived directly behind it. Any other copy enters the log, where the session recognizes it.
"""

from tfraft.core.effects import Settled
from tfraft.core.entry import EntryKind
from tfraft.core.requests import Answer, ClientRequest
from tfraft.node.admission.held_writes import HeldWrite, Numbers
from tfraft.node.applying import STATUS_OF
from tfraft.node.parts import NodeParts
from tfraft.ports import OnAnswer
from tfraft.store.envelope import CommandEnvelope


class Joined:
    """The callback for the answer to a write that has copies."""

    def __init__(self, original: OnAnswer, copy: OnAnswer) -> None:
        earlier = original.callbacks if isinstance(original, Joined) else [original]
        self.callbacks: list[OnAnswer] = [*earlier, copy]

    def __call__(self, answer: Answer) -> None:
        for on_answer in self.callbacks:
            on_answer(answer)


class Copies:
    """Finds the originals at one leader. `held` has the writes in its backlog."""

    def __init__(self, node: NodeParts, held: dict[Numbers, HeldWrite]) -> None:
        self._raft = node.raft.state
        self._time = node.loop.time
        self._sessions = node.sessions
        self._held = held
        self.indexes: dict[Numbers, int] = {}
        """Where recent writes were to be appended to the log. The core may have refused, delayed or replaced them."""

    def try_join(self, request: ClientRequest, on_answer: OnAnswer) -> bool:
        """Returns True if `request` is a copy, and will get the answer of its original."""
        numbers = request.client_id, request.sequence_num
        is_executed = self._sessions.has_outcome(request.client_id, request.sequence_num)
        if numbers in self._held and not is_executed:
            write = self._held[numbers]
            if _is_copy_of(write.request, request) and not self._outlasts(request, write):
                write.on_answer = Joined(write.on_answer, on_answer)
                return True
        return (is_executed or numbers in self.indexes) and self.try_join_begun(request, on_answer)

    def try_join_begun(self, request: ClientRequest, on_answer: OnAnswer) -> bool:
        """Like `try_join`, but only with an original that has left the backlog."""
        numbers = request.client_id, request.sequence_num
        if self._sessions.has_outcome(request.client_id, request.sequence_num):
            self._answer_from_session(request, on_answer)
            return True
        if not request.client_id:
            return False
        return numbers in self.indexes and self._try_join_entry(self.indexes[numbers], request, on_answer)

    def _outlasts(self, request: ClientRequest, write: HeldWrite) -> bool:
        """Whether `request` has a new timeout, so that it must not be refused together with `write`."""
        if not write.timeout_s:
            return False
        left_s = write.arrived_at + write.timeout_s - self._time()
        return not request.timeout_s or request.timeout_s > left_s + 2 * write.margin_s

    def _answer_from_session(self, request: ClientRequest, on_answer: OnAnswer) -> None:
        outcome = self._sessions.stored_outcome(request.client_id, request.sequence_num)
        answer = Answer(STATUS_OF[outcome.kind], outcome.response, reason=outcome.reason, index=self._raft.last_applied)
        self._raft.settled.append(Settled(on_answer, answer))

    def _try_join_entry(self, index: int, request: ClientRequest, on_answer: OnAnswer) -> bool:
        raft = self._raft
        # A committed entry that a turn has had no time to apply waits among the orphans (see `Raft.requeue`).
        position = index, raft.log.term_at(index)
        is_requeued = index <= raft.commit_index and position in raft.orphans
        if index not in raft.proposals and not is_requeued:
            return False
        entry = raft.log.entry(index)
        if entry.kind is not EntryKind.COMMAND or not _is_copy_of(CommandEnvelope.decode(entry.data), request):
            return False
        if is_requeued:
            raft.orphans[position] = Joined(raft.orphans[position], on_answer)
        else:
            raft.proposals[index] = Joined(raft.proposals[index], on_answer)
        return True

    def forget_before(self, first_unapplied: int) -> None:
        """Free `indexes`, once most of its writes have been applied."""
        unapplied_count = self._raft.log.last_index - first_unapplied + 1
        if len(self.indexes) > 4 * unapplied_count:
            self.indexes = {numbers: index for numbers, index in self.indexes.items() if index >= first_unapplied}


def _is_copy_of(original: ClientRequest | CommandEnvelope, request: ClientRequest) -> bool:
    """Whether both are the same write, and its session would refuse `request` whenever it refuses `original`."""
    if (original.client_id, original.sequence_num) != (request.client_id, request.sequence_num):
        return False
    if original.in_order and not request.in_order:
        return False
    # A copy that acknowledges more responses makes room in a full session. Later writes then succeed, so it must, too.
    return original.lowest_unanswered == request.lowest_unanswered
