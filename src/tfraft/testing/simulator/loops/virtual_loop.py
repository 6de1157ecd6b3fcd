"""Virtual time: an event loop that runs callbacks in order, and moves its clock directly to the next event.

It has the methods of asyncio's loop that the node uses: `time`, `call_soon`, `call_at` and `call_later`.
"""

from collections.abc import Callable
from heapq import heappop, heappush
from typing import Any, Final

from tfraft.testing.simulator.violation import Violation

MAX_EVENTS: Final = 600_000
"""Limit on events per world. Otherwise, two servers that answer each other endlessly would block the run."""

Callback = Callable[..., object]


class Timer:
    """A scheduled callback. After `cancel`, it has no effect."""

    __slots__ = ("_when", "args", "callback")

    def __init__(self, when: float, callback: Callback, args: tuple[Any, ...]) -> None:
        self._when = when
        self.callback: Callback | None = callback
        self.args = args

    def when(self) -> float:
        """The scheduled time on the clock of the loop that created the timer."""
        return self._when

    def cancel(self) -> None:
        """Prevent the callback from running."""
        self.callback = None


class VirtualLoop:
    """A heap of timers, and the current time in seconds, starting at 0.

    Timers for the same moment run in the order of their creation, so that runs are reproducible."""

    def __init__(self, max_events: int = MAX_EVENTS) -> None:
        self.events = 0
        """The number of callbacks that have run."""
        self.now = 0.0
        self._max_events = max_events
        self._timers_created = 0
        self._heap: list[tuple[float, int, Timer]] = []

    def time(self) -> float:
        """The current time in seconds."""
        return self.now

    def call_soon(self, callback: Callback, *args: Any) -> Timer:
        """Run `callback` at the current time, after everything that is already due."""
        return self.call_at(self.now, callback, *args)

    def call_later(self, delay: float, callback: Callback, *args: Any) -> Timer:
        """Run `callback` in `delay` seconds."""
        return self.call_at(self.now + delay, callback, *args)

    def call_at(self, when: float, callback: Callback, *args: Any) -> Timer:
        """Run `callback` at the time `when`, or immediately if that has passed."""
        timer = Timer(when, callback, args)
        self._timers_created += 1
        heappush(self._heap, (when if when > self.now else self.now, self._timers_created, timer))
        return timer

    def run(self, until: float) -> None:
        """Run everything due by `until`, and set the time to `until`. Raises Violation above the limit on events."""
        heap = self._heap
        while heap and heap[0][0] <= until:
            self.run_next()
        self.now = until

    def run_next(self) -> None:
        """Run the next callback, and set the time accordingly. There must be one."""
        self.now, _, timer = heappop(self._heap)
        if timer.callback is None:
            return
        self.events += 1
        if self.events > self._max_events:
            raise Violation("message storm", f"more than {self._max_events} events by {self.now:.3f} s")
        timer.callback(*timer.args)
