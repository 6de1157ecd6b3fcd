"""Helpers for futures that callbacks complete, or that several tasks share."""

import asyncio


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
