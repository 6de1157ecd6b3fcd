"""An event loop whose clock does not depend on the speed of the machine.

Its time passes while it waits, and by at most 0.1 ms for each turn. Long computations and pauses of the process
hardly count. So a short timeout, such as that of an election, expires only if there is nothing else to do.
`time.time` and `time.monotonic` remain the real clocks.
"""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from selectors import DefaultSelector
from time import monotonic

TURN_S = 0.0001
"""Lets timers expire in a loop that never waits."""
STEP_S = 0.01
"""The longest single wait, and so the most that a pause of the process can add to the clock."""


class _Selector(DefaultSelector):
    def __init__(self):
        super().__init__()
        self.now = monotonic()
        self._selected_at = monotonic()
        self.skips = False

    def select(self, timeout=None):
        if timeout is not None and self.skips:
            events = super().select(0)
            self.now += TURN_S if events else max(timeout, TURN_S)
            return events
        began_at, step_s = monotonic(), STEP_S if timeout is None else min(timeout, STEP_S)
        self.now += min(began_at - self._selected_at, TURN_S)
        events = super().select(step_s)
        self._selected_at = monotonic()
        self.now += min(self._selected_at - began_at, step_s)
        return events


class SteadyLoop(asyncio.SelectorEventLoop):
    """Really waits, so it also suits tests with sockets, threads and other processes."""

    def __init__(self):
        self.clock = _Selector()
        super().__init__(self.clock)

    def time(self):
        return self.clock.now

    def run_in_executor(self, executor, work, *args):
        if not self.clock.skips:
            return super().run_in_executor(executor, work, *args)
        with ThreadPoolExecutor(1) as thread:  # Its end waits for the work.
            return super().run_in_executor(thread, work, *args)


async def in_virtual_time(awaitable):
    """Await something for which no socket is needed. Meanwhile, a `SteadyLoop` jumps to each timer without waiting.

    Nodes that write during this time find the wall clock behind their log, which the doctor reports."""
    loop = asyncio.get_running_loop()
    if not isinstance(loop, SteadyLoop) or loop.clock.skips:
        return await awaitable
    loop.clock.skips = True
    try:
        return await awaitable
    finally:
        loop.clock.skips = False
