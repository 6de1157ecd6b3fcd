"""Faults of processes: servers that are killed, paused, or stopped."""

import asyncio
import signal
from collections.abc import Sequence
from random import Random
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.errors import Unavailable
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.fault_definition import (
    ChaosFault,
    names_of,
    random_server,
    random_servers,
    wait_random_duration,
)

KILLS_PER_STORM: Final = 6
"""How often a server is killed in a row. The kills are about a second apart, so some hit its start-up."""


async def kill(cluster: ChaosCluster, rng: Random) -> str:
    """Kill one server with SIGKILL, and restart it after a while."""
    return await kill_and_restart(cluster, rng, [random_server(cluster, rng)])


async def kill_most(cluster: ChaosCluster, rng: Random) -> str:
    """Kill a majority of the servers at the same time."""
    return await kill_and_restart(cluster, rng, random_servers(cluster, rng, len(cluster.servers) // 2 + 1))


async def kill_all(cluster: ChaosCluster, rng: Random) -> str:
    """Kill all servers at the same time."""
    return await kill_and_restart(cluster, rng, list(cluster.servers))


async def kill_and_restart(cluster: ChaosCluster, rng: Random, server_ids: Sequence[ServerId]) -> str:
    """Kill these servers, and restart them in random order."""
    description = names_of(cluster, server_ids)
    for server_id in server_ids:
        cluster.servers[server_id].send(signal.SIGKILL)
    await asyncio.gather(*(cluster.servers[server_id].kill() for server_id in server_ids))
    try:
        await wait_random_duration(rng)
    finally:
        await cluster.restart(rng.sample(server_ids, len(server_ids)))
    return description


async def storm(cluster: ChaosCluster, rng: Random) -> str:
    """Kill one server about once a second, and restart it immediately each time."""
    victim = random_server(cluster, rng)
    description = names_of(cluster, [victim])
    for _ in range(KILLS_PER_STORM):
        await cluster.servers[victim].kill()
        await cluster.servers[victim].start()
        await asyncio.sleep(2 * rng.random())
    await cluster.wait_for_answer(victim)
    return description


async def pause(cluster: ChaosCluster, rng: Random) -> str:
    """Pause a server with SIGSTOP, and let it continue after a while."""
    victim = random_server(cluster, rng)
    description = names_of(cluster, [victim])
    cluster.servers[victim].send(signal.SIGSTOP)
    try:
        await wait_random_duration(rng)
    finally:
        cluster.servers[victim].send(signal.SIGCONT)
    return description


async def stop(cluster: ChaosCluster, rng: Random) -> str:
    """Stop a server cleanly with SIGTERM, and restart it."""
    victim = random_server(cluster, rng)
    description = names_of(cluster, [victim])
    code = await cluster.servers[victim].stop()
    if code != 0:
        raise Unavailable(f"{victim} ended with {code} after SIGTERM: {cluster.servers[victim].last_log_line()}")
    await cluster.restart([victim])
    return description


FAULTS: Final = (
    ChaosFault("kill", "kill -9 of one server", kill),
    ChaosFault("kill-most", "kill -9 of a majority at once", kill_most),
    ChaosFault("kill-all", "kill -9 of all servers at once", kill_all),
    ChaosFault("storm", "repeated kill -9 of one server, also while it starts", storm),
    ChaosFault("pause", "a server is paused for a while (SIGSTOP)", pause),
    ChaosFault("stop", "a server is stopped (SIGTERM)", stop),
)
