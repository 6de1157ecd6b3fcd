"""The connections between simulated nodes.

They carry Raft messages and the questions that one node asks another, for example for its version.
"""

import asyncio
from collections.abc import Callable
from functools import partial

from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest
from tfraft.ports import OnAnswer
from tfraft.support.record import record
from tfraft.support.system.futures import settle
from tfraft.testing.simulator.machine.network import SimulatedNetwork


@record
class HeardAnswer:
    """The response to a question of a node, and the time at which it was asked."""

    response: bytes
    asked_at: float


HeardAnswers = dict[tuple[ServerId, NodeRequest], HeardAnswer]
"""The latest answers that a node has received, by server and question."""

Send = Callable[[ServerId, Message], None]
"""Sends a message of a node to a server."""


class Peer:
    """A connection to another node, for messages and questions. Client requests are sent by other means."""

    __slots__ = ("_heard", "_is_closed", "_network", "_send", "_source", "_target", "on_gone")

    def __init__(
        self, network: SimulatedNetwork, source: ServerId, target: ServerId, heard: HeardAnswers, send: Send
    ) -> None:
        self._network = network
        self._send = send
        self._heard = heard
        self._source = source
        self._target = target
        self._is_closed = False
        self.on_gone: Callable[[], None] = lambda: None

    def notify_when_gone(self, on_gone: Callable[[], None]) -> None:
        """See `PeerConnection`. The fault injector makes the calls."""
        self.on_gone = on_gone

    def send(self, message: Message) -> None:
        """Send `message` over the network."""
        assert not self._is_closed, "a node does not use a connection that it has closed"
        self._send(self._target, message)

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        """See `PeerConnection`."""
        asked_at = self._network.now
        answer = await answer_within(timeout_s, partial(self._network.request, self._source, self._target, request))
        if answer.status is AnswerStatus.OK:
            self._heard[self._target, request] = HeardAnswer(answer.response, asked_at)
        return answer

    async def close(self) -> None:
        """See `PeerConnection`."""
        self._is_closed = True


async def answer_within(timeout_s: float, send: Callable[[OnAnswer], None]) -> Answer:
    """The answer to the request that `send` sends, or a TIMEOUT."""
    answer: asyncio.Future[Answer] = asyncio.get_running_loop().create_future()
    send(partial(settle, answer))
    try:
        async with asyncio.timeout(timeout_s):
            return await answer
    except TimeoutError:
        return Answer(AnswerStatus.TIMEOUT, reason="no answer in time")


def host_at(address: str) -> ServerId:
    """The server at `address`. Its id stays the same when its address changes."""
    return address.partition("@")[0]
