"""Messages that TCP connections do not transport, and limits."""

import asyncio
import socket
from contextlib import AsyncExitStack

import grpc
import pytest

from tests.adapters.network.tcp_lab import (
    MIB,
    OK,
    WELCOME,
    LoopFactory,
    batch,
    hello,
    on_each_loop,
    raw_connection,
    serving,
)
from tests.support.recorder import Recorder, eventually, vote
from tests.support.systems import TAKES_SECONDS
from tfraft.adapters.network import outbox, sockets
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc.peer import connector as grpc_connector
from tfraft.adapters.network.raft_pb2_grpc import RaftNodeStub
from tfraft.adapters.network.tcp import peer as tcp_peer
from tfraft.adapters.network.tcp import requester, sessions
from tfraft.adapters.network.tcp.frames import Frame, FrameKind, FrameReader, frame
from tfraft.adapters.network.tcp.requests import write_request
from tfraft.adapters.network.tcp.server import TcpServer, connect
from tfraft.adapters.network.tcp.server import connector as tcp_connector
from tfraft.adapters.network.wire.identity import Claim
from tfraft.adapters.network.wire.messages import decode
from tfraft.core.config import MAX_ENTRY_BYTES
from tfraft.core.messages import AppendEntries
from tfraft.core.requests import AddServer, Answer, AnswerStatus, ClientQuery, ClientRequest

pytestmark = TAKES_SECONDS

MET = FrameKind.WELCOME, b""


@pytest.fixture
def long_user_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the kernel disconnects, after 4 s, a client that does not read, which is too soon on a slow machine."""
    monkeypatch.setattr(sockets, "KEEPALIVE_IDLE_S", 100)


# --- Size limits ----------------------------------------------------------------------------------


@pytest.mark.ci
@on_each_loop
async def test_request_above_the_size_limit_is_refused_immediately_and_not_sent(
    loop_factory: LoopFactory | None,
) -> None:
    nowhere = connect("n2", "127.0.0.1:1")
    answer = await nowhere.request(ClientRequest(bytes(requester._MAX_REQUEST_BYTES)), 20)
    assert answer.status is AnswerStatus.REFUSED
    assert str(requester._MAX_REQUEST_BYTES) in answer.reason
    await nowhere.close()
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        assert await peer.request(ClientRequest(bytes(requester._MAX_REQUEST_BYTES - 100)), 20) == OK
        assert len(handler.requests) == 1
        await peer.close()


async def test_invalid_request_is_refused_with_a_reason_and_not_sent() -> None:
    peer = connect("n2", "127.0.0.1:1")
    for request, reason in (
        (AddServer("n\udcff"), "an id is not valid Unicode"),
        (AddServer("n4", "host"), "an address must be host:port"),
        (ClientRequest(b"", client_id=-1), "-1"),
        (ClientQuery(b"", max_staleness_s=float("nan")), "not nan"),
    ):
        answer = await peer.request(request, 20)
        assert answer.status is AnswerStatus.REFUSED
        assert reason in answer.reason
    await peer.close()


@pytest.mark.ci
@on_each_loop
async def test_answer_larger_than_a_frame_arrives_and_the_connection_stays_usable(
    loop_factory: LoopFactory | None,
) -> None:
    large = Answer(AnswerStatus.OK, bytes(34 * MIB))
    handler = Recorder()
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        asked = [asyncio.create_task(peer.request(ClientRequest(b"x"), 20)) for _ in range(2)]
        await handler.until(lambda: len(handler.requests) == 2)
        handler.on_answers[0](large)
        assert await asked[0] == large
        handler.on_answers[1](OK)
        assert await asked[1] == OK
        await peer.close()


@on_each_loop
async def test_largest_entry_can_be_sent(loop_factory: LoopFactory | None) -> None:
    handler = Recorder()
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        sent = [batch(1, tcp_peer._WRITE_BYTES - 100), batch(2, MAX_ENTRY_BYTES), batch(3, 1)]
        for message in sent:
            peer.send(message)
        await handler.until(lambda: len(handler.messages) == 3)
        assert handler.messages == sent
        await peer.close()


# --- Limits for connections and requests ----------------------------------------------------------


async def connect_clients(stack, address, count, claim=None):
    """Open this many connections of clients, or of peers with this claim. The server must accept each."""
    connections = []
    for _ in range(count):
        connection = await stack.enter_async_context(raw_connection(address))
        await connection.send_all(hello(claim))
        assert await connection.receive_frame() == MET
        connections.append(connection)
    return connections


async def connect_grpc_clients(stack, address, count):
    for _ in range(count):
        channel = grpc.aio.insecure_channel(address, options=[("grpc.use_local_subchannel_pool", 1)])
        await RaftNodeStub(await stack.enter_async_context(channel)).clientQuery(pb.ClientQuery())


async def connect_silently(stack, address, count):
    for _ in range(count):
        await stack.enter_async_context(raw_connection(address))


@on_each_loop
@pytest.mark.parametrize("connector", [tcp_connector, grpc_connector], ids=["tcp", "grpc"])
@pytest.mark.parametrize("crowd", [connect_clients, connect_grpc_clients, connect_silently])
async def test_peer_gets_and_keeps_a_place_at_a_full_port(loop_factory, connector, crowd):
    held = []
    handler = Recorder(answer=lambda request: OK)
    async with serving(handler, TcpServer(max_connections=8)) as server, AsyncExitStack() as stack:
        await crowd(stack, server.address, 12)
        peer = connector("cluster", "n1")("n2", server.address)
        stack.push_async_callback(peer.close)
        await eventually(lambda: handler.messages, meanwhile=lambda: peer.send(vote(1)))
        answer_at_once, handler.request = handler.request, lambda request, on_answer: held.append(on_answer)
        waiting = asyncio.create_task(peer.request(ClientRequest(b"1"), 20))
        await eventually(lambda: held)
        handler.request = answer_at_once
        await crowd(stack, server.address, 12)
        held[0](OK)
        assert await waiting == OK


@on_each_loop
async def test_new_connection_displaces_only_a_client_beyond_three_quarters_of_the_places(loop_factory):
    async with (
        serving(Recorder(answer=lambda _: OK), TcpServer(max_connections=4)) as server,
        AsyncExitStack() as stack,
    ):
        clients = await connect_clients(stack, server.address, 5)
        assert await clients.pop(3).receive_frame() is None
        for client in clients:
            await client.send_all(frame(FrameKind.REQUEST, write_request(1, ClientRequest(b"1"))))
            assert (await client.receive_frame())[0] == FrameKind.ANSWER


@on_each_loop
async def test_connection_is_closed_if_peers_have_all_places(loop_factory):
    async with serving(Recorder(), TcpServer(max_connections=2)) as server, AsyncExitStack() as stack:
        await connect_clients(stack, server.address, 2, Claim("", "n1", ""))
        async with raw_connection(server.address) as one_more:
            await one_more.send_all(hello())
            assert await one_more.receive_frame() is None


@on_each_loop
async def test_server_stops_reading_at_the_limit_of_open_requests_until_some_are_answered(
    loop_factory: LoopFactory | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sessions, "MAX_OPEN_REQUESTS", 10)

    handler = Recorder()

    def heard() -> list[bytes]:
        return [request.command for request in handler.requests if isinstance(request, ClientRequest)]

    async with (
        serving(handler) as server,
        raw_connection(server.address) as busy,
        raw_connection(server.address) as other,
    ):
        for wire in (busy, other):
            await wire.send_all(hello())
            assert await wire.receive_frame() == MET
        for number in range(10):
            await busy.send_all(frame(FrameKind.REQUEST, write_request(number, ClientRequest(b"%d" % number))))
            await handler.until(lambda number=number: len(handler.requests) == number + 1)  # type: ignore[misc]
        await busy.send_all(frame(FrameKind.REQUEST, write_request(10, ClientRequest(b"10"))))
        for turn in range(3):  # If the server had read it, it would have arrived before these.
            await other.send_all(frame(FrameKind.REQUEST, write_request(turn, ClientRequest(b"other"))))
            await handler.until(lambda turn=turn: heard().count(b"other") == turn + 1)  # type: ignore[misc]
        assert b"10" not in heard()
        handler.on_answers[4](OK)
        await handler.until(lambda: b"10" in heard())
        assert (await busy.receive_frame() or (0, b""))[0] == FrameKind.ANSWER


# --- Slow readers ---------------------------------------------------------------------------------


class SlowServer:
    """A server of our protocol that reads nothing after HELLO until the test allows it."""

    def __init__(self) -> None:
        self._listening = socket.create_server(("127.0.0.1", 0))
        self._listening.setblocking(False)
        self._loop = asyncio.get_running_loop()
        self._reader = FrameReader()
        self.address = f"127.0.0.1:{self._listening.getsockname()[1]}"
        self.frames: list[Frame] = []

    async def welcome(self) -> None:
        self._connection, _ = await self._loop.sock_accept(self._listening)
        self._connection.setblocking(False)
        await self._loop.sock_recv(self._connection, len(hello()))
        await self._loop.sock_sendall(self._connection, WELCOME)

    async def read_until(self, last: int) -> None:
        """Read up to the message of this term."""
        async with asyncio.timeout(60):
            while not self.terms or self.terms[-1] != last:
                data = await self._loop.sock_recv(self._connection, MIB)
                assert data, "the connection stands"
                self.frames += self._reader.feed(data)

    @property
    def messages(self) -> list[AppendEntries | object]:
        return [decode(body) for _, body in self.frames]

    @property
    def terms(self) -> list[int]:
        return [decode(body).term for _, body in self.frames[-1:]]

    def close(self) -> None:
        self._connection.close()
        self._listening.close()


@on_each_loop
@pytest.mark.usefixtures("long_user_timeout")
async def test_server_that_does_not_read_uses_limited_memory_and_small_messages_are_sent_first(
    loop_factory: LoopFactory | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outbox, "MAX_WAITING_BYTES", 8 * MIB)
    in_outbox = 7  # Each has a little more than 1 MiB.
    # The kernel buffers of both ends (tcp_wmem, tcp_rmem), and a write of 1 MiB, which starts when less than that is
    # buffered.
    in_system = (6 + 16 + 2) * 2

    deaf = SlowServer()
    peer = connect("n2", deaf.address)
    peer.send(vote(5))
    await deaf.welcome()
    await deaf.read_until(5)
    for number in range(100):
        peer.send(batch(number, MIB))
        await asyncio.sleep(0)  # Lets the loop write what fits.
    for _ in range(100):
        peer.send(vote(7))
    peer.send(vote(9))
    await deaf.read_until(9)
    before = sum(isinstance(message, AppendEntries) for message in deaf.messages)
    await eventually(lambda: True)
    peer.send(AppendEntries(8, "n1", 0, 0))
    await deaf.read_until(8)
    arrived = [message for message in deaf.messages if isinstance(message, AppendEntries) and message.term == 1]
    assert in_outbox <= len(arrived) <= in_outbox + in_system
    assert [message.prev_log_index for message in arrived] == list(range(len(arrived))), "in order, and no gap"
    assert len(arrived) - before >= in_outbox - 1, "the votes passed all that was not handed on yet"
    await peer.close()
    deaf.close()


@pytest.mark.ci
@on_each_loop
@pytest.mark.usefixtures("long_user_timeout")
async def test_server_stops_reading_from_a_client_that_does_not_read_its_answers(
    loop_factory: LoopFactory | None,
) -> None:
    size, total = 128 * 1024, 800  # 100 MiB in each direction: more than any system buffers.

    handler = Recorder(answer=lambda _: Answer(AnswerStatus.OK, bytes(size)))
    async with serving(handler) as server, raw_connection(server.address) as wire:
        await wire.send_all(hello())
        assert await wire.receive_frame() == MET
        wire.writer.transport.pause_reading()  # type: ignore[attr-defined]
        requests = (frame(FrameKind.REQUEST, write_request(n, ClientRequest(bytes(size)))) for n in range(total))
        asking = asyncio.create_task(wire.send_all(*requests))
        heard = -1
        while heard != len(handler.requests):  # Until the server stops reading; ending too early is harmless.
            heard = len(handler.requests)
            await asyncio.sleep(0.2)
        assert heard < total
        wire.writer.transport.resume_reading()  # type: ignore[attr-defined]
        answers = [await wire.receive_frame() for _ in range(total)]
        await asking
        assert [int.from_bytes(answer[1][:8], "little") for answer in answers if answer] == list(range(total))


@on_each_loop
async def test_node_learns_that_a_frame_of_a_peer_is_still_arriving(loop_factory):
    handler = Recorder()
    async with serving(handler) as server, raw_connection(server.address) as wire:
        await wire.send_all(hello(Claim("", "n1", "")))
        assert await wire.receive_frame() == (FrameKind.WELCOME, b"")
        await wire.send_all(frame(FrameKind.MESSAGE, bytes(MIB))[:100])
        await eventually(lambda: handler.slow_senders, lambda: wire.writer.write(b"\0"))
        assert handler.slow_senders[0] == "n1"


async def test_time_in_which_a_request_was_not_sent_is_taken_off_its_timeout() -> None:
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        await peer.request(ClientRequest(b"waits for the connection", timeout_s=20.0), 20)
        await peer.close()
    assert 0 < handler.requests[0].timeout_s < 20
