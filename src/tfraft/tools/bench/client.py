"""One client of `tf-raft bench`: it keeps a number of requests pending, and reconnects if its connection is lost."""

import asyncio
import socket
from collections import deque
from functools import partial
from time import perf_counter
from typing import Final, cast

import hiredis

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.sockets import connect_socket, handed_to_loop
from tfraft.adapters.network.wire.names import host_of
from tfraft.adapters.network.wrong_port import require_answer_without_tls
from tfraft.errors import Unavailable
from tfraft.server.config.addresses import port_of
from tfraft.support.record import record
from tfraft.support.system.futures import result_of_shared
from tfraft.tools.bench.load_counts import LoadCounts
from tfraft.tools.bench.request_schedule import RequestSchedule
from tfraft.tools.bench.workload import LoadRequests

LOST: Final = "LOST"
"""The error for requests whose connection ended before their answer."""
NOT_REDIS: Final = "NOT_REDIS"
"""The error for requests whose answer is not in the Redis protocol."""
CONNECT_WAIT_S: Final = 5.0
_RETRY_S: Final = 0.1
_ERROR_PAUSE_S: Final = 0.01
"""The pause after an error reply: otherwise a server that refuses at once would be kept busy with refusals."""
_NOTHING: Final = object()
"""What the reader returns while a reply is incomplete. None would be a nil reply."""


@record
class Load:
    """What all clients of a load share."""

    schedule: RequestSchedule
    workload: LoadRequests
    counts: LoadCounts
    pipeline: int
    handshake: list[bytes]
    """The requests that open a connection."""
    credentials: Credentials = NO_CREDENTIALS


class LoadConnection(asyncio.Protocol):
    """Keeps up to `pipeline` requests pending until the schedule stops. `lost` completes when the connection ends.

    Before `begin` it only sends the handshake. `handshake_done` completes when that was answered or has failed."""

    def __init__(self, load: Load) -> None:
        loop = asyncio.get_running_loop()
        self._loop = loop
        self._load = load
        self._reader = _new_reader()
        self._pending: deque[tuple[float, bool]] = deque()
        """For each request without an answer: when it was due, and whether it is a read."""
        self._handshake_replies_missing = len(load.handshake)
        self._has_begun = False
        self._is_open = False
        self._transport: asyncio.Transport | None = None
        self.handshake_done: asyncio.Future[None] = loop.create_future()
        self.lost: asyncio.Future[None] = loop.create_future()

    @property
    def pending(self) -> int:
        """The number of pending requests."""
        return len(self._pending)

    def begin(self) -> None:
        """Start sending requests."""
        self._has_begun = True
        self._is_open = self._transport is not None and not self.lost.done()
        self._fill()

    def close(self, error: str, now_s: float) -> None:
        """Close the connection, and count pending requests as failed with this error."""
        self._is_open = False
        self._load.counts.fail(error, now_s, len(self._pending))
        self._pending.clear()
        if self._transport is not None:
            self._transport.abort()

    # --- asyncio.Protocol ---

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._transport.write(b"".join(self._load.handshake))

    def connection_lost(self, exc: Exception | None) -> None:
        self.close(LOST, perf_counter())
        self._transport = None
        if self._has_begun:
            self._load.counts.lost_connections += 1
        for future in (self.handshake_done, self.lost):
            if not future.done():
                future.set_result(None)

    def pause_writing(self) -> None:
        self._is_open = False

    def resume_writing(self) -> None:
        self.begin()

    def data_received(self, data: bytes) -> None:
        try:
            self._reader.feed(data)
            if self._handshake_replies_missing:
                self._read_handshake()
            elif self._take_answers():
                self._loop.call_later(_ERROR_PAUSE_S, self._fill)
            else:
                self._fill()
        except hiredis.ProtocolError, IndexError:  # IndexError: a reply without a request.
            self.close(NOT_REDIS, perf_counter())

    # --- Requests and answers ---

    def _read_handshake(self) -> None:
        while self._handshake_replies_missing and (reply := self._reader.gets()) is not _NOTHING:
            self._handshake_replies_missing -= 1
            if isinstance(reply, hiredis.ReplyError):
                self._load.counts.fail(error_name(reply), perf_counter())
                self.close(LOST, perf_counter())
                return
        if not self._handshake_replies_missing and not self.handshake_done.done():
            self.handshake_done.set_result(None)

    def _take_answers(self) -> int:
        """Count all received replies; returns the number of errors."""
        now_s = perf_counter()
        counts = self._load.counts
        interval = counts.at(now_s)
        next_reply = self._reader.gets
        next_request = self._pending.popleft
        answered = 0
        errors = 0
        while (reply := next_reply()) is not _NOTHING:
            due_s, is_read = next_request()
            if isinstance(reply, hiredis.ReplyError):
                errors += 1
                counts.fail(error_name(reply), now_s)
                continue
            answered += 1
            if is_read:
                interval.reads.record(int((now_s - due_s) * 1e6))
                if reply is None:
                    counts.missing += 1
            else:
                interval.writes.record(int((now_s - due_s) * 1e6))
        counts.successes += answered
        return errors

    def _fill(self) -> None:
        """Send the requests that are due, up to the limit of the pipeline."""
        load = self._load
        pending = self._pending
        capacity = load.pipeline - len(pending)
        if not self._is_open or capacity <= 0:
            return
        due = load.schedule.take(capacity, perf_counter())
        if due:
            next_request = load.workload.next
            parts = []
            for due_s in due:
                is_read, request = next_request()
                pending.append((due_s, is_read))
                parts.append(request)
            assert self._transport is not None, "an open connection has a transport"
            self._transport.write(b"".join(parts))
        if len(due) < capacity:
            load.schedule.wait(self._fill)


class LoadClient:
    """Connects to one of the addresses, and to the next one if that fails or the connection is lost."""

    def __init__(self, load: Load, addresses: tuple[str, ...], first: int) -> None:
        self._load = load
        self._addresses = addresses
        self._next = first
        self.connection: LoadConnection | None = None

    @property
    def pending(self) -> int:
        """The number of pending requests."""
        return self.connection.pending if self.connection else 0

    def end(self, error: str, now_s: float) -> None:
        """Close the connection, and count pending requests as failed with this error."""
        if self.connection is not None:
            self.connection.close(error, now_s)

    async def connect(self) -> LoadConnection:
        """Try until a handshake has succeeded. The connection may already be lost again."""
        while True:
            address = self._addresses[self._next % len(self._addresses)]
            self._next += 1
            try:
                async with asyncio.timeout(CONNECT_WAIT_S):
                    connection = await self._open(address)
            except OSError, Unavailable:  # TimeoutError is an OSError.
                connection = None
            if connection is not None and not connection.lost.done():
                self.connection = connection
                return connection
            await asyncio.sleep(_RETRY_S)

    async def run(self) -> None:
        """Send requests until cancelled, and reconnect if necessary."""
        while True:
            connection = self.connection or await self.connect()
            connection.begin()
            await result_of_shared(connection.lost)
            self.connection = None

    async def _open(self, address: str) -> LoadConnection:
        loop = asyncio.get_running_loop()
        created: list[LoadConnection] = []

        def make() -> LoadConnection:
            created.append(LoadConnection(self._load))
            return created[-1]

        try:
            tls = self._load.credentials.tls_arguments(address)
            sock = await socket_for_login(address, self._load.credentials)
            with handed_to_loop(sock):
                _, connection = await loop.create_connection(make, sock=sock, **tls)
            await result_of_shared(connection.handshake_done)
        except BaseException:
            for unfinished in created:
                unfinished.close(LOST, perf_counter())
            raise
        return connection


async def socket_for_login(address: str, credentials: Credentials) -> socket.socket:
    """A connection to a port that may get the password in `credentials`. Raises OSError or `Unavailable`."""
    connect = partial(connect_socket, host_of(address), port_of(address), CONNECT_WAIT_S)
    if credentials.login is not None and credentials.tls is None:
        await require_answer_without_tls(await connect())
    return await connect()


def error_name(error: Exception) -> str:
    """The first word of an error reply, by which errors are counted."""
    words = str(error).split(maxsplit=1)
    return words[0][:40] if words else "ERR"


def _new_reader() -> hiredis.Reader:
    # Without decoding, values need not be valid UTF-8.
    return hiredis.Reader(notEnoughData=_NOTHING)
