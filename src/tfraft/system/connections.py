"""How many connections a process can have, and how it opens them."""

import errno
import os
import select
import selectors
import socket
import sys
from ipaddress import ip_address
from typing import Final

if sys.platform == "win32":
    from tfraft.system import windows_sockets

SELECT_LIMIT: Final = 512
"""Python's `select` on Windows raises ValueError for more sockets."""
_POLL_INTERVAL_S: Final = 0.005
_FIRST_WINSOCK_ERROR: Final = 10_000
"""The socket errors of Windows have numbers from this one on."""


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


def report_refusal_at_once(sock: socket.socket, ip: str) -> None:
    """Prepare `sock` for connecting to `ip`. Windows repeats a refused attempt, which takes two seconds.

    The retries are turned off only for loopback addresses: on a network, they make up for lost packets."""
    if sys.platform == "win32" and ip_address(ip).is_loopback:
        windows_sockets.connect_only_once(sock)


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
