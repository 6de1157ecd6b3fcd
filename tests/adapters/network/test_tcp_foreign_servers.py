"""Foreign servers and invalid answers over TCP: no request counts as done."""

import pytest

from tests.adapters.network.grpc_lab import serving as serving_grpc
from tests.adapters.network.tcp_lab import (
    OK,
    WELCOME,
    LoopFactory,
    Meet,
    RawConnection,
    foreign_server,
    greeted,
    hello,
    on_each_loop,
)
from tests.support.recorder import Recorder, eventually, vote
from tests.support.systems import takes_long
from tfraft.adapters.network.tcp.frames import GREETING, MAX_FRAME_BYTES, MAX_HELLO_BYTES, FrameKind, frame, header
from tfraft.adapters.network.tcp.requests import write_answer
from tfraft.adapters.network.tcp.server import connect
from tfraft.adapters.network.wire.messages import encode
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest


async def _answers_http(wire: RawConnection) -> None:
    await greeted(wire)
    await wire.send_all(b"HTTP/1.1 400 Bad Request\r\n\r\n")


async def _answers_without_an_end(wire: RawConnection) -> None:
    await wire.send_all(header(FrameKind.REFUSED, MAX_HELLO_BYTES), bytes(MAX_HELLO_BYTES))


async def _sends_hello(wire: RawConnection) -> None:
    await greeted(wire)
    await wire.send_all(hello()[len(GREETING) :])
    await wire.receive_until_closed()


async def _closes_the_connection(wire: RawConnection) -> None:
    return


@on_each_loop
@pytest.mark.parametrize("meet", [_answers_http, _answers_without_an_end, _sends_hello, _closes_the_connection])
async def test_foreign_server_receives_no_messages_and_no_request(loop_factory: LoopFactory | None, meet: Meet) -> None:
    async with foreign_server(meet) as address:
        peer = connect("n2", address)
        peer.send(vote(1))
        assert await peer.request(ClientRequest(b""), 20) == Answer(AnswerStatus.NOT_LEADER)
        await peer.close()


@on_each_loop
async def test_grpc_only_server_receives_no_messages_and_no_request_over_tcp(
    loop_factory: LoopFactory | None,
) -> None:
    handler = Recorder(answer=lambda _: OK)
    async with serving_grpc(handler) as server:
        peer = connect("n2", server.address)
        peer.send(vote(1))
        assert await peer.request(ClientRequest(b""), 20) == Answer(AnswerStatus.NOT_LEADER)
        await peer.close()
        assert (handler.messages, handler.requests) == ([], [])


@takes_long
@on_each_loop
@pytest.mark.parametrize(
    "said",
    [
        frame(FrameKind.ANSWER, bytes(8)),
        frame(FrameKind.ANSWER, bytes(8) + b"\1\xff"),
        b"\1\0\0\0\xff",
        header(FrameKind.ANSWER, MAX_FRAME_BYTES),
        frame(FrameKind.REFUSED, b"not any more"),
    ],
    ids=["short", "broken", "unknown kind", "too long", "refused"],
)
async def test_invalid_answer_leaves_the_outcome_unknown_and_the_connection_is_reopened(
    loop_factory: LoopFactory | None, said: bytes
) -> None:
    met: list[RawConnection] = []

    async def meet(wire: RawConnection) -> None:
        met.append(wire)
        await greeted(wire)
        await wire.send_all(WELCOME)
        if await wire.receive_frame() is None:
            return  # The second connection is closed without a request.
        await wire.send_all(said)
        assert await wire.receive_until_closed() == []

    async with foreign_server(meet) as address:
        peer = connect("n2", address)
        peer.stays_connected = True
        assert await peer.request(ClientRequest(b"x"), 3_600) == Answer(AnswerStatus.TIMEOUT)
        await eventually(lambda: len(met) == 2)
        await peer.close()


@on_each_loop
async def test_answer_with_an_unknown_request_number_is_ignored(loop_factory: LoopFactory | None) -> None:
    """The request may have timed out, and no other request may receive its answer."""

    async def meet(wire: RawConnection) -> None:
        await greeted(wire)
        await wire.send_all(WELCOME)
        asked = await wire.receive_frame()
        assert asked is not None
        number = int.from_bytes(asked[1][:8], "little")
        for body in write_answer(number + 1, Answer(AnswerStatus.SESSION_EXPIRED)):
            await wire.send_all(frame(FrameKind.ANSWER, body))
        for body in [*write_answer(number, OK), *write_answer(number, OK)]:
            await wire.send_all(frame(FrameKind.ANSWER, body))
        assert await wire.receive_frame() == (FrameKind.MESSAGE, encode(vote(1))), "the connection stands"

    async with foreign_server(meet) as address:
        peer = connect("n2", address)
        assert await peer.request(ClientRequest(b"x"), 20) == OK
        peer.send(vote(1))
        assert (await peer.request(ClientRequest(b"x"), 20)).status is not AnswerStatus.OK
        await peer.close()


@on_each_loop
async def test_answer_with_an_unknown_status_leaves_the_outcome_unknown(loop_factory: LoopFactory | None) -> None:
    """It comes from a newer node."""

    async def meet(wire: RawConnection) -> None:
        await greeted(wire)
        await wire.send_all(WELCOME)
        asked = await wire.receive_frame()
        assert asked is not None
        await wire.send_all(frame(FrameKind.ANSWER, asked[1][:8] + b"\1" + b"\x0a\x02\x08\x2a"))
        await wire.receive_until_closed()

    async with foreign_server(meet) as address:
        peer = connect("n2", address)
        assert await peer.request(ClientRequest(b""), 20) == Answer(AnswerStatus.TIMEOUT)
        await peer.close()
