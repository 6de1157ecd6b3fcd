"""Closing runs to its end although its caller is cancelled, and delays that caller only for a limited time."""

import asyncio

import anyio
import pytest

from tests.support.recorder import run, run_virtually
from tfraft.adapters.network.listening import listen
from tfraft.support.system.closing import CANCELLED_WAIT_S, uninterruptible


@uninterruptible
async def close(closed, seconds=1):
    await asyncio.sleep(seconds)
    closed.append(seconds)


def test_caller_that_anyio_cancels_waits_for_closing_without_being_cancelled_in_every_turn():
    async def main():
        closed = []
        with anyio.CancelScope() as scope:
            scope.cancel()
            try:
                await close(closed)
            finally:
                cancellations = asyncio.current_task().cancelling()
        return closed, scope.cancelled_caught, cancellations

    assert run_virtually(main()) == ([1], True, 1)


def test_caller_stops_waiting_for_closing_that_hangs_and_closing_continues():
    async def main():
        closed = []
        loop = asyncio.get_running_loop()
        began_at = loop.time()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(close(closed, 20), 1)
        waited_s = loop.time() - began_at
        await asyncio.sleep(20)
        return round(waited_s), closed

    assert run_virtually(main()) == (1 + CANCELLED_WAIT_S, [20])


def test_cancellation_of_asyncio_is_not_lost_behind_one_of_anyio():
    async def work():
        with anyio.CancelScope() as scope:
            scope.cancel()
            await close([])

    async def main():
        task = asyncio.create_task(work())
        await asyncio.sleep(0.5)
        task.cancel()
        await asyncio.wait([task])
        return task.cancelled()

    assert run_virtually(main())


def test_error_of_closing_reaches_a_caller_that_is_cancelled():
    @uninterruptible
    async def fail():
        await asyncio.sleep(1)
        raise OSError

    with pytest.raises(OSError):  # noqa: PT011
        run_virtually(asyncio.wait_for(fail(), 0.5))


def test_task_that_is_cancelled_just_before_the_end_of_the_loop_still_closes():
    async def work():
        try:
            await asyncio.Event().wait()
        finally:
            await close(closed, 0)

    async def main():
        task = asyncio.create_task(work())
        await asyncio.sleep(0)
        task.cancel()

    closed = []
    asyncio.run(main())
    assert closed == [0]


def test_port_whose_start_is_cancelled_leaves_no_reader_in_the_loop():
    """A later socket with the same descriptor would get no events."""

    async def main():
        selector = asyncio.get_running_loop().clock
        before = len(selector.get_map())
        starting = asyncio.create_task(listen(asyncio.Protocol, "127.0.0.1", 0))
        await asyncio.sleep(0)
        starting.cancel()
        await asyncio.wait([starting])
        return len(selector.get_map()) - before

    assert run(main()) == 0
