"""What becomes of calls, transactions and leases when the client follows a restored cluster.

Here that is the same cluster under another id. It still has all sessions, versions and locks, so only the client can
keep them from being used."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from tests.client.lab import ADD, NEW, NOT_LEADER, Leader, with_client
from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S, eventually
from tfraft import LeaseLost, OutcomeUnknown, WatchedKeyChanged
from tfraft.adapters.network.tcp.server import connector
from tfraft.client.asynchronous import AsyncClient
from tfraft.client.encoded_command import encode
from tfraft.client.sending.routing import ClusterClient
from tfraft.client.settings import CallSettings


async def replaced_during(call, client, leader):
    """The result of `call`, whose first write reaches `leader` just before the cluster is replaced."""
    task = asyncio.create_task(call)
    await eventually(lambda: leader.writes)
    client.follow("new")
    leader.fates.clear()
    return await task


def test_write_that_may_have_been_executed_is_not_repeated():
    async def test(client):
        with pytest.raises(OutcomeUnknown, match="the cluster was replaced") as caught:
            await replaced_during(client.execute(ADD), client, leader)
        assert (caught.value.can_retry, len(leader.writes)) == (False, 1)

    with_client(test, leader := Leader("lost"))


def test_pipeline_that_may_have_been_executed_is_not_repeated():
    async def test(client):
        results = await replaced_during(client.apply_all([encode(ADD)] * 2), client, leader)
        assert ([*map(type, results)], len(leader.writes)) == ([OutcomeUnknown] * 2, 2)

    with_client(test, leader := Leader("lost", "lost"))


def test_write_that_was_not_executed_is_sent_in_a_new_session():
    async def test(client):
        assert await replaced_during(client.execute(ADD), client, leader) == NEW
        assert leader.writes[-1].client_id == leader.registrations[1]

    with_client(test, leader := Leader(*[NOT_LEADER] * 1000))


def test_retry_of_an_earlier_write_is_not_sent():
    async def test(client):
        with pytest.raises(OutcomeUnknown) as caught:
            await client.execute(ADD, timeout_s=0.2)
        client.follow("new")
        leader.writes.clear()
        with pytest.raises(OutcomeUnknown, match="the cluster was replaced") as again:
            await caught.value.retry()
        assert (caught.value.can_retry, again.value.can_retry, leader.writes) == (False, False, [])

    with_client(test, leader := Leader(*["lost"] * 1000))


@asynccontextmanager
async def connected():
    async with Hosted("n1") as hosted:
        await hosted.leader()
        cluster = ClusterClient(connector("", ""), {"n1": hosted.address("n1")})
        async with AsyncClient(cluster, CallSettings(DEADLINE_S)) as client:
            yield client


@pytest.mark.parametrize(("words", "once"), [(["INCR", "n"], None), (["INCR", "n"], "key"), (["GET", "n"], None)])
async def test_watched_keys_count_as_changed(words, once):
    async with connected() as client:
        transaction = await client.transaction(watch=["n"], once=once).__aenter__()
        transaction.execute(*words)
        client.cluster.follow("new")
        with pytest.raises(WatchedKeyChanged):
            await transaction.execute()
        assert await client.get("n") is None


async def test_lease_is_lost_but_its_lock_stays_taken_until_it_is_released():
    async with connected() as client:
        lock = client.lock("a", ttl_s=3600)
        lease = await lock.acquire()
        waiting = asyncio.create_task(lock.acquire())
        await eventually(lambda: len(client.cluster.on_replaced) == 2)
        client.cluster.follow("new")
        await client.cluster.finish_background()
        assert (bool(lease.lost()), (await lock.owner()).token) == (True, lease.token)
        await lease.release()
        assert (await waiting).token > lease.token


@pytest.mark.parametrize("once", [None, "key"])
async def test_fenced_write_that_waits_is_not_sent(once):
    async with connected() as client, client.lock("a", ttl_s=3600) as lease:
        members = {"n1": client.cluster.addresses[0]}
        client.cluster.set_members({})
        transaction = client.transaction(lease=lease, once=once)
        transaction.incr("n")
        writing = asyncio.create_task(transaction.execute())
        await asyncio.sleep(0)
        client.cluster.follow("new")
        client.cluster.set_members(members)
        with pytest.raises(LeaseLost, match="with its cluster"):
            await writing
        assert await client.get("n") is None
