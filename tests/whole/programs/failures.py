"""The failures that the job queues must survive.

Each is a context manager. Its block starts when a leader accepts writes again, and a server that is dead, frozen or cut
off stays so until the block ends: the queues have to get by without it.
"""

import asyncio
import os
import shutil
import signal
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from dataclasses import dataclass

from redis.asyncio import Redis
from redis.exceptions import OutOfMemoryError, RedisError

from tests.support.chaos_clusters import wait_for_leader
from tfraft.core.requests import TransferLeadership
from tfraft.testing.chaos.chaos_cluster import TIMEOUT_S, ChaosCluster, wait_until
from tfraft.testing.chaos.disks import FileSystem

MIB = 1 << 20
NO_QUORUM_S = 30
AT_THE_LIMIT_S = 15
MAX_MEMORY_MIB = 200
FREE_DISK_MIB = 48
"""Less than the default of `min_free_disk_bytes`."""


@dataclass
class Failure:
    """A column of the table. The servers are started with `options`, on disks of the kind `disk`."""

    name: str
    title: str
    happen: Callable[[ChaosCluster], AbstractAsyncContextManager[None]]
    options: tuple[str, ...] = ()
    disk: FileSystem = FileSystem.NONE


async def roles(cluster: ChaosCluster) -> tuple[str, list[str]]:
    """The leader and its followers."""
    await cluster.wait_until_healthy()
    leader = (await wait_for_leader(cluster)).server_id
    return leader, [server for server in cluster.servers if server != leader]


def client_of(cluster: ChaosCluster, server: str) -> Redis:
    return Redis.from_url(f"redis://{cluster.redis_addresses[server]}", socket_timeout=15)


async def wait_for_writes(cluster: ChaosCluster, server: str) -> None:
    """Wait until a write at this server succeeds."""

    async def is_accepted() -> bool:
        with suppress(RedisError):
            async with client_of(cluster, server) as client:
                return await client.set("probe", "1")
        return False

    await wait_until(is_accepted, TIMEOUT_S, lambda: f"{server} to accept a write")


async def wait_for_successor(cluster: ChaosCluster, followers: list[str]) -> None:
    """Wait until one of these servers leads. A write would take longer to show that, if it went to the old leader."""

    async def has_leader() -> bool:
        return any([(status := await cluster.status(one)) and status.role == "leader" for one in followers])

    await wait_until(has_leader, TIMEOUT_S, lambda: "a new leader")


@asynccontextmanager
async def leader_killed(cluster: ChaosCluster) -> AsyncIterator[None]:
    leader, followers = await roles(cluster)
    await cluster.servers[leader].kill()
    await wait_for_successor(cluster, followers)
    yield


@asynccontextmanager
async def leader_frozen(cluster: ChaosCluster) -> AsyncIterator[None]:
    leader, followers = await roles(cluster)
    cluster.servers[leader].send(signal.SIGSTOP)
    await wait_for_successor(cluster, followers)
    yield


@asynccontextmanager
async def leader_cut_off(cluster: ChaosCluster) -> AsyncIterator[None]:
    leader, followers = await roles(cluster)
    cluster.links.block([leader], followers)
    cluster.links.block(followers, [leader])
    await wait_for_successor(cluster, followers)
    yield


@asynccontextmanager
async def follower_killed(cluster: ChaosCluster) -> AsyncIterator[None]:
    """Workers are connected to the leader, so it is made a follower first."""
    leader, followers = await roles(cluster)
    await cluster.remote.ask(TransferLeadership(followers[0]))
    await wait_for_successor(cluster, followers)
    await asyncio.sleep(0.3)  # Requests are now forwarded, and no client has been told of the new master yet.
    await cluster.servers[leader].kill()
    yield


@asynccontextmanager
async def no_quorum(cluster: ChaosCluster) -> AsyncIterator[None]:
    leader, followers = await roles(cluster)
    for follower in followers:
        await cluster.servers[follower].kill()
    await asyncio.sleep(NO_QUORUM_S)
    await cluster.restart(followers)
    await wait_for_writes(cluster, leader)
    yield


@asynccontextmanager
async def rolling_restart(cluster: ChaosCluster) -> AsyncIterator[None]:
    """The leader comes first, so that clients have to move more than once."""
    leader, followers = await roles(cluster)
    for server in (leader, *followers):
        await cluster.wait_until_healthy()
        await cluster.servers[server].stop()
        await cluster.restart([server])
    await wait_for_writes(cluster, leader)
    yield


@asynccontextmanager
async def staggered_restart(cluster: ChaosCluster) -> AsyncIterator[None]:
    """All servers are killed. The first one is back 10 s before the second, which makes a majority."""
    first, second, _ = cluster.servers
    for server in cluster.servers.values():
        await server.kill()
    await cluster.restart([first])
    await asyncio.sleep(10)
    await cluster.restart([second])
    await wait_for_writes(cluster, first)
    yield


@asynccontextmanager
async def memory_limit(cluster: ChaosCluster) -> AsyncIterator[None]:
    """Another program fills the memory, and deletes its data later."""
    leader, _ = await roles(cluster)
    keys = [f"ballast:{number}" for number in range(2 * MAX_MEMORY_MIB)]
    async with client_of(cluster, leader) as client:
        unused, refusals = iter(keys), 0
        while refusals < AT_THE_LIMIT_S:
            try:
                await client.set(next(unused), os.urandom(MIB))
                await asyncio.sleep(0.05)
            except OutOfMemoryError:
                refusals += 1
                await asyncio.sleep(1)
        await client.delete(*keys)
    await wait_for_writes(cluster, leader)
    yield


@asynccontextmanager
async def disk_limit(cluster: ChaosCluster) -> AsyncIterator[None]:
    """Another program fills the disks of all servers, and deletes its files later."""
    leader, _ = await roles(cluster)
    files = [disk.data.with_name("ballast") for disk in cluster.disks.values()]
    for path in files:
        with path.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(path).free - FREE_DISK_MIB * MIB)
    await asyncio.sleep(AT_THE_LIMIT_S)
    assert "writes are now refused: the disk" in cluster.servers[leader].log.read_text("utf-8"), (
        "the limit was not reached"
    )
    for path in files:
        path.unlink()
    await wait_for_writes(cluster, leader)
    yield


FAILURES = [
    Failure("killed", "leader killed", leader_killed),
    Failure("frozen", "leader frozen", leader_frozen),
    Failure("cut-off", "leader cut off", leader_cut_off),
    Failure("follower", "follower killed", follower_killed),
    Failure("no-quorum", "no quorum", no_quorum),
    Failure("rolling", "rolling restart", rolling_restart),
    Failure("staggered", "staggered restart", staggered_restart),
    Failure("memory", "memory limit", memory_limit, options=(f"--max-memory-bytes={MAX_MEMORY_MIB * MIB}",)),
    Failure("disk", "disk limit", disk_limit, disk=FileSystem.EXT4),
]
