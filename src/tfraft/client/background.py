"""An event loop on a background thread, for programs without asyncio."""

import asyncio
import os
import socket
import sys
import threading
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any, Final, Generic, TypeVar

from tfraft.errors import Unavailable

T = TypeVar("T")

_CLOSE_TIMEOUT_S: Final = 1.0
"""Maximum time for remaining tasks to finish when the loop is closed."""


class _Handover(Generic[T]):
    """Work that a thread hands to the loop. Takes a third of the time of `asyncio.run_coroutine_threadsafe`."""

    __slots__ = ("_done", "_error", "_loop", "_result", "_task", "_work")

    def __init__(self, loop: asyncio.AbstractEventLoop, work: Callable[[], Coroutine[Any, Any, T]]) -> None:
        self._loop = loop
        self._work = work
        self._error: BaseException | None = None
        self._result: T
        self._task: asyncio.Task[None]
        self._done = threading.Lock()
        self._done.acquire()
        loop.call_soon_threadsafe(self._start)

    def result(self) -> T:
        """Wait for the result. If the thread is interrupted, the work is cancelled."""
        try:
            self._done.acquire()
        except BaseException:
            with suppress(RuntimeError):  # The loop is closed.
                self._loop.call_soon_threadsafe(lambda: self._task.cancel())
            raise
        if self._error is not None:
            raise self._error
        return self._result

    def _start(self) -> None:
        self._task = self._loop.create_task(self._run())

    async def _run(self) -> None:
        try:
            self._result = await self._work()
        except asyncio.CancelledError:
            self._error = Unavailable("the client is closed")
        except BaseException as error:
            self._error = error
        self._done.release()


class BackgroundLoop:
    """A running event loop that other threads can use."""

    def __init__(self) -> None:
        self._process_id = os.getpid()
        self._lock = threading.Lock()
        self._closed = False
        self._started = threading.Event()
        self._loop: asyncio.AbstractEventLoop
        self._end: asyncio.Event
        self._thread = threading.Thread(
            target=self._run_loop, args=(_loop_factory(),), name="tf-raft client", daemon=True
        )
        self._thread.start()
        self._started.wait()

    def run(self, work: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Run `work` on the loop and return its result. Raises `Unavailable` after `close`, and in a forked child.

        If the calling thread is interrupted, the work is cancelled."""
        if self._process_id != os.getpid():  # The thread does not exist here, and the lock may be held forever.
            raise Unavailable(
                "nothing was sent: this was started in another process, before a fork. Start it again in this process"
            )
        with self._lock:
            if self._closed:
                raise Unavailable("the client is closed")
            handover = _Handover(self._loop, work)
        return handover.result()

    def close(self, last: Callable[[], Coroutine[Any, Any, None]] | None = None) -> None:
        """Run `last`, wait for active tasks, then end the loop and its thread. Can be called twice."""
        with self._lock:
            was_closed, self._closed = self._closed, True
        if not was_closed:
            try:
                if last is not None:
                    _Handover(self._loop, last).result()
            finally:
                self._loop.call_soon_threadsafe(self._end.set)
        self._thread.join()

    def _run_loop(self, loop_factory: Callable[[], asyncio.AbstractEventLoop] | None) -> None:
        with asyncio.Runner(loop_factory=loop_factory) as runner:
            runner.run(self._run_until_closed())

    async def _run_until_closed(self) -> None:
        self._loop, self._end = asyncio.get_running_loop(), asyncio.Event()
        self._started.set()
        await self._end.wait()
        others = asyncio.all_tasks() - {asyncio.current_task()}
        if others:
            await asyncio.wait(others, timeout=_CLOSE_TIMEOUT_S)


def _loop_factory() -> Callable[[], asyncio.AbstractEventLoop] | None:
    """uvloop, if it is available: it makes a call a third cheaper."""
    if "gevent.monkey" in sys.modules or "eventlet.patcher" in sys.modules:  # uvloop would block all green threads.
        return None
    try:
        import uvloop
    except ModuleNotFoundError:
        return None

    class ClientLoop(uvloop.Loop):
        async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
            """Use a thread that ends with the loop. The four of uvloop would stay after the client is closed."""
            return await asyncio.to_thread(socket.getaddrinfo, host, port, **options)

    return ClientLoop
