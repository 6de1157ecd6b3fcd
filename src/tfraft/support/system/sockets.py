"""Ports, and options of sockets."""

import errno
import math
import os
import socket
import sys
from contextlib import suppress
from functools import cache
from typing import Final

from tfraft.support.system.platforms import IS_WINDOWS

_WSAEACCES: Final = 10013


@cache
def has_abstract_sockets() -> bool:
    """Whether Unix sockets can have names that are not files, as on Linux."""
    try:
        with socket.socket(socket.AF_UNIX) as probe:
            probe.bind(f"\0tf-raft probe {os.urandom(8).hex()}")
    except OSError, AttributeError:
        return False
    return True


def is_port_taken(error: OSError) -> bool:
    """Whether `bind` has failed because of this port, so that another may work.

    On Windows, Hyper-V, WSL and Docker reserve ranges of ports, and `bind` then fails with WSAEACCES."""
    return error.errno == errno.EADDRINUSE or getattr(error, "winerror", None) == _WSAEACCES


def hold_port(host: str, port: int = 0) -> tuple[socket.socket, int]:
    """A socket that keeps the system from giving a TCP port to others, and that port; 0 selects a free one.

    The socket is bound but never listens, so a server can still listen there. macOS and Windows do not allow that. On
    those systems the returned socket is already closed, and the port is only known to be free. Raises OSError if it is
    in use."""
    holder = bound_socket(host, port)
    port = holder.getsockname()[1]
    try:
        bound_socket(host, port).close()  # Tests whether a server could bind the port.
    except OSError:
        holder.close()
    return holder, port


def bound_socket(host: str, port: int, family: int = socket.AF_INET) -> socket.socket:
    """A TCP socket that is bound to this port. Raises OSError if it is in use."""
    sock = socket.socket(family)
    try:
        # On Windows, this option would let us take a port that is in use.
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, not IS_WINDOWS)
        sock.bind((host, port))
    except OSError:
        sock.close()
        raise
    return sock


def user_of(port: int) -> str:
    """The process that listens on this TCP port, as `pid 4242 (python)`; empty if we cannot find out."""
    import psutil

    with suppress(psutil.Error, OSError):
        try:
            connections = [(connection.pid, connection) for connection in psutil.net_connections("tcp")]
        except psutil.AccessDenied:  # On macOS, only root may list them all.
            connections = []
            for process in psutil.process_iter(["net_connections"], ad_value=()):
                connections += [(process.pid, connection) for connection in process.info["net_connections"]]
        for pid, connection in connections:
            address = connection.laddr
            if pid and connection.status == psutil.CONN_LISTEN and address and address[1] == port:
                return f"pid {pid} ({psutil.Process(pid).name()})"
    return ""


def limit_unacknowledged_time(sock: socket.socket, unacknowledged_ms: int) -> None:
    """Set TCP_USER_TIMEOUT, the time after which a connection with unacknowledged data is closed.

    The timeout is turned off while the other machine answers, but its process does not read."""
    if sys.platform == "linux" and hasattr(socket, "TCP_USER_TIMEOUT"):
        with suppress(OSError):
            # The first five fields of Linux's `struct tcp_info` have one byte each.
            _, _, retransmissions, open_probes, backoff = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 5)
            is_window_full = backoff and not retransmissions and open_probes <= 2
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 0 if is_window_full else unacknowledged_ms)


def unacknowledged_bytes(sock: socket.socket) -> int:
    """The bytes that the system has yet to deliver on this connection; 0 if it does not say."""
    if sys.platform == "linux":
        import fcntl
        import termios

        with suppress(OSError, ValueError):  # The socket has just been closed.
            return int.from_bytes(fcntl.ioctl(sock.fileno(), termios.TIOCOUTQ, bytes(4)), sys.byteorder)
    return 0


def set_keepalive(sock: socket.socket, idle_s: int, interval_s: int, probes: int, unacknowledged_ms: int) -> None:
    """Enable TCP keepalive with as many of these settings as the system has. Only Linux has `unacknowledged_ms`."""
    # macOS refuses all options once the other side has reset the connection, which the next read then reports.
    with suppress(OSError):
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in (
            ("TCP_KEEPIDLE", idle_s),
            ("TCP_KEEPALIVE", idle_s),  # Its name on macOS.
            ("TCP_KEEPINTVL", interval_s),
            ("TCP_KEEPCNT", probes),
            ("TCP_USER_TIMEOUT", unacknowledged_ms),
        ):
            if hasattr(socket, name):
                sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)


def open_file_limit() -> float:
    """How many files and sockets this process may open. Windows has no such limit."""
    if sys.platform == "win32":
        return math.inf
    import resource

    allowed, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return math.inf if allowed == resource.RLIM_INFINITY else allowed
