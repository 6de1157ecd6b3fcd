"""Faults of the network between servers, in one or both directions. Clients can always reach all servers."""

from random import Random
from typing import Final

from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.fault_definition import (
    ChaosFault,
    names_of,
    random_server,
    random_servers,
    wait_random_duration,
)

DELAYS_S: Final = (0.005, 0.05, 0.3)
CUT_RATES: Final = (0.001, 0.02)
"""Probabilities that a relay closes the connection while it forwards a piece of data."""


async def partition(cluster: ChaosCluster, rng: Random) -> str:
    """Separate the servers into two groups."""
    first_group = random_servers(cluster, rng, rng.randint(1, len(cluster.servers) - 1))
    second_group = [server_id for server_id in cluster.servers if server_id not in first_group]
    cluster.links.block(first_group, second_group)
    cluster.links.block(second_group, first_group)
    return await repair_after_random_duration(
        cluster, rng, f"{names_of(cluster, first_group)} | {names_of(cluster, second_group)}"
    )


async def deaf(cluster: ChaosCluster, rng: Random) -> str:
    """Drop everything that is sent to one server, but nothing that it sends."""
    victim = random_server(cluster, rng)
    cluster.links.block(set(cluster.servers) - {victim}, [victim])
    return await repair_after_random_duration(cluster, rng, names_of(cluster, [victim]))


async def mute(cluster: ChaosCluster, rng: Random) -> str:
    """Drop everything that one server sends, but nothing that is sent to it."""
    victim = random_server(cluster, rng)
    cluster.links.block([victim], set(cluster.servers) - {victim})
    return await repair_after_random_duration(cluster, rng, names_of(cluster, [victim]))


async def cut_link(cluster: ChaosCluster, rng: Random) -> str:
    """Separate two servers from each other, but not from the others."""
    first, second = random_servers(cluster, rng, 2)
    cluster.links.block([first], [second])
    cluster.links.block([second], [first])
    return await repair_after_random_duration(
        cluster, rng, f"{names_of(cluster, [first])} - {names_of(cluster, [second])}"
    )


async def delay(cluster: ChaosCluster, rng: Random) -> str:
    """Delay everything that is sent to and from one server."""
    victim = random_server(cluster, rng)
    delay_s = rng.choice(DELAYS_S)
    for other in cluster.servers:
        cluster.links.between(victim, other).delay_s = delay_s
        cluster.links.between(other, victim).delay_s = delay_s
    return await repair_after_random_duration(cluster, rng, f"{names_of(cluster, [victim])} by {1000 * delay_s:.0f} ms")


async def lose(cluster: ChaosCluster, rng: Random) -> str:
    """Close connections repeatedly, in the middle of the data."""
    rate = rng.choice(CUT_RATES)
    for sender in cluster.servers:
        for receiver in cluster.servers:
            cluster.links.between(sender, receiver).cut_rate = rate
    return await repair_after_random_duration(cluster, rng, f"at one piece in {1 / rate:.0f}")


async def repair_after_random_duration(cluster: ChaosCluster, rng: Random, description: str) -> str:
    """Wait for a random duration, then repair the whole network."""
    try:
        await wait_random_duration(rng)
    finally:
        cluster.links.repair()
    return description


FAULTS: Final = (
    ChaosFault("partition", "two groups of servers cannot reach each other", partition, is_network_fault=True),
    ChaosFault("deaf", "a server receives no messages, but can send them", deaf, is_network_fault=True),
    ChaosFault("mute", "a server receives messages, but cannot send them", mute, is_network_fault=True),
    ChaosFault("cut-link", "two servers cannot reach each other", cut_link, is_network_fault=True),
    ChaosFault("delay", "all messages to and from a server are delayed", delay, is_network_fault=True),
    ChaosFault("lose", "connections break in the middle of a message", lose, is_network_fault=True),
)
