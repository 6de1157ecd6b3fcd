"""A server of another cluster at the address of a former member is not mistaken for that member."""

from contextlib import asynccontextmanager

import pytest

from tests.support.hosted import CLUSTER, Hosted
from tfraft import Refused, aconnect
from tfraft.adapters.network.grpc.server import connector
from tfraft.client.sending.routing import ClusterClient
from tfraft.clusters.health_requests import request_health
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.config import IN_PROCESS
from tfraft.core.configuration import Configuration


@asynccontextmanager
async def with_foreign_server_at_n3(name):
    """A cluster of three servers.

    At the address of the third, the leader of another cluster with a higher term listens."""
    async with Hosted("n1", "n2", "n3") as ours, Hosted(cluster_id="d" * 32, config=IN_PROCESS) as theirs:
        leader = await ours.leader()
        await ours.stop("n3")
        theirs._ports[name] = ours._ports["n3"]
        await theirs.start(name, Configuration.of({name: ours.address("n3")}))
        while theirs.nodes[name].status().current_term <= ours.nodes[leader].status().current_term + 1:
            await theirs.leader()
            await theirs.stop(name)
            await theirs.start(name)
        await theirs.leader()
        yield ours, leader


@pytest.mark.ci
async def test_leader_of_another_cluster_is_not_mistaken_for_the_own_leader():
    for name in ("n3", "x1"):
        async with with_foreign_server_at_n3(name) as (ours, leader), RemoteCluster(ours.addresses) as cluster:
            now = await request_health(cluster)
            assert now.leader is not None
            assert (now.leader.server_id, now.configuration.ids, now.statuses["n3"]) == (
                leader,
                ("n1", "n2", "n3"),
                None,
            )
            assert cluster.leader == (leader, now.leader.current_term)


@pytest.mark.ci
@pytest.mark.parametrize("transport", ["tcp", "grpc"])
@pytest.mark.parametrize(("command", "reply"), [([b"INCR", b"n"], b":1\r\n"), ([b"GET", b"n"], b"_\r\n")])
async def test_search_for_the_leader_passes_over_a_server_of_another_cluster(transport, command, reply):
    async with (
        with_foreign_server_at_n3("n3") as (ours, _),
        RemoteCluster(ours.addresses) as cluster,
        await aconnect(ours.addresses[0]) as client,
    ):
        routing = client.cluster if transport == "tcp" else cluster.client
        routing.believe("n3")
        assert await routing.execute(command) == reply


async def test_request_is_refused_if_another_cluster_has_all_addresses():
    async with Hosted("n1", cluster_id="d" * 32) as theirs:
        client = ClusterClient(connector(CLUSTER, ""), {"n1": theirs.address("n1")})
        with pytest.raises(Refused, match="this is a server of cluster d"):
            await client.execute([b"GET", b"n"])
        await client.close()
