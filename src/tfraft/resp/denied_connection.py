"""The connection of a Redis client that may not use this port at all.

Each request gets the reason as its reply. If we sent it once and closed the connection, many clients would report only
the closing: they ignore errors of their first commands, such as CLIENT SETINFO.
"""

import asyncio
from typing import cast

from tfraft.adapters.network.access.handshake_limit import HandshakeLimit, HandshakeTimeout
from tfraft.resp.limits import RespLimits
from tfraft.resp.login_gate import LOGIN_S, MAX_REQUESTS
from tfraft.resp.protocol.framing import ForeignProtocol, ProtocolError, UnauthenticatedReader
from tfraft.store import replies


class DeniedConnection(asyncio.Protocol):
    """Answers all requests with `reason`. It has the limits of a client that has not logged in."""

    def __init__(
        self, transport: asyncio.BaseTransport, reason: str, limits: RespLimits, slots: HandshakeLimit
    ) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._error = replies.error(f"DENIED {reason}".encode())
        self._reader = UnauthenticatedReader(limits)
        self._request_count = 0
        self._timeout = HandshakeTimeout(slots, self._transport, LOGIN_S)

    def data_received(self, data: bytes) -> None:
        """Refuse each complete request."""
        self._reader.add(data)
        try:
            while self._request_count < MAX_REQUESTS:
                if self._reader.next() is None:
                    return
                self._request_count += 1
                self._transport.write(self._error)
        except ProtocolError:
            self._transport.write(self._error)
        except ForeignProtocol:
            pass
        self._transport.close()

    def connection_lost(self, exc: Exception | None) -> None:
        """Free the slot."""
        self._timeout.end()
