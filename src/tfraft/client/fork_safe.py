"""Gives a blocking client a separate connection in each forked process.

A forked child (gunicorn --preload, Celery) has a copy of the client, but not its background thread.
The child shares the sockets and the epoll instance with its parent, so even closing them would disturb the parent. The
child therefore does not touch them, and connects again at its first call. It detects the fork by its process id, since
uWSGI does not run the hooks of `os.register_at_fork`.
"""

import os
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any, Final
from weakref import WeakSet

from tfraft.client.background import BackgroundLoop
from tfraft.client.sending.routing import ClusterClient
from tfraft.errors import ClientClosed
from tfraft.support.system.process_bound import ProcessBound

type Connection = tuple[ClusterClient, Callable[[], Coroutine[Any, Any, None]]]
"""A client, and a function that closes it with everything it uses."""
type Connect = Callable[[ClusterClient | None], Coroutine[Any, Any, Connection]]
"""Connects to the cluster. The argument is the client of the parent, if this process was forked."""


class ForkSafeConnection(ProcessBound):
    """A ClusterClient and its background loop. Connects on construction, and raises the same errors as `connect`."""

    def __init__(self, connect: Connect, *, use_uvloop: bool = True) -> None:
        self._use_uvloop = use_uvloop
        self._connect = connect
        self._parent: ClusterClient | None = None
        self._process_id = os.getpid()
        self._locks: dict[int, threading.RLock] = {}
        """A lock for each process id. A single lock would stay locked in the child if another thread held it during the
        fork. It is reentrant, because a signal handler may use the client."""
        self._is_closed = False
        self._current: tuple[ClusterClient, BackgroundLoop] | None = None
        self._close_client: Callable[[], Coroutine[Any, Any, None]]
        self.current()
        _CONNECTIONS.add(self)

    def current(self) -> tuple[ClusterClient, BackgroundLoop]:
        """The client and the event loop of this process; connects first if the process is new.

        In a new process, raises `ClientClosed` after `close`, and `Unavailable` if it cannot connect."""
        if self._process_id == os.getpid() and self._current is not None:
            return self._current
        with self._lock_and_detect_fork():
            if self._needs_connection():
                self._connect_in_this_process()
            if self._is_closed or self._current is None:
                raise ClientClosed("the client is closed")
            return self._current

    def close(self) -> None:
        """Close the connection of this process. Can be called twice."""
        with self._lock_and_detect_fork():
            if self._current is None:
                self._is_closed = True
                return
            _, background = self._current
            background.check_thread()
            self._is_closed = True
        background.close(self._close_client)

    def is_closed_here(self) -> bool:
        """Whether this process has no open connection."""
        return self._is_closed or self._current is None or self._process_id != os.getpid()

    def close_soon(self) -> None:
        """Like `close`, for a connection that nothing uses any more. Takes no lock, and does not wait."""
        self._is_closed = True
        if self._current is not None:
            _, background = self._current
            background.close_soon(self._close_client)

    def _needs_connection(self) -> bool:
        return self._current is None and not self._is_closed

    def _connect_in_this_process(self) -> None:
        background = BackgroundLoop(use_uvloop=self._use_uvloop)
        try:
            client, close_client = background.run(lambda: self._connect(self._parent))
        except BaseException:
            background.close()
            raise
        if self._needs_connection():
            self._close_client = close_client
            self._current = client, background
        else:  # Meanwhile, a signal handler has used or closed the client.
            background.close(close_client)

    @contextmanager
    def _lock_and_detect_fork(self) -> Iterator[None]:
        with self._locks.setdefault(os.getpid(), threading.RLock()):
            if self._process_id != os.getpid():
                self.after_fork()
            yield

    def after_fork(self) -> None:
        """In a forked child: stop using the parent's connection, without closing it."""
        if self._current is not None:
            _CONNECTIONS_OF_PARENTS.append((self._current, self._close_client))
            self._parent, _ = self._current
            self._current = None
        self._process_id = os.getpid()


_CONNECTIONS: Final[WeakSet[ForkSafeConnection]] = WeakSet()
_CONNECTIONS_OF_PARENTS: Final[list[object]] = []
"""References to the parent's objects: garbage collection would close them."""


def _after_fork() -> None:
    for connection in list(_CONNECTIONS):
        connection.after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
