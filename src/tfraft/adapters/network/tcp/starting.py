"""Holds the port of a node that takes long to load its data, so that operators can see why it does not work yet.

Only a status request is answered with "starting". To all other callers, of any release, the server must look like a
server that is down. So the connections of peers and of running clients are closed, and they turn to other servers at
once. A client that connects for the first time gets no answer instead: if its connection were closed, that client would
conclude that the server requires TLS. Requests over gRPC get NOT_LEADER, and messages are dropped.
"""

import asyncio
from contextlib import suppress
from typing import Final

from tfraft.adapters.network.tcp.embedded_grpc import EmbeddedGrpcServer
from tfraft.adapters.network.tcp.frames import GREETING, MAX_HELLO_BYTES, FrameKind, FrameReader, read_hello
from tfraft.adapters.network.tcp.server import TcpServer
from tfraft.adapters.network.tcp.sessions import ProtocolDetector, ServerContext
from tfraft.adapters.network.wire.entries import MalformedMessage
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest
from tfraft.errors import SettingError
from tfraft.ports import OnAnswer, OnReply

DELAY_S: Final = 0.2
"""If the node starts within this time, the StartingServer never listens."""


class StartingServer(TcpServer):
    """Listens from shortly after `announce` until `stop`. No node may be attached to its `admin`, so that status
    requests are answered with "starting".

    The node's own TcpServer stops this one just before it takes the port."""

    _timer: asyncio.TimerHandle | None = None
    _opening: asyncio.Task[None] | None = None

    def announce(self, delay_s: float = DELAY_S) -> None:
        """Start listening after `delay_s`, unless `stop` is called before."""
        self._timer = asyncio.get_running_loop().call_later(delay_s, self._open)

    async def stop(self) -> None:
        """Free the port for the server of the node."""
        if self._timer is not None:
            self._timer.cancel()
        if self._opening is not None:
            await asyncio.wait([self._opening])
        if self._running is not None:  # Otherwise the caller need not wait for a turn of the loop.
            await super().stop()

    def _open(self) -> None:
        self._opening = asyncio.create_task(self._listen(), name="announce the start")

    async def _listen(self) -> None:
        with suppress(SettingError):  # The server of the node will report that the address cannot be used.
            await self.start(_NoNode())

    def _new_connection(self, context: ServerContext, grpc: EmbeddedGrpcServer) -> ProtocolDetector:
        return _OnlyGrpc(context, grpc.relay, self._on_closed)


class _NoNode:
    """The Handler of a server that has no node yet."""

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        """Drop the message, as any network may."""

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        on_answer(Answer(AnswerStatus.NOT_LEADER, reason="this server is starting"))


class _OnlyGrpc(ProtocolDetector):
    """A new connection that is served if it uses gRPC, and never answered if it uses our own protocol."""

    def data_received(self, data: bytes) -> None:
        received = self._received + data
        if not received.startswith(GREETING):
            super().data_received(data)
            return
        session = _Unanswered(self)
        self.transport.set_protocol(session)
        session.data_received(received.removeprefix(GREETING))


class _Unanswered(asyncio.Protocol):
    """Closes the connection if its HELLO has a claim, as those of peers and running clients do.

    Any other connection stays open until the handshake timeout."""

    def __init__(self, detector: ProtocolDetector) -> None:
        self._detector = detector
        self._reader = FrameReader(MAX_HELLO_BYTES)

    def data_received(self, data: bytes) -> None:
        try:
            claims = [read_hello(body) for kind, body in self._reader.feed(data) if kind == FrameKind.HELLO]
        except MalformedMessage:
            self._detector.abort()
            return
        if any(claims):
            self._detector.abort()

    def connection_lost(self, exc: Exception | None) -> None:
        self._detector.connection_lost(exc)
