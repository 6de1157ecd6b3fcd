"""gRPC on the port of a TcpServer.

The port accepts both our own protocol and gRPC. The gRPC library needs a listening socket of its own, so a gRPC server
in this process listens on a Unix socket with a random name, and the bytes of each gRPC connection are relayed to it.
TLS ends at the TCP port.

Other users of this machine can find and open the Unix socket. Each relay therefore binds its end to a name that is
known only here: gRPC reports it as the peer's name, and calls from unknown names are refused.
"""

import asyncio
import socket
from functools import partial
from secrets import token_hex

from tfraft.adapters.network.access.guard import Remote
from tfraft.adapters.network.grpc.admin import AdminServer
from tfraft.adapters.network.grpc.interceptor import GrpcGate
from tfraft.adapters.network.grpc.relay import RelayEnd
from tfraft.adapters.network.grpc.running_server import RunningGrpc
from tfraft.adapters.network.tcp.sessions import ProtocolDetector, ServerContext
from tfraft.adapters.network.wire.identity import Claim

_PREFIX = "unix-abstract:"


class EmbeddedGrpcServer:
    """The gRPC server behind a TcpServer, and the connections relayed to it."""

    def __init__(self, context: ServerContext) -> None:
        self._context = context
        self._name = f"tf-raft-{token_hex(16)}"
        self._callers: dict[str, ProtocolDetector] = {}
        self._outer_ends: dict[str, RelayEnd] = {}
        self._relay_tasks: set[asyncio.Task[None]] = set()
        self._server: RunningGrpc | None = None

    async def start(self, admin: AdminServer | None, max_connections: int) -> None:
        """Start the server; afterwards `relay` can be called."""
        gate = GrpcGate(self._context.identity, self._context.guard, self)
        target = _PREFIX + self._name
        self._server = await RunningGrpc.start(target, self._context.handler, gate, admin, max_connections)

    async def stop(self) -> None:
        """End all calls; connections are closed once their clients have received the answers."""
        if self._server is not None:
            await self._server.stop()
        for outer in self._outer_ends.values():
            outer.eof_received()  # As if the client had closed its side: gRPC ends after its last answer.

    async def wait_closed(self) -> None:
        """Return once all relays have ended."""
        if self._relay_tasks:
            await asyncio.wait(self._relay_tasks)

    def relay(self, detector: ProtocolDetector, received: bytes) -> None:
        """Relay the connection to gRPC; `received` is what was already received from it."""
        name = f"{self._name}-{token_hex(8)}"
        self._callers[name] = detector
        outer = self._outer_ends[name] = RelayEnd(detector.transport, partial(self._on_lost, name, detector))
        detector.transport.pause_reading()
        detector.transport.set_protocol(outer)
        if not self._context.guard.is_needed:
            detector.handshake_timeout.stop_timer()
        task = asyncio.create_task(self._relay(name, outer, detector.transport, received))
        self._relay_tasks.add(task)
        task.add_done_callback(self._relay_tasks.discard)

    # --- CallerLookup ---

    def remote(self, peer: str) -> Remote | None:
        """The client whose relay has this socket name; None if there is none."""
        detector = self._callers.get(peer.removeprefix(_PREFIX))
        return None if detector is None else detector.remote()

    def on_authenticated(self, peer: str, claim: Claim | None) -> None:
        """See `ProtocolDetector.on_authenticated`."""
        if detector := self._callers.get(peer.removeprefix(_PREFIX)):
            detector.on_authenticated(claim)

    # --- Relaying ---

    async def _relay(self, name: str, outer: RelayEnd, transport: asyncio.Transport, received: bytes) -> None:
        """Connect to the gRPC server and relay `received`, then everything that follows."""
        inner = RelayEnd()
        inner.join(outer)  # Joined before the connection is made, because gRPC may send first.
        loop = asyncio.get_running_loop()
        # Connected here, because uvloop does not support names of this kind.
        sock = socket.socket(socket.AF_UNIX)
        sock.setblocking(False)
        try:
            sock.bind(f"\0{name}")
            await loop.sock_connect(sock, f"\0{self._name}")
            to_grpc, _ = await loop.create_unix_connection(lambda: inner, sock=sock)
        except OSError:  # The server is stopping.
            sock.close()
            transport.abort()
            return
        if transport.is_closing() or to_grpc.is_closing():
            outer.close()
            inner.close()
            return
        transport.resume_reading()
        to_grpc.write(received)  # Written last, because it may pause reading again.

    def _on_lost(self, name: str, detector: ProtocolDetector) -> None:
        del self._callers[name], self._outer_ends[name]
        detector.connection_lost(None)
