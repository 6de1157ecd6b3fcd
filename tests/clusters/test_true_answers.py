"""Where a cluster cannot know the answer of Redis, it refuses; and its random choices are independent."""

from contextlib import asynccontextmanager

import pytest
import redis.asyncio

from tests.support.systems import TAKES_SECONDS
from tfraft import MemoryCluster

pytestmark = TAKES_SECONDS


@asynccontextmanager
async def redis_client(size):
    async with MemoryCluster(size, redis_port=0) as cluster:
        host, _, port = cluster.members[0].redis.rpartition(":")
        async with redis.asyncio.Redis(host=host, port=int(port)) as client:
            yield cluster, client


@pytest.mark.lua
async def test_script_that_counts_subscribers_is_stopped():
    async with redis_client(2) as (_, client):
        with pytest.raises(redis.ResponseError, match="has changed nothing: PUBSUB must ask all servers"):
            await client.eval("redis.call('SET', 'k', 1) return redis.pcall('PUBSUB', 'NUMSUB', 'news')", 0)
        assert await client.get("k") is None


async def test_transaction_that_counts_subscribers_is_discarded():
    async with redis_client(2) as (_, client):
        with pytest.raises(redis.ResponseError, match="PUBSUB must ask all servers"):
            await client.pipeline().set("k", 1).pubsub_numsub("news").execute()
        assert await client.get("k") is None


async def test_only_server_counts_subscribers_in_a_transaction():
    async with redis_client(1) as (_, client):
        assert await client.pipeline().pubsub_numsub("news").execute() == [[(b"news", 0)]]


@pytest.mark.parametrize("transaction", [False, True])
async def test_idle_time_is_refused_after_a_write(transaction):
    async with redis_client(1) as (_, client):
        pipeline = client.pipeline(transaction).set("k", 1).object("idletime", "k")
        with pytest.raises(redis.ResponseError, match="idle times are not tracked"):
            await pipeline.execute()


@pytest.mark.parametrize(
    "command",
    [["SRANDMEMBER", "s", -64], pytest.param(["EVAL", "return tostring(math.random())", 0], marks=pytest.mark.lua)],
)
async def test_random_reads_between_writes_differ(command):
    async with redis_client(1) as (cluster, client):
        await client.sadd("s", 0, 1)
        for pipeline in (
            one.pipeline(transaction) for one in (client, cluster.as_client()) for transaction in (False, True)
        ):
            for words in [["SET", "k", 1], *[command] * 5, ["SET", "k", 1]]:
                pipeline.execute_command(*words)
            assert len({repr(result) for result in (await pipeline.execute())[1:-1]}) == 5
