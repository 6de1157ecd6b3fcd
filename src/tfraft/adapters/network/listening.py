"""Listens at a TCP port, with or without TLS."""

import asyncio
import errno
import socket
from collections.abc import Callable
from typing import Protocol

from tfraft.adapters.network.access.guard import NO_GUARD, Guard
from tfraft.adapters.network.access.tls_listener import (
    BACKLOG,
    TlsListener,
    listen_at_all_addresses,
)
from tfraft.adapters.network.access.tls_transport import SHUTDOWN_TIMEOUT_S
from tfraft.errors import AddressUnavailable, SettingError
from tfraft.support.system.connections import reason_of


class Listener(Protocol):
    """The common interface of asyncio's server and `TlsListener`."""

    def close(self) -> None:
        """Accept no further connections."""

    async def wait_closed(self) -> None:
        """Return once the port is free."""


class _Servers:
    """One of asyncio's servers for each socket.

    We create the sockets ourselves. If uvloop were given a host, it would start the threads of libuv, and each forked
    child would crash when it exits."""

    def __init__(self) -> None:
        self._servers: list[asyncio.Server] = []

    @classmethod
    async def on(cls, sockets: list[socket.socket], factory: Callable[[], asyncio.BaseProtocol]) -> _Servers:
        servers = cls()
        try:
            for sock in sockets:
                with sock.dup() as duplicate:
                    duplicate.setblocking(False)  # With a default timeout, `dup` changes the mode of both.
                    server = await asyncio.get_running_loop().create_server(factory, sock=sock, start_serving=False)
                    servers._servers.append(server)  # First, so that it is closed if its start is cancelled.
                    await server.start_serving()
                    # With the argument `backlog`, asyncio would also accept that many at once, and run out of files.
                    duplicate.listen(BACKLOG)
        except BaseException:
            servers.close()
            for sock in sockets[len(servers._servers) :]:
                sock.close()
            raise
        return servers

    def close(self) -> None:
        for server in self._servers:
            server.close()

    async def wait_closed(self) -> None:
        for server in self._servers:
            await server.wait_closed()


async def listen(
    factory: Callable[[], asyncio.BaseProtocol],
    host: str,
    port: int,
    guard: Guard = NO_GUARD,
    closing_s: float = SHUTDOWN_TIMEOUT_S,
) -> tuple[Listener, int]:
    """A listener at `host` and `port`, and its actual port; port 0 selects a free one. Uses TLS if `guard` does;
    a connection that is closed then has `closing_s` seconds to send its remaining output.

    Raises `SettingError` if it cannot listen there: `AddressUnavailable` if that may change later."""
    try:
        sockets = listen_at_all_addresses(host, port)
        actual_port = sockets[0].getsockname()[1]
        if guard.tls is not None:
            return TlsListener(sockets, factory, guard.tls_context, closing_s), actual_port
        return await _Servers.on(sockets, factory), actual_port
    except OSError as error:
        # A port below 1024 stays forbidden, but an address may become available with the network, and its name with the
        # DNS.
        kind = SettingError if error.errno in (errno.EACCES, errno.EPERM) else AddressUnavailable
        raise kind(f"cannot listen on {host}:{port}: {reason_of(error)}") from None
