"""Simulates long commands, during which a node computes and does not run its event loop.

Meanwhile, a thread of the node (`BusyWatch`) sends busy notices, which inform its peers that it is busy and not dead.
If the plan has no other reason for an election, the leader must not change.
"""

from typing import Final

from tfraft.core.busy import GRACE_S
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.random_streams import exponential, pick, uniform
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.violation import Violation

DURATION_S: Final = (0.1, 5.0)
LONG_CALLS: Final = 0.1
"""The probability that a notice is followed by a long call of C code, during which no notice can be sent."""


class LongCommands:
    """Keeps one node busy, as a long read does, or first the leader and then all others, as a long write does."""

    def __init__(self, world: BareWorld) -> None:
        self._world = world
        self._loop = world.loop
        self._plan = world.plan
        self._draw = world.streams.stream("long commands")
        self._term = 0
        """The term in which the first command ran, or the first one since a needed transfer."""
        self._terms_with_needed_transfer: set[int] = set()

    def on_transfer(self, leader: SimulatedHost, target: SimulatedHost) -> None:
        """Allow this term to end if `target` has a class that its leader lacks (see `clients/rare_programs.py`)."""
        if not (self._plan.is_peaceful and self._plan.has_rare_programs and leader.running and target.running):
            return
        if target.service.scripts.methods.types.keys() > leader.service.scripts.methods.types.keys():
            self._terms_with_needed_transfer.add(leader.raft.current_term)

    def begin(self) -> None:
        """Start the next command after a while, unless the plan has none, or is over by then."""
        if (every_s := self._plan.long_command_every_s) is not None:
            at_s = self._loop.now + exponential(self._draw, every_s)
            self._loop.call_at(min(at_s, self._plan.duration_s), self._start_one)

    def _start_one(self) -> None:
        if self._term in self._terms_with_needed_transfer:
            self._term = 0
        leader = self._world.leader()
        has_same_leader = leader is not None and leader.raft.current_term == self._term
        if self._plan.is_peaceful and self._term and not has_same_leader:
            raise Violation("long commands cause no election", f"the leader of term {self._term} is gone")
        if self._loop.now >= self._plan.duration_s:
            return
        if leader is not None and all(host.node.busy.may_notify for host in self._world.hosts.values() if host.node):
            self._term = self._term or leader.raft.current_term
            duration_s = uniform(self._draw, *DURATION_S)
            first = pick(self._draw, [leader, leader, *self._world.hosts.values()])
            self.compute(first, duration_s)
            if first is leader and self._draw() < 0.5:
                followers = [host for host in self._world.hosts.values() if host is not leader]
                for host in followers:
                    delay_s = duration_s + uniform(self._draw, 0.0, 2 * self._plan.config.heartbeat_interval_s)
                    self._loop.call_later(delay_s, self.compute, host, duration_s * uniform(self._draw, 0.5, 1.5))
        self.begin()

    def compute(self, host: SimulatedHost, duration_s: float) -> None:
        """Keep the node of `host` busy for this time."""
        if host.running and not host.paused and self._loop.now < self._plan.duration_s:
            self.block(host, self._loop.now + duration_s)

    def block(self, host: SimulatedHost, until: float) -> None:
        """Keep the node busy until this time. Unlike `compute`, this also works while the cluster recovers at the
        end."""
        host.pause()
        self._step(host, host.life, until, 0.0)

    def _step(self, host: SimulatedHost, life: int, ends_at: float, used_s: float) -> None:
        """Do the work of the node's `BusyWatch` thread, after the command has run for another `used_s` seconds."""
        if host.node is None or host.life != life or not host.paused:
            return
        host.processor_s += used_s
        if self._loop.now >= ends_at:
            host.resume()
            return
        step_s = host.node.busy.pause_s()
        if (notice := host.node.busy.notice()) is not None:
            for server in host.raft.peers:
                self._world.network.send(host.server_id, server, notice)
            if self._draw() < LONG_CALLS:
                step_s = uniform(self._draw, 0.0, 0.7 * GRACE_S)
        next_at = min(self._loop.now + step_s, ends_at)
        self._loop.call_at(next_at, self._step, host, life, ends_at, next_at - self._loop.now)
