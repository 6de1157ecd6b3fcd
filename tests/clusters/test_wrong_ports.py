"""A client that connects to the wrong port of a server receives an error that names the port."""

import asyncio
from contextlib import asynccontextmanager

import pytest
import redis.asyncio

from tests.support.cluster_lab import QuickCluster
from tests.support.hosted import Hosted
from tests.support.people import users
from tests.support.redis_py import needs_new_redis_py
from tests.support.systems import takes_long
from tfraft import Dashboard, aconnect
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.network.tcp.server import TcpServer
from tfraft.adapters.network.wire.identity import LeaderInfo
from tfraft.adapters.network.wrong_port import identify_service
from tfraft.errors import Unavailable

ADVICE = 'use the address that tf-raft start prints after "python", or the --listen address of tf-raft serve'
REDIS = f"that port is for Redis clients: {ADVICE}"
WEB = f"a web server answers there, maybe the dashboard: {ADVICE}"


@asynccontextmanager
async def ports():
    """The addresses for Redis clients and for browsers."""
    cluster = QuickCluster(1, redis_port=0)
    async with Dashboard(cluster, "127.0.0.1:0") as page, cluster:
        yield cluster.members[0].redis, page.url.removeprefix("http://").partition("/")[0]


@pytest.mark.ci
async def test_client_at_the_redis_port_or_the_dashboard_port_gets_an_explanation():
    async with ports() as (for_redis, for_browsers):
        for address, told in (for_redis, REDIS), (for_browsers, WEB):
            with pytest.raises(Unavailable, match=f"^{address}: {told}$"):
                await aconnect(address)


@needs_new_redis_py
async def test_redis_client_at_the_dashboard_port_gets_an_explanation():
    async with ports() as (_, for_browsers):
        host, _, port = for_browsers.rpartition(":")
        async with redis.asyncio.Redis(host=host, port=int(port)) as client:
            with pytest.raises(redis.ResponseError, match="this port is for browsers"):
                await client.ping()


async def answer_of(address, said):
    """The complete answer of a port to this request."""
    host, _, port = address.rpartition(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    writer.write(said)
    answer = await reader.read()
    writer.close()
    return answer.decode()


@takes_long
@pytest.mark.parametrize("is_guarded", [False, True], ids=["open", "guarded"])
async def test_redis_client_at_the_raft_port_is_referred_to_the_redis_port(is_guarded, tmp_path):
    guard = Guard(users=users(tmp_path)) if is_guarded else Guard()
    where = "the port of --resp-listen" if is_guarded else "10.0.0.1:6379"

    server = TcpServer(guard=guard)
    server.show(lambda: LeaderInfo(redis="10.0.0.1:6379"))
    await server.start(None)
    answer = await answer_of(server.address, b"*1\r\n$4\r\nPING\r\n")
    await server.stop()
    assert answer == f"-ERR this port is for servers and clients of tf-raft: Redis clients must use {where}\r\n"


async def test_browser_at_the_raft_port_is_referred_to_the_dashboard_port():
    async with Hosted("n1") as hosted:
        answer = await answer_of(hosted.address("n1"), b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
        assert answer.startswith("HTTP/1.1 400 ")
        assert answer.endswith("the dashboard has its own port (--http-listen)\n")


async def test_right_port_is_not_reported_as_the_wrong_one():
    """For example when a server is too busy to send its status in time."""
    async with Hosted("n1") as hosted:
        assert await identify_service(hosted.address("n1"), NO_CREDENTIALS) == ""
