"""Lets the leader execute requests on a draft of the state, and log their effects instead of the requests themselves.

The effects are right only if the draft has the state in which they will be applied. So:

1. When such a request arrives, the leader holds it and all later writes, until it has applied its whole log.
2. In one *round*, it executes the held requests in order on one draft, and appends an entry for each of them. Nothing
   else is appended in between, and all entries have the timestamp of the draft.
3. It drops the draft. Every server, including the leader, applies the entries after they are committed.

By Log Matching (§3.5), an entry is committed only after exactly the entries that its draft has seen. Reads and
snapshots never see a draft, and a change of leaders needs no rollback. What needs a draft is up to a `Preparer`.
"""

from collections import deque
from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial
from typing import Final, Protocol

from tfraft.core.entry import EntryKind
from tfraft.core.raft import Raft
from tfraft.core.replication import overload
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.core.state import Role
from tfraft.ports import OnAnswer
from tfraft.record import record
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.sessions import Sessions
from tfraft.store.store import Store

ROUND_S: Final = 0.05
"""After this time, the remaining requests wait for the next round, so that the node can do other work."""


class Draft:
    """The state in which the next entry will be applied, with the sessions of these clients."""

    def __init__(self, real: Sessions, time_ms: int, client_ids: Collection[int]) -> None:
        self._real, self._time_ms, self._client_ids = real, time_ms, client_ids
        self.entries: list[bytes] = []
        """The entries that were appended in this round."""
        self._build()

    def rewind(self) -> None:
        """Undo all that was executed after the last of `entries`."""
        self.store.drop_draft()
        self._build()

    def _build(self) -> None:
        assert isinstance(self._real.machine, Store), "only the store has drafts"
        self.store = self._real.machine.draft(self._time_ms)
        self._sessions = self._real.draft(self.store, self._time_ms, self._client_ids)
        for entry in self.entries:
            self._sessions.apply(entry)

    def execute(self, entry: CommandEnvelope) -> None:
        """Apply an entry. As in the log, a request that its session has already executed is not executed again."""
        self._sessions.apply(entry.encode())


@record
class Prepared:
    """The command for the log, and what the leader does once it is committed."""

    command: bytes
    on_commit: Callable[[], None] | None = None


class Preparer(Protocol):
    """Turns a request into its effects."""

    def __call__(self, draft: Draft, entry: CommandEnvelope) -> Prepared:
        """Execute `entry` on `draft`, and return a command that would have changed it in the same way."""


class DraftStage:
    """Holds the writes of a leader while one of them waits for a draft. `now_ms` returns the time for entries, and
    `clock` measures how long the work takes, in seconds."""

    def __init__(self, raft: Raft, sessions: Sessions, now_ms: Callable[[], int], clock: Callable[[], float]) -> None:
        self._raft = raft
        self._sessions = sessions
        self._now_ms = now_ms
        self._clock = clock
        self.held: deque[tuple[ClientRequest, OnAnswer, Preparer | None]] = deque()
        """While there are any, all writes must be passed to `hold`."""
        self._others: list[tuple[bytes, OnAnswer, EntryKind]] = []
        self._held_bytes = 0
        self._unprepared = 0

    def hold(self, request: ClientRequest, on_answer: OnAnswer, prepare: Preparer | None) -> None:
        """Propose `request` after all that are held; with `prepare`, its effects instead."""
        raft = self._raft.state
        if len(self.held) >= raft.config.max_waiting or self._held_bytes >= raft.config.max_uncommitted_bytes:
            raft.settle(on_answer, AnswerStatus.OVERLOADED, f"{len(self.held)} proposals are already waiting")
            return
        self.held.append((request, on_answer, prepare))
        self._held_bytes += len(request.command)
        self._unprepared += prepare is not None

    def propose(self, data: bytes, on_answer: OnAnswer, kind: EntryKind) -> None:
        """Propose an entry that writes may overtake. It waits for the end of a round, so that the log stops growing."""
        if self.held:
            self._others.append((data, on_answer, kind))
        else:
            self._raft.propose(data, on_answer, kind)

    def can_advance(self, *, is_stopping: bool = False) -> bool:
        """Whether `advance` would do anything."""
        raft = self._raft.state
        delays_proposals = raft.transfer is not None or not raft.has_vote
        return raft.role is not Role.LEADER or is_stopping or (self._is_applied() and not delays_proposals)

    def advance(self, *, is_stopping: bool = False) -> None:
        """Run a round if that is possible, or refuse all requests if it never will be. Call this before each turn while
        there are `held` ones."""
        raft = self._raft.state
        if not self.can_advance(is_stopping=is_stopping):
            return
        if raft.role is not Role.LEADER or is_stopping:
            while self.held:
                raft.settle(self._take()[1], AnswerStatus.NOT_LEADER)
            while self._others:
                raft.settle(self._others.pop()[1], AnswerStatus.NOT_LEADER)
        else:
            self._run_round()
        for proposal in self._others:
            self._raft.propose(*proposal)
        self._others.clear()

    def _is_applied(self) -> bool:
        return self._raft.state.last_applied == self._raft.state.log.last_index and not self._raft.state.installing

    def _run_round(self) -> None:
        raft, time_ms, ends_at = self._raft.state, self._now_ms(), self._clock() + ROUND_S
        draft = Draft(self._sessions, time_ms, {request.client_id for request, _, _ in self.held})
        while self.held:
            request, on_answer, prepare = self._take()
            numbers = request.client_id, request.sequence_num, request.lowest_unanswered, request.in_order
            entry = CommandEnvelope(time_ms, request.command, *numbers)
            if prepare is not None:
                prepared = prepare(draft, entry)
                entry = replace(entry, command=prepared.command)
                if prepared.on_commit is not None:
                    on_answer = partial(_answer, on_answer, prepared.on_commit)
            elif self._unprepared:
                draft.execute(entry)
            draft.entries.append(entry.encode())
            last_index = raft.log.last_index
            self._raft.propose(draft.entries[-1], on_answer)
            is_refused = raft.log.last_index == last_index  # Then the draft has changes that the log lacks.
            if self._unprepared and (is_refused or overload(raft) or self._clock() > ends_at):
                break
        draft.store.drop_draft()

    def _take(self) -> tuple[ClientRequest, OnAnswer, Preparer | None]:
        request, _, prepare = taken = self.held.popleft()
        self._held_bytes -= len(request.command)
        self._unprepared -= prepare is not None
        return taken


def _answer(on_answer: OnAnswer, on_commit: Callable[[], None], answer: Answer) -> None:
    if answer.status is AnswerStatus.OK:
        on_commit()
    on_answer(answer)
