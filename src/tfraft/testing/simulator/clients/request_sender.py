"""Sends a single request to a node, over a network that may lose messages, and with a timeout."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest, NodeRequest
from tfraft.ports import OnAnswer
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.clients.operations import ClientOperation
from tfraft.testing.simulator.random_streams import pick, uniform

LOSS: Final = 0.02
"""The probability that a request or an answer is lost while faults are enabled."""
NETWORK_DELAY_S: Final = (0.0002, 0.003)
"""The range of the network delay."""
LATE_S: Final = (0.05, 6.0)
"""The range of the delay for duplicate requests, which may arrive after elections, answers and other requests."""


class AttemptOutcome(Enum):
    """The outcome of an attempt, from the point of view of the caller."""

    DONE = "done"
    REFUSED = "refused"
    """Not executed, and never will be."""
    UNKNOWN = "unknown"
    """It may have been executed, or may still be."""


OnEnd = Callable[[AttemptOutcome, ServerId], None]
"""Called once with the outcome of an attempt, and the server to try next, which may be empty."""

TIMED_OUT = Answer(AnswerStatus.TIMEOUT, reason="the client has timed out")


@dataclass(slots=True)
class OpenCall:
    """Passes the first answer to a request on to `on_answer`, and ignores later ones."""

    on_answer: OnAnswer
    is_open: bool = True

    def __call__(self, answer: Answer) -> None:
        if self.is_open:
            self.is_open = False
            self.on_answer(answer)


class RequestSender:
    """Sends requests for a client, one at a time.

    After an attempt with an unknown outcome, it continues under a new client name in the history, because the operation
    under the old name may still be running."""

    def __init__(self, world: BareWorld, name: str, timeout_s: float) -> None:
        self.name = name
        self.loss = LOSS
        self.has_written = False
        """Whether a write was acknowledged, even if only after its timeout."""
        self._world = world
        self._lost = world.streams.stream("loss", name)
        self._delay = world.streams.stream("delay", name)
        self._late_copies = world.streams.stream("late copy", name)
        self._timeout_s = timeout_s
        self._name_suffix = 1

    def execute(self, target: ServerId, operation: ClientOperation, on_end: OnEnd) -> None:
        """Send `operation` to `target`. `on_end` is called with the outcome, at the latest after the timeout."""
        number = None if operation.is_stale else self.invoke(operation)

        def on_answer(answer: Answer) -> None:
            outcome = outcome_of(answer)
            if number is not None:
                self.complete(operation, number, outcome, answer)
            on_end(outcome, answer.leader_hint)

        self.send(target, operation.request(), on_answer)

    def invoke(self, operation: ClientOperation) -> int:
        """Record the invocation of an operation in the history, and return its number."""
        return self._world.history.invoke(f"{self.name}.{self._name_suffix}", *operation.commands)

    def complete(self, operation: ClientOperation, number: int, outcome: AttemptOutcome, answer: Answer) -> None:
        """Record the end of operation `number` in the history."""
        history = self._world.history
        expects_shortages = self._world.plan.shortage_every_s is not None
        match outcome:
            case AttemptOutcome.DONE if expects_shortages and operation.is_refused_for_shortage(answer.response):
                history.discard(number)
            case AttemptOutcome.DONE if answer.response.startswith(b"-BUSY the script was not executed"):
                history.discard(number)
            case AttemptOutcome.DONE if operation.waits_for_migration(answer.response):
                history.discard(number)
            case AttemptOutcome.DONE:
                history.complete(number, *operation.replies_in(answer.response))
            case AttemptOutcome.REFUSED:
                history.discard(number)
            case AttemptOutcome.UNKNOWN:
                self._name_suffix += 1

    def send(self, target: ServerId, request: NodeRequest, on_answer: OnAnswer) -> None:
        """Send `request` to `target`. `on_answer` receives the answer, or a TIMEOUT."""
        call = OpenCall(on_answer)

        def on_arrival(answer: Answer) -> None:
            if isinstance(request, ClientRequest) and answer.status is AnswerStatus.OK:
                self.has_written = True
            call(answer)

        self._world.loop.call_later(self._timeout_s, call, TIMED_OUT)
        self._transmit(self._deliver, target, request, on_arrival)

    def send_late(self, request: NodeRequest) -> None:
        """Deliver a copy of `request` to a random server later. The answer is ignored."""
        target = pick(self._late_copies, list(self._world.hosts))
        delay_s = uniform(self._late_copies, *LATE_S)
        self._world.loop.call_later(delay_s, self._deliver, target, request, lambda answer: None)

    def _transmit(self, callback: Callable[..., None], *args: object) -> None:
        delay_s = uniform(self._delay, *NETWORK_DELAY_S)
        if self._lost() >= self.loss:
            self._world.loop.call_later(delay_s, callback, *args)

    def _deliver(self, target: ServerId, request: NodeRequest, on_arrival: OnAnswer) -> None:
        host = self._world.hosts.get(target)
        if host is not None and host.running:
            self._world.request_checker.send(host, request, partial(self._transmit, on_arrival))
        else:
            self._transmit(on_arrival, Answer(AnswerStatus.NOT_LEADER, reason="connection refused"))


def outcome_of(answer: Answer) -> AttemptOutcome:
    """The outcome of a request, derived from its answer."""
    match answer.status:
        case AnswerStatus.OK:
            return AttemptOutcome.DONE
        case AnswerStatus.TIMEOUT | AnswerStatus.FAILED:
            return AttemptOutcome.UNKNOWN
        case _:
            return AttemptOutcome.REFUSED
