"""For the tests of adapters: a handler that records what it receives, and functions that wait."""

import asyncio
from collections.abc import Callable

from tfraft.core.messages import Busy, Message
from tfraft.core.requests import Answer, NodeRequest
from tfraft.node.busy import still_arriving
from tfraft.ports import OnAnswer, OnReply

DEADLINE_S = 30.0
"""Far longer than anything here takes; a test that reaches it has failed."""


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
        # A real network reports a large message that is still arriving. Tests do not expect these notices.
        if type(message) is Busy and message == still_arriving(message.server_id):  # Sent only if slow.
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


async def answer_of[T](ask: Callable[[Callable[[T], None]], None]) -> T:
    """Call `ask` with a callback, wait until that callback is called, and return its argument."""
    answer: asyncio.Future[T] = asyncio.get_running_loop().create_future()
    ask(answer.set_result)
    return await asyncio.wait_for(answer, 60)
