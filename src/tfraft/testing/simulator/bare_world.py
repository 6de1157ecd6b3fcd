"""The part of a simulated world that all clients, operators and faults share: its time, hosts, network and checks.

`world.py` adds those that act on it, and starts the hosts.
"""

from tfraft.adapters.network.wire import messages as wire
from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message
from tfraft.core.state import Role
from tfraft.testing.judge.history import History
from tfraft.testing.simulator.checks.assumption_checker import AssumptionChecker
from tfraft.testing.simulator.checks.copy_checker import CopyChecker
from tfraft.testing.simulator.checks.excuses import Excuses
from tfraft.testing.simulator.checks.lease_checker import LeaseChecker
from tfraft.testing.simulator.checks.message_checker import MessageChecker
from tfraft.testing.simulator.checks.oracle import Oracle
from tfraft.testing.simulator.checks.overload_checker import OverloadChecker
from tfraft.testing.simulator.checks.read_checker import ReadChecker
from tfraft.testing.simulator.checks.request_checker import RequestChecker
from tfraft.testing.simulator.checks.service_checker import ServiceChecker
from tfraft.testing.simulator.coverage import empty_coverage
from tfraft.testing.simulator.loops.virtual_loop import VirtualLoop
from tfraft.testing.simulator.machine.disk import VirtualDisk
from tfraft.testing.simulator.machine.network import SimulatedNetwork
from tfraft.testing.simulator.plan import Plan, PlannedFault
from tfraft.testing.simulator.random_streams import RandomStreams
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.state_machine_checker import StateMachineChecker
from tfraft.testing.simulator.trace import Trace


class BareWorld:
    """A world without clients, operators and faults."""

    def __init__(self, plan: Plan, trace: Trace) -> None:
        self.plan = plan
        self.trace = trace
        self.loop = VirtualLoop()
        self.streams = RandomStreams(plan.seed)
        self.coverage = empty_coverage()
        self.hosts: dict[ServerId, SimulatedHost] = {}
        self.disks: dict[ServerId, VirtualDisk] = {}
        self.oracle = Oracle(self.disks)
        self.message_checker = MessageChecker(self.disks, self.oracle, self.hosts, self.loop.time)
        self.assumption_checker = AssumptionChecker(self.disks, self.oracle, self.message_checker)
        self.state_machine_checker = StateMachineChecker(self.oracle.invariants.committed)
        self.writes = self.state_machine_checker.writes
        self.copies = CopyChecker(self.oracle.invariants.committed, self.state_machine_checker)
        read_checker = ReadChecker(plan, self.hosts, self.oracle, self.message_checker, self.coverage, self.loop.time)
        self.request_checker = RequestChecker(
            self.oracle, self.state_machine_checker, read_checker, self.coverage, self.loop.time
        )
        self.history = History(self.loop.time)
        self.service = ServiceChecker(self.loop, plan.config.election_timeout_s)
        self.network = self._new_network()
        self.excuses = Excuses(self.loop, plan, self.hosts, self.network, self.leader)
        self.leases = LeaseChecker(plan, self.hosts, self.loop.time)
        self.state_machine_checker.on_log_time = self.leases.record_log_time
        self.overload = OverloadChecker(plan, self.excuses, self.loop.time)

    def _new_network(self) -> SimulatedNetwork:
        plan = self.plan
        network = SimulatedNetwork(
            self.loop,
            self.streams,
            plan.link_quality(),
            self.hosts,
            unary_calls=plan.unary_calls,
            recode=recode if plan.encode_messages else None,
            on_send=self.message_checker.check_sent,
            on_event=self.trace.of_message,
        )
        if plan.upgrade_every_s is not None:
            # Some runs have no handshakes, like a network adapter that a user has written. Then an old server receives
            # the entry that raises the cluster version, and must stop.
            draw = self.streams.stream("handshakes?")
            probability = 0.4 if plan.has_whole_servers else 0.7
            network.has_handshakes = draw() < probability
        return network

    def leader(self) -> SimulatedHost | None:
        """The running leader with the highest term, if any."""
        leaders = [host for host in self.hosts.values() if host.running and host.raft.role is Role.LEADER]
        return max(leaders, key=lambda host: host.raft.current_term, default=None)

    def known_servers(self) -> list[ServerId]:
        """All servers, except those that have stopped because they were removed."""
        return [server for server, host in self.hosts.items() if not host.removed]

    def known_hosts(self) -> list[SimulatedHost]:
        """The hosts of the `known_servers`."""
        return [self.hosts[server] for server in self.known_servers()]

    def record_fault(self, fault: PlannedFault) -> None:
        """Note a fault that begins now."""
        self.excuses.record_trouble()
        text = f"{fault.kind} {','.join(fault.targets)} {fault.duration_s:.3f} s"
        self.trace.note(self.loop.now, text, sentence=fault.sentence)


def recode(message: Message) -> Message:
    """`message` after encoding and decoding it like a real network."""
    return wire.decode(wire.encode(message))
