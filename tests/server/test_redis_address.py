"""The addresses of servers in the CLUSTER commands: they have the host names of the certificates."""

import asyncio

import pytest
from redis import Redis

from tests.support.hosted import CLUSTER
from tests.support.node_lab import Lab
from tests.support.systems import needs_linux
from tfraft.adapters.state.memory import MemoryDisk, MemoryStateManager
from tfraft.core.config import IN_PROCESS
from tfraft.core.configuration import Configuration
from tfraft.server.node_host import HostSettings, _leader_info, start_hosted_node


async def cluster_hosts(listen, advertise, redis):
    """The hosts of the only server in the replies to CLUSTER SLOTS, SHARDS and NODES."""
    ports = []
    place = HostSettings("n1", CLUSTER, listen, advertise, redis, config=IN_PROCESS)
    founders = Configuration.of({"n1": advertise})
    node = await start_hosted_node(
        place, MemoryStateManager(MemoryDisk()), None, founders, lambda event: None, on_redis_port=ports.append
    )

    host = "127.0.0.2" if redis.startswith("127.0.0.2") else "127.0.0.1"

    def ask():
        with Redis(host, port=ports[0], protocol=2, decode_responses=True) as client:
            client.set_response_callback("CLUSTER SLOTS", lambda reply: reply)
            slots = client.execute_command("CLUSTER SLOTS")
            shards = client.execute_command("CLUSTER SHARDS")
            nodes = client.execute_command("CLUSTER NODES")
        [(_, _, master)] = slots
        shard = str(shards)
        return master[0], f"'{master[0]}'" in shard, f"{master[0]}:{ports[0]}" in str(nodes)

    try:
        return await asyncio.to_thread(ask)
    finally:
        await node.stop(hand_over=False)


@pytest.mark.parametrize("redis", ["0.0.0.0:0", "127.0.0.1:0"])
def test_cluster_slots_contains_the_advertised_host_of_the_server(redis):
    told = asyncio.run(cluster_hosts("127.0.0.1:0", "localhost:7001", redis))
    assert told == ("localhost", True, True)


@needs_linux("127.0.0.2")
def test_cluster_slots_contains_the_redis_host_if_it_is_another_interface():
    told = asyncio.run(cluster_hosts("127.0.0.1:0", "localhost:7001", "127.0.0.2:0"))
    assert told[0] == "127.0.0.2"


@pytest.mark.parametrize("is_behind", [False, True])
def test_server_that_does_not_keep_up_tells_the_others_no_redis_address(is_behind):
    """They would offer it to Sentinel and cluster clients as a replica."""
    node = Lab().node
    node.lag.is_behind = is_behind
    told = _leader_info(HostSettings("a", CLUSTER, "a:1"), node, "a:6379")
    assert told.redis == ("" if is_behind else "a:6379")
