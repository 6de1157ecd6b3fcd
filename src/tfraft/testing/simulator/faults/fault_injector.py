"""The fault injector, or nemesis: injects faults, often when they do the most harm, and repairs each after a while.

Faults come at random times, from a fixed schedule, or are triggered by an event such as an election.
"""

from collections.abc import Callable, Iterable
from itertools import product
from typing import Final

from tfraft.core.busy import leader_is_busy
from tfraft.core.configuration import ServerId
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.checks.quorum import tolerates_a_failure
from tfraft.testing.simulator.plan import FaultKind, PlannedFault, Trigger
from tfraft.testing.simulator.random_streams import exponential, pick, sample, uniform
from tfraft.testing.simulator.simulated_host import SimulatedHost

TRIGGER_DELAY_S: Final = 0.004
"""Maximum delay between an event and a fault triggered by it."""
FAILED_TRANSFER_PROBABILITY: Final = 0.3
TRIGGERED_FAULTS: Final = (
    FaultKind.CRASH,
    FaultKind.CRASH,
    FaultKind.PAUSE,
    FaultKind.SPLIT,
    FaultKind.DEAF,
    FaultKind.MUTE,
    FaultKind.ISOLATE,
    FaultKind.STALL_DISK,
)
"""The faults that can be triggered by events."""
ENDING_FAULTS: Final = (FaultKind.CRASH, FaultKind.CRASH_MAJORITY, FaultKind.LOSE_DISK, FaultKind.DISK_ERROR)
"""The faults that end the process of some servers."""
TRUE_REPORTS: Final = 0.7
FALSE_REPORTS: Final = 0.4
"""The probability that the targets of a fault are reported gone (see `core/fast_failover.py`).

The first value is for `ENDING_FAULTS`, and the second for all other faults, after which the report is false."""
MISSING_REPORTS: Final = 0.15
LATE_REPORTS: Final = 0.15
"""The probabilities that a server gets no such report, and that it gets one up to two election timeouts late."""
FALSE_REPORT_EVERY_S: Final = 2.0
"""The average time between reports to one server that a healthy leader is gone."""
DURATION: Final = (0.3, 8.0)
"""The range of the duration of a fault, in election timeouts."""
MAX_DURATION_S: Final = 4.0
"""Maximum duration of a fault, so that each minute contains several, and time between them."""
LEADERLESS_S: Final = 10.0
"""After this time without a leader, there are no new faults until one is elected: the run would test nothing."""
SLOW_DISK: Final = (10.0, 60.0)
"""The range of the slowdown factor for slow disks."""
CLOCK_STEPS_S: Final = (-7200.0, -60.0, -1.0, 1.0, 60.0, 7200.0)
"""Possible changes of a wall clock. At the end of the fault, the clock is set back, which is another change."""


class FaultInjector:
    """Injects the faults of a plan. After `stop`, everything is repaired, and there are no new faults."""

    def __init__(self, world: BareWorld) -> None:
        self.injected: list[tuple[float, PlannedFault]] = []
        """All faults with their times, which is enough to repeat them without random decisions."""
        self._world = world
        self._loop = world.loop
        self._streams = world.streams
        self._plan = world.plan
        self._hosts = world.hosts
        self._stopped = False
        self._last_leader_at = 0.0

    def begin(self) -> None:
        """Start injecting faults: those of the schedule, if there is one, or random ones. Drills inject their own."""
        # With leases, a report about a healthy leader has no effect, so even runs that must stay calm can have them.
        may_disturb = bool(self._plan.allowed) and not self._plan.has_drills
        if self._plan.has_whole_servers and (may_disturb or self._plan.config.lease_reads):
            self._report_healthy_leader_gone()
        if self._plan.has_drills:
            return
        if self._plan.schedule is not None:
            for at_s, fault in self._plan.schedule:
                self._loop.call_at(at_s, self.inject, fault)
            return
        for kind in self._plan.fault_every_s:
            self._schedule_next(kind)

    def stop(self) -> None:
        """Repair everything: restore all links and disks, and start all servers."""
        self._stopped = True
        self._world.network.heal()
        for host in self._hosts.values():
            host.disk.heal()
            host.clock_error_s = 0.0
            host.resume()
            host.start()

    def on_trigger(self, trigger: Trigger, host: SimulatedHost) -> None:
        """Inject a random fault with some probability, as this event has just happened on `host`."""
        draw = self._streams.stream("strike", f"{trigger} {host.server_id}")
        if self._stopped or self._plan.schedule is not None:
            return
        if draw() >= self._plan.strike_chance.get(trigger, 0.0):
            return
        kind = pick(draw, TRIGGERED_FAULTS)
        targets = self._side_of(host, draw) if kind is FaultKind.SPLIT else (host.server_id,)
        delay_s = draw() * TRIGGER_DELAY_S
        fault = PlannedFault(kind, targets, self._duration_s(draw))
        if kind in self._plan.allowed:
            self._loop.call_later(delay_s, self.inject, fault)

    def on_transfer(self, target: ServerId) -> None:
        """Sometimes freeze the target of a transfer that has just begun, so that its leader delays writes in vain."""
        plan = self._plan
        draw = self._streams.stream("frozen target")
        is_allowed = FaultKind.PAUSE in plan.allowed and plan.schedule is None and not plan.has_drills
        if plan.has_whole_servers and is_allowed and draw() < FAILED_TRANSFER_PROBABILITY:
            self._loop.call_soon(
                self.inject, PlannedFault(FaultKind.PAUSE, (target,), 1.5 * plan.config.election_timeout_s)
            )

    def restart_later(self, host: SimulatedHost) -> None:
        """Restart `host` after a delay, like a process supervisor, after a disk error or an abandoned repair."""
        self._loop.call_later(self._duration_s(self._streams.stream("repair", host.server_id)), host.start)

    def inject(self, fault: PlannedFault) -> None:
        """Inject `fault` now, and repair it after its duration.

        Ignored if a target does not exist yet, because other faults of the schedule may have been left out."""
        if self._stopped or any(target not in self._hosts for target in fault.targets):
            return
        self.injected.append((self._loop.now, fault))
        self._world.record_fault(fault)
        hosts = [self._hosts[target] for target in fault.targets]
        if self._plan.has_whole_servers:
            self._plan_reports(fault)
        match fault.kind:
            case FaultKind.CRASH | FaultKind.CRASH_MAJORITY | FaultKind.CRASH_ALL:
                for host in hosts:
                    host.crash()
                    self._repair_later(fault, host.start)
            case FaultKind.LOSE_DISK:
                self._lose_disk(fault, hosts[0])
            case FaultKind.STOP:
                for host in hosts:
                    host.shutdown.begin()
                    self._repair_later(fault, host.start)
            case FaultKind.PAUSE:
                for host in hosts:
                    host.pause()
                    self._repair_later(fault, host.resume)
            case FaultKind.SLOW_DISK | FaultKind.STALL_DISK | FaultKind.DISK_ERROR:
                for host in hosts:
                    self._inject_disk_fault(fault, host)
            case FaultKind.STEP_CLOCK:
                for host in hosts:
                    step_s = pick(self._streams.stream("clock step", host.server_id), CLOCK_STEPS_S)
                    host.step_clock(step_s)
                    self._repair_later(fault, host.step_clock, -step_s)
            case _:
                self._inject_link_fault(fault)

    # --- Reports that a server is gone ---

    def _plan_reports(self, fault: PlannedFault) -> None:
        """Sometimes report to the other servers that the targets of `fault` are gone, whether that is true or not."""
        draw = self._streams.stream("reports", fault.kind)
        probability = TRUE_REPORTS if fault.kind in ENDING_FAULTS else FALSE_REPORTS
        if draw() >= probability:
            return
        for host, target in product(self._hosts.values(), fault.targets):
            if host.server_id == target or draw() < MISSING_REPORTS:
                continue
            if draw() < LATE_REPORTS:
                delay_s = uniform(draw, 0.0, 2 * self._plan.config.election_timeout_s)
            else:
                delay_s = exponential(draw, 3 * self._plan.latency_s)
            self._loop.call_later(delay_s, self._unless_stopped, host.report_gone, target)

    def _report_healthy_leader_gone(self) -> None:
        if self._stopped:
            return
        draw = self._streams.stream("baseless reports")
        leader = self._world.leader()
        host = pick(draw, list(self._hosts.values()))
        if leader is not None and host.running and not leader_is_busy(host.raft):
            host.report_gone(leader.server_id)
        self._loop.call_later(exponential(draw, FALSE_REPORT_EVERY_S), self._report_healthy_leader_gone)

    # --- Faults at random times ---

    def _schedule_next(self, kind: FaultKind) -> None:
        draw = self._streams.stream("next fault", kind)
        at_s = self._plan.near_a_burst(self._loop.now + exponential(draw, self._plan.fault_every_s[kind]), draw)
        self._loop.call_at(at_s, self._inject_periodically, kind)

    def _inject_periodically(self, kind: FaultKind) -> None:
        if self._stopped:
            return
        if self._world.leader() is not None:
            self._last_leader_at = self._loop.now
        if self._loop.now - self._last_leader_at < LEADERLESS_S:
            draw = self._streams.stream("fault", kind)
            self.inject(PlannedFault(kind, self._targets(kind), self._duration_s(draw)))
        self._schedule_next(kind)

    def _targets(self, kind: FaultKind) -> tuple[ServerId, ...]:
        draw = self._streams.stream("target", kind)
        servers = list(self._hosts)
        leader = self._world.leader()
        match kind:
            case FaultKind.CRASH_ALL:
                return tuple(servers)
            case FaultKind.CRASH_MAJORITY:
                return tuple(sample(draw, servers, len(servers) // 2 + 1))
            case FaultKind.SPLIT:
                return tuple(sample(draw, servers, 1 + int(draw() * (len(servers) - 1))))
            case FaultKind.CUT_LINK:
                return tuple(sample(draw, servers, 2))
            case _:
                hits_leader = kind is FaultKind.ISOLATE or draw() < 0.4
                if leader is not None and hits_leader:
                    return (leader.server_id,)
                return (pick(draw, servers),)

    def _side_of(self, host: SimulatedHost, draw: Callable[[], float]) -> tuple[ServerId, ...]:
        """One side of a partition: `host` and about half of the other servers."""
        return tuple(name for name in self._hosts if name == host.server_id or draw() < 0.5)

    def _duration_s(self, draw: Callable[[], float]) -> float:
        return min(uniform(draw, *DURATION) * self._plan.config.election_timeout_s, MAX_DURATION_S)

    # --- Injection and repair ---

    def _repair_later(self, fault: PlannedFault, repair: Callable[..., object], *args: object) -> None:
        self._loop.call_later(fault.duration_s, self._unless_stopped, repair, *args)

    def _unless_stopped(self, action: Callable[..., object], *args: object) -> None:
        if not self._stopped:
            action(*args)

    def _lose_disk(self, fault: PlannedFault, host: SimulatedHost) -> None:
        """Damage the disk of a voter, if the cluster can do without it and no other disk is being repaired."""
        fewest = self._plan.servers if self._plan.change_every_s is None else self._plan.fewest_voters
        is_voter = host.running and host.server_id in host.raft.configuration
        is_any_repairing = any(other.disk.repairing for other in self._hosts.values())
        if is_voter and tolerates_a_failure(fewest) and not is_any_repairing:
            host.lose_disk()
            self._repair_later(fault, host.start)

    def _inject_disk_fault(self, fault: PlannedFault, host: SimulatedHost) -> None:
        disk = host.disk
        if fault.kind is FaultKind.STALL_DISK:
            disk.stalled_until = self._loop.now + fault.duration_s
        elif fault.kind is FaultKind.DISK_ERROR:
            disk.failing = True
        else:
            disk.slowness = uniform(self._streams.stream("slowness", host.server_id), *SLOW_DISK)
            self._repair_later(fault, disk.heal)

    def _inject_link_fault(self, fault: PlannedFault) -> None:
        for source, target in self._links_of(fault):
            link = self._world.network.link(source, target)
            if fault.kind is FaultKind.SLOW_LINKS:
                draw = self._streams.stream("slow", f"{source}>{target}")
                delay_s = self._plan.config.election_timeout_s * draw()
                link.extra_delay_s += delay_s
                self._repair_later(fault, link.slow_down, -delay_s)
            else:
                link.block()
                self._repair_later(fault, link.unblock)

    def _links_of(self, fault: PlannedFault) -> Iterable[tuple[ServerId, ServerId]]:
        """The links affected by `fault`, as (source, target)."""
        first = fault.targets[0]
        others = [name for name in self._hosts if name not in fault.targets]
        match fault.kind:
            case FaultKind.CUT_LINK:
                return [(fault.targets[0], fault.targets[-1])]
            case FaultKind.DEAF:
                return [(other, first) for other in others]
            case FaultKind.MUTE:
                return [(first, other) for other in others]
            case _:
                outgoing = [(target, other) for target in fault.targets for other in others]
                incoming = [(other, target) for target, other in outgoing]
                return outgoing + incoming
