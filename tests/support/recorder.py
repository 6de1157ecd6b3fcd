"""Test helpers for the ports of the network: a handler that records, and functions that wait for a condition."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from tests.support.loops import SteadyLoop, in_virtual_time
from tfraft.core.messages import Busy, Message, RequestVote
from tfraft.core.requests import Answer, NodeRequest
from tfraft.node.busy import still_arriving
from tfraft.ports import OnAnswer, OnReply

T = TypeVar("T")

DEADLINE_S = 30.0
"""Far longer than anything here takes; a test that reaches it has failed."""


def vote(term: int = 1) -> RequestVote:
    """A message of this term, for tests in which only its identity matters."""
    return RequestVote(term, "n1", 0, 0)


class Recorder:
    """A handler that records what it receives. It answers requests with `answer`, or not at all if that is None."""

    def __init__(self, answer: Callable[[NodeRequest], Answer] | None = None) -> None:
        self.messages: list[Message] = []
        self.on_replies: list[OnReply | None] = []
        self.slow_senders: list[str] = []
        self.requests: list[NodeRequest] = []
        self.on_answers: list[OnAnswer] = []
        self._answer = answer
        self._changed = asyncio.Event()

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        if type(message) is Busy and message == still_arriving(message.server_id):  # It depends on speed.
            self.slow_senders.append(message.server_id)
        else:
            self.messages.append(message)
            self.on_replies.append(on_reply)
        self._changed.set()

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        self.requests.append(request)
        self.on_answers.append(on_answer)
        if self._answer is not None:
            on_answer(self._answer(request))
        self._changed.set()

    async def until(self, condition: Callable[[], object]) -> None:
        """Wait until `condition` holds; it is checked after each received message or request."""
        async with asyncio.timeout(DEADLINE_S):
            while not condition():
                self._changed.clear()
                await self._changed.wait()


async def eventually(condition: Callable[[], object], meanwhile: Callable[[], object] = lambda: None) -> None:
    """Wait until `condition` holds, and call `meanwhile` before each further check."""
    async with asyncio.timeout(DEADLINE_S):
        while not condition():
            meanwhile()
            await asyncio.sleep(0.01)


def run(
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


def run_virtually(story: Coroutine[Any, Any, T], limit_s: float = 2 * DEADLINE_S) -> T:
    """Like `run`, in virtual time."""
    return run(in_virtual_time(story), limit_s=limit_s)


def run_on(runner: asyncio.Runner, story: Coroutine[Any, Any, T], limit_s: float = 2 * DEADLINE_S) -> T:
    """Like `run`, on an event loop that several tests share. The tasks that it already has continue."""
    mishaps: list[dict[str, Any]] = []
    result = runner.run(_watched(story, limit_s, mishaps))
    assert not mishaps, mishaps
    return result


async def _watched(story: Coroutine[Any, Any, T], limit_s: float, mishaps: list[dict[str, Any]]) -> T:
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
