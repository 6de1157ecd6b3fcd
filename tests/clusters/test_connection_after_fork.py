"""ForkedCluster: the client for forked processes, which uses only TCP."""

import pytest

from tests.support.cluster_lab import run
from tests.support.hosted import Hosted
from tests.support.recorder import eventually
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.adapters.network.tcp import sessions
from tfraft.clusters.connection_after_fork import ConnectionAfterFork
from tfraft.core.requests import AddServer, RemoveServer
from tfraft.errors import Unavailable

INCREMENT = [b"INCR", b"n"]


def test_forked_cluster_follows_membership_changes():
    async def main():
        async with Hosted("n1") as hosted:
            await hosted.leader()
            async with ConnectionAfterFork([hosted.address("n1")], NO_CREDENTIALS) as cluster:
                await hosted.start("n2")
                for request in AddServer("n2", hosted.address("n2")), RemoveServer("n1"):
                    await cluster.client.ask(request, 10.0)
                await eventually(lambda: cluster.client.addresses == [hosted.address("n2")])
                await hosted.stop("n1")
                assert await cluster.client.execute(INCREMENT) == b":1\r\n"

    run(main())


def test_forked_cluster_finds_the_leader_from_servers_that_do_not_list_their_members(monkeypatch):
    """Servers up to version 0.1 refuse to identify themselves over TCP."""
    monkeypatch.setattr(sessions, "is_identify", lambda body: False)

    async def main():
        async with Hosted("n1", "n2", "n3") as hosted:
            leader = await hosted.leader()
            follower = next(name for name in hosted.nodes if name != leader)
            async with ConnectionAfterFork([hosted.address(follower)], NO_CREDENTIALS) as cluster:
                assert await cluster.client.execute(INCREMENT) == b":1\r\n"

    run(main())


def test_forked_cluster_without_any_answer_raises_an_error_with_the_addresses():
    async def main():
        async with Hosted() as hosted:
            address = hosted.address("unknown")
            with pytest.raises(Unavailable, match=f"no server answers at {address}"):
                await ConnectionAfterFork([address], NO_CREDENTIALS).__aenter__()

    run(main())
