"""Publish and subscribe across servers: the queries that servers send each other about their clients, without the log.

    PUBLISH kind channel message    deliver a message; returns the number of receivers
    COUNTS kind name …              the number of subscribers of each name
    NAMES kind                      all names that have subscribers

Each server answers for its own clients, with numbers or names, and the asking server combines the replies.

Each peer gets one batch of queries at a time, while the next one is collected. So queries arrive in order, and the
higher the latency, the larger the batch. A peer does nothing else while it delivers a batch, so the batch is shorter if
the last one had many receivers. Nothing is sent twice, and the queues are bounded. So a query may be lost, just as
Redis may lose a published message.
"""

import asyncio
import logging
from collections.abc import Callable, Iterable
from math import inf
from typing import Final

import msgspec

from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, PubSub
from tfraft.core.state import RaftState
from tfraft.errors import CommandError
from tfraft.node.peer_connections import PeerConnections
from tfraft.resp.limits import MAX_DELIVERIES, MAX_OPEN_COMMANDS
from tfraft.resp.pubsub import Subscribers, SubscriptionKind
from tfraft.store import codec

logger = logging.getLogger(__name__)

PeerReply = list[int | bytes]
"""The reply of one server to one query."""

_ENCODER: Final = msgspec.msgpack.Encoder()
_DECODER: Final = msgspec.msgpack.Decoder(list[PeerReply])


def answer_query(subscribers: Subscribers, words: list[bytes]) -> PeerReply:
    """Answer a query for the clients of this server. The reply to an unknown query, as from a newer release, is
    empty."""
    match words:
        case [b"PUBLISH", kind, channel, message]:
            return [subscribers.publish(SubscriptionKind(kind), channel, message)]
        case [b"COUNTS", kind, *names]:
            return [subscribers.count(SubscriptionKind(kind), name) for name in names]
        case [b"NAMES", kind]:
            return list(subscribers.names(SubscriptionKind(kind)))
        case _:
            return []


def answer_queries(subscribers: Subscribers, request: PubSub) -> Answer:
    """The answer to the queries of another server."""
    try:
        replies = [answer_query(subscribers, codec.decode(command)) for command in request.commands]
    except (CommandError, ValueError) as error:
        return Answer(AnswerStatus.REFUSED, reason=str(error))
    return Answer(AnswerStatus.OK, _ENCODER.encode(replies))


def decode_replies(answer: Answer, count: int) -> list[PeerReply]:
    """The replies to `count` queries; empty ones if `answer` is an error or invalid."""
    try:
        replies = _DECODER.decode(answer.response) if answer.status is AnswerStatus.OK else []
    except msgspec.MsgspecError:
        replies = []
    return replies if len(replies) == count else [[]] * count


def add_counts(replies: Iterable[PeerReply]) -> list[int]:
    """Add up the replies of all servers, position by position. Empty replies are ignored."""
    rows = [_numbers_in(reply) for reply in replies if reply]
    return [sum(column) for column in zip(*rows, strict=False)]


def _numbers_in(reply: PeerReply) -> list[int]:
    return [value for value in reply if isinstance(value, int)]


def deliveries_for(query: bytes, reply: PeerReply) -> int:
    """How many messages the server with this reply has delivered for an encoded query."""
    return sum(_numbers_in(reply)) if query.startswith(b"PUBLISH", 3) else 0  # The name follows three bytes.


def merge_names(replies: Iterable[PeerReply]) -> list[bytes]:
    """The names from all servers, sorted and without duplicates."""
    return sorted({name for reply in replies for name in reply if isinstance(name, bytes)})


WAIT_S: Final = 1.0
"""Timeout for an answer. After a timeout, callers do not wait for that server until it answers again."""
PROBE_AFTER_S: Final = 0.1
"""The pause before an unresponsive server is probed, to notice its return before the next query of a client."""
PROBE: Final = codec.encode([b"PING"])
MAX_WAITING_BYTES: Final = 16 * 1024 * 1024
"""Maximum size of the queries that wait for one server; further ones are dropped."""
WARNING_INTERVAL_S: Final = 60.0
BATCH_BYTES: Final = 1024 * 1024

OnPeerReply = Callable[[PeerReply], None]


class PeerQueries:
    """One query queue for each other server. `raft` provides the members and their addresses."""

    def __init__(self, raft: RaftState, peers: PeerConnections, loop: asyncio.AbstractEventLoop) -> None:
        self._raft = raft
        self._peers = peers
        self._loop = loop
        self._queues: dict[ServerId, PeerQueryQueue] = {}

    def send(self, query: bytes, on_replies: Callable[[list[PeerReply]], None]) -> None:
        """Ask all other servers. `on_replies` gets their replies; those of unreachable servers are empty."""
        others = self._raft.peers
        if not others:
            on_replies([])
        replies: list[PeerReply] = []

        def on_reply(reply: PeerReply) -> None:
            replies.append(reply)
            if len(replies) == len(others):
                on_replies(replies)

        for server in others:
            if server not in self._queues:
                self._queues[server] = PeerQueryQueue(server, self._raft, self._peers, self._loop)
            self._queues[server].add(query, on_reply)

    def close(self) -> list[asyncio.Task[None]]:
        """Stop sending, and return the tasks that are being cancelled."""
        tasks = [queue.close() for queue in self._queues.values()]
        return [task for task in tasks if task is not None]


class PeerQueryQueue:
    """The query queue for one server."""

    def __init__(
        self, server: ServerId, raft: RaftState, peers: PeerConnections, loop: asyncio.AbstractEventLoop
    ) -> None:
        self._server = server
        self._raft = raft
        self._peers = peers
        self._loop = loop
        self._waiting: list[tuple[bytes, OnPeerReply]] = []
        self._waiting_bytes = 0
        self._max_batch_count = MAX_OPEN_COMMANDS
        self._warned_at = -inf
        self._task: asyncio.Task[None] | None = None
        self._probe_timer: asyncio.TimerHandle | None = None
        self._is_unresponsive = False
        """Whether the last batch was not answered. Then callers do not wait for the answer to the next one."""

    def add(self, query: bytes, on_reply: OnPeerReply) -> None:
        """Queue a query. `on_reply` gets the reply, or an empty one."""
        if self._waiting and self._waiting_bytes + len(query) > MAX_WAITING_BYTES:
            if self._loop.time() - self._warned_at >= WARNING_INTERVAL_S:
                self._warned_at = self._loop.time()
                logger.warning("subscribers at %s miss messages: more is published than it receives", self._server)
            on_reply([])
            return
        if self._is_unresponsive:
            on_reply([])
            on_reply = _ignore
        self._waiting.append((query, on_reply))
        self._waiting_bytes += len(query)
        if self._task is None:
            self._task = self._loop.create_task(self._send_batches())

    def close(self) -> asyncio.Task[None] | None:
        """Stop sending without answering the waiting callers. Returns the task that is being cancelled, if any."""
        if self._probe_timer is not None:
            self._probe_timer.cancel()
        if self._task is not None:
            self._task.cancel()
        return self._task

    async def _send_batches(self) -> None:
        try:
            while self._waiting:
                await self._send_batch(self._next_batch())
        finally:
            self._task = None
        if self._is_unresponsive and self._probe_timer is None:
            self._probe_timer = self._loop.call_later(PROBE_AFTER_S, self._probe)

    async def _send_batch(self, batch: list[tuple[bytes, OnPeerReply]]) -> None:
        unanswered = iter(batch)
        deliveries = 0
        try:
            request = PubSub(tuple(query for query, _ in batch))
            peer = self._peers.connection_to(self._server, self._raft.address_of(self._server))
            answer = await peer.request(request, WAIT_S)
            self._is_unresponsive = answer.status is not AnswerStatus.OK
            for (query, on_reply), reply in zip(unanswered, decode_replies(answer, len(batch)), strict=True):
                deliveries += deliveries_for(query, reply)
                on_reply(reply)
        except Exception:  # Callers have no timeout of their own, so they would wait forever.
            logger.exception("the queries for %s failed unexpectedly", self._server)
            for _, on_reply in unanswered:
                on_reply([])
        if self._is_unresponsive:
            self._release_callers()
        else:
            fitting_count = len(batch) * MAX_DELIVERIES // max(deliveries, 1)
            self._max_batch_count = min(fitting_count, len(batch) + MAX_OPEN_COMMANDS)

    def _probe(self) -> None:
        self._probe_timer = None
        if self._server not in self._raft.peers:
            self._is_unresponsive = False
        if self._is_unresponsive and self._task is None:
            self.add(PROBE, _ignore)

    def _release_callers(self) -> None:
        """Give the waiting callers empty replies now; their queries are still sent."""
        waiting = self._waiting
        self._waiting = [(query, _ignore) for query, _ in self._waiting]
        for _, on_reply in waiting:
            on_reply([])

    def _next_batch(self) -> list[tuple[bytes, OnPeerReply]]:
        """The next queries, up to the size of a batch, and at least one."""
        count = 0
        size = 0
        for query, _ in self._waiting:
            is_full = count >= self._max_batch_count or size + len(query) > BATCH_BYTES
            if count > 0 and is_full:
                break
            size += len(query)
            count += 1
        batch = self._waiting[:count]
        self._waiting = self._waiting[count:]
        self._waiting_bytes -= size
        return batch


def _ignore(reply: PeerReply) -> None:
    """Ignore a reply whose caller already has an empty one."""
