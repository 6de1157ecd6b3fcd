"""Decides what a leader does with a write: it proposes it, refuses it, or lets it wait.

1. All servers must understand it (`cluster_version.py`). While that is unknown, it and all later writes wait.
2. If it adds data, all voters must have enough memory and disk space (`limits.py`, `shortage.py`).
3. If it has a script, or a transaction with large replies, the leader runs that first (`drafts.py`). Later writes wait
   behind it.
4. If the followers are far behind, it waits in the same way.
"""

from dataclasses import replace
from functools import partial
from typing import Final

from tfraft.core.entry import EntryKind
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.core.state import Role
from tfraft.node.service.cluster_version import ClusterVersion
from tfraft.node.service.drafts import Draft, DraftStage, Prepared, Preparer
from tfraft.node.service.large_transactions import may_return_too_much, prepare_or_refuse
from tfraft.node.service.limits import Limits
from tfraft.node.service.plain import NodeParts, Write
from tfraft.node.service.script_stops import SharedTime
from tfraft.node.service.scripts import Scripts
from tfraft.ports import OnAnswer
from tfraft.store.envelope import CommandEnvelope, numbers_in
from tfraft.store.scripting.finding import contains_script, needs_draft
from tfraft.store.scripting.runtime import NEEDS_LUPA, has_lua
from tfraft.store.store import Store
from tfraft.store.transactions import may_have_transaction
from tfraft.version import IN_ORDER_SINCE, SCRIPT_EFFECTS_SINCE, TIME_SLICES_SINCE

MAX_SEARCHED_ENTRIES: Final = 1024
"""How many unapplied entries `_is_duplicate` searches. During a shortage there are few, as most writes are refused."""


class Admission:
    """Applies the rules above to the writes of one node."""

    def __init__(
        self,
        node: NodeParts,
        store: Store,
        version: ClusterVersion,
        limits: Limits,
        drafts: DraftStage,
        scripts: Scripts,
    ) -> None:
        self._node = node
        self._store = store
        self._version = version
        self._limits = limits
        self._drafts = drafts
        self._scripts = scripts
        self._shared_time = SharedTime()
        self._last_effects_bytes = 0
        self.undecided: list[Write] = []
        """Writes that wait until the cluster version is known, and all that arrived after them."""

    def admit(self, request: ClientRequest, on_answer: OnAnswer) -> Write | None:
        """See `Service`."""
        version = self._version
        if request.in_order and version.logged < IN_ORDER_SINCE:
            request = replace(request, in_order=False)
        objection = None if version.is_newest else version.objection([request])
        if self.undecided or (objection is not None and objection.status is AnswerStatus.NOT_LEADER):
            self.undecided.append((request, on_answer))
            return None
        if objection is not None:
            on_answer(objection)
            return None
        if version.logged < SCRIPT_EFFECTS_SINCE and self._lacks_lua_for(request):
            on_answer(Answer(AnswerStatus.REFUSED, reason=NEEDS_LUPA))  # In the log, it would stop this server.
            return None
        shortage = self._limits.shortage_for(len(request.command))
        if shortage is not None and not self._is_duplicate(request):
            admitted = shortage.admit(request, on_answer, version.allowed)
            if admitted is None:
                return None
            request, on_answer = admitted
        if version.logged < SCRIPT_EFFECTS_SINCE:
            return request, on_answer
        is_drafted = self._needs_draft(request.command)
        if is_drafted or self._drafts.held or self._drafts.is_log_backed_up():
            self._drafts.hold(request, on_answer, self._preparer_of(request) if is_drafted else None)
            return None
        return request, on_answer

    def _lacks_lua_for(self, request: ClientRequest) -> bool:
        return contains_script(request.command) and not has_lua() and not self._is_duplicate(request)

    def _needs_draft(self, command: bytes) -> bool:
        if needs_draft(command, self._limits.has_memory_limit):
            return True
        if not may_have_transaction(command):
            return False
        return may_return_too_much(command, self._store, self._node.raft.state, self._drafts.held_bytes)

    def _preparer_of(self, request: ClientRequest) -> Preparer:
        arrival = request.client_id, self._node.raft.state.now
        is_same_pipeline = arrival == self._shared_time.arrival and request.client_id and self._drafts.held
        if not is_same_pipeline:
            self._shared_time = SharedTime(arrival, may_cut=self._version.logged >= TIME_SLICES_SINCE)
        prepare = partial(self._prepare, self._shared_time)
        return partial(prepare_or_refuse, prepare)

    def _prepare(self, shared: SharedTime, draft: Draft, entry: CommandEnvelope) -> Prepared:
        self._limits.shortage_for(self._last_effects_bytes)  # A short script may have added a large entry.
        prepared = self._scripts.prepare(draft, entry, shared)
        self._last_effects_bytes = len(prepared.command)
        return prepared

    def _is_duplicate(self, request: ClientRequest) -> bool:
        """Whether the log already has this write. If so, it adds no data, and a refusal would wrongly say "not
        executed"."""
        raft = self._node.raft.state
        numbers = (request.client_id, request.sequence_num)
        if not request.client_id:
            return False
        if self._node.sessions.has_outcome(*numbers):
            return True
        unapplied = raft.log.batch(raft.last_applied + 1, MAX_SEARCHED_ENTRIES, raft.config.max_uncommitted_bytes)
        return any(entry.kind is EntryKind.COMMAND and numbers_in(entry.data) == numbers for entry in unapplied)

    def release_if_decided(self) -> None:
        """Release the undecided writes, unless this leader still waits for the versions of the members."""
        if not (self._version.is_pending and self._node.raft.state.role is Role.LEADER):
            self.release()

    def release(self) -> None:
        """Pass the undecided writes to the node again."""
        writes = self.undecided
        self.undecided = []
        with self._node.pace.suspended():
            for request, on_answer in writes:
                self._node.request(request, on_answer)
