"""A relay between two connections: it forwards the data from either side, and the end of the connection."""

import asyncio
import socket
import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from unittest.mock import Mock

import pytest

from tests.adapters.network.grpc_lab import raw_client
from tests.adapters.network.http2_frames import ACK, PING, PREFACE, http2_frame
from tests.adapters.network.tcp_lab import MIB, OK, LoopFactory, on_each_loop, raw_connection, serving
from tests.support.recorder import DEADLINE_S, Recorder, eventually
from tests.support.systems import IS_WINDOWS, not_under_wine, takes_long
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc.relay import RelayEnd
from tfraft.adapters.network.grpc.server import connect as connect_grpc
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest

LOT = bytes(range(256)) * (64 * MIB // 256)
"""More than any system buffers."""


class Caller:
    """The client at one of the two outer ends."""

    def __init__(self, sock: socket.socket) -> None:
        sock.setblocking(False)
        self.sock = sock
        self._loop = asyncio.get_running_loop()

    async def send_all(self, data: bytes) -> None:
        async with asyncio.timeout(DEADLINE_S):
            await self._loop.sock_sendall(self.sock, data)

    async def receive(self, size: int = -1) -> bytes:
        """Receive this number of bytes, or all until the other side ends."""
        received = bytearray()
        async with asyncio.timeout(DEADLINE_S):
            while len(received) != size and (data := await self._loop.sock_recv(self.sock, MIB)):
                received += data
        return bytes(received)


class Relayed:
    """Two clients, and the relay between them."""

    def __init__(self, left: Caller, right: Caller) -> None:
        self.left = left
        self.right = right
        self.lost: list[str] = []

    async def join(self, left: socket.socket, right: socket.socket) -> None:
        loop = asyncio.get_running_loop()
        ends = RelayEnd(None, lambda: self.lost.append("left")), RelayEnd(None, lambda: self.lost.append("right"))
        ends[0].join(ends[1])
        for sock, end in zip((left, right), ends, strict=True):
            sock.setblocking(False)
            await loop.create_connection(lambda end=end: end, sock=sock)  # type: ignore[misc]

    async def until_both_are_lost(self) -> None:
        await eventually(lambda: len(self.lost) >= 2)
        assert sorted(self.lost) == ["left", "right"]


def socket_pair() -> tuple[socket.socket, socket.socket]:
    """On Windows, this is a TCP connection. It gets small buffers, like those of a Unix socket."""
    pair = socket.socketpair()
    if IS_WINDOWS:
        for sock in pair:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, MIB // 8)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, MIB // 8)
    return pair


@asynccontextmanager
async def relayed() -> AsyncIterator[Relayed]:
    (left, left_end), (right, right_end) = socket_pair(), socket_pair()
    with left, right:
        made = Relayed(Caller(left), Caller(right))
        await made.join(left_end, right_end)
        yield made
    await made.until_both_are_lost()


@pytest.mark.ci
@on_each_loop
async def test_splice_forwards_data_in_both_directions_simultaneously(loop_factory: LoopFactory | None) -> None:
    async with relayed() as both:
        sending = [
            asyncio.create_task(both.left.send_all(LOT)),
            asyncio.create_task(both.right.send_all(LOT[::-1])),
        ]
        received = await asyncio.gather(both.left.receive(len(LOT)), both.right.receive(len(LOT)))
        assert received[0] == LOT[::-1]
        assert received[1] == LOT
        await asyncio.gather(*sending)


@pytest.mark.ci
@on_each_loop
async def test_splice_keeps_the_other_direction_open_after_a_half_close(loop_factory: LoopFactory | None) -> None:
    async with relayed() as both:
        await both.left.send_all(b"question")
        both.left.sock.shutdown(socket.SHUT_WR)
        assert await both.right.receive() == b"question"
        sending = asyncio.create_task(both.right.send_all(LOT))  # The splice pauses and resumes reading many times.
        assert await both.left.receive(len(LOT)) == LOT
        await sending
        assert both.lost == []
        both.right.sock.shutdown(socket.SHUT_WR)
        assert await both.left.receive() == b""


@pytest.mark.ci
@on_each_loop
async def test_splice_forwards_the_end_after_all_data(loop_factory: LoopFactory | None) -> None:
    async with relayed() as both:
        sending = asyncio.create_task(both.left.send_all(LOT))
        sending.add_done_callback(lambda _: both.left.sock.shutdown(socket.SHUT_WR))
        assert await both.right.receive() == LOT


@pytest.mark.ci
@on_each_loop
async def test_splice_stops_reading_when_the_other_side_does_not_read(loop_factory: LoopFactory | None) -> None:
    async with relayed() as both:
        said = 0
        quiet = 0
        while quiet < 20:  # Until nothing more is accepted; ending too early is harmless.
            try:
                said += both.left.sock.send(LOT[said : said + MIB])
                quiet = 0
            except BlockingIOError:
                quiet += 1
                await asyncio.sleep(0.01)
        assert said < 8 * MIB
        sending = asyncio.create_task(both.left.send_all(LOT[said:]))
        assert await both.right.receive(len(LOT)) == LOT
        await sending


@on_each_loop
@pytest.mark.parametrize("dies", ["left", "right"])
async def test_splice_closes_the_other_side_of_a_lost_connection(loop_factory: LoopFactory | None, dies: str) -> None:
    async with relayed() as both:
        dying, other = (both.left, both.right) if dies == "left" else (both.right, both.left)
        await dying.send_all(b"last words")
        assert await other.receive(10) == b"last words"
        await other.send_all(bytes(MIB // 16))  # These data stay in the buffers.
        if IS_WINDOWS:  # With TCP, an orderly close would only end one direction.
            dying.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("HH", 1, 0))
        dying.sock.close()  # Closed with unread data, which the other end receives as an error.
        with suppress(ConnectionError):
            assert await other.receive() == b""
        await both.until_both_are_lost()


def test_unconnected_splice_ends_ignore_all_events() -> None:
    """One side may send, end or close before the other is connected."""
    lost: list[str] = []
    one, other = RelayEnd(None, lambda: lost.append("one")), RelayEnd()
    one.data_received(b"data without a receiver")
    one.connection_lost(None)
    one.join(other)
    one.data_received(b"data without a receiver")
    one.pause_writing()
    one.resume_writing()
    assert one.eof_received()
    one.connection_lost(None)
    other.close()
    assert lost == ["one", "one"]


# --- Between a gRPC client and its server ---------------------------------------------------------


@takes_long
@on_each_loop
@not_under_wine("gRPC aborts when a socket takes only part of a large message")
async def test_pending_grpc_call_ends_without_leftover_tasks_when_the_server_stops(
    loop_factory: LoopFactory | None,
) -> None:
    handler = Recorder()
    async with serving(handler) as server:
        peer = connect_grpc("n2", server.address)
        asked = asyncio.create_task(peer.request(ClientRequest(bytes(4 * MIB)), 3_600))
        await handler.until(lambda: handler.requests)
        await server.stop()
        assert await asked == Answer(AnswerStatus.TIMEOUT)
        await peer.close()
        await eventually(lambda: asyncio.all_tasks() == {asyncio.current_task()})


@on_each_loop
async def test_disconnected_grpc_client_frees_its_place(loop_factory: LoopFactory | None) -> None:
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler) as server:
        for _ in range(3):
            async with raw_client(server.address) as stub:
                assert await stub.clientQuery(pb.ClientQuery()) == pb.Answer(response=b"answer")
        async with raw_connection(server.address) as wire:
            await wire.send_all(PREFACE)
            await wire.reader.readexactly(9)
        await eventually(lambda: not server._connections)


@on_each_loop
async def test_grpc_preface_with_following_data_arrives_completely(loop_factory: LoopFactory | None) -> None:
    """Data received together with the preface are forwarded before later ones."""
    # Under Wine, gRPC cannot answer more than 1,380 pings at once: Linux refuses a send of more than 1,024 buffers.
    payloads = [number.to_bytes(8, "big") for number in range(1_000)]
    pings = [http2_frame(PING, payload) for payload in payloads]

    async with serving(Recorder()) as server, raw_connection(server.address) as wire:
        await wire.send_all(PREFACE, *pings[:500])
        for ping in pings[500:]:
            await asyncio.sleep(0)  # One in each turn of the loop, so that some arrive while the relay connects.
            await wire.send_all(ping)
        async with asyncio.timeout(DEADLINE_S):
            for payload in payloads:
                await wire.reader.readuntil(http2_frame(PING, payload, ACK))


def test_side_that_a_stopping_server_has_ended_drops_further_data():
    transport = Mock(asyncio.Transport, **{"is_closing.return_value": False})
    outer = RelayEnd()
    outer.join(RelayEnd(transport))
    outer.eof_received()
    outer.data_received(b"late")
    transport.write.assert_not_called()  # After `write_eof`, asyncio would log a traceback.
