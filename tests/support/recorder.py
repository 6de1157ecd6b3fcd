"""Test helpers for the ports of the network: a handler that records, and functions that wait for a condition."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from tests.support.loops import SteadyLoop, in_virtual_time
from tfraft.core.messages import RequestVote
from tfraft.testing.recorder import DEADLINE_S, Recorder, eventually

__all__ = ["DEADLINE_S", "Recorder", "eventually", "run", "run_on", "run_virtually", "vote"]


def vote(term: int = 1) -> RequestVote:
    """A message of this term, for tests in which only its identity matters."""
    return RequestVote(term, "n1", 0, 0)


def run[T](
    story: Coroutine[Any, Any, T],
    loop_factory: Callable[[], asyncio.AbstractEventLoop] | None = None,
    limit_s: float = 2 * DEADLINE_S,
) -> T:
    """Run `story` on a new event loop, by default a `SteadyLoop`. Fails if a callback or background task fails."""
    mishaps: list[dict[str, Any]] = []
    with asyncio.Runner(loop_factory=loop_factory or SteadyLoop) as runner:
        result = runner.run(_watched(story, limit_s, mishaps))
    assert not mishaps, mishaps
    return result


def run_virtually[T](story: Coroutine[Any, Any, T], limit_s: float = 2 * DEADLINE_S) -> T:
    """Like `run`, in virtual time."""
    return run(in_virtual_time(story), limit_s=limit_s)


def run_on[T](runner: asyncio.Runner, story: Coroutine[Any, Any, T], limit_s: float = 2 * DEADLINE_S) -> T:
    """Like `run`, on an event loop that several tests share. The tasks that it already has continue."""
    mishaps: list[dict[str, Any]] = []
    result = runner.run(_watched(story, limit_s, mishaps))
    assert not mishaps, mishaps
    return result


async def _watched[T](story: Coroutine[Any, Any, T], limit_s: float, mishaps: list[dict[str, Any]]) -> T:
    def note(_: asyncio.AbstractEventLoop, mishap: dict[str, Any]) -> None:
        # gRPC is notified of the end of a call a moment later. If the loop of that call is closed by then, the next
        # loop is notified.
        if str(mishap.get("exception")) != "Event loop is closed":
            mishaps.append(mishap)

    asyncio.get_running_loop().set_exception_handler(note)
    tasks = asyncio.all_tasks()
    async with asyncio.timeout(limit_s):
        result = await story
    # gRPC needs a few more turns of the loop to process a cancelled call.
    await eventually(lambda: asyncio.all_tasks() <= tasks)
    return result
