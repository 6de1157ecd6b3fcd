"""Lets time stand still for all Python in the tab's worker, while the reader of a lesson reads.

Slow motion only concerns the nodes. Here the clocks of the whole interpreter stop, and its timers wait, so clients do
not time out, and the trace has no gap. Requests of the page are still answered, unless they need a timer.

Import this module before tf-raft, whose default arguments refer to the clock.
"""

import asyncio
import time
from collections.abc import Callable
from contextvars import Context


class StoppableTime:
    """Replaces the clocks in `time`, and the timers of `loop`."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._real_clock = time.monotonic
        self._real_call_later = loop.call_later
        self._stopped_at: float | None = None
        self._lost_s = 0.0
        """The duration of all stops that have ended."""
        self._held: list[Callable[[], None]] = []
        epoch = time.time() - time.monotonic()
        time.monotonic = self._now
        time.time = lambda: epoch + self._now()
        loop.call_later = self._call_later  # type: ignore[method-assign, assignment]

    def set_running(self, is_running: bool) -> None:
        """Stop time, or let it continue from where it stopped."""
        if not is_running:
            self._stopped_at = self._now()
        elif self._stopped_at is not None:
            self._lost_s = self._real_clock() - self._stopped_at
            self._stopped_at = None
            held = self._held
            self._held = []
            for wait in held:
                wait()

    @property
    def is_stopped(self) -> bool:
        """Whether time stands still."""
        return self._stopped_at is not None

    def _now(self) -> float:
        return self._real_clock() - self._lost_s if self._stopped_at is None else self._stopped_at

    def _call_later(
        self, delay_s: float, callback: Callable[..., object], *args: object, context: Context | None = None
    ) -> asyncio.Handle:
        if delay_s <= 0:  # Pyodide implements `call_soon` like this.
            return self._real_call_later(delay_s, callback, *args, context=context)
        due = self._now() + delay_s
        handle = asyncio.Handle(callback, args, self._loop, context)

        def wait() -> None:
            self._real_call_later(max(due - self._now(), 0), fire, self._lost_s, context=context)

        def fire(lost_before_s: float) -> None:
            if handle.cancelled():
                return
            if self._stopped_at is not None:
                self._held.append(wait)
            elif self._lost_s != lost_before_s:
                wait()
            else:
                callback(*args)

        wait()
        return handle


def install() -> StoppableTime:
    """Make time stoppable on the current event loop."""
    return StoppableTime(asyncio.get_event_loop())
