"""The cluster that `tf-raft chaos` tests: independent server processes on this machine.

Other servers reach a server only through its relay, a TCP proxy that can inject network faults (see `relay.py`).
"""

import asyncio
import socket
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AsyncExitStack, closing
from pathlib import Path
from random import Random
from typing import Final, Self
from uuid import uuid4

from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.clusters.local.ports import HOST
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.configuration import ServerId
from tfraft.errors import Unavailable
from tfraft.node.reporting.status import NodeStatus
from tfraft.server.server_directory import ServerDirectory
from tfraft.support.system.sockets import hold_port
from tfraft.testing.chaos.disks import Disk, FileSystem
from tfraft.testing.chaos.relay import Relay, RelayLinks
from tfraft.testing.chaos.server_process import PLAIN, LaunchOptions, ServerProcess

TIMEOUT_S: Final = 60.0
"""The maximum time for servers to start, and to recover, on a busy machine."""
POLL_INTERVAL_S: Final = 0.1
SETTLE_S: Final = 0.3
"""A server that is about to exit does so within this time after its last answer."""


class ChaosCluster:
    """Servers n1, n2 … in `directory`, started by `tf-raft serve` with `options`.

    The end of the `async with` block kills all servers. Each new server gets the next file system in `disks`. Clients
    use the addresses in `redis_addresses`. `remote` is the cluster as seen by an operator, whose requests bypass the
    relays."""

    def __init__(
        self,
        directory: Path,
        rng: Random,
        options: Sequence[str] = (),
        disks: Sequence[FileSystem] = (FileSystem.NONE,),
    ) -> None:
        self.directory = directory
        self.rng = rng
        self.links = RelayLinks(rng)
        self.servers: dict[ServerId, ServerProcess] = {}
        self.disks: dict[ServerId, Disk] = {}
        self.redis_addresses: dict[ServerId, str] = {}
        self._options = tuple(options)
        self._disk_kinds = tuple(disks)
        self._direct_addresses: dict[ServerId, str] = {}
        self._relays: dict[ServerId, Relay] = {}
        self._reserved_sockets: list[socket.socket] = []
        self._servers_started = 0
        self._operator: RemoteCluster | None = None
        self._stack = AsyncExitStack()

    def _reserve_address(self) -> str:
        """A free address, reserved for our server by a socket that is bound but never listens."""
        reserved, port = hold_port(HOST)
        self._reserved_sockets.append(reserved)
        return f"{HOST}:{port}"

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self._stack.aclose()
        for server in self.servers.values():
            await server.kill()
        for relay in self._relays.values():
            await relay.close()
        for disk in self.disks.values():
            await disk.release()
        for reserved in self._reserved_sockets:
            reserved.close()

    @property
    def remote(self) -> RemoteCluster:
        """The cluster as seen by an operator. Only after `bootstrap`."""
        assert self._operator is not None, "the cluster does not exist yet"
        return self._operator

    # --- Servers ---

    async def bootstrap(self, count: int) -> None:
        """Create a cluster of `count` servers, and wait until all are voters. Raises Unavailable after a timeout."""
        first = await self.add()
        await self.wait_for_answer(first)
        self._operator = await self._stack.enter_async_context(RemoteCluster([self._direct_addresses[first]]))
        for _ in range(count - 1):
            await self.add(*self.join_options())
        await self.wait_until_healthy()

    async def add(self, *options: str, launch_options: LaunchOptions = PLAIN) -> ServerId:
        """Start another server, with the next unused id. Without `options`, it begins a cluster."""
        self._servers_started += 1
        server_id = f"n{self._servers_started}"
        self._direct_addresses[server_id] = self._reserve_address()
        relay_address = self._reserve_address()
        self.redis_addresses[server_id] = self._reserve_address()
        self._relays[server_id] = Relay(server_id, self._direct_addresses[server_id], self.links)
        await self._relays[server_id].listen(relay_address)
        disk = Disk(self.directory / server_id, self._disk_kinds[self._servers_started % len(self._disk_kinds)])
        self.disks[server_id] = disk
        await disk.prepare()
        if not options:
            with closing(ServerDirectory.open(disk.data, server_id)) as directory:
                directory.begin(uuid4().hex, ())
        addresses = ("--listen", self._direct_addresses[server_id], "--advertise", relay_address)
        clients = ("--resp-listen", self.redis_addresses[server_id])
        self.servers[server_id] = ServerProcess(
            server_id,
            ("--id", server_id, "--data-dir", str(disk.data), *addresses, *clients, *self._options),
            self.directory / f"{server_id}.log",
        )
        await self.servers[server_id].start(launch_options, *options)
        return server_id

    async def restart(self, server_ids: Sequence[ServerId], launch_options: LaunchOptions = PLAIN) -> None:
        """Restart these servers, which must have exited, and wait until all answer. Raises Unavailable otherwise."""
        for server_id in server_ids:
            await self.servers[server_id].start(launch_options)
        for server_id in server_ids:
            await self.wait_for_answer(server_id)

    def join_options(self) -> tuple[str, str]:
        """The options that make a new server join the existing ones."""
        return "--join", ",".join(self._direct_addresses.values())

    async def delete(self, server_id: ServerId) -> None:
        """Delete a removed server: its process, its relay and its data."""
        await self.servers.pop(server_id).kill()
        await self._relays.pop(server_id).close()
        await self.disks.pop(server_id).remove()
        del self._direct_addresses[server_id], self.redis_addresses[server_id]

    def data(self, server_id: ServerId) -> Path:
        """The directory with the log and the snapshots of this server."""
        return self.disks[server_id].data / server_id

    # --- Status ---

    def operator_addresses(self) -> dict[ServerId, str]:
        """The addresses of the servers for operators, which bypass the relays."""
        return dict(self._direct_addresses)

    async def leader(self) -> NodeStatus | None:
        """The status of the leader of the highest term; None if there is no leader."""
        return leader_among(await self.statuses())

    async def statuses(self) -> dict[ServerId, NodeStatus | None]:
        """The status of each server."""
        return {server_id: await self.status(server_id) for server_id in list(self.servers)}

    async def status(self, server_id: ServerId) -> NodeStatus | None:
        """The status of a server; None if it does not answer."""
        admin = AdminClient(self._direct_addresses[server_id])
        try:
            return await admin.status()
        except Unavailable:
            return None
        finally:
            await admin.close()

    async def wait_for_answer(self, server_id: ServerId) -> None:
        """Wait until this server answers. Raises Unavailable if it ends, or after a timeout."""

        async def has_answered() -> bool:
            self.servers[server_id].expect_running()
            return await self.status(server_id) is not None

        await wait_until(has_answered, TIMEOUT_S, lambda: f"{server_id} to answer")

    async def has_survived(self, server_id: ServerId) -> bool:
        """Whether this server is still running after a fault. Waits until that is certain.

        A server that has ended must be restarted, or the next fault could cost the cluster its majority."""

        async def is_decided() -> bool:
            return not self.servers[server_id].is_running or await self.status(server_id) is not None

        for _ in range(2):  # A server that is about to end may still answer once.
            await wait_until(is_decided, TIMEOUT_S, lambda: f"{server_id} to answer, or to end")
            await asyncio.sleep(SETTLE_S)
        return self.servers[server_id].is_running

    async def wait_until_healthy(self, timeout_s: float = TIMEOUT_S) -> None:
        """Wait until all servers are running voters and have applied the entries committed up to that moment.

        Raises Unavailable after a timeout, with the missing condition."""
        target_index: int | None = None
        missing = ""

        async def is_healthy() -> bool:
            nonlocal target_index, missing
            for server in self.servers.values():
                server.expect_running()
            statuses = await self.statuses()
            missing = missing_condition(statuses)
            if missing:
                return False
            answered = [status for status in statuses.values() if status is not None]
            if target_index is None:
                target_index = max(status.commit_index for status in answered)
            behind = [status.server_id for status in answered if status.last_applied < target_index]
            if behind:
                missing = f"{' '.join(behind)} not caught up"
            return not behind

        await wait_until(is_healthy, timeout_s, lambda: f"all servers: {missing}")


def leader_among(statuses: Mapping[ServerId, NodeStatus | None]) -> NodeStatus | None:
    """The leader of the highest term: a deposed leader may not have stepped down yet."""
    leaders = [status for status in statuses.values() if status is not None and status.role == "leader"]
    return max(leaders, key=lambda status: status.current_term, default=None)


def missing_condition(statuses: Mapping[ServerId, NodeStatus | None]) -> str:
    """The reason why these servers are not a complete cluster; empty if they are."""
    silent = [server_id for server_id, status in statuses.items() if status is None]
    if silent:
        return f"{' '.join(silent)} not answering"
    answered = [status for status in statuses.values() if status is not None]
    leader = leader_among(statuses)
    if leader is None:
        return "no leader"
    non_voters = [status.server_id for status in answered if status.repairing or status.server_id not in leader.voters]
    if non_voters:
        return f"{' '.join(non_voters)} without a vote"
    if len(leader.voters) != len(answered) or leader.old_voters:
        return f"voters {' '.join(leader.voters)}"
    return ""


async def wait_until(condition: Callable[[], Awaitable[bool]], timeout_s: float, what: Callable[[], str]) -> None:
    """Wait until the condition holds. Raises Unavailable after `timeout_s`; `what` describes what was awaited."""
    try:
        async with asyncio.timeout(timeout_s):
            while True:
                if await condition():
                    return
                await asyncio.sleep(POLL_INTERVAL_S)
    except TimeoutError:
        raise Unavailable(f"waited {timeout_s:g} s for {what()}") from None
