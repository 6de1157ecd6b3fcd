"""A connection for client requests that behaves like TCP: while a link is blocked, data are late, but not lost."""

from collections.abc import Callable
from functools import partial
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest, PubSub
from tfraft.ports import OnAnswer
from tfraft.resp.gateway.pubsub_peers import answer_queries
from tfraft.resp.pubsub import Subscribers
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.clients.request_sender import OpenCall
from tfraft.testing.simulator.random_streams import exponential

RETRANSMISSION_S: Final = 0.2
NOTICE_S: Final = 0.05
"""The time until a connection is found to be broken."""
RESETS_PER_LOSS: Final = 0.25
"""The probability of a reset for each transmission is this factor times the probability that a message is lost."""

_BROKEN: Final = Answer(AnswerStatus.TIMEOUT, reason="the connection was lost")
_REFUSED: Final = Answer(AnswerStatus.NOT_LEADER, reason="connection refused")


class StreamConnection:
    """The connection from the server or client `source` to `target`. Requests may overtake each other, as over gRPC."""

    def __init__(self, world: BareWorld, source: str, target: ServerId) -> None:
        self._world = world
        self._source = source
        self._target = target
        self._draw = world.streams.stream("connection", f"{source}>{target}")

    def send(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        """Send `request`. `on_answer` is called at most once; a server that is paused or cut off stays silent."""
        call = OpenCall(on_answer)
        self._transmit(self._source, self._target, call, partial(self._deliver, request, call))

    def _transmit(self, sender: ServerId, receiver: ServerId, call: OpenCall, arrive: Callable[[], None]) -> None:
        link = self._world.network.link(sender, receiver)
        quality = self._world.network.link_quality
        if link.blocks:
            self._world.loop.call_later(RETRANSMISSION_S, self._transmit, sender, receiver, call, arrive)
        elif self._draw() < RESETS_PER_LOSS * quality.loss:
            if self._source in self._world.hosts:
                self._world.hosts[self._source].resets_at.append(self._world.loop.now)
            self._world.loop.call_later(exponential(self._draw, NOTICE_S), call, _BROKEN)
        else:
            delay_s = quality.latency_s + exponential(self._draw, quality.jitter_s) + link.extra_delay_s
            self._world.loop.call_later(delay_s, arrive)

    def _deliver(self, request: NodeRequest, call: OpenCall) -> None:
        host = self._world.hosts.get(self._target)
        if host is None or not host.running:
            self._answer(call, _REFUSED)
            return
        break_soon = partial(self._world.loop.call_later, NOTICE_S * self._draw(), self._answer, call, _BROKEN)
        host.on_end[break_soon] = None

        def on_answer(answer: Answer) -> None:
            host.on_end.pop(break_soon, None)
            self._answer(call, answer)

        if isinstance(request, PubSub):  # The Redis port answers this, and not the node.
            subscribers = Subscribers() if host.redis_server is None else host.redis_server.subscribers
            host.call("PubSub", lambda: on_answer(answer_queries(subscribers, request)))
        else:
            self._world.request_checker.send(host, request, on_answer)

    def _answer(self, call: OpenCall, answer: Answer) -> None:
        """Send the answer back. Once it is on its way, a crash of the server no longer affects it."""
        if call.is_open:
            call.is_open = False
            way_back = OpenCall(call.on_answer)
            self._transmit(self._target, self._source, way_back, partial(way_back, answer))
