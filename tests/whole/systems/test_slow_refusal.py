"""Windows refuses a connection only after two seconds, when our attempts have timed out. Wine does so at once."""

import asyncio
import errno
from contextlib import asynccontextmanager, suppress

import pytest
from grpc import ChannelConnectivity

from tests.support.recorder import Recorder, eventually, vote
from tfraft.adapters.network import sockets
from tfraft.adapters.network.grpc import refusal_probe
from tfraft.adapters.network.grpc import server as grpc
from tfraft.adapters.network.grpc.channel import GrpcChannel, channel_to
from tfraft.adapters.network.tcp import server as tcp

HOUR_S = 3_600


def patient_channel_to(target, **options):
    return channel_to(target, **options | {"connect_timeout_ms": 1000 * HOUR_S})


class WindowsPort:
    """A port that leads to a server. After `end`, it refuses only sockets that connect only once. All other attempts,
    including those of gRPC, get no answer."""

    def __init__(self, monkeypatch):
        self.has_ended = False
        self.lost_packets = 0
        self.own_attempts = 0
        self._only_once = set()
        self._writers = []
        self.relays = []
        self._loop = asyncio.get_running_loop()
        self._sock_connect = self._loop.sock_connect
        monkeypatch.setattr(sockets, "REFUSES_SLOWLY", True)
        monkeypatch.setattr(refusal_probe, "REFUSES_SLOWLY", True)
        monkeypatch.setattr(sockets, "connect_only_once", self._only_once.add)
        monkeypatch.setattr("tfraft.adapters.network.grpc.channel.channel_to", patient_channel_to)
        monkeypatch.setattr(self._loop, "sock_connect", self._connect)

    @asynccontextmanager
    async def leading_to(self, server):
        self.recorder = Recorder()
        await server.start(self.recorder)
        self._server_port = int(server.address.rpartition(":")[2])
        listener = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        self.port = listener.sockets[0].getsockname()[1]
        self.address = f"127.0.0.1:{self.port}"
        try:
            yield self
        finally:
            listener.close()
            self.end()
            await asyncio.gather(*self.relays)
            await server.stop()

    def end(self):
        self.has_ended = True
        for writer in self._writers:
            writer.transport.abort()

    async def _connect(self, sock, address):
        if address[1] == self.port:
            self.own_attempts += 1
            if self.has_ended and sock in self._only_once:
                raise ConnectionRefusedError
            if self.has_ended:
                await asyncio.Future()
            if self.lost_packets and sock in self._only_once:
                self.lost_packets -= 1
                raise OSError(errno.ETIMEDOUT, "no answer")
        await self._sock_connect(sock, address)

    def _accept(self, reader, writer):
        self._writers.append(writer)
        if not self.has_ended:
            self.relays.append(asyncio.create_task(self._relay(reader, writer)))

    async def _relay(self, reader, writer):
        server_reader, server_writer = await asyncio.open_connection("127.0.0.1", self._server_port)
        await asyncio.gather(copy(reader, server_writer), copy(server_reader, writer))


async def copy(reader, writer):
    with suppress(ConnectionError):
        while data := await reader.read(65_536):
            writer.write(data)
    writer.transport.abort()


@pytest.mark.parametrize(
    ("new_server", "connect"), [(tcp.TcpServer, tcp.connect), (grpc.GrpcServer, grpc.connect)], ids=["tcp", "grpc"]
)
async def test_server_that_has_ended_is_reported(monkeypatch, new_server, connect):
    reports = []
    async with WindowsPort(monkeypatch).leading_to(new_server("127.0.0.1", 0)) as port:
        peer = connect("b", port.address)
        peer.notify_when_gone(lambda: reports.append("gone"))
        try:
            peer.send(vote())
            await eventually(lambda: port.recorder.messages)
            assert not reports
            port.end()
            await eventually(lambda: reports)
        finally:
            await peer.close()


async def test_grpc_call_does_not_wait_for_a_server_that_has_ended(monkeypatch):
    async with WindowsPort(monkeypatch).leading_to(grpc.GrpcServer("127.0.0.1", 0)) as port:
        channel = GrpcChannel(port.address)
        try:
            assert await channel.connect()
            assert port.own_attempts == 0
            port.end()
            await eventually(lambda: channel._channel.get_state() is not ChannelConnectivity.READY)
            assert not await channel.connect()
        finally:
            await channel.close()


async def test_lost_packet_does_not_fail_an_attempt_to_connect(monkeypatch):
    async with WindowsPort(monkeypatch).leading_to(tcp.TcpServer("127.0.0.1", 0)) as port:
        port.lost_packets = 1
        with await sockets.connect_socket("127.0.0.1", port.port, HOUR_S):
            await eventually(lambda: port.relays)
        assert port.own_attempts == 2
