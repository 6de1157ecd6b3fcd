"""Helper for adapters that convert callbacks to futures."""

import asyncio


def settle[T](future: asyncio.Future[T], result: T) -> None:
    """Set the result of `future`, unless it is already done or cancelled."""
    if not future.done():
        future.set_result(result)
