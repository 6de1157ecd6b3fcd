"""Relays data between two connections in both directions. `tcp/embedded_grpc.py` uses this to reach its gRPC server."""

import asyncio
from collections.abc import Callable
from typing import cast


class RelayEnd(asyncio.Protocol):
    """One end of a relay. The connection may be open already, or be made later.

    Reading pauses while the other side cannot write. `on_lost` is called when the connection has ended. With TLS both
    directions of a connection end together."""

    def __init__(self, transport: asyncio.Transport | None = None, on_lost: Callable[[], None] = lambda: None) -> None:
        self._transport = transport
        self._on_lost = on_lost
        self._other: RelayEnd | None = None
        self._has_ended = False
        """Whether this side has sent its last byte."""
        self._pause_reasons: set[str] = set()

    def join(self, other: RelayEnd) -> None:
        """Connect the two ends."""
        self._other = other
        other._other = self

    def close(self) -> None:
        """Close this side after sending all its data."""
        if self._transport is not None and not self._transport.is_closing():
            self._transport.close()

    def set_paused(self, reason: str, is_paused: bool) -> None:
        """Add or remove a reason not to read from this side."""
        was_paused = bool(self._pause_reasons)
        if is_paused:
            self._pause_reasons.add(reason)
        else:
            self._pause_reasons.discard(reason)
        if self._transport is None or self._transport.is_closing():
            return
        if self._pause_reasons and not was_paused:
            self._transport.pause_reading()
        elif was_paused and not self._pause_reasons:
            self._transport.resume_reading()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        # A stopping server ends this side, although its client may still be sending.
        if self._other_transport is not None and not self._has_ended:
            self._other_transport.write(data)

    def eof_received(self) -> bool:
        """Pass the end of the input on. Returns whether asyncio should keep this connection open for writing."""
        if not self._has_ended:
            self._has_ended = True
            if self._other is not None and self._other._has_ended:
                self._other.close()
            elif self._other_transport is not None and self._other_transport.can_write_eof():
                self._other_transport.write_eof()
            elif self._other_transport is not None:
                self._other_transport.close()
        # The other direction may continue.
        may_continue = self._transport is None or self._transport.can_write_eof()
        return may_continue and (self._other is None or not self._other._has_ended)

    def pause_writing(self) -> None:
        if self._other is not None:
            self._other.set_paused("full", True)

    def resume_writing(self) -> None:
        if self._other is not None:
            self._other.set_paused("full", False)

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        if self._other is not None:
            self._other.close()
        self._on_lost()

    @property
    def _other_transport(self) -> asyncio.Transport | None:
        """The connection on the other side; None if it is closed."""
        other = None if self._other is None else self._other._transport
        return None if other is None or other.is_closing() else other
