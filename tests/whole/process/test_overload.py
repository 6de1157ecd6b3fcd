"""Real servers with default settings get more slow commands, or more bytes, than they can take."""

import asyncio
import time
from collections import Counter
from contextlib import asynccontextmanager
from functools import partial
from random import Random

import pytest
import redis.asyncio
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from bench.overload import (
    LINK_BYTES_PER_S,
    MEMBERS,
    UNION,
    VALUE,
    Bystander,
    fill_sets,
    offer,
    outcome_of,
    servers_with_narrow_links,
)
from tests.support.chaos_clusters import wait_for_leader
from tfraft import aconnect
from tfraft.adapters.network.wire.names import host_of
from tfraft.server.config.addresses import port_of
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.tools.doctor.overload import is_overloaded

pytestmark = [pytest.mark.process, pytest.mark.campaign(measures="the waits of clients")]

UNIONS = 200


@asynccontextmanager
async def servers_with_sets(directory, count):
    async with ChaosCluster(directory, Random(0)) as cluster:
        await cluster.bootstrap(count)
        addresses = ",".join(cluster.operator_addresses().values())
        async with await aconnect(addresses) as client:
            await fill_sets(client)
        yield cluster, addresses


def redis_client(address):
    return redis.asyncio.Redis(
        host=host_of(address), port=port_of(address), socket_timeout=300, retry=Retry(NoBackoff(), 0)
    )


async def burst_of(call, count):
    return Counter(await asyncio.gather(*(outcome_of(call) for _ in range(count))))


async def duration_of(awaitable):
    began = time.monotonic()
    await awaitable
    return time.monotonic() - began


def test_a_burst_of_slow_commands_is_reported_and_harms_no_other_client(tmp_path):
    async def scenario():
        bystander = Bystander()
        async with (
            servers_with_sets(tmp_path, 1) as (cluster, address),
            await aconnect(address) as client,
            bystander.holding_lock(address, ttl_s=3),
        ):
            burst = asyncio.create_task(burst_of(partial(client.execute, *UNION), UNIONS))
            was_reported = False
            while not burst.done():
                await asyncio.wait([burst], timeout=0.2)
                status = await cluster.status("n1")
                was_reported |= status is not None and is_overloaded(status)
            next_set_s = await duration_of(client.with_timeout(300).set("after", 1))
        outcomes = burst.result()
        print(f"{outcomes}, next SET after {next_set_s:.2f} s")
        assert outcomes["answered"] + outcomes["refused"] >= 0.9 * UNIONS
        assert (bystander.has_kept_lock, was_reported) == (True, True)
        assert next_set_s < 2

    asyncio.run(scenario())


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_redis_pipeline_of_slow_commands_takes_turns_with_another_client(tmp_path, role):
    async def scenario():
        async with servers_with_sets(tmp_path, 3) as (cluster, _):
            leader = (await wait_for_leader(cluster)).server_id
            server = leader if role == "leader" else min(set(cluster.servers) - {leader})
            address = cluster.redis_addresses[server]
            async with redis_client(address) as client, redis_client(address) as other:
                pipeline = client.pipeline(transaction=False)
                for _ in range(UNIONS):
                    pipeline.execute_command(*UNION)
                began = time.monotonic()
                replies = asyncio.create_task(pipeline.execute())
                waits_s = []
                while not replies.done():
                    waits_s.append(await duration_of(other.set("other", 1)))
                    waits_s.append(await duration_of(other.get("other")))
                    await asyncio.wait([replies], timeout=0.1)
                took_s = time.monotonic() - began
        print(f"the pipeline took {took_s:.1f} s, the other client waited for up to {max(waits_s):.2f} s")
        assert replies.result() == [2 * MEMBERS] * UNIONS
        assert max(waits_s) < took_s / 3

    asyncio.run(scenario())


def test_servers_with_narrow_links_recover_from_a_burst(tmp_path):
    """The load is 60 % of the capacity. So a burst worth 8 s is worked off within 20 s."""
    capacity = LINK_BYTES_PER_S // len(VALUE)

    async def scenario():
        bystander = Bystander()
        async with servers_with_narrow_links(tmp_path) as addresses, await aconnect(addresses) as client:
            call = partial(client.set, "large", VALUE)
            async with bystander.holding_lock(addresses):
                await offer(call, 0.6 * capacity, 3)
                burst = asyncio.create_task(burst_of(call, 8 * capacity))
                # The load must not pause while the answers to its first part are awaited.
                recovery = asyncio.create_task(offer(call, 0.6 * capacity, 20))
                await asyncio.sleep(20)
                afterwards, _ = await offer(call, 0.6 * capacity, 20)
                meanwhile, _ = await recovery
                meanwhile += await burst
        print(f"meanwhile {meanwhile}, afterwards {afterwards}")
        assert (set(afterwards), bystander.has_kept_lock) == ({"answered"}, True)
        assert meanwhile["unknown"] <= meanwhile.total() / 10

    asyncio.run(scenario())
