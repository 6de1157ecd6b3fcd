"""Repeated kill -9 of nodes under load: no acknowledged write is lost, and none is executed twice (§3.8, §6.3)."""

import asyncio
from random import Random

import pytest

from tests.support.recorder import DEADLINE_S
from tests.whole.process.accounts import accounts, acknowledged, killed, settled, under_load
from tfraft.clusters.local.processes import TcpCluster
from tfraft.core.config import RaftConfig
from tfraft.node.settings import NodeSettings

pytestmark = pytest.mark.process

WRITERS = 8

# Frequent snapshots and log compaction during the test.
CONFIG = RaftConfig(keep_entries=200)
SETTINGS = NodeSettings(snapshot_log_entries=500)


async def kill_nodes(rounds: int, seed: int) -> None:
    """In each round, kill and restart one node, which is the leader in two of three rounds."""
    chance = Random(seed)
    async with TcpCluster(3, config=CONFIG, settings=SETTINGS) as cluster, accounts(cluster, WRITERS) as writers:
        async with under_load(writers):
            for _ in range(rounds):
                await acknowledged(writers, 100)
                running = [member.server_id for member in cluster.members]
                victim = chance.choice(running)
                if cluster.leader is not None and chance.random() < 2 / 3:
                    victim = cluster.leader[0]
                await killed(cluster, victim)
                if chance.random() < 0.5:
                    await acknowledged(writers, 50)
                await cluster.start_node(victim)
        await settled(cluster, writers)


@pytest.mark.parametrize(
    ("seed", "rounds"),
    [
        pytest.param(1, 6, marks=pytest.mark.slow),
        *(pytest.param(seed, 20, marks=pytest.mark.campaign) for seed in range(1, 12)),
    ],
)
def test_writes_are_executed_exactly_once_while_nodes_are_killed(seed: int, rounds: int) -> None:
    asyncio.run(asyncio.wait_for(kill_nodes(rounds, seed), rounds * DEADLINE_S))


async def test_writes_are_executed_exactly_once_when_all_nodes_are_killed() -> None:
    """Writes are retried while no node runs, and are executed once."""
    async with TcpCluster(3, config=CONFIG, settings=SETTINGS) as cluster, accounts(cluster, WRITERS) as writers:
        async with under_load(writers):
            for _ in range(2):
                await acknowledged(writers, 300)
                names = [member.server_id for member in cluster.members]
                await killed(cluster, *names)
                for name in names:
                    await cluster.start_node(name)
            await acknowledged(writers, 100)
        await settled(cluster, writers)
