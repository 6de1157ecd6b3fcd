"""Writers that record the outcome of every write, so that a lost or repeated one is detected (§6.3)."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager

from tests.support.cluster_lab import caught_up, leader_of, until
from tests.support.recorder import DEADLINE_S, eventually
from tests.whole.process.lab import kill_9
from tfraft.adapters.network.grpc.server import connect
from tfraft.client.sending.routing import ClusterClient
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.local.processes import TcpCluster
from tfraft.core.configuration import ServerId
from tfraft.errors import OutcomeUnknown, Refused, Unavailable
from tfraft.store.replies import parse
from tfraft.testing.chaos.checks import state_at

Execute = Callable[[Sequence[bytes], float], Awaitable[bytes]]

KEPT = 50
"""The number of its latest items that a writer keeps."""


class Account:
    """A client that adds items under keys of its own, and removes each a while later.

    Each reply must be 1, as each added item is new, and each removed one exists. An addition that was executed twice
    leaves a removed item, and a lost one leaves none."""

    def __init__(self, name: str, execute: Execute, all_run: Callable[[], bool], timeout_s: float = DEADLINE_S) -> None:
        self.name = name
        self.acknowledged = 0
        self.failures: list[str] = []
        self._execute = execute
        self._all_run = all_run
        self._timeout_s = timeout_s
        self._there: set[int] = set()
        # Items with unknown state, since a reply is missing.
        self._open: set[int] = set()

    async def run(self, stop: asyncio.Event) -> None:
        """Write until `stop` is set, whatever happens to the cluster."""
        number = 0
        while not stop.is_set():
            if not self._all_run():
                await asyncio.sleep(0.02)  # Leaves the processor to a node that is starting.
            number += 1
            if await self._changes(b"SSET", number, b"x"):
                self._there.add(number)
            if number > KEPT and await self._changes(b"DEL", number - KEPT):
                self._there.discard(number - KEPT)

    async def _changes(self, command: bytes, number: int, *values: bytes) -> bool:
        """Whether the command was acknowledged; its reply must then be that it changed something."""
        was_open = number in self._open
        self._open.add(number)
        try:
            reply = parse(await self._execute([command, self._key(number), *values], self._timeout_s))
        except (OutcomeUnknown, Unavailable, Refused) as error:
            self.failures.append(f"{self.name} {command.decode()} {number}: {type(error).__name__}: {error}")
            # Pauses, because a request that fails immediately would be repeated in a busy loop.
            await asyncio.sleep(0.01)
            return False
        assert reply == 1 or (was_open and reply == 0), f"{self.name} {command.decode()} {number}: {reply!r}"
        self._open.discard(number)
        self.acknowledged += 1
        return True

    def _key(self, number: int) -> bytes:
        return b"%s:%08d" % (self.name.encode(), number)

    async def check(self, cluster: TcpCluster) -> None:
        """All acknowledged items exist, and no others except those with unknown state."""
        found = parse(await cluster.execute([b"KEYS", b"%s:*" % self.name.encode()]))
        assert isinstance(found, list)
        there = {int(bytes(key).rpartition(b":")[2]) for key in found if isinstance(key, bytes)}
        lost, extra = self._there - self._open - there, there - self._there - self._open
        assert not lost, f"{self.name}: acknowledged and lost: {sorted(lost)}"
        assert not extra, f"{self.name}: removed, and there again: {sorted(extra)}"


@asynccontextmanager
async def accounts(cluster: TcpCluster, count: int, timeout_s: float = DEADLINE_S) -> AsyncIterator[list[Account]]:
    """This number of writers.

    Half of them share the client of the cluster, and each of the others has its own, which knows only the addresses
    of the servers and has to find the leader."""
    members = {member.server_id: member.address for member in cluster.members}

    def all_run() -> bool:
        return all(member.state is NodeState.RUNNING for member in cluster.members)

    async with AsyncExitStack() as stack:
        made = []
        for number in range(count):
            execute: Execute = cluster.execute
            if number % 2:
                client = ClusterClient(connect, members)
                stack.push_async_callback(client.close)
                execute = client.execute
            made.append(Account(f"w{number}", execute, all_run, timeout_s))
        yield made


@asynccontextmanager
async def under_load(writers: Iterable[Account]) -> AsyncIterator[None]:
    """All `writers` write during the `with` block. At its end each has the reply to its last write."""
    stop = asyncio.Event()
    async with asyncio.TaskGroup() as group:
        for writer in writers:
            group.create_task(writer.run(stop))
        yield
        stop.set()


async def acknowledged(writers: Sequence[Account], count: int) -> None:
    """Wait until this number of further writes is acknowledged."""
    goal = sum(writer.acknowledged for writer in writers) + count
    await eventually(lambda: sum(writer.acknowledged for writer in writers) >= goal)


def failures(writers: Iterable[Account]) -> list[str]:
    """The writes that were not acknowledged."""
    return [failure for writer in writers for failure in writer.failures]


async def settled(cluster: TcpCluster, writers: Iterable[Account]) -> None:
    """Check all accounts, and that all running nodes have the same state, byte by byte."""
    for writer in writers:
        await writer.check(cluster)
    await equal(cluster)


async def equal(cluster: TcpCluster, *server_ids: ServerId) -> None:
    """Wait until these nodes, or all running ones, have applied everything, and check that their data and sessions
    are equal."""
    await caught_up(cluster, *server_ids)
    running = [member for member in cluster.members if member.state is NodeState.RUNNING]
    states = {}

    async def are_at_one_index() -> bool:
        """An election meanwhile adds an entry."""
        try:
            for one in running:
                if one.server_id in (server_ids or [one.server_id]):
                    states[one.server_id] = await state_at(one.address)
        except Unavailable:
            return False
        return len({index for index, _ in states.values()}) == 1

    await until(are_at_one_index)
    assert len(set(states.values())) == 1, states


async def killed(cluster: TcpCluster, *server_ids: ServerId) -> None:
    """kill -9 these nodes simultaneously, and wait until the cluster has noticed it."""
    kill_9([cluster.pids[server_id] for server_id in server_ids])
    await failed(cluster, *server_ids)


async def leader_now(cluster: TcpCluster) -> tuple[ServerId, int]:
    """The leader and its term. Waits for one, since there may be none for a moment on a busy machine."""
    await eventually(lambda: cluster.leader is not None)
    return leader_of(cluster)


async def failed(cluster: TcpCluster, *server_ids: ServerId) -> None:
    """Wait until the processes of these nodes have failed."""
    await eventually(lambda: all(state_of(cluster, server_id) is NodeState.FAILED for server_id in server_ids))


def state_of(cluster: TcpCluster, server_id: ServerId) -> NodeState:
    """The state of this node."""
    return next(member.state for member in cluster.members if member.server_id == server_id)


def detail_of(cluster: TcpCluster, server_id: ServerId) -> str:
    """The reason for the failure of a node."""
    return next(member.detail for member in cluster.members if member.server_id == server_id)
