"""The bodies of REQUEST and ANSWER frames: messages of raft.proto after a short header. No I/O here.

    REQUEST   number (8 bytes) · kind (1 byte, see REQUEST_KINDS) · the message of the request
    ANSWER    number of the request (8 bytes) · 1 with the last part, else 0 (1 byte) · an Answers message

A REQUEST of kind 11 asks the server to identify itself; the response in its answer is an Identification message. The
request may contain the client's last Identification (see `announcements.py`).

The client chooses the number, which links answers to requests. The parts of one answer arrive in order, but parts of
other answers can be between them. An empty first part says that the request was discarded, and that its answer will ask
for it again (see `connection_budget.py`).

The message of a request may begin with the field `sent_at` (see `unread_time.py`).
"""

import re
from dataclasses import replace
from struct import Struct
from typing import Final

from google.protobuf.message import DecodeError

from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.wire import protobuf_requests
from tfraft.adapters.network.wire.entries import MalformedMessage
from tfraft.adapters.network.wire.identity import Identification
from tfraft.adapters.network.wire.protobuf_requests import PIECE_BYTES, RequestMessage, UnfitRequest
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, NodeRequest

_NUMBER_AND_KIND: Final = Struct("<QB")
_WITH_SENT_AT: Final = Struct("<QBBd")
_WITH_SENT_AT_AND_TIMEOUT: Final = Struct("<QBBdBd")
_SENT_AT_TAG: Final = 0x79
_QUERY_TIMEOUT_TAG: Final = 0x29
"""In protobuf, these bytes precede a double in field 15 and in field 5."""
_NUMBER_BYTES: Final = 8
_LARGE_RESPONSE_BYTES: Final = 64 * 1024
_VARINT: Final = rb"[\x80-\xff]{0,4}[\x00-\x7f]"
_LAST_PART_WITH_RESPONSE: Final = re.compile(rb"\x01\x0a(?P<answer>%b)\x12(?P<response>%b)" % (_VARINT, _VARINT))
"""The flag of the last part, then the tag and the length of its first Answer, and the same for the response in that."""

REQUEST_KINDS: Final[dict[int, type[RequestMessage]]] = {
    1: pb.ClientRequest,
    2: pb.ClientQuery,
    3: pb.ClientBatch,
    4: pb.RegisterClient,
    5: pb.AddServer,
    6: pb.RemoveServer,
    7: pb.UpdateServer,
    8: pb.ChangeServers,
    9: pb.TransferLeadership,
    10: pb.PubSub,
}
"""The protobuf message for each value of the kind byte."""
KIND_OF_REQUEST: Final = {message: kind for kind, message in REQUEST_KINDS.items()}
_QUERY_KIND: Final = KIND_OF_REQUEST[pb.ClientQuery]
_IDENTIFY_KIND: Final = 11


def write_request(number: int, request: NodeRequest, sent_at: float = 0.0) -> bytes:
    """The body of a REQUEST. Raises `UnfitRequest`."""
    if type(request) is ClientQuery:
        has_options = request.consistency or request.max_staleness_s or request.witness
        if not has_options:
            # For the usual read, building a message would add a tenth to the cost of a call.
            start = _WITH_SENT_AT_AND_TIMEOUT.pack(
                number, _QUERY_KIND, _SENT_AT_TAG, sent_at, _QUERY_TIMEOUT_TAG, request.timeout_s
            )
            return start + _first_field(request.query)
    message = protobuf_requests.write_request(request)
    start = _WITH_SENT_AT.pack(number, KIND_OF_REQUEST[type(message)], _SENT_AT_TAG, sent_at)
    return start + message.SerializeToString()


def _first_field(data: bytes) -> bytes:
    """`data` as field 1 of a protobuf message: the tag 0x0a, the length (one byte if below 128), and the bytes."""
    if len(data) < 128:
        return b"\x0a%c%b" % (len(data), data)
    return pb.ClientQuery(query=data).SerializeToString()


def read_number(body: bytes) -> int:
    """The number of a REQUEST or an ANSWER. Raises `MalformedMessage`."""
    number, _ = _unpack_header(body)
    return number


def read_sent_at(body: bytes) -> float:
    """When a REQUEST was sent, by the clock of its client; 0 if it does not say."""
    if len(body) < _WITH_SENT_AT.size:
        return 0.0
    _, _, tag, sent_at = _WITH_SENT_AT.unpack_from(body)
    return float(sent_at) if tag == _SENT_AT_TAG else 0.0


def read_request(body: bytes) -> NodeRequest:
    """The request in a REQUEST. Raises `UnfitRequest` if it must be refused, and `MalformedMessage`."""
    _, kind = _unpack_header(body)
    if kind not in REQUEST_KINDS:
        raise UnfitRequest(f"unknown request kind {kind}")
    message = REQUEST_KINDS[kind]()
    _parse(message, body)
    return protobuf_requests.read_request(message)


def write_identify(number: int, known: Identification | None = None) -> bytes:
    """The body of a REQUEST for an identification, from a client whose last identification is `known`."""
    return _NUMBER_AND_KIND.pack(number, _IDENTIFY_KIND) + (b"" if known is None else answer_with(known).response)


def read_identify(body: bytes) -> Identification | None:
    """The inverse of `write_identify`: the client's last identification, if it has sent one."""
    known = body[_NUMBER_AND_KIND.size :]
    return identification_in(Answer(AnswerStatus.OK, known)) if known else None


def is_identify(body: bytes) -> bool:
    """Whether this REQUEST asks for an identification. Raises `MalformedMessage`."""
    _, kind = _unpack_header(body)
    return kind == _IDENTIFY_KIND


def answer_with(identification: Identification) -> Answer:
    """An answer that contains an identification."""
    return Answer(AnswerStatus.OK, protobuf_requests.write_identification(identification).SerializeToString())


def identification_in(answer: Answer) -> Identification | None:
    """The identification in `answer`; None if there is none."""
    if answer.status is not AnswerStatus.OK:
        return None
    try:
        return protobuf_requests.read_identification(pb.Identification.FromString(answer.response))
    except DecodeError:
        return None


def write_answer(number: int, answer: Answer) -> list[bytes]:
    """The bodies of the ANSWER frames for `answer`."""
    parts = list(protobuf_requests.write_answers(answer))
    return [
        _NUMBER_AND_KIND.pack(number, position == len(parts)) + part.SerializeToString()
        for position, part in enumerate(parts, 1)
    ]


def write_large_answer(number: int, answer: Answer) -> tuple[bytes, ...]:
    """The pieces of the one ANSWER body for an answer with a large response; empty for any other answer.

    Protobuf copies a response five times on its way out, and three times on its way in. This function and
    `read_large_answer` need one copy together, in the same format. That saves two thirds of a GET of 8 MB."""
    if answer.answers or not _LARGE_RESPONSE_BYTES <= len(answer.response) < PIECE_BYTES:
        return ()
    response_start = b"\x12" + _write_length(len(answer.response))
    other_fields = protobuf_requests.write_answer(replace(answer, response=b"")).SerializeToString()
    answer_start = b"\x0a" + _write_length(len(response_start) + len(answer.response) + len(other_fields))
    pieces = (_NUMBER_AND_KIND.pack(number, True) + answer_start + response_start, answer.response, other_fields)
    return tuple(filter(None, pieces))  # Older releases of asyncio never finish writing an empty piece.


def read_large_answer(body: bytes) -> Answer | None:
    """The inverse of `write_large_answer`; None if `body` has another form. Raises `MalformedMessage`."""
    if len(body) < _LARGE_RESPONSE_BYTES or not (found := _LAST_PART_WITH_RESPONSE.match(body, _NUMBER_BYTES)):
        return None
    answer_end = found.end("answer") + _read_length(found["answer"])
    response_end = found.end() + _read_length(found["response"])
    if not response_end <= answer_end == len(body):
        return None
    other_fields = pb.Answer()
    _parse(other_fields, body, response_end)
    return replace(protobuf_requests.read_answer(other_fields), response=body[found.end() : response_end])


def _write_length(length: int) -> bytes:
    """A varint of protobuf: seven bits per byte, the lowest first. The top bit says that another byte follows."""
    *first, last = [length >> shift & 0x7F for shift in range(0, length.bit_length(), 7)]
    return bytes([*(bits | 0x80 for bits in first), last])


def _read_length(varint: bytes) -> int:
    return sum((byte & 0x7F) << 7 * position for position, byte in enumerate(varint))


def write_discarded(number: int) -> bytes:
    """The body of the ANSWER frame that says that a request was discarded."""
    return _NUMBER_AND_KIND.pack(number, False)


def read_part(body: bytes) -> tuple[pb.Answers, bool]:
    """The part in an ANSWER, and whether it is the last one. Raises `MalformedMessage`."""
    _, is_last = _unpack_header(body)
    part = pb.Answers()
    _parse(part, body)
    return part, bool(is_last)


def _unpack_header(body: bytes) -> tuple[int, int]:
    if len(body) < _NUMBER_AND_KIND.size:
        raise MalformedMessage(f"a request or reply must have at least {_NUMBER_AND_KIND.size} bytes, not {len(body)}")
    number, kind = _NUMBER_AND_KIND.unpack_from(body)
    return number, kind


def _parse(message: RequestMessage | pb.Answers | pb.Answer, body: bytes, start: int = _NUMBER_AND_KIND.size) -> None:
    try:
        message.ParseFromString(body[start:])
    except DecodeError as error:
        raise MalformedMessage(f"invalid {type(message).__name__}: {error}") from None
