"""Clients with a session: they repeat writes on different servers, and each must be executed only once (§6.3)."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Final

from tfraft.client.retry import outcome_of_write
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest, RegisterClient
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.clients.operations import ClientOperation
from tfraft.testing.simulator.clients.plain_clients import RETRY_PAUSE_S, SimulatedClient
from tfraft.testing.simulator.clients.request_sender import AttemptOutcome, outcome_of
from tfraft.testing.simulator.random_streams import Draw, pick

MAX_ATTEMPTS: Final = 30
"""Number of attempts after which a client abandons a write, and continues with the next number."""
COPY_PROBABILITY: Final = 0.1
"""The probability that a copy of a request arrives at some server later."""
CONFIRMS_AFTER: Final = (0, 1, 5)
"""Possible delays, in sequence numbers, with which a client confirms responses. Each client draws one."""


@dataclass(slots=True)
class SimulatedWrite:
    """A write in progress, with its number in the history."""

    operation: ClientOperation
    request: ClientRequest
    number: int
    tries: int = 0
    may_have_been_executed: bool = False
    """Whether the outcome of an earlier copy is unknown."""


class SessionClient(SimulatedClient):
    """Reads like any other client, but repeats each write until its outcome is known."""

    def __init__(self, world: BareWorld, name: str, new_operation: Callable[[Draw, bytes], ClientOperation]) -> None:
        self._client_id = 0
        self._sequence_num = 0
        self._copied = world.streams.stream("copied", name)
        self._confirms_after = pick(world.streams.stream("tells after", name), CONFIRMS_AFTER)
        super().__init__(world, name, new_operation)

    def _execute(self, operation: ClientOperation) -> None:
        if operation.is_read:
            super()._execute(operation)
        elif not self._client_id:
            self._sender.send(self._target, RegisterClient(), partial(self._registered, operation))
        else:
            self._write(operation)

    def _registered(self, operation: ClientOperation, answer: Answer) -> None:
        if answer.status is AnswerStatus.OK:
            self._client_id = int(answer.response)
            self._sequence_num = 0
            self._pause(RETRY_PAUSE_S, partial(self._execute, operation))
        else:
            self._failed(answer.leader_hint, self._next)

    def _write(self, operation: ClientOperation) -> None:
        self._sequence_num += 1
        lowest_unanswered = max(self._sequence_num - self._confirms_after, 0)
        request = ClientRequest(operation.command(), self._client_id, self._sequence_num, lowest_unanswered)
        self._attempt(SimulatedWrite(operation, request, self._sender.invoke(operation)))

    def _attempt(self, write: SimulatedWrite) -> None:
        write.tries += 1
        if self._copied() < COPY_PROBABILITY:
            write.may_have_been_executed = True
            self._sender.send_late(write.request)
        self._sender.send(self._target, write.request, partial(self._answered, write))

    def _answered(self, write: SimulatedWrite, answer: Answer) -> None:
        match answer.status:
            case AnswerStatus.OK:
                self._sender.complete(write.operation, write.number, AttemptOutcome.DONE, answer)
                self._succeeded()
            case AnswerStatus.SESSION_EXPIRED | AnswerStatus.REFUSED:
                self._client_id = 0
                self._give_up(write, answer)
            case _:
                if answer.status is AnswerStatus.TIMEOUT:
                    write.may_have_been_executed = True
                if write.tries < MAX_ATTEMPTS and not self._stopped:
                    self._failed(answer.leader_hint, partial(self._attempt, write))
                else:
                    self._give_up(write, answer)

    def _give_up(self, write: SimulatedWrite, answer: Answer) -> None:
        """End the write. Earlier copies may have been executed despite a refusal, so use the real client's rule."""
        outcome = outcome_of(outcome_of_write(answer, write.may_have_been_executed))
        self._sender.complete(write.operation, write.number, outcome, answer)
        self._failed(answer.leader_hint, self._next)
