"""A TLS connection has the flow control of a plain one, and delivers everything before it ends."""

import asyncio
import random
import socket
import ssl
from contextlib import asynccontextmanager

import pytest

from tests.adapters.network.tcp_lab import MIB, on_each_loop
from tests.support.certificates import of_client, of_server
from tests.support.recorder import DEADLINE_S, eventually
from tests.support.systems import TAKES_SECONDS
from tfraft.adapters.network.access.tls_transport import RECORD_BYTES, TlsTransport

pytestmark = TAKES_SECONDS

LARGE = random.Random(1).randbytes(8 * MIB)
SOCKET_BUFFER_BYTES = 64 * 1024


class End(asyncio.Protocol):
    """Records what happens to one end of a connection."""

    def __init__(self):
        self.received = bytearray()
        self.events = []

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        self.received += data

    def eof_received(self):
        self.events.append("eof")

    def pause_writing(self):
        self.events.append("pause")

    def resume_writing(self):
        self.events.append("resume")

    def connection_lost(self, exc):
        self.failure = exc
        self.events.append("lost")

    async def wait_until_lost(self):
        await eventually(lambda: "lost" in self.events)


@asynccontextmanager
async def connected(directory, server=None, client=None, closing_s=DEADLINE_S):
    """The protocols of a server and its client, over sockets with small buffers."""
    server = server or End()
    client = client or End()
    sockets = socket.socketpair()
    for sock in sockets:
        sock.setblocking(False)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SOCKET_BUFFER_BYTES)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, SOCKET_BUFFER_BYTES)
    accepting = TlsTransport(lambda: server, of_server(directory).server(require_certificates=True), None, closing_s)
    connecting = TlsTransport(lambda: client, of_client(directory).client(), "localhost", closing_s)
    await asyncio.gather(accepting.start(sockets[0]), connecting.start(sockets[1]))
    try:
        yield server, client
    finally:
        for end in (server, client):
            end.transport.abort()
            await end.wait_until_lost()


@on_each_loop
async def test_writes_of_all_sizes_arrive_in_order(loop_factory, tmp_path):
    sizes = [1, 0, RECORD_BYTES - 1, RECORD_BYTES, RECORD_BYTES + 1, MIB, 1, 9 * RECORD_BYTES, 5]
    parts = [LARGE[number : number + size] for number, size in enumerate(sizes)]

    async with connected(tmp_path) as ends:
        for end in ends:
            for part in parts:
                end.transport.write(part)
            end.transport.writelines(parts)
        await eventually(lambda: all(len(end.received) >= 2 * sum(sizes) for end in ends))
        assert [end.received for end in ends] == [2 * b"".join(parts)] * 2


@on_each_loop
async def test_unread_output_counts_and_pauses_the_protocol_until_it_is_read(loop_factory, tmp_path):
    async with connected(tmp_path) as (server, client):
        client.transport.pause_reading()
        server.transport.write(LARGE)
        assert server.transport.get_write_buffer_size() > len(LARGE) - MIB
        assert server.events == ["pause"]
        client.transport.resume_reading()
        await eventually(lambda: client.received == LARGE and not server.transport.get_write_buffer_size())
        assert server.events == ["pause", "resume"]


@on_each_loop
async def test_close_sends_all_output_although_the_other_side_still_writes(loop_factory, tmp_path):
    async with connected(tmp_path) as (server, client):
        server.transport.pause_reading()
        client.transport.write(LARGE)
        server.transport.write(LARGE)
        server.transport.close()
        server.transport.write(b"too late")
        await server.wait_until_lost()
        await client.wait_until_lost()
        assert (client.received, server.received) == (LARGE, b"")
        assert (client.failure, server.failure) == (None, None)
        assert client.events.count("eof") == 1


@on_each_loop
async def test_close_gives_up_on_a_client_that_does_not_read(loop_factory, tmp_path):
    async with connected(tmp_path, closing_s=0.01) as (server, client):
        client.transport.pause_reading()
        server.transport.write(LARGE)
        server.transport.close()
        await server.wait_until_lost()
        assert server.transport.get_write_buffer_size() < MIB


@on_each_loop
async def test_refusal_reaches_a_client_whose_request_arrives_with_the_handshake(loop_factory, tmp_path):
    class Refusing(End):
        def connection_made(self, transport):
            super().connection_made(transport)
            transport.write(b"too many clients")
            transport.close()

    class Hasty(End):
        def connection_made(self, transport):
            super().connection_made(transport)
            transport.write(b"request")

    async with connected(tmp_path, Refusing(), Hasty()) as (server, client):
        await client.wait_until_lost()
        assert (client.received, server.received) == (b"too many clients", b"")


@on_each_loop
async def test_invalid_record_ends_the_connection_with_an_error(loop_factory, tmp_path):
    async with connected(tmp_path) as (server, _):
        server.transport.data_received(b"\x17\x03\x03\x00\x20" + bytes(32))
        await server.wait_until_lost()
        assert isinstance(server.failure, ssl.SSLError)
        assert (server.received, server.events) == (b"", ["lost"])


@on_each_loop
@pytest.mark.parametrize("ending", ["close", "abort"])
async def test_other_side_notices_the_end(loop_factory, ending, tmp_path):
    async with connected(tmp_path) as (server, client):
        client.transport.write(b"last")
        await eventually(lambda: server.received == b"last")
        getattr(client.transport, ending)()
        await server.wait_until_lost()
        assert server.transport.is_closing()
