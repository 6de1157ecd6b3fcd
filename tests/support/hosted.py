"""Nodes of a cluster of `tf-raft serve` in the process of the test, with their state in memory."""

import asyncio
import socket
from types import TracebackType
from typing import Self
from unittest.mock import patch

from tests.support.cluster_lab import until
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.adapters.state.memory import MemoryDisk, MemorySnapshotStore, MemoryStateManager
from tfraft.clusters.local.ports import HOST
from tfraft.core.config import RaftConfig
from tfraft.core.configuration import Configuration, ServerId
from tfraft.errors import Unavailable
from tfraft.node.node import RaftNode
from tfraft.node.reporting.status import Event
from tfraft.node.service.equipment import Equipment
from tfraft.node.settings import NodeSettings
from tfraft.server.access import NO_GUARDS, Guards
from tfraft.server.node_host import HostSettings, start_hosted_node
from tfraft.support.system.sockets import hold_port

CLUSTER = "c" * 32
CALM = RaftConfig(election_timeout_s=1.0, heartbeat_interval_s=0.03)
"""Long enough that only the test causes elections, even on a busy machine."""


async def _ask_in_loop_time(client, method, body, kind, timeout_s, ask=AdminClient._ask):
    """gRPC measures a deadline in real time, which passes while the nodes in this process are held up."""
    try:
        async with asyncio.timeout(timeout_s):
            return await ask(client, method, body, kind, None)
    except TimeoutError:
        raise Unavailable(f"the node at {client._address} does not answer: Deadline Exceeded") from None


class Hosted:
    """Nodes by name. A bound socket that never listens reserves the port of each. The first founder leads at first."""

    def __init__(
        self,
        *founders: ServerId,
        cluster_id: str = CLUSTER,
        config: RaftConfig = CALM,
        settings: NodeSettings | None = None,
        guards: Guards = NO_GUARDS,
        equipment_of=lambda name: Equipment(),
    ) -> None:
        self._deadlines = patch.object(AdminClient, "_ask", _ask_in_loop_time)
        self._equipment_of = equipment_of
        self._config = config
        self._guards = guards
        self._settings = settings or NodeSettings()
        self.nodes: dict[ServerId, RaftNode] = {}
        self.events: list[Event] = []
        self._founders = founders
        self._cluster_id = cluster_id
        self._disks: dict[ServerId, MemoryDisk] = {}
        self._ports: dict[ServerId, tuple[socket.socket, int]] = {}

    async def __aenter__(self) -> Self:
        configuration = Configuration.of({name: self.address(name) for name in self._founders})
        for name in self._founders:
            await self.start(name, configuration)
        self._deadlines.start()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._deadlines.stop()
        for node in self.nodes.values():
            await node.stop(hand_over=False)
        for held, _ in self._ports.values():
            held.close()

    def address(self, name: ServerId) -> str:
        """The address at which this node listens."""
        if name not in self._ports:
            self._ports[name] = hold_port(HOST)
        return f"{HOST}:{self._ports[name][1]}"

    @property
    def addresses(self) -> list[str]:
        """The addresses of the running nodes, in the order of their start."""
        return [self.address(name) for name in self.nodes]

    async def start(self, name: ServerId, founders: Configuration | None = None) -> RaftNode:
        """Start a node, with its earlier state if it ran before. Without founders it waits for a leader."""
        disk = self._disks.setdefault(name, MemoryDisk())
        place = HostSettings(
            name,
            self._cluster_id,
            self.address(name),
            config=self._config,
            settings=self._settings,
            guards=self._guards,
            equipment=self._equipment_of(name),
        )
        node = self.nodes[name] = await start_hosted_node(
            place, MemoryStateManager(disk), MemorySnapshotStore(disk), founders, self.events.append
        )
        node.busy.count_all_delays()
        return node

    async def stop(self, name: ServerId) -> None:
        """Stop a node as in a crash, without a leadership transfer."""
        await self.nodes.pop(name).stop(hand_over=False)

    async def leader(self) -> ServerId:
        """Wait until a leader has committed an entry of its term, and return its name."""
        found: list[ServerId] = []

        async def leads() -> bool:
            found[:] = [
                name
                for name, node in self.nodes.items()
                if node.status().role == "leader" and node.raft.state.has_committed_in_term
            ]
            return bool(found)

        await until(leads)
        return found[0]
