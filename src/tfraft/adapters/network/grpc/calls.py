"""Keeps track of the active calls of a gRPC server, to end them cleanly on shutdown."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Any

from grpc import StatusCode

from tfraft.adapters.network.grpc.channel import Context
from tfraft.support.system.futures import cancel_and_wait


class Calls:
    """The active calls; handlers run inside `finite` or `endless`."""

    def __init__(self) -> None:
        self._finite: set[asyncio.Task[Any]] = set()
        self._endless: set[asyncio.Task[Any]] = set()
        self._at_end: list[Callable[[], None]] = []
        self._ending = False

    def finite(self, context: Context) -> AbstractAsyncContextManager[None]:
        """A context for a call that ends on its own, possibly because of an `at_end` callback."""
        return self._track(self._finite, context)

    def endless(self, context: Context) -> AbstractAsyncContextManager[None]:
        """A context for a call that lasts until the client ends it."""
        return self._track(self._endless, context)

    def at_end(self, callback: Callable[[], None]) -> None:
        """Register a callback for the beginning of the shutdown."""
        self._at_end.append(callback)

    async def end(self, grace_s: float) -> None:
        """Cancel the endless calls, wait up to `grace_s` for the others, then cancel those that are left.

        The clients of cancelled calls get UNAVAILABLE."""
        self._ending = True
        for callback in self._at_end:
            callback()
        await cancel_and_wait(*self._endless)
        if self._finite:
            await asyncio.wait(self._finite, timeout=grace_s)
        await cancel_and_wait(*self._finite)

    @asynccontextmanager
    async def _track(self, tasks: set[asyncio.Task[Any]], context: Context) -> AsyncIterator[None]:
        task = asyncio.current_task()
        assert task is not None, "gRPC serves each call in its own task"
        tasks.add(task)
        task.add_done_callback(tasks.discard)  # The task is done when the answer was sent, not when it is known.
        try:
            yield
        except asyncio.CancelledError:
            if not self._ending:
                raise
            await context.abort(StatusCode.UNAVAILABLE, "the server is stopping")
