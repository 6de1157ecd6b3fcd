"""Closes all connections with a client certificate when a certificate authority is no longer trusted.

That is the only way to revoke a certificate. Clients of the remaining authorities simply reconnect."""

import asyncio
import ssl
from collections.abc import Callable
from typing import Final

CHECK_INTERVAL_S: Final = 1.0


class TrustWatch:
    """Checks the watched connections periodically. `current_context` returns the context for new connections."""

    def __init__(self, current_context: Callable[[], ssl.SSLContext]) -> None:
        self._current_context = current_context
        self._transports: dict[ssl.SSLContext, list[asyncio.Transport]] = {}
        self._timer: asyncio.TimerHandle | None = None

    def add(self, transport: asyncio.Transport, context: ssl.SSLContext) -> None:
        """Watch a connection that was accepted with `context`."""
        if transport.get_extra_info("peercert"):
            self._transports.setdefault(context, []).append(transport)
            self._check_later()

    def stop(self) -> None:
        """End the checks."""
        self._transports.clear()
        if self._timer is not None:
            self._timer.cancel()

    def _check_later(self) -> None:
        if self._timer is None and self._transports:
            self._timer = asyncio.get_running_loop().call_later(CHECK_INTERVAL_S, self._check)

    def _check(self) -> None:
        self._timer = None
        current = self._current_context()
        kept: list[asyncio.Transport] = []
        for context, transports in self._transports.items():
            is_trusted = context is current or _authorities(context) <= _authorities(current)
            for transport in transports:
                if transport.is_closing():
                    continue
                if is_trusted:
                    kept.append(transport)
                else:
                    transport.abort()
        self._transports = {current: kept} if kept else {}
        self._check_later()


def _authorities(context: ssl.SSLContext) -> set[bytes]:
    return set(context.get_ca_certs(binary_form=True))
