"""Coroutines in virtual time: the methods of an event loop that asyncio's futures and tasks need, for a simulated node.

The node itself uses callbacks, but parts of its environment use tasks: shutdown, backups, and the forwarding of writes
to the leader. The simulator runs the real code for these as well. Work for threads is executed immediately.
"""

import asyncio
import inspect
from collections.abc import Callable, Coroutine
from contextlib import suppress
from contextvars import Context
from typing import Any

from tfraft.testing.simulator.loops.node_loop import NodeTimer, Run, SimulatedNodeLoop
from tfraft.testing.simulator.loops.virtual_loop import Callback, VirtualLoop


class TaskLoop(SimulatedNodeLoop):
    """The event loop of a node with tasks, which run in the same order as on a real loop.

    `task_delay` returns the delay before a task continues."""

    def __init__(
        self,
        loop: VirtualLoop,
        rate: float,
        turn_delay: Callable[[], float],
        run: Run,
        task_delay: Callable[[], float],
    ) -> None:
        super().__init__(loop, rate, turn_delay, run)
        self._task_delay = task_delay
        self._latest = 0.0
        self._tasks: list[asyncio.Task[Any]] = []

    def call_soon(self, callback: Callback, *args: Any, context: Context | None = None) -> NodeTimer:
        """Run `callback` in the next turn of the loop. Callbacks of tasks and futures have a context, and run in
        order."""
        if context is None:
            return super().call_soon(callback, *args)
        return self.call_in_order(context.run, callback, *args)

    def in_order(self) -> OrderedLoop:
        """A loop of the same node on which all callbacks run in order, as servers for clients require."""
        loop = OrderedLoop(self._loop, self._rate, self._task_delay, self._run, self._task_delay)
        loop.processor = self.processor
        return loop

    def call_in_order(self, callback: Callback, *args: Any) -> NodeTimer:
        """Run `callback` soon, after all earlier callbacks of this kind."""
        self._latest = max(self._latest, self._loop.now + self._task_delay())
        timer = NodeTimer(self.time(), callback, args)
        timer.scheduled = self._loop.call_at(self._latest, self._run, "task", self.run_inside, timer)
        return timer

    def call_later(self, delay: float, callback: Callback, *args: Any, context: Context | None = None) -> Any:
        """Run `callback` in `delay` seconds on the node's clock."""
        return self.call_at(self.time() + delay, callback, *args)

    def run_inside(self, callback: Callback, args: tuple[Any, ...] = ()) -> None:
        """Run `callback` now, with this loop as the running loop of asyncio."""
        outer = asyncio._get_running_loop()
        asyncio._set_running_loop(self)  # type: ignore[arg-type]
        try:
            callback(*args)
        finally:
            asyncio._set_running_loop(outer)

    def create_future(self) -> asyncio.Future[Any]:
        """A future of this loop."""
        return asyncio.Future(loop=self)  # type: ignore[arg-type]

    def create_task[T](self, coroutine: Coroutine[Any, Any, T], *, name: str | None = None) -> asyncio.Task[T]:
        """A task of this loop."""
        task = asyncio.Task(coroutine, loop=self, name=name)  # type: ignore[arg-type]
        self._tasks.append(task)
        task.add_done_callback(self._tasks.remove)
        return task

    @property
    def task_count(self) -> int:
        """The number of unfinished tasks."""
        return len(self._tasks)

    def drop_tasks(self) -> None:
        """Cancel all tasks without running their code any further, because the node is gone."""
        while self._tasks:  # A task that ends may start another, to clean up.
            self.run_inside(self._drop_tasks)

    def _drop_tasks(self) -> None:
        tasks = self._tasks
        self._tasks = []
        for task in tasks:
            coroutine = task.get_coro()
            assert inspect.iscoroutine(coroutine)
            if inspect.getcoroutinestate(coroutine) == inspect.CORO_SUSPENDED:
                # A timeout that is just expiring absorbs the cancellation. The next timeout then finds no current task,
                # and raises RuntimeError.
                with suppress(asyncio.CancelledError, StopIteration, RuntimeError):
                    coroutine.throw(asyncio.CancelledError())
            coroutine.close()

    def run_in_executor[T](self, executor: None, work: Callable[..., T], *args: Any) -> asyncio.Future[T]:
        """Execute `work` immediately, and return its result in a future."""
        done = self.create_future()
        try:
            done.set_result(work(*args))
        except Exception as error:
            done.set_exception(error)
        return done

    def get_debug(self) -> bool:
        """Always False."""
        return False

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Ignored: asyncio reports the unfinished tasks of crashed nodes."""


class OrderedLoop(TaskLoop):
    """An event loop on which all callbacks run in order."""

    def call_soon(self, callback: Callback, *args: Any, context: Context | None = None) -> NodeTimer:
        """Run `callback` after all earlier ones."""
        if context is None:
            return self.call_in_order(callback, *args)
        return super().call_soon(callback, *args, context=context)
