"""A connection for client requests that behaves like TCP: while a link is blocked, data are late, but not lost."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest, PubSub
from tfraft.ports import OnAnswer
from tfraft.resp.gateway.pubsub_peers import answer_queries
from tfraft.resp.pubsub import Subscribers
from tfraft.testing.simulator.checks.request_checker import RequestChecker
from tfraft.testing.simulator.loops.virtual_loop import VirtualLoop
from tfraft.testing.simulator.machine.network import SimulatedNetwork
from tfraft.testing.simulator.random_streams import Draw, exponential
from tfraft.testing.simulator.simulated_host import SimulatedHost

RETRANSMISSION_S: Final = 0.2
NOTICE_S: Final = 0.05
"""The time until a connection is found to be broken."""
RESETS_PER_LOSS: Final = 0.25
"""The probability of a reset for each transmission is this factor times the probability that a message is lost."""

_BROKEN: Final = Answer(AnswerStatus.TIMEOUT, reason="the connection was lost")
_REFUSED: Final = Answer(AnswerStatus.NOT_LEADER, reason="connection refused")


@dataclass(slots=True)
class _Call:
    on_answer: OnAnswer
    is_open: bool = True

    def __call__(self, answer: Answer) -> None:
        if self.is_open:
            self.is_open = False
            self.on_answer(answer)


@dataclass(slots=True)
class StreamConnection:
    """The connection from the server or client `source` to `target`. Requests may overtake each other, as over gRPC."""

    source: str
    target: ServerId
    hosts: Mapping[ServerId, SimulatedHost]
    loop: VirtualLoop
    network: SimulatedNetwork
    request_checker: RequestChecker
    draw: Draw

    def send(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        """Send `request`. `on_answer` is called at most once; a server that is paused or cut off stays silent."""
        call = _Call(on_answer)
        self._transmit(self.source, self.target, call, partial(self._deliver, request, call))

    def _transmit(self, sender: ServerId, receiver: ServerId, call: _Call, arrive: Callable[[], None]) -> None:
        link = self.network.link(sender, receiver)
        quality = self.network.link_quality
        if link.blocks:
            self.loop.call_later(RETRANSMISSION_S, self._transmit, sender, receiver, call, arrive)
        elif self.draw() < RESETS_PER_LOSS * quality.loss:
            if self.source in self.hosts:
                self.hosts[self.source].resets_at.append(self.loop.now)
            self.loop.call_later(exponential(self.draw, NOTICE_S), call, _BROKEN)
        else:
            delay_s = quality.latency_s + exponential(self.draw, quality.jitter_s) + link.extra_delay_s
            self.loop.call_later(delay_s, arrive)

    def _deliver(self, request: NodeRequest, call: _Call) -> None:
        host = self.hosts.get(self.target)
        if host is None or not host.running:
            self._answer(call, _REFUSED)
            return
        break_soon = partial(self.loop.call_later, NOTICE_S * self.draw(), self._answer, call, _BROKEN)
        host.on_end[break_soon] = None

        def on_answer(answer: Answer) -> None:
            host.on_end.pop(break_soon, None)
            self._answer(call, answer)

        if isinstance(request, PubSub):  # The Redis port answers this, and not the node.
            subscribers = Subscribers() if host.redis_server is None else host.redis_server.subscribers
            host.call("PubSub", lambda: on_answer(answer_queries(subscribers, request)))
        else:
            self.request_checker.send(host, request, on_answer)

    def _answer(self, call: _Call, answer: Answer) -> None:
        """Send the answer back. Once it is on its way, a crash of the server no longer affects it."""
        if call.is_open:
            call.is_open = False
            way_back = _Call(call.on_answer)
            self._transmit(self.target, self.source, way_back, partial(way_back, answer))
