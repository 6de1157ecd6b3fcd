"""The encoding of requests and answers over TCP: a round trip, and any other bytes do no harm."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.properties.test_requests_wire import REQUESTS as STRATEGIES
from tests.properties.test_requests_wire import plain_answers
from tfraft.adapters.network.tcp.frames import MAX_FRAME_BYTES, FrameKind, FrameReader, frame
from tfraft.adapters.network.tcp.requests import (
    read_large_answer,
    read_number,
    read_part,
    read_request,
    write_answer,
    write_large_answer,
    write_request,
)
from tfraft.adapters.network.wire import protobuf_requests
from tfraft.adapters.network.wire.entries import MalformedMessage
from tfraft.adapters.network.wire.protobuf_requests import PIECE_BYTES, UnfitRequest
from tfraft.core.requests import AddServer, Answer, AnswerStatus, ClientQuery, ClientRequest, NodeRequest
from tfraft.testing.contracts.traffic import ANSWERS, REQUESTS

MIB = 1024 * 1024

numbers = st.integers(0, 2**64 - 1)
requests = st.one_of(*STRATEGIES.values())


def joined(bodies: list[bytes]) -> Answer:
    """The complete answer from its parts, as the client joins them."""
    parts, lasts = zip(*map(read_part, bodies), strict=True)
    assert lasts == (*[False] * (len(bodies) - 1), True)
    return protobuf_requests.read_answers(parts)


@given(numbers, requests)
def test_request_and_its_number_round_trip(number: int, request: NodeRequest) -> None:
    body = write_request(number, request)
    assert read_number(body) == number
    assert read_request(body) == request


@pytest.mark.parametrize("size", [0, 1, 127, 128, 20_000])
def test_usual_read_of_any_size_round_trips(size: int) -> None:
    assert read_request(write_request(1, ClientQuery(bytes(size)))) == ClientQuery(bytes(size))


def test_each_kind_of_request_has_a_permanent_number() -> None:
    """Nodes of two versions communicate during an upgrade."""
    kinds = {type(request).__name__: write_request(0, request)[8] for request in REQUESTS}
    assert kinds == {
        "ClientRequest": 1,
        "ClientQuery": 2,
        "ClientBatch": 3,
        "RegisterClient": 4,
        "AddServer": 5,
        "RemoveServer": 6,
        "UpdateServer": 7,
        "ChangeServers": 8,
        "TransferLeadership": 9,
        "PubSub": 10,
    }


@given(numbers, plain_answers, st.lists(plain_answers, max_size=4).map(tuple))
def test_answer_and_its_number_round_trip(number: int, answer: Answer, answers: tuple[Answer, ...]) -> None:
    whole = replace(answer, answers=answers)
    bodies = write_answer(number, whole)
    assert [read_number(body) for body in bodies] == [number] * len(bodies)
    assert joined(bodies) == whole


LARGE = Answer(AnswerStatus.OK, b"<" + bytes(70_000) + b">", index=7)


@given(numbers, plain_answers)
def test_large_answer_is_read_by_protobuf_and_without_it(number: int, answer: Answer) -> None:
    answer = replace(answer, response=LARGE.response)
    body = b"".join(write_large_answer(number, answer))
    assert read_number(body) == number
    assert read_large_answer(body) == joined([body]) == answer


@pytest.mark.parametrize("size", [2**16, 2**21 - 7, 2**21 - 6, 2**21 - 1, 2**21])
def test_large_answer_has_the_bytes_that_protobuf_writes(size: int) -> None:
    answer = replace(LARGE, response=bytes(size))
    body = b"".join(write_large_answer(1, answer))
    assert [body] == write_answer(1, answer)
    assert read_large_answer(body) == answer


def test_large_response_is_written_without_a_copy() -> None:
    assert any(piece is LARGE.response for piece in write_large_answer(1, LARGE))


@pytest.mark.parametrize(
    "answer",
    [replace(LARGE, response=b"short"), replace(LARGE, answers=(LARGE,)), replace(LARGE, response=bytes(PIECE_BYTES))],
    ids=["short", "batch", "in pieces"],
)
def test_other_answers_are_left_to_protobuf(answer: Answer) -> None:
    assert write_large_answer(1, answer) == ()
    assert not any(map(read_large_answer, write_answer(1, answer)))


def test_large_answer_that_is_cut_off_is_left_to_protobuf() -> None:
    assert read_large_answer(b"".join(write_large_answer(1, LARGE))[:-1]) is None


def test_long_answer_is_sent_in_parts_with_a_flag_on_the_last() -> None:
    whole = Answer(AnswerStatus.OK, answers=tuple(replace(answer, response=bytes(MIB)) for answer in ANSWERS))
    bodies = write_answer(7, whole)
    assert len(bodies) >= len(ANSWERS)
    assert all(len(body) < 2 * MIB for body in bodies)
    assert joined(bodies) == whole


@pytest.mark.ci
@pytest.mark.parametrize("size", [PIECE_BYTES, MAX_FRAME_BYTES])
def test_answers_of_any_size_round_trip(size: int) -> None:
    """A large answer must neither break its connection nor affect the others of its batch."""
    large = Answer(AnswerStatus.OK, b"." * (size - 1) + b"!", reason="large")
    whole = Answer(AnswerStatus.OK, answers=(ANSWERS[0], large, large, ANSWERS[1]))
    for answer in (large, whole):
        bodies = write_answer(7, answer)
        reader = FrameReader()
        assert [len(reader.feed(frame(FrameKind.ANSWER, body))) for body in bodies] == [1] * len(bodies)
        assert joined(bodies) == answer


@pytest.mark.parametrize("kind", [0, 11, 255])
def test_request_of_an_unknown_kind_is_unfit(kind: int) -> None:
    """It comes from a newer client, and is refused; the connection stays open."""
    with pytest.raises(UnfitRequest, match=f"unknown request kind {kind}"):
        read_request(bytes(8) + bytes([kind]) + b"whatever")


@pytest.mark.parametrize("request_", [AddServer("n4", "nowhere"), ClientQuery(b"", max_staleness_s=-1.0)], ids=repr)
def test_invalid_request_is_not_encoded(request_: NodeRequest) -> None:
    with pytest.raises(UnfitRequest):
        write_request(0, request_)


@pytest.mark.parametrize("size", range(9))
def test_message_without_a_complete_number_is_malformed(size: int) -> None:
    for read in (read_number, read_request, read_part):
        with pytest.raises(MalformedMessage, match=f"at least 9 bytes, not {size}"):
            read(bytes(size))


def test_error_for_a_malformed_message_names_its_kind() -> None:
    body = write_request(0, ClientRequest(b"command"))
    with pytest.raises(MalformedMessage, match="invalid ClientRequest"):
        read_request(body[:-1])
    with pytest.raises(MalformedMessage, match="invalid Answers"):
        read_part(bytes(9) + b"\xff")


@given(numbers, st.integers(0, 255), st.binary(max_size=60))
def test_any_bytes_are_read_as_a_request_or_refused(number: int, kind: int, rest: bytes) -> None:
    body = number.to_bytes(8, "little") + bytes([kind]) + rest
    try:
        request = read_request(body)
    except UnfitRequest, MalformedMessage:
        return
    assert read_request(write_request(number, request)) == request


@given(requests, st.data())
def test_request_with_a_changed_byte_is_another_request_or_refused(request: NodeRequest, data: st.DataObject) -> None:
    body = bytearray(write_request(0, request))
    place = data.draw(st.integers(0, len(body) - 1))
    body[place] ^= data.draw(st.integers(1, 255))
    try:
        other = read_request(bytes(body))
    except UnfitRequest, MalformedMessage:
        return
    assert read_request(write_request(0, other)) == other


@given(st.lists(st.binary(min_size=9, max_size=60), min_size=1, max_size=3))
def test_any_bytes_are_read_as_an_answer_or_malformed(bodies: list[bytes]) -> None:
    try:
        parts = [read_part(body)[0] for body in bodies]
    except MalformedMessage:
        return
    assert isinstance(protobuf_requests.read_answers(parts), Answer)
