"""Combines concurrent writes into one log entry: the busier the server, the larger the batch.

Each log entry costs every server of the cluster about as much as the command in it: the entry is proposed, stored,
replicated, counted and answered separately. A batch shares this cost among many writes. They are executed in the order
of arrival, and each gets its own reply. Only a client that sends several writes at once could notice, since no other
write is executed between them.

A write that arrives alone is sent immediately. While earlier writes are unanswered, new ones are collected and then
sent together, like small packets in TCP (RFC 896, Nagle's algorithm). Clients that got their replies together will send
their next writes at about the same time. So after such a batch, the next one is sent only when an iteration of the
event loop brings no further write. Both waits are limited to `GATHER_S`.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from itertools import islice
from typing import Final

from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.ports import OnAnswer
from tfraft.resp.gateway.leader_queue import BATCH_BYTES, BATCH_REQUESTS, LeaderQueue
from tfraft.resp.gateway.write_session import STORED_BYTES, PendingRequest
from tfraft.store import codec, replies
from tfraft.store.transactions import LEFT_OUT, count_before_cut, replies_in, together

_USUAL: Final = {reply: Answer(AnswerStatus.OK, reply) for reply in (replies.OK, replies.NIL, b":0\r\n", b":1\r\n")}
"""The answers to most writes, created once: creating one takes as long as everything else here."""
_REPLY_LOST: Final = b"-ERR the command was executed, but its reply is lost: too much was requested at a time\r\n"

BatchedRequest = tuple[int, OnAnswer]
"""The number of commands in one request, and the callback for their answer."""

GATHER_S: Final = 0.001
"""Maximum time that writes wait for the answer to earlier ones, which may be lost or come over a slow network; with a
good disk it takes less. Also the maximum time that they wait for further writes."""

BATCH_VALUES: Final = 24
"""How many values a batch may return up to its last write that returns any. Even the longest then fit into the reply
to a TF.EACH, beside those of scripts. A command that may return more is sent alone, and so has no such limit."""

_NO_EFFECT: Final = codec.encode([b"DBSIZE"])
"""Replaces a command that is withdrawn, so that the others in its batch keep their places."""


@dataclass(slots=True, eq=False)
class _SentBatch:
    commands: list[bytes]
    requests: list[BatchedRequest]
    pending: PendingRequest | None = None

    @property
    def request(self) -> ClientRequest:
        return ClientRequest(self.commands[0] if len(self.commands) == 1 else together(self.commands))


class WriteBatcher:
    """Sends writes to `queue`, combining those that arrive together or while earlier ones are unanswered."""

    def __init__(self, queue: LeaderQueue, loop: asyncio.AbstractEventLoop) -> None:
        self._queue = queue
        self._loop = loop
        self._commands: list[bytes] = []
        self._requests: list[BatchedRequest] = []
        self._size_bytes = self._values = 0
        self._unanswered: set[_SentBatch] = set()
        """The batches that are sent and not yet answered."""
        self._answered_several = False
        """Whether the last answered batch contained more than one request."""
        self._due: asyncio.Handle | None = None
        self.answered_index = 0
        """The latest log entry with a write that was answered."""

    def write(self, commands: list[bytes], on_answer: OnAnswer, values: int = 0, is_read: bool = False) -> None:
        """Execute `commands`, which belong to no session, after all earlier requests.

        See `Gateway`."""
        count = len(commands)
        size_bytes = len(commands[0]) if count == 1 else sum(map(len, commands))
        if (
            len(self._commands) + count > BATCH_REQUESTS
            or self._size_bytes + size_bytes > BATCH_BYTES
            or (values and not is_read and self._values + values > BATCH_VALUES)
        ):
            self.flush()
        if self._due is None:
            if self._unanswered:
                self._due = self._loop.call_later(GATHER_S, self.flush)
            else:
                self._gather(0 if self._answered_several else 1)
        self._commands += commands
        self._requests.append((count, on_answer))
        self._size_bytes += size_bytes
        if values:
            self._values += values
            if values > BATCH_VALUES and not is_read:
                self._size_bytes += BATCH_BYTES  # The batch is full.

    def flush(self) -> None:
        """Send the collected writes now. Must be called before anything else is sent to the queue."""
        if self._due is not None:
            self._due.cancel()
            self._send()

    def withdraw(self, is_withdrawn: Callable[[OnAnswer], bool]) -> None:
        """See `Gateway.withdraw_writes`."""
        _blank(self._commands, self._requests, is_withdrawn)
        for batch in self._unanswered:
            if _blank(batch.commands, batch.requests, is_withdrawn) and batch.pending is not None:
                batch.pending.replace_command(together(batch.commands) if len(batch.commands) > 1 else _NO_EFFECT)

    def _gather(self, count: int) -> None:
        """Send the batch in the next iteration of the event loop, unless it has grown beyond `count` requests."""
        self._due = self._loop.call_soon(self._send_when_complete, count, self._loop.time() + GATHER_S)

    def _send_when_complete(self, count: int, latest: float) -> None:
        """Send the batch, unless the last iteration of the event loop has added to its `count` requests. Then check
        again after the next one, until the time is past `latest`."""
        if len(self._requests) > count and self._loop.time() < latest:
            self._due = self._loop.call_soon(self._send_when_complete, len(self._requests), latest)
        else:
            self._send()

    def _send(self) -> None:
        self._due = None
        commands, requests = self._commands, self._requests
        self._commands, self._requests, self._size_bytes, self._values = [], [], 0, 0
        batch = _SentBatch(commands, requests)
        self._unanswered.add(batch)
        pending = self._queue.request(batch.request, partial(self._answered, batch))
        if batch in self._unanswered:  # A full leader refuses at once.
            batch.pending = pending

    def _send_rest(self, batch: _SentBatch, executed: int, answered: PendingRequest) -> None:
        """Move the requests with a command that was not `executed` to a batch of their own (see `write_session`)."""
        rest = _SentBatch([], [])
        while len(batch.commands) > executed:
            count, _ = request = batch.requests.pop()
            rest.requests.insert(0, request)
            rest.commands[:0], batch.commands[-count:] = batch.commands[-count:], []
        self._unanswered.add(rest)
        rest.pending = self._queue.request_rest(answered, rest.request, partial(self._answered, rest))

    def _answered(self, batch: _SentBatch, answer: Answer) -> None:
        self._unanswered.remove(batch)
        self.answered_index = max(self.answered_index, answer.index)
        pending, batch.pending = batch.pending, None  # Only the garbage collector would free the two otherwise.
        self._answered_several = len(batch.requests) > 1
        if answer.status is not AnswerStatus.OK or len(batch.commands) == 1:
            for _, on_answer in batch.requests:
                on_answer(answer)
        else:
            each, count = replies_in(answer.response), len(batch.commands)
            if pending is not None and (executed := count_before_cut(each, count)) < count:
                self._send_rest(batch, executed, pending)
            _answer_each(batch.requests, each)
        if len(answer.response) >= STORED_BYTES:
            # All servers keep the response until the next write of the session confirms it. None may come, and at the
            # memory limit, one that adds data would not even enter the log.
            self.write([_NO_EFFECT], lambda _: None)
        if self._due is not None and not self._unanswered:
            self._due.cancel()
            self._gather(len(self._requests))


def _blank(commands: list[bytes], requests: list[BatchedRequest], is_withdrawn: Callable[[OnAnswer], bool]) -> bool:
    """Replace the commands of the requests that are withdrawn. Returns whether there are any."""
    at, has_changed = 0, False
    for count, on_answer in requests:
        if is_withdrawn(on_answer):
            commands[at : at + count] = [_NO_EFFECT] * count
            has_changed = True
        at += count
    return has_changed


def _answer_each(requests: list[BatchedRequest], each: list[bytes]) -> None:
    """Pass each request the replies to its commands."""
    if LEFT_OUT in each:  # BUSY would tell the client to send the command again.
        each = [_REPLY_LOST if reply == LEFT_OUT else reply for reply in each]
    left = iter(each)
    for count, on_answer in requests:
        reply = next(left) if count == 1 else b"".join(islice(left, count))
        on_answer(_USUAL.get(reply) or Answer(AnswerStatus.OK, reply))
