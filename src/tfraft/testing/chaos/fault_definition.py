"""The class that describes a kind of fault, and helpers that choose its servers and its duration.

A fault is a coroutine that breaks something for a while. It repairs the damage before it ends, even after an error.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from random import Random
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.support.record import record
from tfraft.testing.chaos.chaos_cluster import ChaosCluster

Inject = Callable[[ChaosCluster, Random], Awaitable[str]]
"""Injects a fault for a while; returns a short description."""

LEADER_PROBABILITY: Final = 0.6
"""The probability of choosing the leader, if any server may be affected."""
DURATIONS_S: Final = (0.1, 0.5, 2.0, 6.0)
"""The durations of faults: shorter than an election, about as long, and longer than a connection's timeout."""


def no_obstacle() -> str:
    """The default `obstacle`, for faults that can be injected on any machine."""
    return ""


@record
class ChaosFault:
    """A kind of fault. `what` describes it for users.

    `obstacle` returns the reason why the fault cannot be injected on this machine; empty if it can. Network faults
    (`is_network_fault`) run at the same time as other faults. If `needs_disk` is set, each server needs a file system
    of its own."""

    name: str
    what: str
    inject: Inject
    obstacle: Callable[[], str] = no_obstacle
    is_network_fault: bool = False
    needs_disk: bool = False


async def wait_random_duration(rng: Random) -> None:
    """Wait for a random duration."""
    await asyncio.sleep(rng.choice(DURATIONS_S) * (0.5 + rng.random()))


def random_server(cluster: ChaosCluster, rng: Random) -> ServerId:
    """A random server, the leader more often than others."""
    leader_id = _leader_id(cluster)
    if leader_id is not None and leader_id in cluster.servers and rng.random() < LEADER_PROBABILITY:
        return leader_id
    return rng.choice(list(cluster.servers))


def random_servers(cluster: ChaosCluster, rng: Random, count: int) -> Sequence[ServerId]:
    """`count` different random servers."""
    return rng.sample(list(cluster.servers), count)


def names_of(cluster: ChaosCluster, server_ids: Sequence[ServerId]) -> str:
    """The ids of the servers, with the leader marked."""
    leader_id = _leader_id(cluster)
    names = [f"{server_id}★" if server_id == leader_id else server_id for server_id in server_ids]
    return " ".join(names)


def _leader_id(cluster: ChaosCluster) -> ServerId | None:
    leader = cluster.remote.leader
    return None if leader is None else leader[0]
