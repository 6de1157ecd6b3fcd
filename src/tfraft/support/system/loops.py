"""The event loop for the commands of `tf-raft`."""

import asyncio
import signal
import socket
import sys
import threading
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any, Final

from tfraft.support.system.connections import UnlimitedSelector


class WindowsLoop(asyncio.SelectorEventLoop):
    """The event loop for Windows, based on `select`.

    The default loop of Windows stops listening after a client's early reset (python/cpython#93821), and has no
    `add_reader`. Ctrl-C does not interrupt `select`, so this loop makes signals write to a socket."""

    def __init__(self) -> None:
        super().__init__(UnlimitedSelector())
        self._wakeup_sockets: tuple[socket.socket, ...] = ()
        if threading.current_thread() is threading.main_thread():
            self._wake_up_on_signals()

    def close(self) -> None:
        """Close the loop and its sockets."""
        super().close()
        if self._wakeup_sockets:
            signal.set_wakeup_fd(-1)
        for sock in self._wakeup_sockets:
            sock.close()
        self._wakeup_sockets = ()

    def _wake_up_on_signals(self) -> None:
        receiver, sender = socket.socketpair()
        receiver.setblocking(False)
        sender.setblocking(False)
        self._wakeup_sockets = (receiver, sender)
        self.add_reader(receiver, _discard_input, receiver)
        signal.set_wakeup_fd(sender.fileno(), warn_on_full_buffer=False)


def _discard_input(sock: socket.socket) -> None:
    with suppress(BlockingIOError):
        sock.recv(4096)


LOOP_FACTORY: Final[Callable[[], asyncio.AbstractEventLoop] | None] = WindowsLoop if sys.platform == "win32" else None


def run[T](work: Coroutine[Any, Any, T]) -> T:
    """Like `asyncio.run`, with a loop that can serve ports on every system."""
    with asyncio.Runner(loop_factory=LOOP_FACTORY) as runner:
        return runner.run(work)


def log_exception(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """Log errors as usual, except a harmless one of gRPC.

    If a process uses gRPC in several event loops, each event wakes all loops, and all but one get a BlockingIOError."""
    is_blocking = isinstance(context.get("exception"), BlockingIOError)
    is_idle_wakeup = is_blocking and "PollerCompletionQueue" in context["message"]
    if not is_idle_wakeup:
        loop.default_exception_handler(context)
