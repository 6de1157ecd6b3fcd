"""What monitoring tools read is true: hits and misses, snapshots, followers, waiting clients and durations."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
import redis.asyncio

from tests.resp.resp_lab import STATUS, lab, on_both_loops
from tests.support.recorder import eventually
from tests.support.redis_py import needs_new_redis_py
from tfraft.node.reporting.status import PeerStatus

READS = """GET s|GET none|MGET s none none|HGET h a|HGET h none|HGET none a|HMGET none a b|HGETALL h|HGETALL none
EXISTS s none|TTL s|TTL none|TYPE none|SISMEMBER t x|SSCAN none 0|LRANGE none 0 1|STRLEN s|SINTERCARD 1 t LIMIT 1
GETDEL none|GETEX s|SET s 2|HSET none2 a 1|DBSIZE""".replace("\n", "|").split("|")


@asynccontextmanager
async def served():
    async with lab() as one, redis.asyncio.Redis(port=one.server.port, host="127.0.0.1") as client:
        yield one, client


async def lookups(client):
    stats = await client.info("stats")
    return stats["keyspace_hits"], stats["keyspace_misses"]


@pytest.mark.parametrize("in_transaction", [False, True])
@on_both_loops
async def test_each_key_that_is_read_is_a_hit_or_a_miss(in_transaction):
    """The numbers are those of Redis."""
    async with served() as (_, client):
        pipeline = client.pipeline(transaction=in_transaction)
        for line in ("SET s 1", "HSET h a 1", "SADD t a", *READS):
            pipeline.execute_command(*line.split())
        await pipeline.execute()
        assert await lookups(client) == (11, 12)


@on_both_loops
async def test_resetstat_resets_hits_and_misses():
    async with served() as (_, client):
        await client.mget("a", "b")
        await client.config_resetstat()
        assert await lookups(client) == (0, 0)


@on_both_loops
async def test_a_follower_that_does_not_answer_is_not_a_connected_replica():
    async with served() as (one, client):
        one.gateway.current = replace(STATUS, peers=[PeerStatus("b", 10, 11, 0, 60.0), PeerStatus("c", 8, 9, 0, 2.5)])
        info = await client.info("replication")
        assert (info["connected_slaves"], info["slave0"]["ip"], info["slave0"]["lag"]) == (1, "10.0.0.3", 2)


@on_both_loops
async def test_info_counts_the_keys_that_clients_wait_for():
    async with served() as (one, client):
        waiting = asyncio.ensure_future(client.blpop(["a", "b"], 600))
        await eventually(lambda: one.server.state.blocked_clients.count)
        info = await client.info("clients")
        assert (info["total_blocking_keys"], info["clients_in_timeout_table"]) == (2, 1)
        await client.rpush("a", 1)
        await waiting


@on_both_loops
async def test_info_has_the_keyspace_within_a_transaction():
    async with served() as (_, client):
        assert (await client.pipeline().set("a", 1).info("keyspace").execute())[1]["db0"]["keys"] == 1


@needs_new_redis_py
@on_both_loops
async def test_the_latency_histogram_and_percentiles_come_from_the_timed_calls():
    async with served() as (one, client):
        statistics = one.server.state.statistics
        statistics.calls["SET"] = 40
        for seconds in (0.0002, 0.0002, 0.0002, 0.004):
            statistics.times["SET"].observe(seconds)
        histogram = await client.execute_command("LATENCY", "HISTOGRAM", "set")
        assert histogram == {b"set": {b"calls": 40, b"histogram_usec": {250: 30, 5000: 40}}}
        percentiles = (await client.info("latencystats"))["latency_percentiles_usec_set"]
        assert percentiles == {"p50": 250, "p99": 5000, "p99.9": 5000}


@on_both_loops
async def test_a_server_without_snapshots_refuses_to_save():
    async with served() as (_, client):
        with pytest.raises(redis.ResponseError, match="keeps no snapshots"):
            await client.save()
