"""Unexpected data from other clients over TCP does no harm, and gRPC clients are accepted at the same port."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

import pytest

from tests.adapters.network.grpc_lab import raw_client
from tests.adapters.network.tcp_lab import (
    OK,
    WELCOME,
    LoopFactory,
    hello,
    on_each_loop,
    raw_connection,
    serving,
)
from tests.support.recorder import Recorder, vote
from tests.support.systems import TAKES_SECONDS
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc.peer import identify
from tfraft.adapters.network.tcp import sessions
from tfraft.adapters.network.tcp.frames import (
    GREETING,
    MAX_FRAME_BYTES,
    MAX_HELLO_BYTES,
    Frame,
    FrameKind,
    frame,
    header,
)
from tfraft.adapters.network.tcp.requests import read_part, write_answer, write_request
from tfraft.adapters.network.tcp.server import TcpServer, connect
from tfraft.adapters.network.wire.identity import Identification
from tfraft.adapters.network.wire.messages import encode
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.ports import PeerConnection

pytestmark = TAKES_SECONDS

MET = FrameKind.WELCOME, b""
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
SETTINGS = b"\0\0\0\4\0\0\0\0\0"
"""The next frame of a gRPC client after the preface (RFC 9113 §3.4)."""


@asynccontextmanager
async def unaffected_server() -> AsyncIterator[tuple[TcpServer, Recorder]]:
    """A server and its handler. A node can use the same connection before and after the test."""
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler) as server:
        peer: PeerConnection = connect("n2", server.address)
        assert await peer.request(ClientRequest(b"before"), 20) == OK
        heard = handler.requests.copy(), handler.messages.copy()
        yield server, handler
        assert (handler.requests, handler.messages) == heard
        assert await peer.request(ClientRequest(b"after"), 20) == OK
        await peer.close()


# --- Foreign protocols ----------------------------------------------------------------------------


@on_each_loop
@pytest.mark.parametrize(
    "garbage",
    [
        b"GET / HTTP/1.1\r\nHost: a\r\n\r\n",
        b"POST / HTTP/1.1\r\nHost: a\r\n\r\n",
        b"P",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\xff" * 99,
        bytes(9_999),
        b"\xff",
        b"",
        GREETING[:-1],
        GREETING,
        GREETING[:-1] + b"2" + hello()[len(GREETING) :],
        b"tf-rafT1",
        hello()[:-1],
    ],
    ids=lambda garbage: repr(garbage[:16]),
)
async def test_garbage_at_the_port_does_not_affect_other_connections(
    loop_factory: LoopFactory | None, garbage: bytes
) -> None:
    async with unaffected_server() as (server, _), raw_connection(server.address) as wire:
        wire.writer.write(garbage)
        with suppress(OSError):  # The connection may be closed already.
            wire.writer.write_eof()
        async with asyncio.timeout(20):
            with pytest.raises((asyncio.IncompleteReadError, ConnectionError)):
                await wire.reader.readexactly(2**20)


@on_each_loop
@pytest.mark.parametrize("garbage", [b"POST", b"tf-raft2", b"\xff"], ids=repr)
async def test_client_with_a_foreign_protocol_is_disconnected_immediately(
    loop_factory: LoopFactory | None, garbage: bytes
) -> None:
    async with unaffected_server() as (server, _), raw_connection(server.address) as wire:
        await wire.send_all(garbage)
        assert await wire.receive_frame() is None


@on_each_loop
@pytest.mark.parametrize("said", [b"", b"P", GREETING[:3], GREETING, hello()[:-1]], ids=repr)
async def test_client_without_a_complete_hello_is_disconnected_after_a_timeout(
    loop_factory: LoopFactory | None, said: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with unaffected_server() as (server, _):
        with monkeypatch.context() as patch:  # The ordinary client of the server keeps the usual timeout.
            patch.setattr(sessions, "IDENTIFICATION_TIMEOUT_S", 0.1)
            async with raw_connection(server.address) as wire:
                await wire.send_all(said)
                assert await wire.receive_frame() is None


@on_each_loop
async def test_idle_connection_stays_open_after_hello_or_with_grpc(
    loop_factory: LoopFactory | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sessions, "IDENTIFICATION_TIMEOUT_S", 0.1)

    handler = Recorder(answer=lambda _: OK)
    async with (
        serving(handler) as server,
        raw_connection(server.address) as ours,
        raw_connection(server.address) as grpc,
    ):
        await ours.send_all(hello())
        assert await ours.receive_frame() == MET
        await grpc.send_all(PREFACE, SETTINGS)
        await grpc.reader.readexactly(9)
        # Connected last, and is disconnected: the timeout of the others had expired before.
        async with raw_connection(server.address) as silent:
            assert await silent.receive_frame() is None
        await ours.send_all(frame(FrameKind.MESSAGE, encode(vote())))
        await handler.until(lambda: handler.messages)
        ping = b"\0\0\x08\6\0\0\0\0\0" + b"8 bytes!"
        await grpc.send_all(ping)
        async with asyncio.timeout(20):
            await grpc.reader.readuntil(b"8 bytes!")


@on_each_loop
async def test_greeting_can_arrive_in_any_pieces(loop_factory: LoopFactory | None) -> None:
    handler = Recorder()
    async with serving(handler) as server:
        async with raw_connection(server.address) as wire:
            for byte in hello():
                await wire.send_all(bytes([byte]))
                await asyncio.sleep(0.001)
            assert await wire.receive_frame() == MET
        async with raw_connection(server.address) as wire:
            for byte in PREFACE + SETTINGS:
                await wire.send_all(bytes([byte]))
                await asyncio.sleep(0.001)
            assert (await wire.reader.readexactly(9))[3] == 4, "SETTINGS of HTTP/2"


@on_each_loop
async def test_grpc_is_accepted_at_the_same_port(loop_factory: LoopFactory | None) -> None:
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler, TcpServer(cluster_id="ours", server_id="n2")) as server:
        assert await identify(server.address, 20) == Identification("ours", "n2")
        async with raw_client(server.address) as stub:
            assert await stub.clientQuery(pb.ClientQuery(query=b"x")) == pb.Answer(response=b"answer")
            assert await stub.timeoutNow(pb.TimeoutNow(term=7)) == pb.TimeoutNowReply()
        assert handler.messages[0].term == 7


# --- Protocol errors ------------------------------------------------------------------------------


@on_each_loop
@pytest.mark.parametrize(
    ("said", "heard", "why"),
    [
        (GREETING + frame(FrameKind.MESSAGE, encode(vote())), [], "a frame of kind 4 is not allowed here"),
        (GREETING + frame(FrameKind.REQUEST, write_request(1, ClientRequest(b""))), [], "a frame of kind 5"),
        (GREETING + WELCOME, [], "a frame of kind 2 is not allowed here"),
        (GREETING + frame(FrameKind.HELLO, b"hello?"), [], "invalid HELLO"),
        (GREETING + frame(FrameKind.HELLO, b'{"cluster_id":"\xff"}'), [], "invalid HELLO"),
        (GREETING + header(FrameKind.HELLO, MAX_HELLO_BYTES), [], f"a frame must have 1 to {MAX_HELLO_BYTES} bytes"),
        (GREETING + bytes(5), [], "bytes, not 0"),
        (hello() + hello()[len(GREETING) :], [MET], "a frame of kind 1 is not allowed here"),
        (hello() + frame(FrameKind.MESSAGE, b"\xffgarbage"), [MET], "not with byte 0xff"),
        (hello() + frame(FrameKind.MESSAGE), [MET], "the message is empty"),
        (hello() + frame(FrameKind.ANSWER, bytes(9)), [MET], "a frame of kind 6 is not allowed here"),
        (hello() + b"\1\0\0\0\xff", [MET], "a frame of kind 255 is not allowed here"),
        (hello() + frame(FrameKind.REQUEST, bytes(8)), [MET], "at least 9 bytes, not 8"),
        (hello() + frame(FrameKind.REQUEST, bytes(8) + b"\1\xff"), [MET], "invalid ClientRequest"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
async def test_client_with_a_protocol_error_gets_the_reason_and_is_disconnected(
    loop_factory: LoopFactory | None, said: bytes, heard: list[Frame], why: str
) -> None:
    async with unaffected_server() as (server, _), raw_connection(server.address) as wire:
        await wire.send_all(said)
        *before, (kind, text) = await wire.receive_until_closed()
        assert (before, kind) == (heard, FrameKind.REFUSED)
        assert why in text.decode()


@on_each_loop
async def test_frame_above_the_size_limit_is_refused_before_it_arrives(loop_factory: LoopFactory | None) -> None:
    async with unaffected_server() as (server, _), raw_connection(server.address) as wire:
        await wire.send_all(hello())
        assert await wire.receive_frame() == MET
        await wire.send_all(header(FrameKind.MESSAGE, MAX_FRAME_BYTES))
        why = f"a frame must have 1 to {MAX_FRAME_BYTES} bytes, not {MAX_FRAME_BYTES + 1}".encode()
        assert await wire.receive_until_closed() == [(FrameKind.REFUSED, why)]


@on_each_loop
async def test_malformed_message_ends_only_its_own_connection(loop_factory: LoopFactory | None) -> None:
    handler = Recorder()
    async with (
        serving(handler) as server,
        raw_connection(server.address) as good,
        raw_connection(server.address) as bad,
    ):
        for wire in (good, bad):
            await wire.send_all(hello())
            assert await wire.receive_frame() == MET
        bodies = encode(vote(1)), b"\xffgarbage", encode(vote(2))
        await bad.send_all(*(frame(FrameKind.MESSAGE, body) for body in bodies))
        assert [kind for kind, _ in await bad.receive_until_closed()] == [FrameKind.REFUSED]
        await good.send_all(frame(FrameKind.MESSAGE, encode(vote(3))))
        await handler.until(lambda: vote(3) in handler.messages)
        assert handler.messages == [vote(1), vote(3)]


@on_each_loop
async def test_request_of_an_unknown_kind_is_refused_and_the_connection_stays_open(
    loop_factory: LoopFactory | None,
) -> None:
    """It comes from a newer client."""
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler) as server, raw_connection(server.address) as wire:
        unknown = (7).to_bytes(8, "little") + b"\x63" + b"whatever"
        known = write_request(8, ClientRequest(b"x"))
        await wire.send_all(hello(), frame(FrameKind.REQUEST, unknown), frame(FrameKind.REQUEST, known))
        assert await wire.receive_frame() == MET
        answers = [await wire.receive_frame(), await wire.receive_frame()]
        refused = Answer(AnswerStatus.REFUSED, reason="unknown request kind 99")
        bodies = [*write_answer(7, refused), *write_answer(8, OK)]
        assert answers == [(FrameKind.ANSWER, body) for body in bodies]
        assert read_part(bodies[1])[1], "in one part"
        assert handler.requests == [ClientRequest(b"x")]
