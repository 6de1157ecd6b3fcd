"""Which cluster a new client uses if its addresses lead to several."""

import asyncio
import socket
from contextlib import asynccontextmanager

import pytest

from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S, eventually
from tests.support.systems import TAKES_SECONDS
from tfraft import SettingError, Unavailable, aconnect
from tfraft.client.tcp import connection
from tfraft.client.tcp.followed_server import FollowedServer
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.server.health import survey

pytestmark = TAKES_SECONDS

OURS, OTHER = "a" * 32, "b" * 32


@asynccontextmanager
async def two_clusters():
    """The addresses a and b of our cluster, and x of another one."""
    async with Hosted("a", "b", cluster_id=OURS) as ours, Hosted("x", cluster_id=OTHER) as other:
        await ours.leader()
        await other.leader()
        await eventually(lambda: all(node.status().leader_id for node in ours.nodes.values()))
        yield {"a": ours.address("a"), "b": ours.address("b"), "x": other.address("x")}


@pytest.fixture(autouse=True)
def patient(monkeypatch):
    monkeypatch.setattr(connection, "ANSWER_TIMEOUT_S", DEADLINE_S)
    monkeypatch.setattr(survey, "STATUS_TIMEOUT_S", DEADLINE_S)


async def chosen_by_client(addresses):
    async with await aconnect(addresses, timeout_s=DEADLINE_S) as client:
        return client.cluster.cluster_id


async def chosen_by_commands(addresses):
    async with RemoteCluster(addresses) as cluster:
        return cluster.latest_status.cluster_id


@pytest.mark.parametrize("chosen", [chosen_by_client, chosen_by_commands])
async def test_cluster_at_more_than_half_of_the_addresses_is_used_in_any_order(chosen):
    async with two_clusters() as addresses:
        orders = [[addresses[name] for name in order] for order in ("xab", "axb", "abx")]
        assert [await chosen(order) for order in orders] == [OURS] * 3


@pytest.mark.parametrize("chosen", [chosen_by_client, chosen_by_commands])
async def test_addresses_without_such_a_cluster_are_refused(chosen):
    async with two_clusters() as addresses:
        for order in ("ax", "xa"):
            with pytest.raises(SettingError, match="several clusters"):
                await chosen([addresses[name] for name in order])


async def test_cluster_that_answers_first_does_not_win(monkeypatch):
    identify = FollowedServer.identify
    async with two_clusters() as addresses:

        async def identify_from_afar(server, *arguments):
            if server.address != addresses["x"]:
                await asyncio.sleep(1.5 * connection.OTHERS_TIMEOUT_S)
            return await identify(server, *arguments)

        monkeypatch.setattr(FollowedServer, "identify", identify_from_afar)
        assert await chosen_by_client(list(addresses.values())) == OURS


async def test_frozen_server_that_is_no_member_prevents_a_choice():
    async with Hosted("a") as ours:
        await ours.leader()
        with socket.create_server(("127.0.0.1", 0)) as frozen:
            address = f"127.0.0.1:{frozen.getsockname()[1]}"
            with pytest.raises(Unavailable, match=f"{address} does not answer, and may be of another cluster"):
                await aconnect([address, ours.address("a")], timeout_s=0.5)
