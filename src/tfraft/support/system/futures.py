"""Helpers for futures that callbacks complete, that several tasks share, or that have to end."""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress
from typing import Any


def settle[T](future: asyncio.Future[T], result: T) -> None:
    """Set the result of `future`, unless it is already done or cancelled."""
    if not future.done():
        future.set_result(result)


async def result_of_shared[T](future: asyncio.Future[T]) -> T:
    """Wait for `future`, which goes on if the caller is cancelled.

    Unlike `asyncio.shield`, this does not log an error that arrives after the caller has gone."""
    if not future.done():
        future.add_done_callback(lambda done: done.cancelled() or done.exception())
        await asyncio.wait([future])
    return future.result()


async def wait_at_most(timeout_s: float | None, awaitable: Awaitable[object]) -> None:
    """Wait for `awaitable`, but cancel it after `timeout_s`, which is not an error. None means no limit."""
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            await awaitable


async def cancel_and_wait(*tasks: asyncio.Task[Any] | None) -> None:
    """Cancel these tasks, and wait for their end. None stands for a task that was never started."""
    started = [task for task in tasks if task is not None]
    for task in started:
        task.cancel()
    if started:
        await asyncio.wait(started)
