"""The connection of `connect`: it follows the leader and the members without polling, and leaves servers that fail."""

import asyncio
import subprocess
import sys
from contextlib import AsyncExitStack, asynccontextmanager, suppress

import pytest

from tests.adapters.network.grpc_lab import serving
from tests.support.cluster_lab import run
from tests.support.hosted import Hosted
from tests.support.people import cheap, password_of, users
from tests.support.recorder import DEADLINE_S, Recorder, eventually
from tests.support.relay import Relay
from tests.support.systems import needs_linux, takes_long
from tfraft import Consistency, aconnect
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.network.tcp import requester, sessions
from tfraft.client.tcp import connection
from tfraft.client.tcp.followed_server import FollowedServer
from tfraft.clusters.remote import connect
from tfraft.core.config import RaftConfig
from tfraft.core.configuration import Configuration
from tfraft.core.requests import AddServer, ClientQuery, RemoveServer, TransferLeadership
from tfraft.errors import NotLetIn, Unavailable
from tfraft.server.access import Guards

FOREVER_S = 10 * DEADLINE_S
"""A timeout of which a test cannot wait for half."""


@pytest.fixture(autouse=True)
def all_answer_in_time(monkeypatch):
    """A new client would not use the given address of a server that answers a moment later than another."""
    monkeypatch.setattr(connection, "OTHERS_TIMEOUT_S", DEADLINE_S)


@asynccontextmanager
async def proxied():
    """A cluster, a relay to each server, and a client that uses these. The block ends when all its connections have."""
    async with Hosted("n1", "n2", "n3") as hosted, AsyncExitStack() as stack:
        await hosted.leader()
        proxies = {name: await stack.enter_async_context(Relay(hosted.address(name))) for name in hosted.nodes}
        async with await aconnect(",".join(one.address for one in proxies.values()), timeout_s=FOREVER_S) as client:
            await client.set("n", 0)
            yield hosted, proxies, client


async def test_client_has_one_connection_per_server_until_it_is_closed():
    async with proxied() as (_, proxies, client):
        await asyncio.gather(*(client.reading(Consistency.FOLLOWER).get("n") for _ in range(30)))
        assert [proxy.open for proxy in proxies.values()] == [1, 1, 1]


async def test_write_leaves_a_frozen_leader_when_another_is_elected():
    async with proxied() as (hosted, proxies, client):
        leader = await hosted.leader()
        proxies[leader].flowing.clear()
        received_bytes = proxies[leader].received_bytes
        writing = asyncio.create_task(client.incr("n"))
        await eventually(lambda: proxies[leader].received_bytes > received_bytes)
        hosted.nodes[leader].request(TransferLeadership(), lambda answer: None)
        assert await writing == 1


async def test_timeout_at_a_leader_that_does_not_answer_says_that_it_may_be_busy():
    async with Hosted("n1") as hosted, Relay(hosted.address("n1")) as proxy:
        await hosted.leader()
        async with await aconnect(proxy.address, timeout_s=FOREVER_S) as client:
            proxy.flowing.clear()
            reading = asyncio.create_task(client.get("n"))
            reason = "there is no leader"
            while "there is no leader" in reason:  # Until a check has got no answer.
                with pytest.raises(Unavailable) as raised:
                    await client.with_timeout(0.1).get("n")
                reason = str(raised.value)
            assert reason.endswith("the leader n1 does not answer: it may be busy with a long command")
            proxy.flowing.set()
            await reading


class NarrowRelay(Relay):
    """Once `is_narrow`, it passes on only 1,000 bytes from the server for each message of the client."""

    is_narrow = False

    def __init__(self, target):
        super().__init__(target)
        self.has_request = asyncio.Event()

    async def _copy(self, reader, writer):
        is_from_server = writer.get_extra_info("sockname")[1] == int(self.address.rpartition(":")[2])
        with suppress(ConnectionError):
            while data := await reader.read(1000):
                if not is_from_server:
                    self.has_request.set()
                elif self.is_narrow:
                    await self.has_request.wait()
                    self.has_request.clear()
                writer.write(data)
                await writer.drain()
        writer.close()


@pytest.mark.ci
async def test_timeout_behind_a_large_answer_names_the_link():
    async with Hosted("n1") as hosted, NarrowRelay(hosted.address("n1")) as link:
        await hosted.leader()
        async with await aconnect(link.address, timeout_s=FOREVER_S) as client:
            await client.set("large", bytes(1_000_000))
            link.is_narrow = True
            reading = asyncio.create_task(client.get("large"))
            reason = "there is no leader"
            while "there is no leader" in reason:  # Until a check has got no answer.
                with pytest.raises(Unavailable) as raised:
                    await client.with_timeout(0.1).get("large")
                reason = str(raised.value)
            link.is_narrow = False
            link.has_request.set()
            await reading
    assert reason.endswith("the link to n1 is still carrying a large request or answer: allow a longer timeout")


@pytest.mark.virtual_time
@pytest.mark.parametrize(("is_moving", "leaves"), [(False, True), (True, False)])
async def test_read_stays_at_a_silent_server_only_while_its_answer_is_arriving(is_moving, leaves):
    class SilentServer(FollowedServer):
        has_left = False

        @property
        def partial_reads(self):
            return int(1000 * self._loop.time()) if is_moving else 0

        def keep_connected(self):
            """There is no socket."""

        def leave(self):
            self.has_left = True

    server = SilentServer("n1:7001", lambda: None, NO_CREDENTIALS, on_slow=lambda _: True, on_relative=lambda: None)
    await server.request(ClientQuery(b"large"), 5.0)
    await server.close()
    assert server.has_left is leaves


async def test_read_leaves_a_frozen_follower():
    async with proxied() as (hosted, proxies, client):
        leader = await hosted.leader()
        next(proxy for name, proxy in proxies.items() if name != leader).flowing.clear()
        anywhere = client.reading(Consistency.FOLLOWER)
        assert await asyncio.gather(*(anywhere.get("n") for _ in range(3))) == [b"0"] * 3


async def test_client_notices_when_a_load_balancer_leads_to_another_server(monkeypatch):
    monkeypatch.setattr(connection, "FIRST_PAUSE_S", FOREVER_S / 2)

    async with Hosted("n1", "n2", "n3") as hosted:
        leader = await hosted.leader()
        async with (
            Relay(hosted.address(leader)) as balancer,
            await aconnect(balancer.address, timeout_s=FOREVER_S) as client,
        ):
            await client.set("n", 0)
            balancer.target = next(hosted.address(name) for name in hosted.nodes if name != leader)
            client.cluster._peer(leader).disconnect()
            await eventually(lambda: not balancer.open)
            assert await client.incr("n") == 1


async def test_idle_client_learns_of_new_members():
    async with Hosted("n1") as hosted:
        await hosted.leader()
        async with await aconnect(hosted.address("n1")) as idle, await aconnect(hosted.address("n1")) as other:
            await hosted.start("n2")
            for request in AddServer("n2", hosted.address("n2")), RemoveServer("n1"):
                await other.cluster.ask(request, DEADLINE_S)
            await hosted.stop("n1")
            await eventually(lambda: idle.cluster.addresses == [hosted.address("n2")])
            assert await idle.incr("n") == 1


async def test_connecting_waits_for_a_cluster_that_is_starting():
    async with Hosted() as hosted:
        connecting = asyncio.create_task(aconnect(hosted.address("n1"), timeout_s=FOREVER_S))
        with pytest.raises(Unavailable, match=f"no server answers at {hosted.address('n1')}"):
            await aconnect(hosted.address("n1"), timeout_s=0.2)
        await hosted.start("n1", Configuration.of({"n1": hosted.address("n1")}))
        async with await connecting as client:
            assert await client.incr("n") == 1


async def test_server_that_has_not_joined_is_named():
    async with Hosted() as hosted:
        await hosted.start("n4")
        with pytest.raises(Unavailable, match="n4 answers, but has not joined a cluster yet"):
            await aconnect(hosted.address("n4"), timeout_s=0.5)


async def test_client_that_reaches_only_a_follower_is_told_how_to_reach_the_leader():
    async with Hosted("n1", "n2", "n3", config=RaftConfig(election_timeout_s=FOREVER_S)) as hosted:
        await eventually(lambda: hosted.nodes["n2"].status().leader_id == "n1")
        await hosted.nodes["n1"]._server.stop()  # The others still get its heartbeats.
        async with await aconnect(hosted.address("n2"), timeout_s=DEADLINE_S) as client:
            with pytest.raises(Unavailable, match=r"n2 follows the leader n1, .*: list an address for each server"):
                await client.with_timeout(0.3).get("a")


async def test_server_of_another_cluster_among_the_addresses_is_not_used():
    async with Hosted("n1", "n2") as ours, Hosted("n1", cluster_id="d" * 32) as other:
        await ours.leader()
        async with await aconnect([other.address("n1"), *ours.addresses], timeout_s=DEADLINE_S) as client:
            assert sorted(client.cluster.addresses) == sorted(ours.addresses)


async def test_server_that_cannot_identify_itself_is_refused_with_the_way_to_upgrade(monkeypatch):
    monkeypatch.setattr(sessions, "is_identify", lambda body: False)
    async with Hosted("n1") as hosted:
        with pytest.raises(NotLetIn, match=r"it runs tf-raft 0\.1\.0: upgrade its cluster through 0\.14\.0"):
            await aconnect(hosted.address("n1"), timeout_s=DEADLINE_S)


async def test_answer_without_news_is_a_failure_so_that_the_client_pauses(monkeypatch):
    monkeypatch.setattr(sessions, "read_identify", lambda body: None)
    async with Hosted("n1") as hosted:
        await hosted.leader()
        async with AsyncExitStack() as stack:
            server = requester.TcpRequester("n1", hosted.address("n1"))
            stack.push_async_callback(server.close)
            with pytest.raises(Unavailable, match="announces no changes"):
                await server.identify(DEADLINE_S, known=await server.identify(DEADLINE_S))


async def test_forked_process_does_not_try_grpc_with_a_server_that_accepts_nothing_else(monkeypatch):
    monkeypatch.setattr(connect, "is_grpc_lost", lambda: True)
    async with serving(Recorder()) as server:
        with pytest.raises(Unavailable, match="forked after loading it"):
            await aconnect(server.address, timeout_s=DEADLINE_S)


PROGRAM = """
import os, sys, time, tfraft
with tfraft.connect(sys.argv[1]) as client:
    client.set("large", bytes(1_000_000), once="k")
    client.transact(lambda transaction: transaction.rpush("jobs", 1), watch=["jobs"])
    client.execute("BLPOP", "jobs", 1)
    with client.lock("a") as lease, client.watch("*"):
        client.transact(lambda transaction: transaction.incr("n"), lease=lease)
deadline = time.monotonic() + 30
while len(os.listdir("/proc/self/task")) > 1 and time.monotonic() < deadline:
    time.sleep(0.01)  # A thread is still listed for a moment after it was joined.
print(len(os.listdir("/proc/self/task")) == 1)
print([name for name in sys.modules if name.startswith(("grpc", "tfraft.store", "tfraft.node"))])
"""


@pytest.mark.ci
@pytest.mark.process
@needs_linux("/proc")
async def test_client_imports_neither_grpc_nor_the_store_and_leaves_no_thread():
    async with Hosted("n1") as hosted:
        command = [sys.executable, "-c", PROGRAM, hosted.address("n1")]
        assert await asyncio.to_thread(subprocess.check_output, command, text=True) == "True\n[]\n"


@takes_long
def test_login_may_take_longer_than_an_attempt_to_connect(tmp_path, monkeypatch):
    """Without the time for the login, each attempt would end before its check has even begun."""
    cheap(monkeypatch)
    known = users(tmp_path)
    login = known.login

    async def slow_login(*args):
        await asyncio.sleep(0.4)
        return await login(*args)

    monkeypatch.setattr(known, "login", slow_login)
    monkeypatch.setattr(requester, "_CONNECT_TIMEOUT_S", 0.2)

    async def main():
        async with (
            Hosted("n1", guards=Guards(Guard(users=known))) as hosted,
            await aconnect(
                hosted.address("n1"), user="will", password=password_of("will"), timeout_s=DEADLINE_S
            ) as client,
        ):
            assert await client.incr("n") == 1

    run(main())
