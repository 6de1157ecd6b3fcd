"""Slow name lookups delay a connection, but do not prevent it."""

import asyncio
import socket
import threading
from contextlib import AsyncExitStack
from functools import partial
from uuid import uuid4

import pytest

from tests.adapters.network.grpc_lab import OK, serving
from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S, Recorder, eventually, run
from tfraft import GrpcServer, TcpServer, Unavailable, aconnect
from tfraft.adapters.network import lookups
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.adapters.network.grpc.peer import connect, identify
from tfraft.adapters.network.lookups import forget_names, look_up
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.requests import ClientQuery
from tfraft.server.config.transports import Transport, connector_of


class NameServer:
    """Knows the name `host`, and answers only while `is_answering` is set."""

    def __init__(self):
        self.host = f"{uuid4().hex}.example"
        self.address = "127.0.0.1"
        self.questions = 0
        self.is_answering = threading.Event()
        self._resolve = socket.getaddrinfo

    def getaddrinfo(self, host, *args, **options):
        if host == self.host:
            self.questions += 1
            self.is_answering.wait(DEADLINE_S)
            if self.address is None:
                raise socket.gaierror(socket.EAI_AGAIN, "no name server answers")
            host = self.address
        return self._resolve(host, *args, **options)

    async def answer_after(self, seconds, work):
        """The result of `work`, during whose first lookup the clock of the loop advances by `seconds`."""
        task = asyncio.ensure_future(work)
        await eventually(lambda: self.questions)
        loop = asyncio.get_running_loop()
        time = loop.time
        loop.time = lambda: time() + seconds
        await asyncio.sleep(0.01)  # Timers that are due run first.
        self.is_answering.set()
        return await task


@pytest.fixture
def names(monkeypatch):
    server = NameServer()
    monkeypatch.setattr(socket, "getaddrinfo", server.getaddrinfo)
    yield server
    server.is_answering.set()


async def ask_client(address):
    async with await aconnect(address, timeout_s=30) as client:
        return client.cluster.cluster_id


async def ask_identity(address):
    return (await identify(address, 4.0)).cluster_id


async def ask_admin(address):
    admin = AdminClient(address)
    try:
        return (await admin.status(4.0)).cluster_id
    finally:
        await admin.close()


@pytest.mark.parametrize("ask", [ask_client, ask_identity, ask_admin])
async def test_lookup_of_5_s_does_not_end_an_attempt_to_connect(names, ask):
    async with Hosted("n1", cluster_id="a" * 32) as hosted:
        await hosted.leader()
        hosted._deadlines.stop()  # They would include the lookup.
        address = hosted.address("n1").replace("127.0.0.1", names.host)
        assert await names.answer_after(5.0, ask(address)) == "a" * 32


async def test_previous_answer_is_used_during_a_slow_lookup(names):
    names.is_answering.set()
    first = await look_up(names.host)
    names.is_answering.clear()
    assert await look_up(names.host) == first


def test_new_address_of_a_host_replaces_the_previous_one(names, monkeypatch):
    async def story():
        await look_up(names.host)
        names.address = "127.0.0.2"
        assert [address[0] for *_, address in await look_up(names.host)] == ["127.0.0.2"]

    monkeypatch.setattr(lookups, "PATIENCE_S", DEADLINE_S)
    names.is_answering.set()
    run(story())


async def test_callers_share_a_lookup(names):
    await names.answer_after(0, asyncio.gather(look_up(names.host), look_up(names.host)))
    assert names.questions == 1


def test_grpc_gets_its_addresses_from_us_in_our_own_processes(names, monkeypatch):
    async def story():
        async with serving(Recorder(answer=lambda _: OK)) as server:
            peer = connect("n1", server.address.replace("127.0.0.1", names.host))
            assert await peer.request(ClientQuery(b""), DEADLINE_S) == OK
            await peer.close()

    monkeypatch.setenv("GRPC_DNS_RESOLVER", "native")
    monkeypatch.setattr("tfraft.support.system.own_process._added_variables", {"GRPC_DNS_RESOLVER"})
    names.is_answering.set()
    run(story())


async def open_remote_cluster(address):
    async with RemoteCluster([address]):
        pass


@pytest.mark.ci
@pytest.mark.parametrize("ask", [partial(aconnect, timeout_s=1), open_remote_cluster], ids=["client", "RemoteCluster"])
def test_new_client_does_not_use_the_cluster_that_had_the_name_before(names, monkeypatch, ask):
    async def story():
        async with Hosted("n1") as hosted:
            await hosted.leader()
            names.is_answering.set()
            await look_up(names.host)
            names.is_answering.clear()
            names.address = None
            names.questions = 0
            with pytest.raises(Unavailable):
                await names.answer_after(0, ask(hosted.address("n1").replace("127.0.0.1", names.host)))

    monkeypatch.setattr(lookups, "PATIENCE_S", 0)
    run(story())


@pytest.mark.parametrize(("new_server", "transport"), [(TcpServer, Transport.TCP), (GrpcServer, Transport.GRPC)])
def test_member_reaches_another_at_its_last_address_while_lookups_fail(names, new_server, transport):
    async def story():
        await look_up(names.host)
        names.address = None
        forget_names([f"{names.host}:1"])  # As a new client in the same process does.
        with pytest.raises(socket.gaierror):
            await look_up(names.host)
        async with AsyncExitStack() as stack:
            server = new_server("127.0.0.1", 0, cluster_id="a" * 32, server_id="n2")
            await server.start(Recorder(answer=lambda _: OK))
            stack.push_async_callback(server.stop)
            peer = connector_of(transport, "a" * 32, "n1")("n2", server.address.replace("127.0.0.1", names.host))
            stack.push_async_callback(peer.close)
            assert await peer.request(ClientQuery(b""), DEADLINE_S) == OK

    names.is_answering.set()
    run(story())


async def test_new_client_does_not_share_an_earlier_lookup(names):
    earlier = asyncio.create_task(look_up(names.host))
    await eventually(lambda: names.questions)
    forget_names([f"{names.host}:1"])
    await names.answer_after(0, asyncio.gather(earlier, look_up(names.host)))
    assert names.questions == 2


@pytest.mark.ci
@pytest.mark.parametrize("has_late_answer", [False, True], ids=["first attempt", "after an earlier attempt"])
async def test_error_of_a_client_names_a_slow_lookup(names, has_late_answer):
    async with Hosted("n1") as hosted:
        address = hosted.address("n1").replace("127.0.0.1", names.host)
        connecting = asyncio.ensure_future(aconnect(address, timeout_s=0.1))
        await eventually(lambda: names.questions)
        if has_late_answer:
            lookups._answered[names.host] = lookups._start_lookup("127.0.0.1")
        with pytest.raises(Unavailable, match=f"the name lookup for {address} has not finished"):
            await connecting
