"""Signals for an event loop. Windows has only Ctrl-C and Ctrl-Break, and its loops have no signal handlers."""

import asyncio
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Final

if sys.platform == "win32":
    ENDING_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGBREAK)
    STOP_SIGNALS: Final = ENDING_SIGNALS
else:
    ENDING_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    """The signals that end a command."""
    STOP_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM)
    """The signals that stop a server."""


def add_signal_handler(number: signal.Signals, handler: Callable[[], object]) -> None:
    """Let the running loop call `handler` for each such signal."""
    loop = asyncio.get_running_loop()
    if sys.platform == "win32":

        def on_signal(number: int, frame: object) -> None:
            if not loop.is_closed():
                loop.call_soon_threadsafe(handler)

        signal.signal(number, on_signal)
    else:
        loop.add_signal_handler(number, handler)


def remove_signal_handler(number: signal.Signals) -> None:
    """Undo `add_signal_handler`."""
    if sys.platform == "win32":
        signal.signal(number, signal.default_int_handler if number is signal.SIGINT else signal.SIG_DFL)
    else:
        asyncio.get_running_loop().remove_signal_handler(number)


def add_handler_if_available(name: str, handler: Callable[[], object]) -> None:
    """Like `add_signal_handler`, for a signal that only some systems have, such as `SIGUSR1`."""
    if hasattr(signal, name):
        add_signal_handler(signal.Signals[name], handler)


@contextmanager
def sample_frames(interval_s: float, on_sample: Callable[[FrameType | None], None]) -> Iterator[None]:
    """During the block, pass the main thread's frame to `on_sample` at intervals of CPU time, except on Windows."""
    if sys.platform == "win32":
        yield
    else:
        signal.signal(signal.SIGVTALRM, lambda number, frame: on_sample(frame))
        signal.siginterrupt(signal.SIGVTALRM, False)
        signal.setitimer(signal.ITIMER_VIRTUAL, interval_s, interval_s)
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)


def set_alarm(delay_s: float, handler: Callable[[], object]) -> None:
    """Call `handler` after the delay, even if the event loop is blocked. That does not keep the process alive."""
    if sys.platform == "win32":
        timer = threading.Timer(delay_s, handler)
        timer.daemon = True
        timer.start()
    else:
        signal.signal(signal.SIGALRM, lambda number, frame: handler())
        signal.setitimer(signal.ITIMER_REAL, delay_s)
