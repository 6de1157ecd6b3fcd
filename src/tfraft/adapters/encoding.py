"""`to_bytes` and `from_bytes`: the encoding for users who write their own network or storage adapter. No I/O here.

    value   kind (1 byte) · the format that our own adapters use for that kind

Users keep these bytes on disk, so a kind never changes its number or its format. Addresses are not checked, as each
network has its own address format.
"""

from collections.abc import Callable
from struct import Struct
from struct import error as StructError
from typing import Any, Final

from google.protobuf.message import DecodeError

from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.tcp.requests import KIND_OF_REQUEST, REQUEST_KINDS
from tfraft.adapters.network.wire import messages, protobuf_requests
from tfraft.adapters.network.wire.entries import MalformedMessage, pack_entries, unpack_configuration, unpack_entries
from tfraft.adapters.state.base_json import decode_base, encode_base
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries, Entry
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, NodeRequest

_SIZE_AND_CHECKSUM: Final = Struct("<QI")


def to_bytes(value: Message | NodeRequest | Answer | Entry | Entries | Base | Configuration | Snapshot) -> bytes:
    """Encode a value for a network or a disk. Later releases can read the result. It has no checksum."""
    for kind, (form, write, _) in _KINDS.items():
        if isinstance(value, form):
            return bytes([kind]) + write(value)
    raise TypeError(
        "to_bytes takes a Message, NodeRequest, Answer, Entry, Entries, Base, Configuration or Snapshot, "
        f"not {type(value).__name__}"
    )


def from_bytes(data: bytes | bytearray | memoryview) -> Any:
    """The value that `to_bytes` has encoded. Raises `MalformedMessage` if `data` are not valid."""
    if not data or data[0] not in _KINDS:
        raise MalformedMessage(f"expected a result of to_bytes, found {bytes(data[:20])!r}")
    _, _, read = _KINDS[data[0]]
    try:
        return read(bytes(data[1:]))
    except (ValueError, DecodeError, StructError) as error:
        raise MalformedMessage(f"invalid value of kind {data[0]}: {error}") from None


def _write_request(request: NodeRequest) -> bytes:
    message = protobuf_requests.write_request(request, has_ports=False)
    return bytes([KIND_OF_REQUEST[type(message)]]) + message.SerializeToString()


def _read_request(data: bytes) -> NodeRequest:
    if not data or data[0] not in REQUEST_KINDS:
        raise ValueError(f"unknown request kind {data[:1]!r}")
    return protobuf_requests.read_request(REQUEST_KINDS[data[0]].FromString(data[1:]), has_ports=False)


def _write_answer(answer: Answer) -> bytes:
    """Protobuf merges messages that follow each other, so the parts need no frames."""
    return b"".join(part.SerializeToString() for part in protobuf_requests.write_answers(answer))


def _read_answer(data: bytes) -> Answer:
    whole = pb.Answers.FromString(data)
    if not whole.answers:
        raise ValueError("the answer is missing")
    return protobuf_requests.read_answers([whole])


def _read_entry(data: bytes) -> Entry:
    (entry,) = unpack_entries(data)
    return entry


def _write_snapshot(snapshot: Snapshot) -> bytes:
    return _SIZE_AND_CHECKSUM.pack(snapshot.size_bytes, snapshot.checksum) + encode_base(snapshot.base)


def _read_snapshot(data: bytes) -> Snapshot:
    base = decode_base(data[_SIZE_AND_CHECKSUM.size :])
    size_bytes, checksum = _SIZE_AND_CHECKSUM.unpack_from(data)
    return Snapshot(base, size_bytes, checksum)


_KINDS: Final[dict[int, tuple[Any, Callable[[Any], bytes], Callable[[bytes], object]]]] = {
    1: (Message, messages.encode, messages.decode),
    2: (NodeRequest, _write_request, _read_request),
    3: (Answer, _write_answer, _read_answer),
    4: (Entry, lambda entry: pack_entries(Entries.of(entry)), _read_entry),
    5: (Entries, pack_entries, unpack_entries),
    6: (Base, encode_base, decode_base),
    7: (Configuration, Configuration.encode, unpack_configuration),
    8: (Snapshot, _write_snapshot, _read_snapshot),
}
"""For each kind: the type of its values, its encoder, and its decoder."""
