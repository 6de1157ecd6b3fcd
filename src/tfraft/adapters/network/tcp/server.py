"""The network over TCP, the default between nodes in different processes.

    server = TcpServer("0.0.0.0", 7001, advertise="host:7001", cluster_id="5a0c…", server_id="n1")
    # `state` is a StateManager. `leader=True` marks the first server of a new cluster.
    node = await RaftNode.create("n1", server, state, connector("5a0c…", "n1"), leader=True)

An address is `host:port`. Each node opens one connection to every peer, for its messages and requests. The connection
carries frames (`frames.py`), whose contents are defined in the package `network/wire/` and in raft.proto.

The same port accepts gRPC. The first bytes of a connection show which protocol it uses (`sessions.py`), and gRPC
connections are relayed to a gRPC server in the same process (`embedded_grpc.py`). So nodes that use TCP and nodes that
use gRPC can form one cluster, and operators can reach every node over gRPC.
"""

import asyncio
from dataclasses import replace
from functools import partial
from typing import Final, cast

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.access.guard import NO_GUARD, Guard
from tfraft.adapters.network.access.handshake_limit import HandshakeLimit
from tfraft.adapters.network.base_server import BaseServer
from tfraft.adapters.network.connector import Connector
from tfraft.adapters.network.grpc.admin import AdminServer
from tfraft.adapters.network.listening import Listener, listen
from tfraft.adapters.network.reply_budget import ReplyBudget
from tfraft.adapters.network.request_budget import RequestBudget
from tfraft.adapters.network.tcp.announcements import Announcements
from tfraft.adapters.network.tcp.embedded_grpc import EmbeddedGrpcServer
from tfraft.adapters.network.tcp.peer import TcpPeerConnection
from tfraft.adapters.network.tcp.sessions import ProtocolDetector, ServerContext
from tfraft.adapters.network.wire.identity import Claim
from tfraft.core.configuration import ServerId
from tfraft.ports import Handler, PeerConnection
from tfraft.support.system.closing import uninterruptible
from tfraft.support.system.futures import settle, wait_at_most

TcpConnector = Connector[TcpPeerConnection]

MAX_CONNECTIONS: Final = 10_000
"""Limit for peers, clients and operators together, including half-open connections."""
_GRACE_S: Final = 0.5
"""Maximum time that a stopping server waits until answers are sent."""


def connect(
    server_id: ServerId, address: str, credentials: Credentials = NO_CREDENTIALS, claim: Claim | None = None
) -> PeerConnection:
    """Create a client's connection to the server at `address`."""
    return TcpPeerConnection(server_id, address, lambda: claim, credentials)


def connector(cluster_id: str, own_id: ServerId, credentials: Credentials = NO_CREDENTIALS) -> TcpConnector:
    """A function that creates the connections of the node `own_id` to its peers (a `ports.PeerFactory`).

    `cluster_id` may be empty until it is known. Raises `SettingError` for invalid names."""
    return Connector(partial(TcpPeerConnection, credentials=credentials), cluster_id, own_id)


class TcpServer(BaseServer):
    """The Server of a node. Accepts tf-raft's own protocol and gRPC on one port, with access control by `guard`.

    Port 0 selects a free port. Other nodes connect to `advertise`, if given. Calls from another cluster than
    `cluster_id`, or for another server than `server_id`, are refused; empty values are not compared. On Linux,
    other accounts of this machine are refused at a loopback address, unless the server is `insecure`.

    It accepts up to `max_connections` connections. Once three quarters of them are in use, further clients are served,
    but may be disconnected when a new connection arrives. So peers and operators can always connect. `budget` limits
    the memory for large requests of clients."""

    def __init__(
        self,
        host: str = "127.0.0.1",
        port: int = 0,
        *,
        advertise: str = "",
        cluster_id: str = "",
        server_id: ServerId = "",
        admin: AdminServer | None = None,
        max_connections: int = MAX_CONNECTIONS,
        insecure: bool = False,
        guard: Guard = NO_GUARD,
        budget: RequestBudget | None = None,
    ) -> None:
        super().__init__(host, port, advertise, cluster_id, server_id)
        self.startup_placeholder: TcpServer | None = None
        """Holds the port while the node loads its data (see `starting.py`). Set by `server/node_host.py`."""
        self._admin = admin
        self._max_connections = max_connections
        self._evictable = HandshakeLimit(max(1, max_connections // 2))
        """The connections that may be closed for a new one: those that are not identified yet, and clients that got no
        permanent slot. They may take up half of `max_connections`."""
        self._guard = replace(guard, insecure=True) if insecure else guard
        self._budget = budget or RequestBudget()
        self._announcements = Announcements(self._identity.identification)
        """Notifies waiting clients of a new leader or new members."""
        self._running: tuple[Listener, EmbeddedGrpcServer] | None = None
        self._is_open = False
        self._connections: set[ProtocolDetector] = set()
        self._all_closed: asyncio.Future[None] | None = None

    async def start(self, handler: Handler) -> None:
        """Start listening, and pass everything that arrives to `handler`. Raises `SettingError` if the port is in
        use."""
        assert self._running is None, "the server is already running"
        context = ServerContext(
            handler=handler,
            identity=self._identity,
            guard=self._guard,
            handshake_limit=self._evictable,
            has_slot_for_client=self._has_slot_for_client,
            announcements=self._announcements,
            budget=self._budget,
            reply_budget=ReplyBudget(),
        )
        grpc = EmbeddedGrpcServer(context)
        # The limit is doubled because gRPC notices only after a delay that a connection has ended.
        await grpc.start(self._admin, 2 * self._max_connections)
        self._is_open = True
        try:
            if self.startup_placeholder is not None:
                await self.startup_placeholder.stop()
            listener, self._port = await listen(
                lambda: self._accept(context, grpc), self._host, self._port, self._guard
            )
        except BaseException:
            await grpc.stop()
            raise
        self._running = listener, grpc

    @uninterruptible
    async def stop(self) -> None:
        """Stop listening and free the address, after sending the answers that are ready."""
        if self._running is None:
            return
        listener, grpc = self._running
        self._running = None
        self._is_open = False
        listener.close()
        # If this server was removed from the cluster, its clients need the list of the remaining members.
        self._announcements.send_pending()
        for connection in self._connections:
            connection.close()
        await grpc.stop()
        await wait_at_most(_GRACE_S, self._wait_closed())
        for connection in self._connections:
            connection.abort()
        await self._wait_closed()
        await grpc.wait_closed()
        await listener.wait_closed()

    def _accept(self, context: ServerContext, grpc: EmbeddedGrpcServer) -> asyncio.Protocol:
        # asyncio also calls this for connections that arrived just before the listener was closed, but never reports
        # their end. `stop` would wait for them forever, so they are rejected once `_is_open` is false.
        is_full = len(self._connections) >= self._max_connections
        if not self._is_open or (is_full and not self._evictable.evict_one()):
            return _RejectedConnection()
        connection = self._new_connection(context, grpc)
        self._connections.add(connection)
        return connection

    def _new_connection(self, context: ServerContext, grpc: EmbeddedGrpcServer) -> ProtocolDetector:
        return ProtocolDetector(context, grpc.relay, self._on_closed)

    def _has_slot_for_client(self) -> bool:
        """Whether another client may get a permanent slot, which protects it from eviction."""
        permanent_count = len(self._connections) - self._evictable.count
        max_permanent_count = self._max_connections * 3 // 4
        return permanent_count < max_permanent_count

    def _on_closed(self, connection: ProtocolDetector) -> None:
        self._connections.discard(connection)
        if not self._connections and self._all_closed is not None:
            settle(self._all_closed, None)

    async def _wait_closed(self) -> None:
        """Return once all connections have ended."""
        if self._connections:
            self._all_closed = asyncio.get_running_loop().create_future()
            await self._all_closed


class _RejectedConnection(asyncio.Protocol):
    """Closes a connection that exceeds the limit."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        cast(asyncio.Transport, transport).abort()
