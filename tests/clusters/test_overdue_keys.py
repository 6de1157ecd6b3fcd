"""What clients see while a cluster removes many expired keys. Some keys have then ended without a change record."""

import asyncio

import pytest

from tests.support.cluster_lab import caught_up, leader_of, make, others
from tests.support.overdue import BALLAST, slow_removal  # noqa: F401
from tfraft import AsyncClient, ChangeKind, Consistency
from tfraft.store import codec
from tfraft.store.state import database

pytestmark = [pytest.mark.virtual_time, pytest.mark.usefixtures("slow_removal")]

ACQUIRE_AND_CRASH = codec.encode([b"TF.ACQUIRE", b"tf-raft:lock:a", b"crashed", b"3600000", b""])


async def expire_behind_ballast(client, *commands):
    """Run commands that set a time to live of 2 ms, and wait until their keys are overdue."""
    pipeline = client.pipeline()
    for command in (*BALLAST, *commands):
        pipeline.execute_command(*command)
    await pipeline.execute()
    await asyncio.sleep(0.5)


def key_counts(cluster):
    return [len(cluster.machine_of(member.server_id).first_database) for member in cluster.members]


async def test_an_idle_cluster_removes_overdue_keys_with_forty_entries_per_second(monkeypatch):
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", 10)
    async with make("memory") as cluster:
        client = AsyncClient(cluster.client)
        await client.execute("MSETEX", 220, *(word for key in range(220) for word in (key, "v")), "PX", 1)
        await asyncio.sleep(0.8)
        assert key_counts(cluster) == [0, 0, 0]


@pytest.mark.parametrize("consistency", Consistency)
async def test_no_read_finds_an_overdue_key(consistency):
    async with make("memory") as cluster:
        client = AsyncClient(cluster.client)
        await expire_behind_ballast(client, ("SET", "k", "v", "PX", 2))
        assert await client.reading(consistency).get("k") is None
        assert min(key_counts(cluster)) > 100


async def test_a_failed_holder_disappears_for_its_observers_before_other_overdue_fields():
    async with make("memory") as cluster:
        client = AsyncClient(cluster.client)
        await cluster.client.apply(ACQUIRE_AND_CRASH, 10)
        holders = client.observe_holders()
        await anext(holders)
        await expire_behind_ballast(client, ("HPEXPIRE", "tf-raft:lock:a", 2, "FIELDS", 1, "crashed"))
        assert await asyncio.wait_for(anext(holders), 1) == {}
        await holders.aclose()


async def test_a_lock_passes_on_while_its_last_holder_is_overdue():
    async with make("memory") as cluster:
        client = AsyncClient(cluster.client)
        await cluster.client.apply(ACQUIRE_AND_CRASH, 10)
        waiter = asyncio.create_task(client.lock("a", 3600).acquire())
        await asyncio.sleep(1)
        other_locks = [("HSETEX", f"tf-raft:lock:{number}", "PX", 1, "FIELDS", 1, "f", "v") for number in range(300)]
        await expire_behind_ballast(client, *other_locks, ("HPEXPIRE", "tf-raft:lock:a", 2, "FIELDS", 1, "crashed"))
        assert waiter.done()


async def test_a_watch_reports_the_expiry_of_a_key_that_is_written_again():
    async with make("memory") as cluster:
        client = AsyncClient(cluster.client)
        await expire_behind_ballast(client, ("SET", "k", "v", "PX", 2))
        async with client.watch(key="k") as changes:
            await client.set("k", "new")
            assert [(await changes.get(1)).kind for _ in range(2)] == [ChangeKind.EXPIRED, ChangeKind.CHANGED]


async def test_a_follower_continues_the_removal_from_a_snapshot():
    async with make("memory") as cluster:
        client = AsyncClient(cluster.client)
        follower = others(cluster)[0]
        await cluster.kill_node(follower)
        await expire_behind_ballast(client)
        await cluster.take_snapshot(leader_of(cluster)[0])
        await cluster.start_node(follower)
        await asyncio.sleep(2)
        await caught_up(cluster)
        assert min(key_counts(cluster)) > 100
        assert len({cluster.machine_of(member.server_id).digest() for member in cluster.members}) == 1
