"""How many connections a process can have, and how it opens and accepts them."""

import asyncio
import errno
import os
import select
import selectors
import socket
import sys
from collections.abc import Iterable
from typing import Any, Final

if sys.platform == "win32":
    from tfraft.support.system import windows_sockets

SELECT_LIMIT: Final = 512
"""Python's `select` on Windows raises ValueError for more sockets."""
REFUSES_SLOWLY: Final = sys.platform == "win32"
"""Windows repeats a refused attempt to connect, and reports the refusal only after two seconds."""
_POLL_INTERVAL_S: Final = 0.005
_FIRST_WINSOCK_ERROR: Final = 10_000
"""The socket errors of Windows have numbers from this one on."""
_LOST_BEFORE_ACCEPT: Final = (
    "ECONNRESET",
    "ETIMEDOUT",
    "EPROTO",
    "ENOPROTOOPT",
    "EOPNOTSUPP",
    "ENETDOWN",
    "ENETUNREACH",
    "ENONET",
    "EHOSTDOWN",
    "EHOSTUNREACH",
)
"""Errors of `accept` that concern only one connection. Windows reports the first; accept(2) of Linux lists the rest."""
_ERRORS_OF_ONE_CONNECTION: Final = {getattr(errno, name) for name in _LOST_BEFORE_ACCEPT if hasattr(errno, name)}


def reason_of(error: OSError) -> str:
    """Why a socket cannot listen, without the address that Python may have added."""
    if error.errno == errno.EADDRINUSE:  # Windows: "Only one usage of each socket address … is normally permitted".
        return "Address already in use"
    if error.errno is not None and 0 < error.errno < _FIRST_WINSOCK_ERROR:
        return os.strerror(error.errno)
    return error.strerror or str(error)


def descriptor_limit() -> int | None:
    """The number of files and sockets that a node may use; None if there is no limit."""
    if sys.platform == "win32":
        return SELECT_LIMIT
    limit = os.sysconf("SC_OPEN_MAX")
    return None if limit < 0 else limit


def connect_only_once(sock: socket.socket) -> None:
    """Let `sock` report a refusal at once on a system that `REFUSES_SLOWLY`. A lost packet then ends the attempt."""
    if sys.platform == "win32":
        windows_sockets.connect_only_once(sock)


class ListeningSocket(socket.socket):
    """A socket that reports each connection that has failed before `accept` in the same way on all systems.

    Servers, also those of asyncio, ignore a `ConnectionAbortedError`. They log other errors, and may pause."""

    @classmethod
    def at(cls, host: str, port: int, family: int, backlog: int) -> ListeningSocket:
        """Listen at this address. Raises OSError if that is impossible."""
        sock = socket.create_server((host, port), family=family, backlog=backlog)
        # asyncio sets TCP_NODELAY only for connections whose protocol is named.
        return cls(family, socket.SOCK_STREAM, socket.IPPROTO_TCP, sock.detach())

    def accept(self) -> tuple[socket.socket, Any]:
        """The next connection and its address. Raises `ConnectionAbortedError` if that connection has failed."""
        try:
            return super().accept()
        except OSError as error:
            if error.errno in _ERRORS_OF_ONE_CONNECTION:
                raise ConnectionAbortedError(errno.ECONNABORTED, error.strerror) from error
            raise


class UnlimitedSelector(selectors.SelectSelector):
    """A selector for Windows that becomes slower beyond `SELECT_LIMIT` sockets, instead of ending its event loop.

    The ports of one node refuse clients before that. But a loop may run several nodes, and CONFIG SET can raise the
    limit for clients."""

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        """The sockets that are ready. If there are many, it may return none before the timeout."""
        if len(self.get_map()) <= SELECT_LIMIT:
            return super().select(timeout)
        keys = list(self.get_map().values())
        ready = []
        for start in range(0, len(keys), SELECT_LIMIT):
            ready += _ready_among(keys[start : start + SELECT_LIMIT], 0)
        if ready:
            return ready
        wait_s = _POLL_INTERVAL_S if timeout is None else min(max(timeout, 0), _POLL_INTERVAL_S)
        return _ready_among(keys[:SELECT_LIMIT], wait_s)


def _ready_among(keys: list[selectors.SelectorKey], timeout_s: float) -> list[tuple[selectors.SelectorKey, int]]:
    readers = [key.fd for key in keys if key.events & selectors.EVENT_READ]
    writers = [key.fd for key in keys if key.events & selectors.EVENT_WRITE]
    # Windows reports a failed attempt to connect in the third list.
    readable, writable, failed = map(set, select.select(readers, writers, writers, timeout_s))
    ready = []
    for key in keys:
        events = 0
        if key.fd in readable:
            events |= selectors.EVENT_READ
        if key.fd in writable or key.fd in failed:
            events |= selectors.EVENT_WRITE
        if events:
            ready.append((key, events))
    return ready


def write_parts(transport: asyncio.WriteTransport, parts: Iterable[bytes | bytearray | memoryview]) -> None:
    """Like `transport.writelines`. Without `sendmsg`, as on Windows, that loses data if the socket is full."""
    if hasattr(socket.socket, "sendmsg"):
        transport.writelines(parts)
    else:
        for part in parts:
            transport.write(part)
