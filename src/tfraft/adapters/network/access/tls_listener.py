"""TlsListener: accepts connections that complete a TLS handshake within `HANDSHAKE_TIMEOUT_S`.

asyncio's own server does not report failed handshakes, so the handshakes in progress could not be limited.
"""

import asyncio
import logging
import socket
import ssl
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

from tfraft.adapters.network.access.handshake_limit import HandshakeLimit, within_file_limit
from tfraft.adapters.network.access.log_limit import LogLimit
from tfraft.adapters.network.access.tls_transport import SHUTDOWN_TIMEOUT_S, TlsTransport
from tfraft.adapters.network.access.trust_watch import TrustWatch
from tfraft.adapters.security.tls import handshake_problem
from tfraft.support.system.connections import ListeningSocket

logger = logging.getLogger(__name__)

HANDSHAKE_TIMEOUT_S: Final = 10.0
MAX_HANDSHAKES: Final = 1_000
"""Maximum number of simultaneous handshakes."""
_PAUSE_S: Final = 1.0
"""Pause after an error in `accept`, such as a lack of file descriptors."""
BACKLOG: Final = 4096
"""Maximum number of connections that wait to be accepted. The system drops further attempts, also those of other
servers, which then take a second longer to connect. After a change of leaders, all clients connect at once."""


class TlsListener:
    """Accepts TLS connections, and creates a protocol with `factory` after each handshake.

    `context` is called for every connection, so that renewed certificates are used. A connection that is closed has
    `closing_s` seconds to send its remaining output."""

    def __init__(
        self,
        sockets: Sequence[socket.socket],
        factory: Callable[[], asyncio.BaseProtocol],
        context: Callable[[], ssl.SSLContext],
        closing_s: float = SHUTDOWN_TIMEOUT_S,
    ) -> None:
        self._closing_s = closing_s
        self._sockets = sockets
        self._factory = factory
        self._context = context
        self._handshake_limit = HandshakeLimit(within_file_limit(MAX_HANDSHAKES, 32))
        self._log_limit = LogLimit()
        self._trust_watch = TrustWatch(context)
        self._handshake_tasks: set[asyncio.Task[None]] = set()
        self._waiting: set[socket.socket] = set()
        """Accepted connections that the event loop has not taken over yet."""
        self._is_closed = False
        self._loop = asyncio.get_running_loop()
        for sock in sockets:
            self._listen(sock)

    def close(self) -> None:
        """Accept no further connections; existing ones stay open."""
        if not self._is_closed:
            self._is_closed = True
            self._trust_watch.stop()
            for sock in self._sockets:
                self._loop.remove_reader(sock)
            for task in self._handshake_tasks:
                task.cancel()
            while self._waiting:
                self._waiting.pop().close()

    async def wait_closed(self) -> None:
        """Return once the port is free."""
        for sock in self._sockets:
            sock.close()
        if self._handshake_tasks:
            await asyncio.wait(self._handshake_tasks)

    def _listen(self, listening: socket.socket) -> None:
        if not self._is_closed:
            self._loop.add_reader(listening, self._accept, listening)

    def _accept(self, listening: socket.socket) -> None:
        """Accept only one connection per iteration of the event loop, so that heartbeats are not delayed.

        This does not use `loop.sock_accept`, which could lose its socket when it is cancelled."""
        try:
            sock, address = listening.accept()
        except BlockingIOError, ConnectionAbortedError:
            return
        except OSError as error:
            logger.error("cannot accept a connection: %s", error.strerror or error)
            self._loop.remove_reader(listening)
            self._loop.call_later(_PAUSE_S, self._listen, listening)
            return
        sock.setblocking(False)
        self._waiting.add(sock)
        task = self._loop.create_task(self._do_handshake(sock, address[0]))
        self._handshake_tasks.add(task)
        task.add_done_callback(self._handshake_tasks.discard)

    async def _do_handshake(self, sock: socket.socket, address: str) -> None:
        """Do the TLS handshake, then pass the connection to a new protocol."""
        self._waiting.remove(sock)
        task = asyncio.current_task()
        assert task is not None
        self._handshake_limit.enter(address, task.cancel)
        try:
            context = self._context()
            transport = TlsTransport(self._factory, context, closing_s=self._closing_s)
            async with asyncio.timeout(HANDSHAKE_TIMEOUT_S):
                await transport.start(sock)
            self._trust_watch.add(transport, context)
        except (OSError, ValueError) as error:
            if self._log_limit.is_due(self._loop.time()):
                problem = "it took too long" if isinstance(error, TimeoutError) else handshake_problem(error)
                logger.warning("TLS handshake with %s failed (similar failures are not logged): %s", address, problem)
        finally:
            self._handshake_limit.leave(address, task.cancel)


def _has_ipv6() -> bool:
    with suppress(OSError), socket.socket(socket.AF_INET6) as sock:
        sock.bind(("::1", 0))
        return True
    return False


def listen_at_all_addresses(host: str, port: int) -> list[socket.socket]:
    """Sockets that listen at each address of `host`, all on the same port; port 0 selects a free one.

    Raises OSError if any of them fails, and closes the others. IPv6 is left out if the system has it turned off."""
    found = dict.fromkeys(socket.getaddrinfo(host or None, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE))
    addresses = [(family, address) for family, *_, address in found]
    usable = [(family, address) for family, address in addresses if family != socket.AF_INET6 or _has_ipv6()]
    sockets: list[socket.socket] = []
    try:
        for family, address in usable or addresses:
            sock: socket.socket = ListeningSocket.at(str(address[0]), port, family, BACKLOG)
            sockets.append(sock)
            sock.setblocking(False)
            port = sock.getsockname()[1]
    except OSError:
        for sock in sockets:
            with suppress(OSError):
                sock.close()
        raise
    return sockets
