"""TcpLink: the client side of one TCP connection between servers.

It sends the greeting, an optional LOGIN and HELLO, and waits for WELCOME. After that, messages are sent without an
answer. Requests are numbered, so that many can be open at once; their answers may arrive in any order, and in several
parts.

TCP keepalive does not notice a proxy or a tunnel that keeps the connection open and passes nothing on. So a link that
has sent something and received nothing sends a ping, and closes if even a busy server would have answered.
"""

import asyncio
from collections.abc import Callable, Iterable
from typing import Final, cast

from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.sockets import KEEPALIVE_IDLE_S, enable_keepalive, tolerate_busy_receiver
from tfraft.adapters.network.tcp.frames import (
    GREETING,
    MAX_FRAME_BYTES,
    MAX_HELLO_BYTES,
    FrameKind,
    FrameReader,
    frame,
    header,
    write_hello,
    write_login,
)
from tfraft.adapters.network.tcp.requests import read_large_answer, read_number, read_part, write_identify
from tfraft.adapters.network.wire import protobuf_requests
from tfraft.adapters.network.wire.entries import MalformedMessage
from tfraft.adapters.network.wire.identity import Claim
from tfraft.adapters.network.wrong_port import OtherProtocol
from tfraft.adapters.security.login import Login
from tfraft.core.config import BUSY_LIMIT_S
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import Unavailable
from tfraft.support.system.connections import write_parts
from tfraft.support.system.futures import settle
from tfraft.support.system.sockets import unacknowledged_bytes

UNKNOWN: Final = Answer(AnswerStatus.TIMEOUT)
"""The answer to a request that may or may not have been executed."""
CHECK_EVERY_S: Final = KEEPALIVE_IDLE_S
PING_AT_CHECK: Final = 5
_CLOSE_AT_CHECK: Final = PING_AT_CHECK + 2 + int(BUSY_LIMIT_S / CHECK_EVERY_S)
"""After this many checks without received data, the link is closed. The time after the ping allows for a server that is
busy with one command for `BUSY_LIMIT_S`. Checks are counted instead of seconds, since this process may be suspended."""
_PING: Final = frame(FrameKind.REQUEST, write_identify(2**64 - 1))
"""A request for the server's identification. Every release answers that, and no other request has this number."""
_BACKLOG_BYTES: Final = 16 * 1024
"""Fewer unsent bytes do not count as a large frame in transit."""
_REQUEST: Final = FrameKind.REQUEST
_ANSWER: Final = FrameKind.ANSWER
"""These two constants exist because looking up a member of an enum is slow."""


class ConnectionRefused(Exception):
    """The server refuses the connection; the message is its reason."""


class TcpLink(asyncio.Protocol):
    """A connection that identifies itself by `claim` or `login`. `on_writable` is called when writing is possible
    again.

    `welcomed` completes when the server accepts the connection, or raises `ConnectionRefused`, or `Unavailable` if the
    connection has ended. `lost` completes when the connection ends."""

    def __init__(
        self,
        claim: Claim | None,
        login: Login | None,
        loop: asyncio.AbstractEventLoop,
        on_writable: Callable[[], None],
    ) -> None:
        self.welcomed: asyncio.Future[None] = loop.create_future()
        self.lost: asyncio.Future[None] = loop.create_future()
        self.is_writable = True
        self._claim = claim
        self._login = login
        self._loop = loop
        self._on_writable = on_writable
        self._reader = FrameReader(MAX_HELLO_BYTES)
        self._progress_count = 0
        self._backlog_bytes = 0
        self._transport: asyncio.Transport | None = None
        self._pending: dict[int, tuple[asyncio.Future[Answer], list[pb.Answers]]] = {}
        self._has_sent = False
        """Whether anything was sent since data last arrived."""
        self._silent_checks = 0
        self._timer: asyncio.TimerHandle | None = None

    def send(self, messages: Iterable[bytes]) -> None:
        """Send messages in the format of `wire/messages.py`."""
        if self._transport is not None:
            parts: list[bytes] = []
            for message in messages:
                parts += header(FrameKind.MESSAGE, len(message)), message
            write_parts(self._transport, parts)
            self._has_sent = True

    def ask(self, number: int, request: bytes, answer: asyncio.Future[Answer]) -> None:
        """Send the REQUEST of this number. `answer` gets its answer, or `UNKNOWN` if the connection ends first."""
        assert self._transport is not None, "requests need an open connection"
        self._pending[number] = answer, []
        self._transport.write(header(_REQUEST, len(request)) + request)
        self._has_sent = True

    def was_discarded(self, number: int) -> bool:
        """Whether the server has said that it has discarded this request (see `requests.py`)."""
        if number not in self._pending:
            return False
        _, parts = self._pending[number]
        return len(parts) == 1 and not parts[0].answers

    def forget(self, number: int) -> None:
        """Stop waiting for the answer to a request. Call this for every request, also after its answer has arrived."""
        self._pending.pop(number, None)

    @property
    def is_open(self) -> bool:
        """Whether requests can be sent."""
        return self._transport is not None and not self._transport.is_closing()

    def update_progress_count(self) -> int:
        """A count that grows while a large frame is in transit, in either direction (see `ports.partial_reads_of`).

        Progress in sending is detected here, by comparing the number of unsent bytes with that of the previous call."""
        if self._transport is not None and self.is_open:
            kernel_bytes = unacknowledged_bytes(self._transport.get_extra_info("socket"))
            before = self._backlog_bytes
            self._backlog_bytes = self._transport.get_write_buffer_size() + kernel_bytes
            if _BACKLOG_BYTES < self._backlog_bytes < before:
                self._progress_count += 1
        return self._progress_count

    def close(self) -> None:
        """Close the connection at once. The owner must also call this after the connection was lost."""
        # Not in `connection_lost`: uvloop never calls that if `create_connection` is cancelled just as it succeeds.
        if self._timer is not None:
            self._timer.cancel()
        if self._transport is not None:
            self._transport.abort()

    def _check_silence(self) -> None:
        if self._transport is None or not self.is_open:
            return
        self._timer = self._loop.call_later(CHECK_EVERY_S, self._check_silence)
        tolerate_busy_receiver(self._transport)
        if self._has_sent:
            self._silent_checks += 1
        if self._silent_checks == PING_AT_CHECK:
            self._transport.write(_PING)
        elif self._silent_checks >= _CLOSE_AT_CHECK:
            self.close()

    # --- Callbacks of asyncio ---

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        stream = cast(asyncio.Transport, transport)
        self._transport = stream
        enable_keepalive(stream)
        login = b"" if self._login is None else frame(FrameKind.LOGIN, write_login(self._login))
        stream.write(GREETING + login + frame(FrameKind.HELLO, write_hello(self._claim)))

    def data_received(self, data: bytes) -> None:
        self._has_sent = False
        self._silent_checks = 0
        try:
            frames = self._reader.feed(data)
            if not frames:
                self._progress_count += 1
            for kind, body in frames:
                if kind == _ANSWER:
                    self._handle_answer(body)
                else:
                    self._handle_frame(kind, body)
        except MalformedMessage as error:
            self._end(OtherProtocol(f"the server there is not a tf-raft server: {error}"))

    def pause_writing(self) -> None:
        self.is_writable = False

    def resume_writing(self) -> None:
        self.is_writable = True
        self._on_writable()

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        self._fail(Unavailable("the connection was closed"))
        for answer, _ in self._pending.values():
            settle(answer, UNKNOWN)
        settle(self.lost, None)

    # --- Frames ---

    def _handle_frame(self, kind: int, body: bytes) -> None:
        match kind:
            case FrameKind.WELCOME:
                self._reader.max_frame_bytes = MAX_FRAME_BYTES
                self._check_silence()
                settle(self.welcomed, None)
            case FrameKind.REFUSED:
                self._end(ConnectionRefused(body.decode(errors="backslashreplace")))
            case _:
                raise MalformedMessage(f"unexpected frame of kind {kind}")

    def _handle_answer(self, body: bytes) -> None:
        pending = self._pending.get(read_number(body))
        if pending is None:
            return  # The request was cancelled or has timed out.
        answer, parts = pending
        if not parts and (large_answer := read_large_answer(body)):
            settle(answer, large_answer)
            return
        part, is_last = read_part(body)
        if is_last and not parts:
            messages = part.answers
            if len(messages) == 1:  # This shortcut for a single answer saves a tenth of the cost of a call.
                settle(answer, protobuf_requests.read_answer(messages[0]))
                return
        parts.append(part)
        if is_last:
            settle(answer, protobuf_requests.read_answers(parts))

    def _end(self, error: Exception) -> None:
        self._fail(error)
        self.close()

    def _fail(self, error: Exception) -> None:
        if not self.welcomed.done():
            self.welcomed.set_exception(error)
            self.welcomed.exception()  # Marks it as retrieved, so that asyncio does not log it.
