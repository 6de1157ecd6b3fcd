"""Leadership transfers and membership changes. They are not faults, but faults do most harm while they run."""

import asyncio
from collections.abc import Callable
from random import Random
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.requests import RemoveServer, TransferLeadership
from tfraft.node.reporting.status import NodeStatus
from tfraft.testing.chaos.chaos_cluster import TIMEOUT_S, ChaosCluster, wait_until
from tfraft.testing.chaos.fault_definition import ChaosFault, names_of, random_server, random_servers
from tfraft.testing.chaos.process_faults import kill_and_restart

RETRY_INTERVAL_S: Final = 0.5
REQUEST_TIMEOUT_S: Final = 3.0
"""How long to wait for the answer to a transfer. The answer itself is ignored."""
MAX_KILL_DELAY_S: Final = 0.02
"""The maximum time between the start of a transfer and the kill of a server."""


async def transfer(cluster: ChaosCluster, rng: Random) -> str:
    """Transfer leadership to another server (§3.10)."""
    target = rng.choice(list(cluster.servers))
    await cluster.remote.ask(TransferLeadership(target), REQUEST_TIMEOUT_S)
    return f"to {target}"


async def transfer_and_kill(cluster: ChaosCluster, rng: Random) -> str:
    """Transfer leadership, and kill one of the two servers during the transfer."""
    target = rng.choice(list(cluster.servers))
    victim = rng.choice([target, random_server(cluster, rng)])
    request = asyncio.create_task(cluster.remote.ask(TransferLeadership(target), REQUEST_TIMEOUT_S))
    await asyncio.sleep(MAX_KILL_DELAY_S * rng.random())
    description = await kill_and_restart(cluster, rng, [victim])
    await request
    return f"to {target}, and kill {description}"


async def replace(cluster: ChaosCluster, rng: Random) -> str:
    """Add a server, and remove another one (ch. 4)."""
    return await replace_server(cluster, random_server(cluster, rng))


async def replace_and_kill(cluster: ChaosCluster, rng: Random) -> str:
    """Add a server and remove another one, while a third one is killed repeatedly."""
    leaving, victim = random_servers(cluster, rng, 2)
    replacement = asyncio.create_task(replace_server(cluster, leaving))
    description = names_of(cluster, [victim])
    try:
        while not replacement.done():
            await kill_and_restart(cluster, rng, [victim])
            await asyncio.sleep(2 * rng.random())
    finally:
        replacement.cancel()
    return f"{replacement.result()}, and kill {description}"


async def replace_server(cluster: ChaosCluster, leaving: ServerId) -> str:
    """Replace this server by a new one."""
    description = names_of(cluster, [leaving])
    new = await cluster.add(*cluster.join_options())
    await wait_until_committed(cluster, lambda leader: new in leader.voters, f"{new} to vote")
    removal = asyncio.create_task(request_removal(cluster, leaving))
    try:
        await wait_until_committed(cluster, lambda leader: leaving in leader.removed, f"{leaving} to be removed")
    finally:
        removal.cancel()
    await cluster.delete(leaving)
    return f"{description} by {new}"


async def request_removal(cluster: ChaosCluster, leaving: ServerId) -> None:
    """Request the removal repeatedly, since an answer or the leader may be lost."""
    while True:
        await cluster.remote.ask(RemoveServer(leaving))
        await asyncio.sleep(RETRY_INTERVAL_S)


async def wait_until_committed(cluster: ChaosCluster, condition: Callable[[NodeStatus], bool], what: str) -> None:
    """Wait until the condition holds for a leader whose configuration is committed, and therefore final."""

    async def holds() -> bool:
        leader = await cluster.leader()
        if leader is None or leader.old_voters or leader.configuration_index > leader.commit_index:
            return False
        return condition(leader)

    await wait_until(holds, TIMEOUT_S, lambda: what)


FAULTS: Final = (
    ChaosFault("transfer", "leadership is transferred to another server", transfer),
    ChaosFault("transfer-kill", "a server is killed during a transfer of leadership", transfer_and_kill),
    ChaosFault("replace", "a server joins, and another one is removed", replace),
    ChaosFault("replace-kill", "the same, while a third one is repeatedly killed", replace_and_kill),
)
