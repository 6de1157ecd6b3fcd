"""Sends client requests to the leader, which may be this node, and retries them when the leader changes.

While this node is the leader, it gets each request directly, through a callback and without a task. Otherwise the
waiting requests are sent to the leader as one batch, which takes one task and one message in each direction. A request
answered with NOT_LEADER was not executed, and is retried until its deadline. After a TIMEOUT, a request may have been
executed, so it is sent again only if it cannot be executed twice. That happens at most `MAX_REPEATS` times; timeouts at
a leader that is merely overloaded do not count.

A batch waits for its answer as long as the leader is busy with a long command, or parts of the answer are arriving. The
batch is given up as soon as another leader is known, since the old leader may never answer. A read is not repeated at a
leader that was merely slow, nor for a client that has left: each copy would be executed.

Writes without a session are sent in the session of this node, if the queue has one, so that they can be retried too.

An ordered queue keeps its requests in order. When the leader or the term changes, it sends the next request only after
all earlier ones are answered. On a fast network, only one batch is in flight at a time, while the next one is
collected. On a slow network, batches overlap. They then form a *chain*, which the leader keeps in order (see
`node/batch.py`).
"""

import asyncio
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from heapq import heapify, heappop, heappush
from itertools import count, repeat
from math import inf
from typing import Final

from tfraft.client.sending.session import IDLE_S
from tfraft.core.busy import LIMIT_S, follower_is_busy, leader_is_busy
from tfraft.core.configuration import ServerId
from tfraft.core.overlap import Overlap
from tfraft.core.requests import (
    Answer,
    AnswerStatus,
    ClientBatch,
    ClientCall,
    ClientQuery,
    ClientRequest,
    RegisterClient,
    Witness,
)
from tfraft.core.state import Role
from tfraft.errors import Cause
from tfraft.node.node import RaftNode
from tfraft.node.service.store_service import StoreService
from tfraft.ports import OnAnswer, PeerConnection, partial_reads_of
from tfraft.record import record
from tfraft.resp.gateway.causes import cause_at, shutting_down
from tfraft.resp.gateway.peer_connections import PeerConnections
from tfraft.resp.gateway.write_session import PendingRequest, RequestState, WriteSession
from tfraft.version import CHAINS_SINCE

Register = Callable[[RegisterClient, OnAnswer], object]
"""Opens a session at the leader."""

RETRY_INTERVAL_S: Final = 0.01
"""Interval at which the queue checks again for a leader and for expired requests."""
SUSPENSION_S: Final = 1.0
"""A timer that fires this much too late shows that the process was suspended, or busy with a long command."""
CHECK_INTERVAL_S: Final = 0.5
"""Interval at which the queue checks for timeouts and suspensions while this node has unanswered requests."""
FORWARDED_CHECK_S: Final = 0.05
"""Interval at which the queue checks whether its batches still have a leader."""
MAX_REPEATS: Final = 3
"""How often a request is sent again after an unknown outcome. The request itself may be what crashes each leader."""
BATCH_REQUESTS: Final = 1024
BATCH_BYTES: Final = 1024 * 1024
"""Limits of a batch: the number of requests, and the bytes of their commands. A single larger request is sent alone."""
LARGE_BYTES: Final = 512 * 1024
LARGE_BATCHES_AHEAD: Final = 4
"""A follower stops forwarding when this many of its large writes are answered, but not yet applied locally.

Otherwise a faster majority could leave the follower so far behind that it has to disconnect its clients."""


@record
class RequestTimeouts:
    """How long a request waits for a leader that accepts it, and then for its answer."""

    leader_wait_s: float
    answer_wait_s: float


@dataclass(slots=True)
class Chain:
    """Overlapping batches for one leader in one term. `sent` counts them."""

    name: str
    leader: ServerId
    term: int
    sent: int = 0


@dataclass(slots=True)
class ForwardedBatch:
    """Requests that were sent to the `leader` of `term`, and time out at `ends_at`.

    `requests` is emptied once the batch has an outcome."""

    requests: list[PendingRequest]
    leader: ServerId
    term: int
    ends_at: float
    commit_index: int
    """The commit index of this node when the batch was sent."""
    peer: PeerConnection | None = None
    partial_reads: int = 0

    def is_arriving(self) -> bool:
        """Whether a part of a large answer or request has crossed the connection to `peer` since the last call."""
        before = self.partial_reads
        self.partial_reads = partial_reads_of(self.peer)
        return self.partial_reads != before

    def take(self) -> list[PendingRequest]:
        """Remove and return the requests, including those that `LeaderQueue.take_back` has ended."""
        requests = self.requests
        self.requests = []
        return requests


class LeaderQueue:
    """A queue of requests for the leader, or for this node in any role if `local_only` is set.

    An unordered queue has up to `batches` batches in flight. An `ordered` queue has a single batch or one chain in
    flight, and sends writes in a session that it opens with `register`. The leader postpones a read if earlier replies
    were large. Such a read moves to the queue `postponed`, if given, so that it does not delay later reads."""

    def __init__(
        self,
        node: RaftNode,
        peers: PeerConnections,
        loop: asyncio.AbstractEventLoop,
        timeouts: RequestTimeouts,
        *,
        ordered: bool = False,
        local_only: bool = False,
        batches: int = 1,
        register: Register | None = None,
        postponed: "LeaderQueue | None" = None,
    ) -> None:
        assert batches == 1 or not ordered, "concurrent batches can overtake each other"
        assert register is None or ordered, "a session needs ordered requests"
        self._node = node
        self._raft = node.raft.state
        self._version = StoreService.of(node.service).version
        self._peers = peers
        self._loop = loop
        self._timeouts = timeouts
        self._ordered = ordered
        self._local_only = local_only
        self._max_batches = batches
        self._postponed = postponed
        self._session = None if register is None else WriteSession(register, self._send_soon)
        self._session_used_at = inf
        self._numbers = count()
        self._waiting: list[tuple[int, PendingRequest]] = []  # A heap, ordered by number.
        self._local: deque[PendingRequest] = deque()  # Sent to this node, oldest first; some may be answered.
        self._local_term = 0
        self._commit_index_at_check = 0
        self._in_flight: dict[asyncio.Task[None], ForwardedBatch] = {}
        self._overlap = Overlap(self._raft.config.overlap_from_s)
        self._chain: Chain | None = None
        """The chain of the batches in flight, unless one of their requests has to be sent again."""
        self._is_send_scheduled = False
        self._is_backing_off = False
        """Whether an attempt has just failed, so that the next one is made after a pause."""
        self._extended_deadline = 0.0
        """No waiting request expires before this time, because the leader is working on earlier requests."""
        self._catch_up_until = 0.0
        """The latest time until which forwarding may pause for `LARGE_BATCHES_AHEAD`."""
        self._large_indexes = deque([0], maxlen=LARGE_BATCHES_AHEAD)
        """The log indexes of the latest large batches of writes."""
        self._retry_timer: asyncio.TimerHandle | None = None
        self._timeout_timer: asyncio.TimerHandle | None = None
        self._overlap_timer: asyncio.TimerHandle | None = None
        self._forwarded_timer: asyncio.TimerHandle | None = None

    def request(self, request: ClientCall, on_answer: OnAnswer) -> PendingRequest | None:
        """Execute `request`. `on_answer` is called exactly once. Returns None if the queue is full."""
        if self._waiting and len(self._waiting) >= self._raft.config.max_waiting:
            on_answer(Answer(AnswerStatus.OVERLOADED, reason=f"{len(self._waiting)} requests are waiting for a leader"))
            return None
        now = self._loop.time()
        if self._session is not None and type(request) is ClientRequest and not request.client_id:
            if now - self._session_used_at > IDLE_S:
                self._session.abandon()
            self._session_used_at = now
        pending = PendingRequest(
            next(self._numbers), request, on_answer, now + self._timeouts.leader_wait_s, self._handle_answer
        )
        if self._waiting or not self._submit_locally(pending, now):
            heappush(self._waiting, (pending.number, pending))
            self._send_soon()
        return pending

    def take_back(self, requests: Iterable[PendingRequest]) -> None:
        """Forget `requests`, which followed a batch that the leader executed only in part (see `write_session.py`).

        They get no answer."""
        for pending in requests:
            pending.take_back()
        self._waiting = [
            (number, pending) for number, pending in self._waiting if pending.state is RequestState.WAITING
        ]
        heapify(self._waiting)
        self._chain = None

    def close(self) -> list[asyncio.Task[None]]:
        """Answer all open requests, and return the tasks that are being cancelled. No request may follow."""
        for timer in (self._retry_timer, self._timeout_timer, self._overlap_timer, self._forwarded_timer):
            if timer is not None:
                timer.cancel()
        unanswered = [pending for _, pending in self._waiting]
        unanswered += [pending for pending in self._local if pending.state is RequestState.LOCAL]
        unanswered += [pending for batch in self._in_flight.values() for pending in batch.take()]
        self._waiting = []
        self._local = deque()
        for pending in unanswered:
            if pending.state is not RequestState.ANSWERED:
                pending.fail(shutting_down(self._node.server_id))
        for task in self._in_flight:
            task.cancel()
        return list(self._in_flight)

    # --- Choice of the server ---

    def _send_soon(self) -> None:
        """Send the waiting requests in the next iteration of the event loop, with all that arrive until then."""
        if not self._is_send_scheduled and not self._is_backing_off:
            self._is_send_scheduled = True
            self._loop.call_soon(self._send_waiting)

    def _send_waiting(self) -> None:
        """Send as many waiting requests as possible now, and try the rest again later."""
        self._is_send_scheduled = False
        now = self._loop.time()
        while self._waiting:
            number, pending = heappop(self._waiting)
            if not self._submit_locally(pending, now):
                heappush(self._waiting, (number, pending))
                break
            if pending.state is RequestState.WAITING:  # A stopping node refuses at once, and would do so forever.
                break
        if self._waiting and self._may_send_batch(now):
            leader = self._raft.leader_id
            if leader not in (None, self._node.server_id):
                self._send_batch(leader, now)
        if self._waiting:
            self._schedule_retry()

    def _schedule_retry(self) -> None:
        if self._retry_timer is None:
            due = self._loop.time() + RETRY_INTERVAL_S
            self._retry_timer = self._loop.call_at(due, self._retry_waiting, due)

    def _retry_waiting(self, due: float) -> None:
        self._retry_timer = None
        self._is_backing_off = False
        now = self._loop.time()
        # Requests that queue behind a long command, such as a script, do not lack a leader.
        was_busy = now - due > SUSPENSION_S and self._raft.leader_id is not None
        leader_will_answer = (leader_is_busy(self._raft) or self._has_unfailed_batch()) and not self._node.lag.is_behind
        if leader_will_answer or self._is_leader_with_requests() or was_busy:
            self._extended_deadline = now + self._timeouts.leader_wait_s
        expired = {number: pending for number, pending in self._waiting if self._should_give_up(pending, now)}
        if expired:
            self._waiting = [(number, pending) for number, pending in self._waiting if number not in expired]
            heapify(self._waiting)
        for pending in expired.values():
            pending.fail(self._cause_for(pending))
        self._send_waiting()

    def _should_give_up(self, pending: PendingRequest, now: float) -> bool:
        if pending.repeats and pending.is_unwanted:
            return True
        return max(pending.deadline, self._extended_deadline) <= now

    # --- Requests to this node ---

    def _is_leader_with_requests(self) -> bool:
        return self._raft.role is Role.LEADER and self._has_local_requests()

    def _has_local_requests(self) -> bool:
        """Whether requests that were passed to this node are unanswered. Discards the answered ones at the front."""
        local = self._local
        while local and local[0].state is not RequestState.LOCAL:
            local.popleft()
        return bool(local)

    def _submit_locally(self, pending: PendingRequest, now: float) -> bool:
        """Pass `pending` to this node. Returns False, without any effect, if the node is not the leader, or if the
        request has to wait for earlier ones or for the session."""
        has_local = self._has_local_requests()
        session = self._session
        term = self._raft.current_term
        if self._raft.role is not Role.LEADER and not self._local_only:
            return False
        has_earlier_term = has_local and self._local_term != term
        if self._ordered and (self._in_flight or has_earlier_term):
            return False
        if session is not None and session.must_pause:
            is_renewed = not has_local and session.renew()  # Renewing requires that no request is in flight.
            if not is_renewed:
                return False
        self._local.append(pending)
        self._local_term = term
        pending.state = RequestState.LOCAL
        pending.ends_at = now + self._timeouts.answer_wait_s
        if self._timeout_timer is None:
            self._schedule_check(now)
        self._node.request(self._request_to_send(pending), pending)
        return True

    def _request_to_send(self, pending: PendingRequest) -> ClientCall:
        """The request to send for `pending`, in the session of this node, if it has one."""
        return pending.without_session() if self._session is None else self._session.request_for(pending)

    def _schedule_check(self, now: float) -> None:
        due = min(self._local[0].ends_at, now + CHECK_INTERVAL_S)
        self._commit_index_at_check = self._raft.commit_index
        self._timeout_timer = self._loop.call_at(due, self._check_timeouts, due)

    def _check_timeouts(self, due: float) -> None:
        """Time out the requests that this node has had for too long.

        If the node is cut off from the majority, they would never get an outcome."""
        self._timeout_timer = None
        now = self._loop.time()
        # After a suspension or a long script, the answers may be on their way. Busy followers will send theirs later.
        if now - due > SUSPENSION_S or follower_is_busy(self._raft) or self._node.service.slow_reads.is_active:
            for pending in self._local:
                pending.ends_at = now + self._timeouts.answer_wait_s
        is_still_leader = self._raft.role is Role.LEADER and self._local_term == self._raft.current_term
        # The leader makes progress, so the requests only wait for earlier ones.
        if is_still_leader and self._raft.commit_index > self._commit_index_at_check:
            for pending in self._local:
                latest = min(now, pending.deadline + LIMIT_S) + self._timeouts.answer_wait_s
                pending.ends_at = max(pending.ends_at, latest)
        while self._has_local_requests() and self._local[0].ends_at <= now:
            pending = self._local.popleft()
            if is_still_leader or self._local_only:
                pending.fail(self._cause_for(pending))
            else:  # The next leader may know the outcome.
                self._handle_answer(pending, Answer(AnswerStatus.TIMEOUT))
        if self._local and self._timeout_timer is None:
            self._schedule_check(now)

    # --- Requests to another server ---

    def _has_unfailed_batch(self) -> bool:
        """Whether the current leader has a batch that has not failed yet."""
        for batch in self._in_flight.values():
            is_at_leader = batch.leader == self._raft.leader_id and batch.term == self._raft.current_term
            if is_at_leader and batch.requests and not batch.requests[0].failures:
                return True
        return False

    def _may_send_batch(self, now: float) -> bool:
        """Whether a batch may be forwarded now. May renew the session, or set a timer."""
        if now < self._catch_up_until and self._raft.last_applied < self._large_indexes[0]:
            return False
        if self._ordered and self._has_local_requests():
            return False
        if len(self._in_flight) >= self._max_batches:
            return self._may_continue_chain(now)
        return self._session is None or self._session.renew()

    def _may_continue_chain(self, now: float) -> bool:
        """Whether a batch may overlap with the batches in flight. If it is only too early for that, sets a timer."""
        chain = self._chain
        raft = self._raft
        if chain is None or (chain.leader, chain.term) != (raft.leader_id, raft.current_term):
            return False
        if self._session is None or self._session.must_pause:
            return False
        next_at = self._overlap.next_at(len(self._in_flight))
        if now < next_at < inf and self._overlap_timer is None:
            self._overlap_timer = self._loop.call_at(next_at, self._on_overlap_timer)
        return now >= next_at

    def _on_overlap_timer(self) -> None:
        self._overlap_timer = None
        self._send_soon()

    def _new_chain(self, leader: ServerId) -> Chain | None:
        """The chain that the next batch starts; None if no batch is to overlap with it."""
        if self._session is None or not self._overlap.is_on or self._version.allowed < CHAINS_SINCE:
            return None
        return Chain(f"{self._session.client_id}.{next(self._numbers)}", leader, self._raft.current_term)

    def _send_batch(self, leader: ServerId, now: float) -> None:
        if not self._in_flight:
            self._chain = self._new_chain(leader)
        batch: list[PendingRequest] = []
        requests: list[ClientCall] = []
        session = self._session
        size = 0
        while self._waiting and len(batch) < BATCH_REQUESTS:
            _, pending = self._waiting[0]
            size += size_of(pending.request)
            is_full = size > BATCH_BYTES or (session is not None and session.must_pause)
            if batch and is_full:
                break
            heappop(self._waiting)
            pending.state = RequestState.REMOTE
            batch.append(pending)
            requests.append(self._with_witness(self._request_to_send(pending)))
        request = ClientBatch(tuple(requests))
        if self._chain is not None:
            request = ClientBatch(request.requests, self._chain.name, self._chain.sent)
            self._chain.sent += 1
        self._overlap.started_at = now
        ends_at = now + self._timeouts.answer_wait_s
        forwarded = ForwardedBatch(batch, leader, self._raft.current_term, ends_at, self._raft.commit_index)
        forward = self._forward(forwarded, request, self._raft.address_of(leader))
        task = self._loop.create_task(forward, name=f"a batch for {leader}")
        self._in_flight[task] = forwarded
        task.add_done_callback(self._batch_done)
        if self._forwarded_timer is None:
            self._check_forwarded_later(now)

    def _with_witness(self, request: ClientCall) -> ClientCall:
        """On a slow network, add this server's term to a read.

        The term confirms the leadership as a reply to a heartbeat would, so the leader may need no heartbeat round."""
        if not self._overlap.is_on or type(request) is not ClientQuery:
            return request
        raft = self._raft
        return replace(request, witness=Witness(raft.server_id, raft.current_term, raft.incarnation))

    async def _forward(self, batch: ForwardedBatch, client_batch: ClientBatch, address: str) -> None:
        # Over gRPC a single request takes 0.2 ms less than a batch of one.
        is_single = len(client_batch.requests) == 1 and not client_batch.chain
        request = client_batch.requests[0] if is_single else client_batch
        sent_at = self._loop.time()
        # A leader with cluster version 1 or 2 would not check the commands.
        answer = self._version.objection(client_batch.requests)
        if answer is None:
            batch.peer = self._peers.connection_to(batch.leader, address)
            answer = await batch.peer.request(request, self._timeouts.answer_wait_s + LIMIT_S)
        if answer.status is AnswerStatus.OK:
            # For a write, the leader has also waited for a majority.
            round_trips = 2 if self._ordered else 1
            self._overlap.finished((self._loop.time() - sent_at) / round_trips)
        answers: Iterable[Answer] = answer.answers
        if is_single or answer.status is not AnswerStatus.OK:
            answers = repeat(answer)
        elif len(answer.answers) != len(client_batch.requests):
            answers = repeat(Answer(AnswerStatus.TIMEOUT, reason=f"{batch.leader} did not answer a part of a batch"))
        extended_deadline = self._loop.time() + self._timeouts.leader_wait_s
        for pending, result in zip(batch.take(), answers, strict=False):
            if result.status is AnswerStatus.OK:  # The requests that queue behind this one do not lack a leader.
                self._extended_deadline = extended_deadline
                if self._ordered and size_of(pending.request) + len(result.response) >= LARGE_BYTES:
                    self._large_indexes.append(result.index)
                    self._catch_up_until = self._loop.time() + self._timeouts.leader_wait_s / 2
            self._handle_answer(pending, result)

    def _check_forwarded_later(self, now: float) -> None:
        due = now + FORWARDED_CHECK_S
        self._forwarded_timer = self._loop.call_at(due, self._check_forwarded, due)

    def _check_forwarded(self, due: float) -> None:
        """Give up the batches whose leader was replaced, or has not answered in time."""
        self._forwarded_timer = None
        now = self._loop.time()
        raft = self._raft
        timeouts = self._timeouts
        was_suspended = now - due > SUSPENSION_S
        for task, batch in list(self._in_flight.items()):
            is_replaced = raft.leader_id is not None and raft.current_term != batch.term
            has_busy_leader = leader_is_busy(raft) and not is_replaced
            if is_replaced and all(pending.may_retry for pending in batch.requests):
                for pending in batch.requests:
                    pending.deadline = now + timeouts.leader_wait_s
                self._give_up(task, batch)
            elif was_suspended or has_busy_leader or batch.is_arriving():
                batch.ends_at = now + timeouts.answer_wait_s
                # The batch may still be refused, and need another attempt.
                self._extended_deadline = now + timeouts.leader_wait_s
            elif batch.ends_at <= now:
                self._give_up(task, batch, repeats_reads=raft.leader_id != batch.leader)
        if self._in_flight:
            self._check_forwarded_later(now)

    def _give_up(self, task: "asyncio.Task[None]", batch: ForwardedBatch, *, repeats_reads: bool = True) -> None:
        task.cancel()
        now = self._loop.time()
        has_committed = self._raft.current_term == batch.term and self._raft.commit_index > batch.commit_index
        is_overloaded = has_committed and not self._node.lag.is_behind
        for pending in batch.take():
            if not repeats_reads and type(pending.request) is ClientQuery:
                pending.fail(self._cause_for(pending))
                continue
            if is_overloaded and now < pending.deadline + LIMIT_S:
                pending.failures -= 1  # Not counted as a failure: the first copy is still queued at the leader.
                self._extended_deadline = now + self._timeouts.leader_wait_s
            self._handle_answer(pending, Answer(AnswerStatus.TIMEOUT))

    def _batch_done(self, task: "asyncio.Task[None]") -> None:
        del self._in_flight[task]
        if not task.cancelled():
            task.result()
        if self._waiting:
            self._send_soon()

    # --- Answers ---

    def _handle_answer(self, pending: PendingRequest, answer: Answer) -> None:
        """Pass the answer to the client, or try again."""
        if pending.state is RequestState.ANSWERED:  # It was taken back.
            return
        match answer.status:
            case AnswerStatus.NOT_LEADER if self._postponed is not None and answer.cause is Cause.POSTPONED:
                pending.state = RequestState.ANSWERED
                self._postponed.request(pending.request, pending.on_answer)
            case AnswerStatus.NOT_LEADER:
                self._retry(pending, answer)
            case AnswerStatus.TIMEOUT if pending.failures < MAX_REPEATS and pending.prepare_repetition():
                pending.repeats += 1
                pending.failures += 1
                if not pending.maybe_executed:  # The time to find a leader starts again, but only once.
                    pending.maybe_executed = True
                    pending.deadline = self._loop.time() + self._timeouts.leader_wait_s
                self._retry(pending, answer)
            case AnswerStatus.REFUSED | AnswerStatus.SESSION_EXPIRED if self._may_retry_in_session(pending, answer):
                pending.deadline = self._loop.time() + self._timeouts.leader_wait_s
                self._retry(pending, answer)
            case AnswerStatus.TIMEOUT:
                pending.reason = answer.reason
                pending.finish(replace(answer, reason=self._cause_for(pending)))
            case _:
                pending.finish(answer)

    def _cause_for(self, pending: PendingRequest) -> str:
        """Why a request is given up now."""
        if self._local_only and pending.reason:  # A stale read needs no leader.
            return pending.reason
        is_unanswered = pending.state is not RequestState.WAITING or pending.maybe_executed or bool(self._in_flight)
        if self._session is not None and not self._session.client_id:
            return cause_at(self._node, self._session.refusal, is_unanswered=is_unanswered, lacks_session=True)
        return cause_at(self._node, pending.reason, is_unanswered=is_unanswered, lacks_session=False)

    def _may_retry_in_session(self, pending: PendingRequest, answer: Answer) -> bool:
        """Handle a refusal that this node's session may have caused. Returns whether to send the request again.

        Pauses the session or, if it has expired, lets the next write open another."""
        session = self._session
        request = pending.in_session
        if session is None or request is None:
            return False
        if answer.status is AnswerStatus.SESSION_EXPIRED:
            # `expired` returns False once sessions keep expiring unused. Writes are then sent without a session.
            if not session.expired(request):
                self._session = None
            return not pending.maybe_executed
        # The session may hold too many responses to earlier requests.
        session.must_pause = True
        return request.sequence_num > request.lowest_unanswered

    def _retry(self, pending: PendingRequest, answer: Answer) -> None:
        pending.reason = answer.reason
        pending.state = RequestState.WAITING
        heappush(self._waiting, (pending.number, pending))
        self._is_backing_off = True
        self._chain = None
        self._schedule_retry()


def size_of(request: ClientCall) -> int:
    """The size of the command or query in bytes; 0 for other requests, which are small."""
    match request:
        case ClientRequest(command):
            return len(command)
        case ClientQuery(query):
            return len(query)
        case _:
            return 0
