"""Operators that change the membership and transfer leadership at random times."""

from abc import ABC, abstractmethod
from collections.abc import Callable
from functools import partial
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.requests import (
    AddServer,
    Answer,
    AnswerStatus,
    MembershipChange,
    RemoveServer,
    TransferLeadership,
)
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.coverage import RareState
from tfraft.testing.simulator.membership_changes import RandomChanges
from tfraft.testing.simulator.random_streams import Draw, exponential, pick
from tfraft.testing.simulator.simulated_host import SimulatedHost

MAX_VOTERS: Final = 7
MAX_HOSTS: Final = 40
"""Ids are never reused, so a run needs many more servers than there are at any moment."""
STOP_PROBABILITY: Final = 0.3
"""The probability that a removed server is stopped by the operator. The others must shut down by themselves."""
EARLY_PROBABILITY: Final = 0.2
"""The probability that an operator sends a request within milliseconds after an election."""
EARLY_WITHIN_S: Final = 0.004
SECOND_PROBABILITY: Final = 0.5
"""The probability that the operator requests another change before the first one is complete."""
SECOND_WITHIN_S: Final = 0.02
REPEAT_PROBABILITY: Final = 0.3
"""The probability that the operator repeats a request, after about an election timeout."""


class PeriodicOperator(ABC):
    """Sends requests to the leader at random times, and sometimes immediately after an election."""

    def __init__(self, world: BareWorld, every_s: float | None, when: Draw, early: Draw) -> None:
        self._world = world
        self._loop = world.loop
        self._every_s = every_s
        self._when = when
        self._early = early
        self._stopped = False

    def begin(self) -> None:
        """Start sending requests, if the plan includes them."""
        if self._every_s is not None:
            at_s = self._world.plan.near_a_burst(self._loop.now + exponential(self._when, self._every_s), self._when)
            self._loop.call_at(at_s, self._send_periodically)

    def stop(self) -> None:
        """Send no further requests."""
        self._stopped = True

    def leader_elected(self) -> None:
        """Process an election. The new leader may get a request before it has committed anything."""
        if self._every_s is not None and self._early() < EARLY_PROBABILITY:
            self._loop.call_later(self._early() * EARLY_WITHIN_S, self._send_now)

    def _send_periodically(self) -> None:
        self._send_now()
        if not self._stopped:
            self.begin()

    def _send_now(self) -> None:
        leader = self._world.leader()
        if leader is not None and not self._stopped:
            self._send_to(leader)

    @abstractmethod
    def _send_to(self, leader: SimulatedHost) -> None:
        """Send a request to this leader."""


class MembershipOperator(PeriodicOperator):
    """Requests membership changes from the current leader."""

    def __init__(self, world: BareWorld, new_host: Callable[[], SimulatedHost]) -> None:
        streams = world.streams
        when = streams.stream("operator", "when")
        early = streams.stream("operator", "hurry")
        super().__init__(world, world.plan.change_every_s, when, early)
        self._what = streams.stream("operator", "what")
        self._second = streams.stream("operator", "twice")
        self._repeat = streams.stream("operator", "again")
        self._stop_stream = streams.stream("operator", "switch off")
        self._new_host = new_host
        self._changes = RandomChanges(self._what, world.plan.fewest_voters, MAX_VOTERS, self._newcomer)

    def add_slow_server(self) -> None:
        """Add a new server that does not answer at first, if the plan has changes and the cluster is not too large."""
        leader = self._world.leader()
        if self._every_s is None or leader is None or len(leader.raft.configuration.members) >= MAX_VOTERS:
            return
        host = self._world.hosts[self._newcomer()]
        host.pause()
        self._loop.call_later(exponential(self._what, 2 * self._world.plan.config.election_timeout_s), host.resume)
        self._send_change(AddServer(host.server_id, host.server_id))

    def _send_to(self, leader: SimulatedHost) -> None:
        request = self._draw_request(leader)
        self._send_change(request)
        if self._second() < SECOND_PROBABILITY:
            self._loop.call_later(self._second() * SECOND_WITHIN_S, self._send_change, self._draw_request(leader))
        if self._repeat() < REPEAT_PROBABILITY:
            delay_s = exponential(self._repeat, self._world.plan.config.election_timeout_s)
            self._loop.call_later(delay_s, self._send_change, request)

    def _draw_request(self, leader: SimulatedHost) -> MembershipChange:
        raft = leader.raft
        return self._changes.next(raft.configuration, raft.configuration_index, leader.server_id)

    def _send_change(self, request: MembershipChange) -> None:
        leader = self._world.leader()
        if leader is not None and not self._stopped:
            self._world.request_checker.send(leader, request, partial(self._answered, request))

    def _newcomer(self) -> ServerId:
        """A new server, or one that is running but was never added."""
        free = [name for name, host in self._world.hosts.items() if host.running and self._is_unused(name)]
        if free and (len(self._world.hosts) >= MAX_HOSTS or self._what() < 0.5):
            return pick(self._what, free)
        host = self._new_host()
        host.start()
        return host.server_id

    def _is_unused(self, server: ServerId) -> bool:
        leader = self._world.leader()
        if leader is None:
            return True
        configuration = leader.raft.configuration
        return server not in configuration.members and server not in configuration.removed

    def _answered(self, request: MembershipChange, answer: Answer) -> None:
        if answer.status is AnswerStatus.REFUSED:
            self._world.coverage[RareState.CHANGE_REFUSED] += 1
        elif answer.status is AnswerStatus.OK and isinstance(request, AddServer):
            self._world.coverage[RareState.LEARNER_ADDED if request.learner else RareState.SERVER_ADDED] += 1
        elif answer.status is AnswerStatus.OK and isinstance(request, RemoveServer):
            self._world.coverage[RareState.SERVER_REMOVED] += 1
            if self._stop_stream() < STOP_PROBABILITY:
                self._loop.call_later(self._stop_stream(), self._world.hosts[request.old_server].shutdown.begin)


class TransferOperator(PeriodicOperator):
    """Requests leadership transfers (§3.10)."""

    def __init__(self, world: BareWorld) -> None:
        self._draw = world.streams.stream("mover")
        super().__init__(world, world.plan.transfer_every_s, self._draw, world.streams.stream("mover", "hurry"))

    def _send_to(self, leader: SimulatedHost) -> None:
        voters = leader.raft.configuration.ids
        target = "" if self._draw() < 0.3 or not voters else pick(self._draw, voters)
        if self._draw() < 0.05:
            target = pick(self._draw, list(self._world.hosts))
        self._world.request_checker.send(leader, TransferLeadership(target), lambda answer: None)
