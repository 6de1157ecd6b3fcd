"""Keeps track of the network and disk faults that are in effect in a local cluster.

A partition divides the nodes into groups. A cut drops the messages from one node to another. A lasting fault has an
amount, such as a delay (see `clusters/faults.py`).
"""

from abc import abstractmethod
from collections.abc import Iterable
from dataclasses import replace
from itertools import chain

from tfraft.clusters.faults import Target, lasting_fault
from tfraft.clusters.local.roster import Roster
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import SettingError
from tfraft.trace.step import InjectedFault, Network


class NetworkFaults:
    """The current partitions, cuts and lasting faults; initially those of `network`, or none."""

    def __init__(self, network: Network | None = None) -> None:
        network = network or Network()
        self._groups = [frozenset(group) for group in network.groups]
        self._cuts = set(network.cuts)
        self._amounts = {(fault.name, fault.nodes): fault.amount for fault in network.injected}

    def partition(self, groups: Iterable[Iterable[ServerId]]) -> None:
        """Cut the network between the groups, replacing earlier partitions. Nodes in no group form one more group.

        Raises SettingError if a node is in two groups."""
        new_groups = [frozenset(group) for group in groups]
        servers = [server for group in new_groups for server in group]
        if duplicates := sorted({server for server in servers if servers.count(server) > 1}):
            raise SettingError(f"{duplicates[0]} cannot be on two sides of a partition")
        self._groups = new_groups

    def cut(self, source: ServerId, target: ServerId) -> None:
        """Drop all messages from `source` to `target`. Raises SettingError if they are the same node."""
        if source == target:
            raise SettingError(f"a node cannot be disconnected from itself: {source}")
        self._cuts.add((source, target))

    def inject(self, name: str, *nodes: ServerId, amount: float) -> None:
        """Set the amount of a lasting fault at these nodes; 0 ends it. Raises SettingError for invalid arguments."""
        fault = lasting_fault(name)
        fault.check(nodes, amount)
        if fault.target is Target.LINK:
            nodes = tuple(sorted(nodes))
        self._amounts[name, nodes] = amount

    def heal(self) -> None:
        """Remove all faults."""
        self._groups = []
        self._cuts = set()
        self._amounts = {}

    def forget(self, server: ServerId) -> None:
        """Remove all faults of a removed server, so that a new server with the same id does not inherit them."""
        self._groups = [group - {server} for group in self._groups]
        self._cuts = {cut for cut in self._cuts if server not in cut}
        self._amounts = {
            (name, nodes): amount for (name, nodes), amount in self._amounts.items() if server not in nodes
        }

    def view(self) -> Network:
        """The current faults, for the nodes and for display."""
        injected = [
            InjectedFault(name, nodes, amount) for (name, nodes), amount in sorted(self._amounts.items()) if amount
        ]
        delays_ms = {}
        losses = {}
        disk_delays_ms = {}
        slow_links = []
        for fault in injected:
            amount_ms = round(fault.amount * 1000, 3)
            match fault.name:
                case "slow":
                    delays_ms[fault.nodes[0]] = amount_ms
                case "lose":
                    losses[fault.nodes[0]] = fault.amount
                case "slow-disk":
                    disk_delays_ms[fault.nodes[0]] = amount_ms
                case "slow-link":
                    slow_links.append((fault.nodes[0], fault.nodes[1], amount_ms))
        return Network(
            groups=[sorted(group) for group in self._groups if group],
            cuts=sorted(self._cuts),
            delays_ms=delays_ms,
            losses=losses,
            disk_delays_ms=disk_delays_ms,
            slow_links=slow_links,
            injected=injected,
        )

    def description(self, servers: Iterable[ServerId] = ()) -> str:
        """The partition as PARTITION takes it, and the cuts; empty if there are none.

        Those of `servers` that are in no group are listed as the last one."""
        sides = [group for group in self._groups if group]
        if sides:
            sides.append(frozenset(servers).difference(*sides))
        groups = [",".join(sorted(side)) for side in sides if side]
        cuts = [f"{source} → {target}" for source, target in sorted(self._cuts)]
        parts = [" | ".join(groups), ", ".join(cuts)]
        return "; ".join(part for part in parts if part)


class FaultInjection:
    """The part of a `Cluster` that injects faults into the network and disks of local nodes, and traces them."""

    _faults: NetworkFaults
    _roster: Roster

    @abstractmethod
    async def _break_links(self) -> None:
        """Apply the current faults to the links and disks of all nodes."""

    @abstractmethod
    def _trace_action(self, action: str, text: str) -> None:
        """Add an action of the user to the trace, with the resulting faults."""

    async def partition(self, groups: Iterable[Iterable[ServerId]]) -> None:
        groups = list(groups)
        if any(isinstance(group, str) for group in groups):
            raise SettingError('each side of a partition is a list of nodes: write partition([["n1"], ["n2", "n3"]])')
        new_groups = [list(group) for group in groups]
        await self._require(chain.from_iterable(new_groups))
        self._faults.partition(new_groups)
        await self._apply("Fault", f"the network is partitioned: {self._faults.description(self._roster.addresses)}")

    async def cut(self, source: ServerId, target: ServerId) -> None:
        await self._require((source, target))
        self._faults.cut(source, target)
        await self._apply("Fault", f"messages from {source} to {target} are lost")

    async def inject(self, name: str, *nodes: ServerId, amount: float = 1.0) -> None:
        await self._require(nodes)
        self._faults.inject(name, *nodes, amount=amount)
        await self._apply("Fault", lasting_fault(name).describe(nodes, amount))

    async def heal(self) -> None:
        await self._require(())
        self._faults.heal()
        await self._apply("Heal", "all faults removed: no partitions, delays, lost messages or slow disks")

    def _with_partition(self, answer: Answer) -> Answer:
        """A refusal also names the partition, if there is one. The leader only sees that a new server is silent."""
        cut = self._faults.description(self._roster.addresses)
        if cut and answer.status is AnswerStatus.REFUSED:
            return replace(answer, reason=f"{answer.reason}; the network is partitioned: {cut}")
        return answer

    async def _require(self, servers: Iterable[ServerId]) -> None:
        for server_id in servers:
            self._roster.require(server_id)

    async def _apply(self, action: str, text: str) -> None:
        await self._break_links()
        self._trace_action(action, text)
