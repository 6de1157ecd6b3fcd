"""The event loop from the point of view of a node, with its own clock rate and a delay before each turn."""

from collections.abc import Callable
from math import inf, nextafter
from typing import Any

from tfraft.testing.simulator.loops.processor import Processor
from tfraft.testing.simulator.loops.virtual_loop import Callback, Timer, VirtualLoop

Run = Callable[..., None]
"""Runs a callback of the node unless the node is paused or gone. The first argument is the kind of event."""


class SimulatedNodeLoop:
    """The event loop of a node. All callbacks run through `run`, which may delay them.

    `rate` is the speed of the node's clock. `turn_delay` returns the delay before a callback runs. During this time,
    more messages may arrive; without it, no turn would ever process two messages."""

    def __init__(self, loop: VirtualLoop, rate: float, turn_delay: Callable[[], float], run: Run) -> None:
        self._loop = loop
        self._rate = rate
        self._turn_delay = turn_delay
        self._run = run
        self.processor = Processor()
        """Tracks the slow calls of the current event. The node's clock is ahead by their duration."""

    def time(self) -> float:
        """The current time on the node's clock."""
        return (self._loop.now + self.processor.owed_s) * self._rate

    def call_soon(self, callback: Callback, *args: Any) -> NodeTimer:
        """Run `callback` in the next turn of the loop."""
        timer = NodeTimer(self.time(), callback, args)
        timer.scheduled = self._loop.call_later(self._turn_delay(), self._run, "turn", timer)
        return timer

    def call_at(self, when: float, callback: Callback, *args: Any) -> NodeTimer:
        """Run `callback` when the node's clock reaches `when`."""
        at = when / self._rate
        while at * self._rate < when:  # If rounded down, the timer would fire early, again and again.
            at = nextafter(at, inf)
        timer = NodeTimer(when, callback, args)
        timer.scheduled = self._loop.call_at(at, self._run, "timer", timer)
        return timer


class NodeTimer:
    """A callback of a node. After `cancel`, it has no effect, even if it has become due during a pause."""

    __slots__ = ("_args", "_callback", "_when", "scheduled")

    def __init__(self, when: float, callback: Callback, args: tuple[Any, ...]) -> None:
        self._when = when
        self._callback: Callback | None = callback
        self._args = args
        self.scheduled: Timer | None = None

    def when(self) -> float:
        """The scheduled time on the node's clock."""
        return self._when

    def cancel(self) -> None:
        """Prevent the callback from running."""
        self._callback = None
        if self.scheduled is not None:
            self.scheduled.cancel()

    def __call__(self) -> None:
        self.scheduled = None
        if self._callback is not None:
            self._callback(*self._args)
