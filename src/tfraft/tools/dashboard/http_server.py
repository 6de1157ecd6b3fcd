"""The HTTP server: uvicorn in the event loop of the cluster, without its signal handlers.

The process may be a user's web application that runs on uvicorn, too. So the loggers of uvicorn are left as they are.
"""

import asyncio
import logging
import socket
from collections.abc import Callable
from functools import partial
from ssl import SSLContext
from typing import Any, Final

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
from tfraft.support.system.local_accounts import comes_from_other_account
from tfraft.tools.dashboard.guard import HAS_CERTIFICATE, IS_OTHER_ACCOUNT
from tfraft.tools.dashboard.large_responses import ABORT

SHUTDOWN_TIMEOUT_S: Final = 1
"""Maximum time for active requests when the server ends."""
POLL_INTERVAL_S: Final = 0.1
MAX_REQUESTS: Final = 256
"""Maximum number of simultaneous requests. Further requests get an error. Half as many connections may be open without
having sent a request."""

logger = logging.getLogger(__name__)
logger.setLevel(logging.ERROR)  # The warnings of uvicorn are about invalid requests, and clients could fill the log.
# We break off some responses on purpose, such as the event stream of a user who was removed.
logger.addFilter(lambda record: record.msg != "ASGI callable returned without completing response.")


class HttpConnection(H11Protocol):
    """A connection with a timeout for idle clients, which uvicorn lacks.

    It is closed if no complete request header arrives within 10 s, for the first and for later requests."""

    def __init__(self, limit: HandshakeLimit, checks_account: bool, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.logger = logger
        self.access_log = False
        self._limit = limit
        self._checks_account = checks_account
        self._timeout: HandshakeTimeout | None = None

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        """Note the client's certificate or account, and start the timeout for the first request."""
        super().connection_made(transport)
        # A new dict, because all connections are given the same one.
        self.app_state = {
            HAS_CERTIFICATE: bool(transport.get_extra_info("peercert")),
            IS_OTHER_ACCOUNT: self._checks_account and comes_from_other_account(transport),
            ABORT: transport.abort,
        }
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


class ConfigWithoutLogging(uvicorn.Config):
    """A configuration of uvicorn that leaves the loggers of the process alone."""

    def configure_logging(self) -> None:
        """Do nothing. uvicorn would change the log levels and handlers of all its servers in this process."""


class HttpServer(uvicorn.Server):
    """Serves `app` until `end` is called; uses TLS if `tls` is given. If `insecure`, other accounts count as ours."""

    def __init__(self, app: ASGIApp, tls: Callable[[], SSLContext] | None = None, *, insecure: bool = False) -> None:
        max_requests = within_file_limit(MAX_REQUESTS, divisor=16)
        config = ConfigWithoutLogging(
            app,
            workers=1,  # Otherwise uvicorn reads WEB_CONCURRENCY, which is meant for another server.
            ws="none",
            lifespan="off",
            proxy_headers=False,
            server_header=False,
            limit_concurrency=max_requests,
        )
        config.load()
        checks_account = tls is None and not insecure
        self._connection = partial(HttpConnection, HandshakeLimit(max_requests // 2), checks_account)
        config.http_protocol_class = self._connection
        super().__init__(config)
        self._tls = tls

    async def serve_at(self, listening: socket.socket) -> None:
        """Serve the connections of this socket until `end` is called."""
        tls = self._tls
        if tls is None:
            await self._serve_quietly([listening])
            return
        # uvicorn does not limit TLS handshakes, so silent connections could use up the files of the process.
        listening.setblocking(False)
        listener = TlsListener([listening], partial(self._connection, self.config, self.server_state, {}), tls)
        try:
            await self._serve_quietly([])
        finally:
            listener.close()
            await listener.wait_closed()

    def end(self) -> None:
        """Accept no more requests, and end soon."""
        self.should_exit = True

    async def _serve_quietly(self, sockets: list[socket.socket]) -> None:
        """Like uvicorn's `serve`, but without installing signal handlers, or logging the start and the shutdown."""
        self.lifespan = self.config.lifespan_class(self.config)
        await self.startup(sockets)
        await self.main_loop()
        for server in self.servers:
            server.close()
        for connection in list(self.server_state.connections):
            connection.shutdown()
        try:
            async with asyncio.timeout(SHUTDOWN_TIMEOUT_S):
                await self._wait_until_idle()
        except TimeoutError:
            for task in self.server_state.tasks:
                task.cancel()

    async def _wait_until_idle(self) -> None:
        await asyncio.sleep(POLL_INTERVAL_S)  # A connection that was just accepted is not registered yet.
        while self.server_state.connections or self.server_state.tasks:  # noqa: ASYNC110 -- uvicorn has no event
            await asyncio.sleep(POLL_INTERVAL_S)
