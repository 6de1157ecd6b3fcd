"""TLS at the port of a node, with our protocol and with gRPC: which certificates are accepted by server and client."""

import asyncio
import socket
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path

import pytest
from grpc import StatusCode, aio

from tests.adapters.network.tcp_lab import OK, LoopFactory, hello, on_each_loop, raw_connection, run
from tests.support.certificates import DAYS, HERE, authority, of_client, of_server, write
from tests.support.recorder import DEADLINE_S, Recorder, eventually, vote
from tests.support.systems import TAKES_SECONDS
from tfraft.adapters.network.access import tls_listener
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.network.grpc import server as grpc
from tfraft.adapters.network.grpc.refusals import refusal_in
from tfraft.adapters.network.tcp import server as tcp
from tfraft.adapters.security.tls import Tls
from tfraft.core.requests import Answer, ClientQuery
from tfraft.ports import PeerFactory

pytestmark = TAKES_SECONDS

ASKED = ClientQuery(b"")
SHORT_S = 1.0
"""The timeout of requests that are expected to be refused."""


@asynccontextmanager
async def serving(guard: Guard, server_id: str = "n1") -> AsyncIterator[tuple[tcp.TcpServer, Recorder]]:
    handler = Recorder(answer=lambda _: OK)
    server = tcp.TcpServer(server_id=server_id, guard=guard)
    await server.start(handler)
    try:
        yield server, handler
    finally:
        await server.stop()


async def answer_to(connect: PeerFactory, address: str, server_id: str = "n1") -> Answer:
    """The answer to a request over a new connection."""
    peer = connect(server_id, address)
    try:
        return await peer.request(ASKED, DEADLINE_S)
    finally:
        await peer.close()


async def is_answered(connect: PeerFactory, address: str, server_id: str = "n1") -> bool:
    return await answer_to(connect, address, server_id) == OK


async def until_answered(ask: Callable[[], Awaitable[Answer]]) -> None:
    """Repeat the request until it is answered."""
    async with asyncio.timeout(20):
        answer = await ask()
        while answer != OK:
            await asyncio.sleep(0.01)
            answer = await ask()


def connectors_for(credentials: Credentials) -> list[PeerFactory]:
    """Connections of a node if the credentials are those of one, otherwise of a client."""
    if credentials.server_id:
        return [module.connector("", credentials.server_id, credentials) for module in (tcp, grpc)]
    return [partial(module.connect, credentials=credentials) for module in (tcp, grpc)]


@on_each_loop
async def test_nodes_accept_each_other_by_certificate(loop_factory: LoopFactory | None, tmp_path: Path) -> None:
    async with serving(Guard(of_server(tmp_path))) as (server, handler):
        for connect in connectors_for(Credentials(of_server(tmp_path, "n2"), server_id="n2")):
            peer = connect("n1", server.address)
            peer.send(vote())
            await handler.until(lambda: handler.messages)
            handler.messages.clear()
            await peer.close()
            assert await is_answered(connect, server.address)


def without_tls(directory: Path) -> Credentials:
    return NO_CREDENTIALS


def without_certificate(directory: Path) -> Credentials:
    of_server(directory)
    return Credentials(Tls(directory / "n1-ca.crt"))


def of_a_client(directory: Path) -> Credentials:
    return Credentials(of_client(directory), server_id="ada")


@pytest.mark.parametrize("credentials", [without_tls, without_certificate, of_a_client])
async def test_connection_without_a_valid_server_certificate_is_refused(
    credentials: Callable[[Path], Credentials], tmp_path: Path
) -> None:
    async with serving(Guard(of_server(tmp_path))) as (server, handler):
        for connect in connectors_for(credentials(tmp_path)):
            assert not await is_answered(connect, server.address)
        assert (handler.requests, handler.messages) == ([], [])


def test_no_data_are_sent_to_a_server_with_a_wrong_certificate(tmp_path, caplog):
    """A server that has taken over the address of another one must not receive the log."""
    false = of_server(tmp_path, "n3")

    async def story() -> None:
        async with serving(Guard(false)) as (server, handler):
            for connect in connectors_for(Credentials(of_server(tmp_path, "n2"), server_id="n2")):
                assert not await is_answered(connect, server.address)
            assert (handler.requests, handler.messages) == ([], [])

    run(story(), None)
    assert any("has an untrusted certificate" in message for message in caplog.messages)


async def test_client_requires_the_address_of_the_server_in_its_certificate(tmp_path: Path) -> None:
    for hosts, expected in ((HERE, True), (["10.0.0.1"], False)):
        async with serving(Guard(of_server(tmp_path, hosts=hosts))) as (server, _):
            for connect in connectors_for(Credentials(of_client(tmp_path))):
                assert await is_answered(connect, server.address, "whoever") is expected


def test_old_tls_versions_are_refused(tmp_path: Path) -> None:
    context = of_client(tmp_path).client()
    context.minimum_version = ssl.TLSVersion.MINIMUM_SUPPORTED
    with pytest.warns(DeprecationWarning, match="TLSv1_1"):
        context.maximum_version = ssl.TLSVersion.TLSv1_1
    context.set_ciphers("ALL:@SECLEVEL=0")

    async def story() -> None:
        async with serving(Guard(of_server(tmp_path))) as (server, _):
            host, _, port = server.address.rpartition(":")
            with pytest.raises((ssl.SSLError, ConnectionError)):
                await asyncio.open_connection(host, int(port), ssl=context)

    run(story(), None)


@on_each_loop
async def test_replaced_certificates_apply_to_new_connections(loop_factory: LoopFactory | None, tmp_path: Path) -> None:
    new = authority("new")

    ours, theirs = of_server(tmp_path), of_server(tmp_path, "n2")
    async with serving(Guard(ours)) as (server, _):
        connects = connectors_for(Credentials(theirs, server_id="n2"))
        lasting = [connect("n1", server.address) for connect in connects]
        for peer in lasting:
            assert await peer.request(ASKED, 20) == OK
        write(tmp_path, "n1", new.server("n1", HERE, DAYS), new)
        assert [await is_answered(connect, server.address) for connect in connects] == [False, False]
        write(tmp_path, "n2", new.server("n2", HERE, DAYS), new)
        assert [await is_answered(connect, server.address) for connect in connects] == [True, True]
        for peer in lasting:  # Existing connections are not affected.
            assert await peer.request(ASKED, 20) == OK
        await server.stop()
        await server.start(Recorder(answer=lambda _: OK))
        for peer in lasting:
            await until_answered(lambda peer=peer: peer.request(ASKED, SHORT_S))  # type: ignore[misc]
            await peer.close()


@on_each_loop
async def test_client_without_a_tls_handshake_is_disconnected(
    loop_factory: LoopFactory | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tls_listener, "HANDSHAKE_TIMEOUT_S", 0.2)

    async with serving(Guard(of_server(tmp_path))) as (server, _):
        host, _, port = server.address.rpartition(":")
        for said in (b"", b"\x16\x03\x01", hello(), b"GET / HTTP/1.1\r\n\r\n"):
            reader, writer = await asyncio.open_connection(host, int(port))
            writer.write(said)
            async with asyncio.timeout(20):
                with suppress(ConnectionError):
                    await reader.read()
            writer.close()


@on_each_loop
@pytest.mark.parametrize(
    ("sent", "reason"),
    [
        (b"", "the other side closed the connection"),
        (b"\x16\x03\x01", "the other side closed the connection"),
        (b"*1\r\n$4\r\nPING\r\n", "the other side does not use TLS"),
        (b"GET / HTTP/1.1\r\n\r\n", "the other side uses http://"),
    ],
)
def test_failed_handshake_is_logged_with_a_reason(loop_factory, sent, reason, tmp_path, caplog):
    async def story():
        async with serving(Guard(of_server(tmp_path))) as (server, _):
            _, writer = await asyncio.open_connection(*server.address.split(":"))
            writer.write(sent)
            writer.close()
            await eventually(lambda: "TLS handshake with" in caplog.text)

    run(story(), loop_factory)
    assert f"are not logged): {reason}" in caplog.text


@on_each_loop
async def test_silent_connections_lose_their_tls_handshakes_to_a_new_client(loop_factory, tmp_path, monkeypatch):
    monkeypatch.setattr(tls_listener, "MAX_HANDSHAKES", 2)
    monkeypatch.setattr(tls_listener, "HANDSHAKE_TIMEOUT_S", 1000)

    async with (
        serving(Guard(of_server(tmp_path))) as (server, _),
        raw_connection(server.address) as oldest,
        raw_connection(server.address),
    ):
        connect = connectors_for(Credentials(of_client(tmp_path)))[0]
        await until_answered(lambda: answer_to(connect, server.address))
        assert await oldest.receive_frame() is None


@pytest.mark.parametrize(
    ("problem", "hint"),
    [
        ("certificate has expired", "renew it"),
        ("unable to get local issuer", "--tls-ca"),
        ("unsupported name constraint type", "use only host names"),
    ],
)
def test_the_advice_for_an_untrusted_certificate_fits_its_problem(problem, hint):
    details = f"Tls handshake failed: CERTIFICATE_VERIFY_FAILED: {problem}"
    error = aio.AioRpcError(StatusCode.UNAVAILABLE, aio.Metadata(), aio.Metadata(), details)
    refusal = refusal_in(error, "n1:7001", Credentials())
    assert refusal.reason == f"n1:7001: its certificate is not trusted: {problem}"
    assert refusal.remedy.startswith(hint)


@on_each_loop
@pytest.mark.parametrize("turns", range(1, 6))
async def test_listener_that_closes_at_any_moment_leaves_no_accepted_socket_open(loop_factory, turns, tmp_path):
    accepted, guard = [], Guard(of_server(tmp_path))

    class Listening(socket.socket):
        def accept(self):
            sock, address = super().accept()
            accepted.append(sock)
            return sock, address

    with Listening(fileno=socket.create_server(("127.0.0.1", 0)).detach()) as listening:
        listening.setblocking(False)
        listener = tls_listener.TlsListener([listening], asyncio.Protocol, guard.tls_context)
        with socket.create_connection(listening.getsockname()):
            for _ in range(turns):
                await asyncio.sleep(0)
            listener.close()
            await listener.wait_closed()
            await eventually(lambda: all(sock.fileno() == -1 for sock in accepted))
