"""The HTTP server: uvicorn in the event loop of the cluster, without its signal handlers."""

import asyncio
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from ssl import SSLContext
from typing import Any, Final, cast

import h11
import uvicorn
from starlette.types import ASGIApp
from uvicorn.protocols.http.h11_impl import H11Protocol

from tfraft.adapters.network.access.handshake_limit import (
    IDENTIFICATION_TIMEOUT_S,
    HandshakeLimit,
    HandshakeTimeout,
    within_file_limit,
)
from tfraft.adapters.network.access.tls_listener import TlsListener
from tfraft.adapters.network.wrong_port import NOT_FOR_REDIS
from tfraft.dashboard.guard import HAS_CERTIFICATE

SHUTDOWN_TIMEOUT_S: Final = 1
"""Maximum time for active requests when the server ends."""
MAX_REQUESTS: Final = 256
"""Maximum number of simultaneous requests; further ones get an error. Half as many connections may wait for one."""


class HttpConnection(H11Protocol):
    """A connection with a timeout for idle clients, which uvicorn lacks.

    It is closed if no complete request header arrives within 10 s, for the first and for later requests."""

    def __init__(self, limit: HandshakeLimit, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._limit = limit
        self._timeout: HandshakeTimeout | None = None

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        """Note whether the client has a certificate, and start the timeout for the first request."""
        super().connection_made(transport)
        # A new dict, because all connections are given the same one.
        self.app_state = {HAS_CERTIFICATE: bool(transport.get_extra_info("peercert"))}
        self._timeout = HandshakeTimeout(self._limit, transport, IDENTIFICATION_TIMEOUT_S)

    def data_received(self, data: bytes) -> None:
        """Send an error to Redis clients, which would wait forever at the wrong port."""
        if data.startswith(b"*") and self.conn.their_state is h11.IDLE:
            self.transport.write(NOT_FOR_REDIS)
            self.transport.close()
        else:
            super().data_received(data)

    def connection_lost(self, exc: Exception | None) -> None:
        """Stop the timeout."""
        self._stop_timeout()
        super().connection_lost(exc)

    def handle_events(self) -> None:
        """Stop the timeout when a request header is complete, but not for the body of a request that was refused."""
        super().handle_events()
        if self.conn.our_state in (h11.SEND_RESPONSE, h11.SEND_BODY):
            self._stop_timeout()

    def on_response_complete(self) -> None:
        """Start the timeout for the next request, which may have arrived already."""
        self._stop_timeout()
        self._timeout = HandshakeTimeout(self._limit, self.transport, IDENTIFICATION_TIMEOUT_S)
        super().on_response_complete()

    def _stop_timeout(self) -> None:
        if self._timeout is not None:
            self._timeout.end()


class HttpServer(uvicorn.Server):
    """Serves `app` until `end` is called; uses TLS if `tls` is given."""

    def __init__(self, app: ASGIApp, tls: SSLContext | None = None) -> None:
        max_requests = within_file_limit(MAX_REQUESTS, 16)
        config = uvicorn.Config(
            app,
            ws="none",
            lifespan="off",
            log_config=None,
            log_level="error",  # Its warnings are about invalid requests, and clients could fill the log with them.
            access_log=False,
            proxy_headers=False,
            server_header=False,
            limit_concurrency=max_requests,
            timeout_graceful_shutdown=SHUTDOWN_TIMEOUT_S,
        )
        config.load()
        self._connection = partial(HttpConnection, HandshakeLimit(max_requests // 2))
        config.http_protocol_class = cast(type[asyncio.Protocol], self._connection)
        super().__init__(config)
        self._tls = tls

    async def serve_at(self, listening: socket.socket) -> None:
        """Serve the connections of this socket until `end` is called."""
        if (tls := self._tls) is None:
            await self.serve([listening])
            return
        # uvicorn does not limit TLS handshakes, so silent connections could use up the files of the process.
        listening.setblocking(False)
        listener = TlsListener([listening], partial(self._connection, self.config, self.server_state, {}), lambda: tls)
        try:
            await self.serve([])
        finally:
            listener.close()
            await listener.wait_closed()

    def end(self) -> None:
        """Accept no more requests, and end soon."""
        self.should_exit = True

    @contextmanager
    def capture_signals(self) -> Iterator[None]:
        """Signals are handled by the cluster, which also ends this server."""
        yield
