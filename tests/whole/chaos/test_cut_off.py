"""Redis clients of a real leader that loses contact with its followers."""

import asyncio
from random import Random

import pytest

from tests.resp.resp_lab import Client, requests
from tests.support.chaos_clusters import wait_for_leader
from tfraft.adapters.network.wire.names import host_of
from tfraft.server.config.addresses import port_of
from tfraft.testing.chaos.chaos_cluster import TIMEOUT_S, ChaosCluster, wait_until

pytestmark = pytest.mark.process


def test_clients_leave_a_leader_that_is_cut_off(tmp_path):
    async def scenario():
        async with ChaosCluster(tmp_path, Random(0)) as cluster:
            await cluster.bootstrap(3)
            leader = (await wait_for_leader(cluster)).server_id
            address, followers = cluster.redis_addresses[leader], set(cluster.servers) - {leader}
            clients = [Client(*await asyncio.open_connection(host_of(address), port_of(address))) for _ in range(3)]
            worker, reader, sentinel = clients
            await reader.ask(requests("SET a 1\nREADMODE stale 600"), b"+OK\r\n+OK\r\n")
            worker.send(requests("BLPOP jobs 0"))

            async def is_blocked():
                return b"blocked_clients:1" in await sentinel.replies_to(requests("INFO clients"))

            await wait_until(is_blocked, TIMEOUT_S, lambda: "the worker to wait")
            cluster.links.block([leader], followers)
            cluster.links.block(followers, [leader])

            assert await worker.read_until_closed() == b"-CLUSTERDOWN No Raft leader\r\n"
            await sentinel.ask(requests("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), b"*-1\r\n")
            await reader.ask(requests("GET a"), b"$1\r\n1\r\n")
            for client in clients:
                await client.close()

    asyncio.run(scenario())
