"""The end of a `with` block tells a program that it has lost its lease, unless the program knows that."""

import asyncio
from contextlib import asynccontextmanager, suppress

import pytest

from tests.client.test_locks import KEY, LONG_S, blocking
from tfraft import LeaseLost, MemoryCluster
from tfraft.node.service.waiting import lock_waits

TTL_S = 10


@asynccontextmanager
async def new_client():
    async with MemoryCluster(1) as cluster:
        yield cluster.as_client()


def lose(lease):
    """What the clock does to the lease of a frozen process."""
    lease.contender._renewed_at -= lease.contender._ttl_s


@pytest.mark.virtual_time
async def test_block_of_a_lock_raises_after_a_loss():
    async with new_client() as client:
        with pytest.raises(LeaseLost, match="lost during the block"):
            async with client.lock("a", TTL_S) as lease:
                lose(lease)


@pytest.mark.virtual_time
async def test_block_of_a_campaign_raises_after_a_loss():
    async with new_client() as client:
        with pytest.raises(LeaseLost):
            async with await client.election("a", TTL_S).campaign() as lease:
                lose(lease)


@pytest.mark.virtual_time
async def test_block_raises_if_only_its_release_shows_the_loss(monkeypatch):
    monkeypatch.setattr(lock_waits.LockWaits, "_begin", lambda *arguments: None)
    async with new_client() as client:
        with pytest.raises(LeaseLost):
            async with client.lock("a", LONG_S):
                await client.delete(KEY)


@pytest.mark.virtual_time
async def test_block_ends_quietly_if_its_release_gets_no_answer():
    async with MemoryCluster(1) as cluster, cluster.as_client().lock("a", TTL_S):
        await cluster.kill_node("n1")


async def ask(client, election, lease):
    assert lease.lost()


async def read_the_time(client, election, lease):
    assert lease.remaining_s == 0


async def wait(client, election, lease):
    await asyncio.create_task(lease.lost())


async def write_fenced(client, election, lease):
    with suppress(LeaseLost):
        async with client.transaction(lease=lease) as transaction:
            transaction.set("k", 1)


async def resign(client, election, lease):
    await election.resign()


async def close(client, election, lease):
    await client.cluster.close()


@pytest.mark.parametrize("act", [ask, read_the_time, wait, write_fenced, resign, close])
@pytest.mark.virtual_time
async def test_block_ends_quietly_if_the_program_knows_of_the_end(act):
    async with new_client() as client:
        election = client.election("a", TTL_S)
        async with await election.campaign() as lease:
            lose(lease)
            await act(client, election, lease)


@pytest.mark.virtual_time
async def test_loss_does_not_replace_the_error_of_the_block():
    def fail(lease):
        lose(lease)
        raise ZeroDivisionError

    async with new_client() as client:
        with pytest.raises(ZeroDivisionError):
            async with client.lock("a", TTL_S) as lease:
                fail(lease)


def test_blocking_block_raises_after_a_loss_and_frees_the_lock():
    def use(client):
        with pytest.raises(LeaseLost), client.lock("a", LONG_S) as lease:
            lose(lease)
        client.lock("a", LONG_S).acquire()

    blocking(use)


@pytest.mark.parametrize("act", [lambda client, lease: lease.lost(None), lambda client, lease: client.close()])
def test_blocking_block_ends_quietly_if_the_program_knows_of_the_end(act):
    def use(client):
        with client.lock("a", LONG_S) as lease:
            lose(lease)
            act(client, lease)

    blocking(use)


# --- Releasing ---


@pytest.mark.virtual_time
async def test_release_returns_true_for_a_lease_that_has_lasted():
    async with new_client() as client, client.lock("a", TTL_S) as lease:
        assert [await lease.release(), await lease.release()] == [True, True]


@pytest.mark.parametrize("is_seen", [False, True])
@pytest.mark.virtual_time
async def test_release_returns_false_after_a_loss(is_seen):
    async with new_client() as client:
        lease = await client.lock("a", TTL_S).acquire()
        lose(lease)
        if is_seen:
            await lease.lost()
        assert [await lease.release(), await lease.release()] == [False, False]


@pytest.mark.virtual_time
async def test_release_returns_false_if_only_the_store_knows_of_the_loss(monkeypatch):
    monkeypatch.setattr(lock_waits.LockWaits, "_begin", lambda *arguments: None)
    async with new_client() as client:
        lease = await client.lock("a", LONG_S).acquire()
        await client.delete(KEY)
        assert await lease.release() is False


@pytest.mark.virtual_time
async def test_block_raises_after_its_lost_lease_was_released():
    async def lose_and_release(lease):
        lose(lease)
        await lease.release()

    async with new_client() as client:
        with pytest.raises(LeaseLost):
            async with client.lock("a", TTL_S) as lease:
                await lose_and_release(lease)


def test_blocking_release_tells_a_lost_lease_from_one_that_has_lasted():
    def use(client):
        lost, kept = (client.lock(name, LONG_S).acquire() for name in "ab")
        lose(lost)
        assert [lost.release(), kept.release()] == [False, True]

    blocking(use)
