"""The port of the dashboard. It listens from the start, but the web server is loaded only on the first connection.

Most processes never get such a connection, and so save the time and memory that the web server takes.
"""

import asyncio
import errno
import logging
import socket
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from tfraft.adapters.network.wire.names import host_of
from tfraft.clusters.local.ports import LAST_PORT
from tfraft.errors import AddressUnavailable, SettingError
from tfraft.server.config.addresses import port_of
from tfraft.support.system.connections import ListeningSocket
from tfraft.support.system.sockets import is_port_taken
from tfraft.support.system.threads import in_thread

if TYPE_CHECKING:
    from ssl import SSLContext

    from starlette.types import ASGIApp

    from tfraft.tools.dashboard.http_server import HttpServer

logger = logging.getLogger(__name__)

BACKLOG: Final = 128


class HttpListener:
    """Listens on a socket. `make_app` is called in a thread on the first connection. Uses TLS if `tls` is given.

    If `insecure`, other accounts of this machine count as ours."""

    def __init__(
        self,
        listening: socket.socket,
        make_app: "Callable[[], ASGIApp]",
        tls: "Callable[[], SSLContext] | None" = None,
        *,
        insecure: bool = False,
    ) -> None:
        self._socket = listening
        self._address = listening.getsockname()[:2]
        self._make_app = make_app
        self._tls = tls
        self._insecure = insecure
        self._loop = asyncio.get_running_loop()
        self._serving: asyncio.Task[None] | None = None
        self._stop_server: Callable[[], None] = lambda: None
        self._is_closed = False
        try:
            self._loop.add_reader(listening.fileno(), self._on_first_connection)
        except NotImplementedError:  # The default loop of Windows cannot wait for a connection without accepting it.
            self._serving = self._loop.create_task(self._serve(), name="dashboard")

    @property
    def url(self) -> str:
        """The URL of the page."""
        host, port = self._address
        scheme = "https" if self._tls else "http"
        if ":" in host:  # IPv6.
            host = f"[{host}]"
        return f"{scheme}://{host}:{port}"

    async def close(self) -> None:
        """Stop the web server and free the port."""
        self._is_closed = True
        if self._serving is None:
            self._loop.remove_reader(self._socket.fileno())
        else:
            self._stop_server()
            await asyncio.wait([self._serving])
        self._socket.close()

    def _on_first_connection(self) -> None:
        self._loop.remove_reader(self._socket.fileno())
        self._serving = self._loop.create_task(self._serve(), name="dashboard")

    async def _serve(self) -> None:
        try:
            # In a thread, because loading takes longer than some election timeouts, and nodes may run in this process.
            server = await in_thread(self._create_server)
            self._stop_server = server.end
            if not self._is_closed:
                await server.serve_at(self._socket)
        except Exception:
            logger.exception("the dashboard has failed")

    def _create_server(self) -> "HttpServer":
        from tfraft.tools.dashboard.http_server import HttpServer

        return HttpServer(self._make_app(), self._tls, insecure=self._insecure)


def listen(address: str, *, or_next: bool = False) -> socket.socket:
    """Listen at `address`, or with `or_next` on the first free port from there on.

    Raises SettingError if that is impossible."""
    host = host_of(address)
    first = port_of(address)
    last = LAST_PORT if or_next else first
    for port in range(first, last + 1):
        try:
            family = socket.AF_INET6 if ":" in host else socket.AF_INET
            return ListeningSocket.at(host, port, family, BACKLOG)
        except OSError as error:
            if not is_port_taken(error):
                kind = SettingError if error.errno in (errno.EACCES, errno.EPERM) else AddressUnavailable
                raise kind(f"the dashboard cannot listen at {address}: {error.strerror}") from None
    raise AddressUnavailable(f"port {first}, requested for the dashboard, is in use")
