"""Handles the clients of a server that has users until they have logged in.

The gate passes requests to the `Connection` one at a time, because the size limits for a request depend on whether the
previous request has logged in: before the login, requests must be small. After the login, the `Connection` takes over
the transport.
"""

import asyncio
from typing import Final, cast

from tfraft.adapters.network.access.handshake_limit import HandshakeLimit, HandshakeTimeout
from tfraft.resp.authentication import Authentication
from tfraft.resp.connection import Connection
from tfraft.resp.protocol.framing import ForeignProtocol, ProtocolError, UnauthenticatedReader
from tfraft.resp.state import ClientState, ServerState
from tfraft.store import replies

LOGIN_S: Final = 60.0
"""Time limit for the login; a person may be typing the password."""
MAX_REQUESTS: Final = 100
"""A client that has sent this many requests without logging in is disconnected. Each gets a reply, and the replies to a
client that does not read them would fill the memory."""


class LoginGate(asyncio.Protocol):
    """The asyncio protocol of a transport until the client of `connection` has logged in.

    `limit` limits the number of clients that have not logged in."""

    def __init__(self, server: ServerState, limit: HandshakeLimit, connection: Connection) -> None:
        self._limit = limit
        self._connection = connection
        self._reader = UnauthenticatedReader(server.limits)
        self._request_count = 0
        self._transport: asyncio.Transport | None = None
        self._timeout: HandshakeTimeout | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Pass the transport to the connection, which may refuse the client."""
        self._transport = cast(asyncio.Transport, transport)
        self._timeout = HandshakeTimeout(self._limit, self._transport, LOGIN_S)
        self._connection.connection_made(transport)
        if self._client is not None:
            self._authentication(self._client).on_checked = self._pass_requests

    def connection_lost(self, exc: Exception | None) -> None:
        """Pass the event to the connection."""
        self._transport = None
        self._cancel_timeout()
        self._connection.connection_lost(exc)

    def data_received(self, data: bytes) -> None:
        """Pass complete requests to the connection, as far as they are allowed."""
        self._reader.add(data)
        self._pass_requests()

    def eof_received(self) -> bool:
        """The client sends nothing more, but still gets its pending replies."""
        return self._connection.eof_received()

    def pause_writing(self) -> None:
        """Pass the event to the connection, which decides whether to read from the client."""
        self._connection.pause_writing()

    def resume_writing(self) -> None:
        """Like `pause_writing`."""
        self._connection.resume_writing()

    @property
    def _client(self) -> ClientState | None:
        return self._connection.client

    @staticmethod
    def _authentication(client: ClientState) -> Authentication:
        assert client.authentication is not None, "a login gate needs users"
        return client.authentication

    def _pass_requests(self) -> None:
        """Pass on requests until the client has logged in, or a password has to be checked first."""
        transport = self._transport
        client = self._client
        while transport is not None and client is not None and not client.is_closing:
            if self._authentication(client).user is not None:
                self._hand_over(transport)
                return
            if client.unprocessed:
                transport.pause_reading()
                return
            transport.resume_reading()
            if self._request_count >= MAX_REQUESTS:
                client.abort()
                return
            try:
                args = self._reader.next()
            except ForeignProtocol:
                client.server.log_foreign_protocol(client.identity.address)
                client.abort()
                return
            except ProtocolError as error:
                client.slot().fill(replies.error(b"ERR " + str(error).encode()))
                client.close()
                return
            if args is None:
                return
            header = b"*%d\r\n" % len(args)
            body = b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in args)
            self._connection.data_received(header + body)
            self._request_count += 1

    def _hand_over(self, transport: asyncio.Transport) -> None:
        """Make the connection the protocol of the transport."""
        self._cancel_timeout()
        self._transport = None  # Otherwise a later login would pass on the reader's remaining data again.
        transport.set_protocol(self._connection)
        transport.resume_reading()
        if rest := self._reader.rest():
            self._connection.data_received(rest)

    def _cancel_timeout(self) -> None:
        if self._timeout is not None:
            self._timeout.end()
