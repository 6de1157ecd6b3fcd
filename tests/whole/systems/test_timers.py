"""Timers do not run early, although `time.monotonic` moves in steps of 15.6 ms on Windows."""

import asyncio

import pytest

from tests.support.loops import SteadyLoop
from tests.support.recorder import run
from tfraft.support.system.loops import WindowsLoop


@pytest.mark.parametrize("new_loop", [WindowsLoop, SteadyLoop])
def test_short_timer_of_a_busy_loop_does_not_run_early(new_loop):
    async def story():
        loop, ran_at = asyncio.get_running_loop(), []
        timer = loop.call_later(0.005, lambda: ran_at.append(loop.time()))
        for _ in range(100_000):
            if ran_at:
                break
            await asyncio.sleep(0)
        return timer.when() - ran_at[0]

    assert run(story(), new_loop) < 0.0001
