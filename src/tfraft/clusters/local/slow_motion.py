"""Slow motion: lets time run slower for the nodes of this process, or stops it for one node.

Each node gets a `ScaledLoop`, which wraps the real loop. All these loops share one `ScaledClock`. To pause a node, its
`Freeze` holds back the callbacks of that loop, the input of its `FreezableServer`, its disk, its links
and its Redis port.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from math import inf
from typing import Final

from tfraft.adapters.state.state_manager_wrapper import StateManagerWrapper
from tfraft.core.effects import Save
from tfraft.core.messages import Message
from tfraft.core.requests import NodeRequest
from tfraft.errors import SettingError, TfRaftError
from tfraft.ports import Handler, OnAnswer, OnReply, OnSaved, Server, StateManager
from tfraft.support.system.freeze import Freeze

SLOWEST: Final = 0.001
"""The lowest speed of the clock. Real time is 1."""
TRAVEL_S: Final = 0.005
"""The travel time of a message in slow motion, by the slow clock: long enough to see, too short to cause elections."""
LATE_S: Final = 0.01
"""A timer that is later than this, in real time, was delayed by something outside of the nodes."""
ROUNDING_S: Final = 1e-6


class ScaledClock:
    """The clock of all nodes. It starts with the time of the event loop and runs `rate` times as fast.

    The clock stops while a timer is overdue. All nodes in a process are delayed together, for example when a browser
    starts on a small machine. The leader has not failed in that case, so no follower should start an election."""

    def __init__(self) -> None:
        self.rate = 1.0
        self._real_s = 0.0
        self._scaled_s = 0.0
        """The time of the event loop and the time of this clock, when the rate was last set."""
        self._timers: set[ScaledTimer | AwaitedDisk] = set()
        self._stop_at_s = inf
        """The clock stops at this time, shortly after the earliest timer is due."""

    def time(self) -> float:
        """The current time of the nodes. Any time that has passed while a timer was overdue is discarded."""
        scaled_s = self._scaled_s + (asyncio.get_running_loop().time() - self._real_s) * self.rate
        late_s = max(scaled_s - self._stop_at_s, 0.0)
        self._scaled_s -= late_s
        return scaled_s - late_s

    def set_rate(self, rate: float) -> None:
        """Set the speed of the clock. Raises SettingError if it is out of range."""
        if not SLOWEST <= rate <= 1:
            raise SettingError(f"the rate of time must be from {SLOWEST:g} to 1, not {rate:g}")
        self._scaled_s = self.time()
        self._real_s = asyncio.get_running_loop().time()
        self.rate = rate
        for timer in tuple(self._timers):
            if isinstance(timer, ScaledTimer):
                timer.wait()

    def skip(self, seconds: float) -> None:
        """Jump ahead by this time, or to the next timer if that comes first."""
        self._scaled_s += seconds
        self.set_rate(self.rate)  # This sets the timers again.

    @property
    def travel_s(self) -> float:
        """The extra travel time of a message, in real time."""
        return TRAVEL_S * (1 / self.rate - 1)

    def begin(self, timer: ScaledTimer | AwaitedDisk) -> None:
        """Keep the clock from running past this timer until it has fired or been cancelled."""
        self._timers.add(timer)
        self._stop_at_s = min(self._stop_at_s, timer.due + LATE_S * self.rate)

    def end(self, timer: ScaledTimer | AwaitedDisk) -> None:
        """Do not wait for this timer any more."""
        self._timers.discard(timer)
        next_due = min((other.due for other in self._timers), default=inf)
        self._stop_at_s = next_due + LATE_S * self.rate


class ScaledLoop:
    """The event loop of a node. While `freeze` is on, its callbacks wait."""

    def __init__(self, clock: ScaledClock, freeze: Freeze) -> None:
        self._clock = clock
        self._loop = asyncio.get_running_loop()
        self._run = freeze.run

    def time(self) -> float:
        """The time of the nodes' clock."""
        return self._clock.time()

    def call_soon(self, callback: Callable[..., object], *args: object) -> None:
        """Run `callback` in the next turn, or when the node is no longer paused."""
        self._loop.call_soon(self._run, callback, *args)

    def call_at(self, when: float, callback: Callable[..., object], *args: object) -> ScaledTimer:
        """Run `callback` when the nodes' clock shows `when`."""
        timer = ScaledTimer(self._clock, when, lambda: self._run(callback, *args))
        timer.wait()
        return timer


class FreezableDisk(StateManagerWrapper):
    """While `freeze` is on, the node does not learn that a save has ended."""

    def __init__(self, state: StateManager, freeze: Freeze) -> None:
        super().__init__(state)
        self._freeze = freeze

    def save(self, save: Save, on_saved: OnSaved) -> None:
        self._state.save(save, partial(self._freeze.run, on_saved))


class FreezableServer:
    """Wraps the `server` of a node. While `freeze` is on, its input waits, as in the socket of a paused process."""

    def __init__(self, server: Server, freeze: Freeze) -> None:
        self._server = server
        self._freeze = freeze

    @property
    def address(self) -> str:
        """See `Server`."""
        return self._server.address

    async def start(self, handler: Handler) -> None:
        """See `Server`."""
        await self._server.start(_FreezableHandler(handler, self._freeze))

    async def stop(self) -> None:
        """See `Server`."""
        await self._server.stop()


class _FreezableHandler:
    def __init__(self, handler: Handler, freeze: Freeze) -> None:
        self._handler = handler
        self._freeze = freeze

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        self._freeze.receive(self._handler.receive, message, on_reply)

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        self._freeze.receive(self._handler.request, request, on_answer)


class ScaledTimer:
    """A timer of the nodes' clock."""

    def __init__(self, clock: ScaledClock, when: float, callback: Callable[[], None]) -> None:
        self.due = when
        """The time at which it fires; never a time that had passed when the timer was started."""
        self._clock = clock
        self._callback = callback
        self._handle: asyncio.TimerHandle | None = None

    def wait(self) -> None:
        """Start or restart the real timer, for the current speed of the clock."""
        self.cancel()
        now = self._clock.time()
        self.due = max(self.due, now)
        self._handle = asyncio.get_running_loop().call_later((self.due - now) / self._clock.rate, self._on_real_timer)
        self._clock.begin(self)

    def cancel(self) -> None:
        """Cancel the timer."""
        if self._handle is not None:
            self._handle.cancel()
            self._handle = None
            self._clock.end(self)

    def _on_real_timer(self) -> None:
        if self._clock.time() < self.due - ROUNDING_S:
            # The clock has stopped for another timer in the meantime.
            self.wait()
        else:
            self.cancel()
            self._callback()


class AwaitedDisk(StateManagerWrapper):
    """Stops the clock while a save takes longer than `usual_s`. To the clock, such a save is like an overdue timer.

    Each save rewrites the whole JSON file. With some megabytes in it, saving a vote would take longer than the election
    timeout, and no leader would ever be elected again."""

    def __init__(self, state: StateManager, clock: ScaledClock, usual_s: float) -> None:
        super().__init__(state)
        self._clock = clock
        self._usual_s = usual_s
        self.due = inf
        """The time by which the save in progress should be done."""

    def save(self, save: Save, on_saved: OnSaved) -> None:
        def on_done(error: TfRaftError | None) -> None:
            self._clock.time()  # Discards the time by which the save is overdue.
            self._clock.end(self)
            on_saved(error)

        self.due = self._clock.time() + self._usual_s
        self._clock.begin(self)
        self._state.save(save, on_done)
