"""Each kind of port refuses other accounts of the machine, says why, and lets them in if it is insecure."""

import asyncio
import logging
from contextlib import asynccontextmanager, closing
from urllib.parse import urlsplit

import pytest
from grpc.aio import AioRpcError

from tests.adapters.network.grpc_lab import reflect
from tests.adapters.network.tcp_lab import serving
from tests.support.accounts import REFUSAL, needs_accounts
from tests.support.page_servers import debugger_server, trace_server
from tests.support.people import cheap, password_of, users
from tests.support.recorder import Recorder
from tests.support.systems import TAKES_SECONDS
from tests.tools.dashboard.browser import Browser
from tfraft import GrpcServer, MemoryCluster, Store, TcpServer, start_node
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.network.grpc.peer import identify
from tfraft.adapters.network.tcp.server import connect, connector
from tfraft.adapters.security.login import Login
from tfraft.errors import NotLetIn
from tfraft.learn.lessons.dashboard import DashboardWithLessons
from tfraft.server.access import Guards
from tfraft.support.system.sockets import hold_port

pytestmark = [needs_accounts, *TAKES_SECONDS]


async def identify_over_tcp(address, make_connection=connect):
    connection = make_connection("", address)
    try:
        await connection.identify(30.0)
    finally:
        await connection.close()


async def identify_over_grpc(address):
    await identify(address, 30.0)


on_each_port = pytest.mark.parametrize(
    ("kind", "call"),
    [(TcpServer, identify_over_tcp), (TcpServer, identify_over_grpc), (GrpcServer, identify_over_grpc)],
)


# --- The port for servers ---


@on_each_port
async def test_port_for_servers_refuses_only_another_account(kind, call, stranger):
    async with serving(Recorder(), kind()) as server, stranger.proxy(server.address) as proxy:
        await call(server.address)
        with pytest.raises(NotLetIn, match=f"^{proxy.address}: {REFUSAL}.*--insecure$"):
            await call(proxy.address)


@on_each_port
async def test_insecure_port_for_servers_accepts_another_account(kind, call, stranger):
    async with serving(Recorder(), kind(insecure=True)) as server, stranger.proxy(server.address) as proxy:
        await call(proxy.address)


@pytest.mark.parametrize("kind", [TcpServer, GrpcServer])
async def test_reflection_refuses_another_account(kind, stranger):
    async with serving(Recorder(), kind()) as server, stranger.proxy(server.address) as proxy:
        with pytest.raises(AioRpcError, match=REFUSAL):
            await reflect(proxy.address, list_services="")


async def test_another_account_logs_in_with_a_password(stranger, tmp_path, monkeypatch):
    cheap(monkeypatch)
    credentials = Credentials(login=Login("ada", password_of("ada").encode()))
    server = TcpServer(guard=Guard(users=users(tmp_path)))
    async with serving(Recorder(), server), stranger.proxy(server.address) as proxy:
        await identify(proxy.address, 30.0, credentials)


async def test_another_account_cannot_claim_to_be_a_server_where_there_are_only_users(stranger, tmp_path, monkeypatch):
    cheap(monkeypatch)
    server = TcpServer(guard=Guard(users=users(tmp_path)))
    async with serving(Recorder(), server), stranger.proxy(server.address) as proxy:
        await identify_over_tcp(server.address, connector("", "n2"))
        with pytest.raises(NotLetIn, match=f"{REFUSAL}: run all servers under one account"):
            await identify_over_tcp(proxy.address, connector("", "n2"))


@pytest.mark.parametrize("insecure", [False, True])
async def test_users_without_certificates_get_a_warning_only_if_insecure(insecure, tmp_path, monkeypatch, caplog):
    cheap(monkeypatch)
    with caplog.at_level(logging.WARNING):
        await Guards(Guard(users=users(tmp_path), insecure=insecure)).warn()
    assert ("no certificates" in caplog.text) is insecure


async def test_insecure_start_node_accepts_another_account(stranger, tmp_path):
    holder, port = hold_port("127.0.0.1")
    address = f"127.0.0.1:{port}"
    with holder:
        node = await start_node("n1", {"n1": address}, tmp_path, Store(), insecure=True)
        async with node, stranger.proxy(address) as proxy:
            await identify_over_tcp(proxy.address)


# --- The port for Redis clients ---


@asynccontextmanager
async def redis_connection(stranger, **options):
    async with MemoryCluster(1, redis_port=0, **options) as cluster:
        reader, writer = await asyncio.open_connection(sock=stranger.connect(cluster.members[0].redis))
        with closing(writer):
            yield cluster, reader, writer


async def test_each_redis_command_of_another_account_gets_the_reason(stranger):
    async with redis_connection(stranger) as (cluster, reader, writer):
        writer.write(b"CLIENT SETINFO lib-name x\r\nSET a 1\r\n")
        for _ in range(2):
            assert (await reader.readline()).startswith(f"-DENIED {REFUSAL}".encode())
        assert await cluster.get("a") is None


async def test_denied_redis_client_is_logged(stranger, caplog):
    async with redis_connection(stranger) as (_, reader, writer):
        writer.write(b"PING\r\n")
        await reader.readline()
    assert "refused a Redis client of another account" in caplog.text


async def test_denied_redis_client_is_disconnected_after_100_requests(stranger):
    async with redis_connection(stranger) as (_, reader, writer):
        writer.write(b"PING\r\n" * 101)
        assert (await reader.read()).count(b"-DENIED") == 100


async def test_denied_redis_client_is_disconnected_when_the_node_stops(stranger):
    async with redis_connection(stranger) as (cluster, reader, writer):
        writer.write(b"PING\r\n")
        await reader.readline()
        await cluster.stop_node("n1")
        assert await reader.read() == b""


async def test_insecure_redis_port_accepts_another_account(stranger):
    async with redis_connection(stranger, insecure=True) as (_, reader, writer):
        writer.write(b"SET a 1\r\n")
        assert await reader.readline() == b"+OK\r\n"


# --- Pages ---


@asynccontextmanager
async def dashboard(**options):
    cluster = MemoryCluster(1, slow_motion=True)
    async with DashboardWithLessons(cluster, "127.0.0.1:0", **options) as server, cluster:
        yield server.url


@asynccontextmanager
async def browser_of(stranger, url):
    async with stranger.proxy(urlsplit(url).netloc) as proxy:
        yield Browser(f"http://{proxy.address}")


@pytest.mark.parametrize(("insecure", "status"), [(False, 403), (True, 200)])
async def test_dashboard_opens_only_probes_and_metrics_to_another_account_unless_insecure(insecure, status, stranger):
    async with dashboard(insecure=insecure) as url, browser_of(stranger, url) as browser:
        assert (await Browser(url).post("/v1/forks", {})).status < 300
        expected = dict.fromkeys(["/", "/v1/status", "/learn/", "/forks/1/", "/forks/1/v1/status"], status)
        expected |= dict.fromkeys(["/livez", "/readyz", "/metrics"], 200)
        assert {path: (await browser.get(path)).status for path in expected} == expected


async def test_browser_of_another_account_gets_the_reason_as_text(stranger):
    async with dashboard() as url, browser_of(stranger, url) as browser:
        response = await browser.get("/", Accept="text/html,application/xhtml+xml,*/*;q=0.8")
        assert response.body.decode().startswith(f"tf-raft: {REFUSAL}")


@pytest.mark.parametrize(("insecure", "status"), [(False, 403), (True, 200)])
async def test_replay_and_debugger_refuse_another_account_unless_insecure(insecure, status, stranger, tmp_path):
    replay = trace_server(tmp_path / "a.trace", insecure=insecure)
    for server in (replay, debugger_server(bytes, insecure=insecure)):
        async with server, browser_of(stranger, server.url) as browser:
            assert (await browser.get("/")).status == status
