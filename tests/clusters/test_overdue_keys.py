"""What clients see while a cluster removes many expired keys. Some keys have then ended without a change record."""

import asyncio

import pytest

from tests.support.cluster_lab import caught_up, make, others, until
from tfraft import AsyncClient, ChangeKind, Consistency
from tfraft.node.settings import NodeSettings
from tfraft.store.state import database

pytestmark = pytest.mark.virtual_time

BALLAST = 1000


@pytest.fixture(autouse=True)
def slow_removal(monkeypatch):
    """An entry removes one key and one hash, so the ballast lasts for a hundred seconds."""
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", 0)


async def expire_behind_ballast(client, *commands):
    """Run commands that set a time to live of 2 ms, and wait until their keys are overdue."""
    async with client.pipeline() as pipeline:
        for number in range(BALLAST):
            pipeline.execute_command("SET", f"key {number}", "v", "PX", 1)
            pipeline.execute_command("HSETEX", f"hash {number}", "PX", 1, "FIELDS", 1, "f", "v")
        for command in commands:
            pipeline.execute_command(*command)
        await pipeline.execute()
    await asyncio.sleep(1)


async def test_an_idle_cluster_removes_all_overdue_keys(monkeypatch):
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", 100)
    async with make("memory") as cluster:
        await expire_behind_ballast(AsyncClient(cluster.client))
        await asyncio.sleep(20)
        assert [len(cluster.machine_of(server).first_database) for server in ("n1", "n2", "n3")] == [0, 0, 0]
