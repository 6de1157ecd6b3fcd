"""The counterpart of `SteadyLoop` for uvloop."""

import asyncio

from tests.support.loops import STEP_S, SteadyLoop
from tests.support.systems import IS_WINDOWS

if IS_WINDOWS:
    from asyncio import SelectorEventLoop as Loop
else:
    from uvloop import Loop


class _SteadyUvloop(Loop):
    """uvloop has no selector to replace. Its clock advances by at most two steps between two readings."""

    def __init__(self):
        super().__init__()
        self._now = self._read_at = super().time()

    def time(self):
        before, self._read_at = self._read_at, super().time()
        self._now += min(self._read_at - before, 2 * STEP_S)
        return self._now

    def call_later(self, delay, callback, *args, context=None):
        timer = asyncio.TimerHandle(self.time() + delay, callback, args, self, context)
        super().call_later(min(delay, STEP_S), self._run_when_due, timer)
        return timer

    def _run_when_due(self, timer):
        if timer.cancelled():
            return
        if (left_s := timer.when() - self.time()) >= 0.001:  # uvloop counts in whole milliseconds.
            super().call_later(min(left_s, STEP_S), self._run_when_due, timer)
        else:
            timer._run()

    def _timer_handle_cancelled(self, timer):
        pass


SteadyUvloop = SteadyLoop if IS_WINDOWS else _SteadyUvloop
"""Windows has no uvloop: nodes run on a selector loop there."""
