"""The connection to a peer over TCP. One TCP connection carries messages and requests, and is reopened when it is lost.

A background task connects when something is first sent. While the peer is unreachable, it retries with increasing
pauses, and messages are dropped: Raft repeats them anyway. While the socket's buffer is full, messages wait in an
`Outbox`.
"""

import asyncio
import logging
import ssl
from collections.abc import Callable, Iterable
from itertools import count
from typing import Final

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.outbox import Outbox, encode_once
from tfraft.adapters.network.sockets import connect_socket
from tfraft.adapters.network.tcp.frames import MAX_FRAME_BYTES
from tfraft.adapters.network.tcp.link import UNKNOWN, ConnectionRefused, TcpLink
from tfraft.adapters.network.tcp.requests import identification_in, write_identify, write_request
from tfraft.adapters.network.wire.identity import Claim, Identification
from tfraft.adapters.network.wire.names import address_fault
from tfraft.adapters.network.wire.protobuf_requests import UnfitRequest
from tfraft.backoff import Backoff
from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest
from tfraft.errors import NotLetIn, Unavailable
from tfraft.node.counters import Sample

logger = logging.getLogger(__name__)

_WRITE_BYTES: Final = 1024 * 1024
"""Maximum size of queued messages per write; a write has at least one message."""
_FIRST_PAUSE_S: Final = 0.1
_LONGEST_PAUSE_S: Final = 0.5
"""Minimum and maximum pause between attempts to connect: a node is usually back within seconds."""
_REFUSED_PAUSE_S: Final = 5.0
"""The pause after a refusal, which ends only when a setting is changed."""
_CONNECT_S: Final = 2.0
"""Timeout for one attempt to connect, including the WELCOME."""
_MAX_REQUEST_BYTES: Final = MAX_FRAME_BYTES - 1024
_NOT_DELIVERED: Final = Answer(AnswerStatus.NOT_LEADER)


class TcpPeerConnection:
    """A connection to `server_id` at `address`, opened when the first message or request is sent.

    `refusal` is why the server refuses us, or why we do not trust its certificate; empty if neither is the case."""

    def __init__(
        self,
        server_id: ServerId,
        address: str,
        claim: Callable[[], Claim | None] = lambda: None,
        credentials: Credentials = NO_CREDENTIALS,
    ) -> None:
        self.server_id = server_id
        self.refusal = ""
        self._address = address
        self._claim = claim
        self._credentials = credentials
        self._loop = asyncio.get_running_loop()
        self._outbox = Outbox()
        self._numbers = count()
        self._link: TcpLink | None = None
        self._connect_task: asyncio.Task[None] | None = None
        self._attempt_done = asyncio.Event()
        """Set once the latest attempt to connect has ended, with or without a link."""
        self._closed = False

    def send(self, message: Message) -> None:
        """Send or queue `message`. It is dropped if the queue is full or the server is unreachable."""
        if self._closed:
            return
        link = self._link
        if link is not None and link.has_room:
            # The queue is empty: it is written as soon as there is room.
            link.send((encode_once(message),))
        elif link is None and self._attempt_done.is_set():
            self._outbox.lose()
        else:
            self._outbox.put(message)
            self.keep_connected()

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        """Send a request. It counts as delivered once it was written to a connection."""
        number = next(self._numbers)
        try:
            body = write_request(number, request)
        except UnfitRequest as error:
            return Answer(AnswerStatus.REFUSED, reason=str(error))
        if len(body) > _MAX_REQUEST_BYTES:
            return Answer(AnswerStatus.REFUSED, reason=f"a request can have at most {_MAX_REQUEST_BYTES} bytes")
        return await self._ask(number, body, timeout_s)

    async def identify(self, timeout_s: float) -> Identification | None:
        """The server's identification; None if its version does not support it.

        Raises `Unavailable` if the server does not answer, and `NotLetIn` if it refuses us."""
        number = next(self._numbers)
        answer = await self._ask(number, write_identify(number), timeout_s)
        if self.refusal:
            raise NotLetIn(f"{self._address}: {self.refusal}")
        if answer.status in (AnswerStatus.NOT_LEADER, AnswerStatus.TIMEOUT):
            raise Unavailable(f"no server answers at {self._address}")
        return identification_in(answer)

    async def _ask(self, number: int, body: bytes, timeout_s: float) -> Answer:
        link = None
        try:
            async with asyncio.timeout(timeout_s):
                link = await self._wait_for_link()
                if link is not None:
                    return await link.ask(number, body)
        except TimeoutError:
            pass
        if link is not None:
            return UNKNOWN
        return Answer(AnswerStatus.REFUSED, reason=self.refusal) if self.refusal else _NOT_DELIVERED

    def keep_connected(self) -> None:
        """Connect now, without waiting for the first message."""
        if self._connect_task is None:
            self._connect_task = self._loop.create_task(self._reconnect(), name=f"link to {self.server_id}")

    def samples(self) -> Iterable[Sample]:
        """The number of dropped messages."""
        return self._outbox.samples(self.server_id)

    async def close(self) -> None:
        """Close the connection. `send` then does nothing, and open requests end with an unknown outcome."""
        self._closed = True
        self.refusal = ""
        if self._connect_task is not None:
            self._connect_task.cancel()
            self._attempt_done.set()  # A task that is cancelled before it has started does not run its `finally` block.
            await asyncio.wait([self._connect_task])

    async def _wait_for_link(self) -> TcpLink | None:
        """The link, once the latest attempt to connect has ended; None if it failed."""
        if self._closed:
            return None
        self.keep_connected()
        await self._attempt_done.wait()
        return self._link

    async def _reconnect(self) -> None:
        """Keep a link to the server, and reconnect when it ends."""
        backoff = Backoff(_FIRST_PAUSE_S, _LONGEST_PAUSE_S)
        try:
            while True:
                if await self._connect():
                    backoff.reset()
                await asyncio.sleep(_REFUSED_PAUSE_S if self.refusal else backoff.next_s())
        finally:
            self._attempt_done.set()  # Wakes the requests that wait for a link.

    async def _connect(self) -> bool:
        """Open a link and wait until it ends; False if it was never accepted."""
        credentials = self._credentials
        link = TcpLink(self._claim(), credentials.login, self._loop, self._write)
        try:
            async with asyncio.timeout(_CONNECT_S):
                host_and_port = _host_and_port(self._address)
                tls = credentials.tls_arguments(self._address, self.server_id)
                sock = await connect_socket(*host_and_port, _CONNECT_S)
                await self._loop.create_connection(lambda: link, sock=sock, **tls)
                await link.welcomed
            self._link = link
            self._attempt_done.set()
            self.refusal = ""
            self._write()
            await link.lost
        except ConnectionRefused as refused:
            self._refused(str(refused))
            return False
        except ssl.SSLCertVerificationError as error:
            self._refused(error.verify_message, "has an untrusted certificate")
            return False
        except (OSError, ValueError, Unavailable):  # OSError includes timeouts; ValueError: an invalid host.
            return False
        finally:
            self._link = None
            self._outbox.clear()
            self._attempt_done.set()
            link.close()
        return True

    def _write(self) -> None:
        """Write queued messages as long as there is room."""
        link = self._link
        while link is not None and link.has_room and (messages := self._outbox.take(_WRITE_BYTES)):
            link.send(messages)

    def _refused(self, reason: str, action: str = "rejects messages from this server") -> None:
        if self.refusal != reason:
            logger.warning("%s at %s %s: %s", self.server_id, self._address, action, reason)
        self.refusal = reason


def _host_and_port(address: str) -> tuple[str, int]:
    """Split `address`. Raises `Unavailable` if it is invalid."""
    if fault := address_fault(address):
        raise Unavailable(fault)
    host, _, port = address.rpartition(":")
    return host.removeprefix("[").removesuffix("]"), int(port)
