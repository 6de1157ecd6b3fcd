"""Lets closing run to its end when its caller is cancelled.

asyncio cancels a task once, so the task can still await while it closes. But anyio, and thus FastAPI, cancels again at
every `await`, and a timeout can expire in the middle of closing. So closing runs in a task of its own. The caller waits
for that task before it passes the cancellation on, so that nested blocks still close from the inside out.
"""

import asyncio
import sys
from collections.abc import Callable, Coroutine
from contextlib import AbstractContextManager, nullcontext
from functools import wraps
from typing import Any, Final

CANCELLED_WAIT_S: Final = 5.0
"""How long a cancelled caller waits. If closing takes longer, as with a disk that hangs, it continues on its own."""

_tasks: Final[set[asyncio.Task[Any]]] = set()
"""The event loop itself keeps only weak references to tasks."""


def start_closing[T](close: Callable[[], Coroutine[Any, Any, T]]) -> asyncio.Task[T]:
    """Run `close` in a task, for which the caller need not wait."""
    task = asyncio.create_task(close(), name="tf-raft closing")
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


def uninterruptible[**P, T](work: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, Coroutine[Any, Any, T]]:
    """A decorator for closing, and for what must end before closing. A cancellation is raised only after `work`."""

    @wraps(work)
    async def run_to_the_end(*args: P.args, **kwargs: P.kwargs) -> T:
        has_begun = False

        async def begin() -> T:
            nonlocal has_begun
            has_begun = True
            return await work(*args, **kwargs)

        task = start_closing(begin)
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            await _wait_despite_cancellation(task)
            if task.done() and not task.cancelled():
                task.result()  # As in a `finally` clause, an error replaces the cancellation.
            raise
        finally:
            if task.cancelled() and not has_begun:  # `asyncio.run` cancels all tasks at its end.
                await begin()
        return task.result()

    return run_to_the_end


async def _wait_despite_cancellation(task: asyncio.Task[Any]) -> None:
    """Wait for at most `CANCELLED_WAIT_S`. Then raise a cancellation that has arrived meanwhile, if any."""
    loop = asyncio.get_running_loop()
    ends_at = loop.time() + CANCELLED_WAIT_S
    cancellation = None
    with _shield_of_anyio():
        while not task.done() and loop.time() < ends_at:
            try:
                await asyncio.wait([task], timeout=ends_at - loop.time())
            except asyncio.CancelledError as error:
                cancellation = error
    if cancellation is not None:  # anyio would swallow the first one if it was its own, and the task would continue.
        raise cancellation


def _shield_of_anyio() -> AbstractContextManager[object]:
    """Without this, anyio cancels the waiting task in every turn of the event loop, which keeps a processor busy."""
    anyio = sys.modules.get("anyio")
    return nullcontext() if anyio is None else anyio.CancelScope(shield=True)
