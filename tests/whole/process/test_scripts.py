"""Scripts in whole clusters, on every way that leads to a leader."""

import asyncio

import pytest
from redis.asyncio import Redis

from tests.support.cluster_lab import BOTH_KINDS, caught_up, leader_after, leader_of, make, others
from tfraft.node.settings import NodeSettings

pytestmark = pytest.mark.lua

RANDOM = "local n = redis.call('INCR', 'n') redis.call('RPUSH', 'all', n .. tostring(math.random())) return n"
STOPPED = "redis.call('INCRBY', 'n', 1000) while true do redis.call('SET', 'stopped', 1) end"
SETTINGS = NodeSettings(script_effect_bytes=10_000)


def client_of(cluster, server_id, **options):
    [address] = [member.redis for member in cluster.members if member.server_id == server_id]
    return Redis.from_url(f"redis://{address}", **options)


@BOTH_KINDS
@pytest.mark.parametrize("transaction", [False, True])
async def test_a_stopped_script_in_a_pipeline_at_a_follower_changes_nothing(kind, transaction):
    async with make(kind, 3, redis_port=0, settings=SETTINGS, calm=True) as cluster:
        follower, _ = others(cluster)
        async with client_of(cluster, follower, db=3) as client:
            pipeline = client.pipeline(transaction).eval(RANDOM, 0).incr("n").eval(STOPPED, 0).eval(RANDOM, 0)
            *_, stopped, last = await pipeline.execute(raise_on_error=False)
            assert "the script was stopped, and has changed nothing" in str(stopped)
            assert (last, await client.exists("stopped"), await client.llen("all")) == (3, 0, 2)


@BOTH_KINDS
async def test_the_library_runs_scripts_on_a_draft_and_reads_without_an_entry(kind):
    async with make(kind, 3, settings=SETTINGS, calm=True) as cluster:
        await cluster.execute([b"SET", b"n", b"5", b"EX", b"1000"])
        assert b"has changed nothing" in await cluster.execute([b"EVAL", STOPPED.encode(), b"0"])
        leader, _ = leader_of(cluster)
        last_index = (await cluster.status(leader)).last_index
        assert await cluster.execute([b"EVAL_RO", b"return redis.call('GET', 'n')", b"0"]) == b"$1\r\n5\r\n"
        assert (await cluster.status(leader)).last_index == last_index


@BOTH_KINDS
async def test_a_message_of_a_script_reaches_all_servers_once_and_is_not_replayed(kind):
    async def next_message(subscription):
        return await anext(message["data"] async for message in subscription.listen() if message["type"] == "message")

    async with make(kind, 3, redis_port=0) as cluster:
        (leader, _), (follower, restarted) = leader_of(cluster), others(cluster)
        near, far = client_of(cluster, leader), client_of(cluster, follower)
        async with near, far, near.pubsub() as here, far.pubsub() as there:
            for subscription in (here, there):
                await subscription.subscribe("news")
                await subscription.get_message(timeout=20)
            script = "redis.call('INCR', 'n') return redis.call('PUBLISH', 'news', ARGV[1])"
            assert await far.eval(script, 0, "first") == 1
            await cluster.kill_node(restarted)
            await cluster.start_node(restarted)
            await caught_up(cluster)
            await far.eval(script, 0, "second")
            for subscription in (here, there):
                assert [await next_message(subscription) for _ in range(2)] == [b"first", b"second"]


@pytest.mark.process
async def test_each_script_is_executed_once_although_the_leader_is_killed():
    async def count(client, numbers):
        for _ in range(100):
            numbers.append(await client.eval(RANDOM, 0))

    async with make("tcp", 3, redis_port=0) as cluster:
        (leader, term), numbers = leader_of(cluster), []
        async with client_of(cluster, others(cluster)[0]) as client:
            await count(client, numbers)
            counting = asyncio.gather(*(count(client, numbers) for _ in range(5)))
            await client.eval(RANDOM.replace("'n'", "'other'"), 0)
            await cluster.kill_node(leader)
            await leader_after(cluster, term)
            await counting
        assert sorted(numbers) == list(range(1, 601))
