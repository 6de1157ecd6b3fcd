"""Makes one part of a process stand still, as SIGSTOP does with a whole process.

The part passes all that can wake it through a `Freeze`: its input, its timers, and the answers that its tasks wait for.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any, Final, cast

MAX_HELD_INPUTS: Final = 16_384
"""Older input is dropped. Peers send heartbeats for as long as the freeze lasts."""


class Freeze:
    """Holds callbacks back between `begin` and `end`."""

    def __init__(self) -> None:
        self.is_on = False
        self._inputs: deque[Callable[[], object]] = deque(maxlen=MAX_HELD_INPUTS)
        self._callbacks: deque[Callable[[], object]] = deque()

    def begin(self) -> None:
        """Stand still from now on."""
        self.is_on = True

    def end(self, *, drops_input: bool = False) -> None:
        """Run what has waited: as in an event loop, first the input. A process that is killed `drops_input`."""
        self.is_on = False
        if drops_input:
            self._inputs.clear()
        for held in (self._inputs, self._callbacks):
            while held and not self.is_on:
                held.popleft()()

    def run(self, callback: Callable[..., object], *args: object) -> None:
        """Call `callback` now, or else at the end of the freeze."""
        if self.is_on:
            self._callbacks.append(partial(callback, *args))
        else:
            callback(*args)

    def receive(self, callback: Callable[..., object], *args: object) -> None:
        """Like `run`, for input from outside, which may be lost."""
        if self.is_on:
            self._inputs.append(partial(callback, *args))
        else:
            callback(*args)

    async def wait(self) -> None:
        """Return when there is no freeze."""
        while self.is_on:
            ended = asyncio.Event()
            self.run(ended.set)
            await ended.wait()


def running_loop(freeze: Freeze | None) -> asyncio.AbstractEventLoop:
    """The running event loop. With `freeze`, it has only timers, callbacks and tasks, and the first two wait for it."""
    return asyncio.get_running_loop() if freeze is None else cast(asyncio.AbstractEventLoop, _FreezableLoop(freeze))


class _FreezableLoop:
    def __init__(self, freeze: Freeze) -> None:
        self._freeze = freeze
        self._loop = asyncio.get_running_loop()

    def time(self) -> float:
        return self._loop.time()

    def call_soon(self, callback: Callable[..., object], *args: Any) -> asyncio.Handle:
        return self._schedule(self._loop.call_soon, callback, args)

    def call_later(self, delay: float, callback: Callable[..., object], *args: Any) -> asyncio.TimerHandle:
        return self._schedule(partial(self._loop.call_later, delay), callback, args)

    def call_at(self, when: float, callback: Callable[..., object], *args: Any) -> asyncio.TimerHandle:
        return self._schedule(partial(self._loop.call_at, when), callback, args)

    def _schedule[Handle: asyncio.Handle](
        self, schedule: Callable[..., Handle], callback: Callable[..., object], args: tuple[Any, ...]
    ) -> Handle:
        def run() -> None:
            if not handle.cancelled():  # The input that has waited may cancel a timer that has become due.
                callback(*args)

        handle = schedule(self._freeze.run, run)
        return handle

    def create_future(self) -> asyncio.Future[Any]:
        return self._loop.create_future()

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        return self._loop.create_task(coro, **options)
