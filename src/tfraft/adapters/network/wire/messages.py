"""The binary format of messages between servers, the same on every network. No I/O here.

    message   version and kind (1 byte) · its numbers · lengths of its strings (4 bytes each) · its strings · entries
    number    8 bytes; a flag 1 byte, 0 or 1; a time 8 bytes, a float
    string    UTF-8; the bytes of a snapshot as they are; a configuration as its JSON
    entries   see `wire/entries.py`; only AppendEntries has any, and they take all that is left

Numbers and strings are in the order of the record's fields in core/messages.py: see `wire/layout.py`. All numbers are
little-endian, and nothing follows the last field. Each message has exactly one encoding: if `decode` accepts some
bytes, `encode` returns the same bytes.
"""

from collections.abc import Callable
from math import copysign, isfinite
from typing import Final

from tfraft.adapters.network.wire.entries import MalformedMessage, pack_entries, unpack_entries
from tfraft.adapters.network.wire.layout import MessageLayout
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.messages import (
    AppendEntries,
    AppendEntriesReply,
    Busy,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
)

__all__ = ["VERSION", "MalformedMessage", "decode", "encode", "pack_entries", "unpack_entries", "validate_message"]


VERSION: Final = 1
"""The version of the format above; messages of other versions are refused."""


def encode(message: Message) -> bytes:
    """Encode `message`, whose ids and addresses must be valid Unicode. Linear: 1000 entries cost one copy of them."""
    return _LAYOUTS[type(message)].write(message)


def decode(data: bytes) -> Message:
    """The inverse of `encode`.

    Raises only `MalformedMessage`, for any other bytes. Allocates no memory based on sizes that `data` only claims."""
    if not data:
        raise MalformedMessage("the message is empty")
    layout = _BY_FIRST_BYTE.get(data[0])
    if layout is None:
        raise MalformedMessage(f"a message must start with version and kind, not with byte {data[0]:#04x}")
    return validate_message(layout.read(data))


def validate_message[M: Message](message: M) -> M:
    """Return `message`. Raises `MalformedMessage` for values that no server sends, whatever the encoding."""
    match message:
        case AppendEntries() | AppendEntriesReply() | Busy():
            time_s = message.sent_at
            # -0.0 equals 0.0, so a message with either would have two encodings.
            if not isfinite(time_s) or (time_s == 0 and copysign(1, time_s) < 0):
                raise MalformedMessage(f"a time must be a finite number of seconds, not {time_s}")
        case InstallSnapshot() if len(message.data) != message.size_bytes:
            expected = message.size_bytes
            actual = len(message.data)
            raise MalformedMessage(f"a part of a snapshot should have {expected} bytes, but has {actual}")
    return message


def _install_snapshot(
    term: int,
    leader_id: ServerId,
    index: int,
    base_term: int,
    configuration: Configuration,
    configuration_index: int,
    snapshot_bytes: int,
    checksum: int,
    *piece: object,
) -> InstallSnapshot:
    base = Base(index, base_term, configuration, configuration_index)
    make: Callable[..., InstallSnapshot] = InstallSnapshot
    return make(term, leader_id, Snapshot(base, snapshot_bytes, checksum), *piece)


_KINDS: Final[dict[int, tuple[type[Message], Callable[..., Message]]]] = {
    1: (RequestVote, RequestVote),
    2: (RequestVoteReply, RequestVoteReply),
    3: (AppendEntries, AppendEntries),
    4: (AppendEntriesReply, AppendEntriesReply),
    5: (PreVote, PreVote),
    6: (PreVoteReply, PreVoteReply),
    7: (TimeoutNow, TimeoutNow),
    8: (InstallSnapshot, _install_snapshot),
    9: (InstallSnapshotReply, InstallSnapshotReply),
    10: (ReadIndex, ReadIndex),
    11: (ReadIndexReply, ReadIndexReply),
    12: (Busy, Busy),
}
"""For each kind, which is part of the first byte (the maximum is 15): the record, and a function that creates it from
its fields in order."""


def _first_byte(kind: int) -> int:
    return (VERSION << 4) | kind


_LAYOUTS = {record: MessageLayout(_first_byte(kind), record, make) for kind, (record, make) in _KINDS.items()}
_BY_FIRST_BYTE = {_first_byte(kind): _LAYOUTS[record] for kind, (record, _) in _KINDS.items()}
