"""Clients that send one request after another. Some follow leader hints, others stay with their node."""

from collections.abc import Callable
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.clients.operations import ClientOperation
from tfraft.testing.simulator.clients.request_sender import AttemptOutcome, RequestSender
from tfraft.testing.simulator.random_streams import Draw, exponential, pick

STICKY_PROBABILITY: Final = 0.4
"""The probability that a client stays with its node. Such clients reach deposed leaders that have not stepped down."""
MAX_FAILURES: Final = 12
"""Number of consecutive failures after which a sticky client tries another node."""
RETRY_PAUSE_S: Final = 0.08
"""Average delay before the next request after a failure."""


class SimulatedClient:
    """Sends random requests from the start of the run until `stop`."""

    def __init__(self, world: BareWorld, name: str, new_operation: Callable[[Draw, bytes], ClientOperation]) -> None:
        self.successes = 0
        """The number of successful operations."""
        self._world = world
        self._sender = RequestSender(world, name, world.plan.patience_s)
        self._new_operation = new_operation
        self._think_time = world.streams.stream("think", name)
        self._operation_stream = world.streams.stream("wish", name)
        self._target_stream = world.streams.stream("client's target", name)
        self._is_sticky = world.streams.stream("sticky", name)() < STICKY_PROBABILITY
        self._target = pick(self._target_stream, world.known_servers())
        self._operations = 0
        self._failures = 0
        """The number of consecutive failures."""
        self._stopped = False
        self._pause(world.plan.think_time_s, self._next)

    def stop(self) -> None:
        """Send no further requests. A pending one continues."""
        self._stopped = True

    def _pause(self, mean_s: float, then: Callable[[], None]) -> None:
        self._world.loop.call_later(exponential(self._think_time, mean_s), then)

    def _next(self) -> None:
        if self._stopped:
            return
        self._operations += 1
        self._execute(self._new_operation(self._operation_stream, f"{self._sender.name}:{self._operations}".encode()))

    def _execute(self, operation: ClientOperation) -> None:
        """Send a request once. The operation ends with its outcome, even if it fails."""

        def on_end(outcome: AttemptOutcome, hint: ServerId) -> None:
            if outcome is AttemptOutcome.DONE:
                self._succeeded()
            else:
                self._failed(hint, self._next)

        self._sender.execute(self._target, operation, on_end)

    def _succeeded(self) -> None:
        self.successes += 1
        self._failures = 0
        self._pause(self._world.plan.think_time_s, self._next)

    def _failed(self, hint: ServerId, then: Callable[[], None]) -> None:
        """Choose the next server, and call `then` after a pause.

        Refused values are not reused, so that the checks notice if one was written after all."""
        self._failures += 1
        if not self._is_sticky or self._failures % MAX_FAILURES == 0:
            servers = self._world.known_servers()
            self._target = hint if hint in servers else pick(self._target_stream, servers)
        self._pause(RETRY_PAUSE_S, then)
