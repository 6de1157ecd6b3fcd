"""Runs blocking work in another thread, also after the main thread has ended.

A program lives on while any of its threads does, and then runs its exit handlers. But as soon as the main thread ends,
Python's thread pools refuse all work, and their module can no longer be imported. So the library uses `in_thread`
instead of `asyncio.to_thread`.
"""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextvars import copy_context
from functools import partial


async def in_thread[**P, T](work: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
    """Like `asyncio.to_thread`, but it works until the process ends."""
    call = partial(copy_context().run, partial(work, *args, **kwargs))
    try:
        result = asyncio.get_running_loop().run_in_executor(None, call)
    except RuntimeError as error:
        if "shutdown" not in str(error):  # Python has no class for this error.
            raise
        result = asyncio.wrap_future(_without_pool(call))
    return await result


def fulfil[T](future: Future[T], work: Callable[[], T]) -> None:
    """Give `future` the result or the error of `work`. Does nothing if it has been cancelled."""
    if future.set_running_or_notify_cancel():
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)


def _without_pool[T](work: Callable[[], T]) -> Future[T]:
    future: Future[T] = Future()
    try:
        threading.Thread(target=fulfil, args=(future, work)).start()
    except RuntimeError:  # Python starts no threads while it finalizes.
        fulfil(future, work)
    return future
