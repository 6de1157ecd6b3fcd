"""The format of DUMP and RESTORE: a value as in the RDB files of Redis, its version, and a checksum.

    type (1 byte), content, version (2 bytes), CRC-64 (8 bytes, little-endian)

`dump` uses the oldest format that holds all of a value, so that as many versions of Redis as possible can restore it.
`restore` also reads the compact formats, which Redis uses for small values. It returns the whole value or raises an
error. RDB is the file format in which Redis saves its data.
"""

from collections.abc import Callable, Iterable
from functools import partial
from itertools import chain
from math import isnan
from struct import pack, unpack
from typing import Final

from tfraft.store.long_string import LongString
from tfraft.store.rdb import streams
from tfraft.store.rdb.basics import BadFormat, PayloadReader, length, string, strings, time
from tfraft.store.rdb.blocks import read_intset, read_listpack, read_ziplist
from tfraft.store.rdb.checksum import checksum
from tfraft.store.types.expiring_hash import DeadlinesByField, ExpiringHashValue
from tfraft.store.types.list_value import ListValue
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.stream_value import StreamValue
from tfraft.store.types.values import MAX_VALUE_BYTES, HashValue, SetValue, Value

_CHECKSUM_BYTES: Final = 8
_FOOTER_BYTES: Final = 2 + _CHECKSUM_BYTES
_EXPIRING_HASH: Final = 24
_OLDEST_VERSION: Final = 8
_VERSIONS: Final = {streams.WITH_COUNTERS: 10, streams.WITH_ACTIVE_TIMES: 11, _EXPIRING_HASH: 12}
"""The RDB version that introduced each newer type: Redis 7.0, 7.2 and 7.4. `_OLDEST_VERSION` is that of Redis 4."""
# The kinds of nodes in a quicklist, Redis's format for lists: a single string, or a listpack.
_PLAIN_NODE = 1
_PACKED_NODE = 2
_MAX_DEADLINE_MS: Final = (1 << 53) - 1
_LIBRARY: Final = 245
"""The type byte of a library of functions."""
_FIRST_VERSION_WITH_LIBRARIES: Final = 10


def dump(value: Value, *, is_complete: bool) -> bytes | None:
    """The value in the format of DUMP, without the deadline of its key.

    Unless `is_complete`, the deadlines of fields are left out, too, and a stream gives None."""
    match value:
        case bytes() | LongString():
            content = b"\0" + string(bytes(value))
        case ListValue():
            content = b"\1" + strings(len(value), value.items)
        case SetValue():
            content = b"\2" + strings(len(value), value)
        case ExpiringHashValue() if is_complete and (first_ms := value.next_deadline_ms()) is not None:
            content = b"%c" % _EXPIRING_HASH + _fields_with_deadlines(value, first_ms)
        case HashValue():
            content = b"\4" + strings(len(value), chain.from_iterable(value.items()))
        case SortedSetValue():
            members = [string(member) + pack("<d", score) for score, member in value.order]
            content = b"\5" + length(len(value)) + b"".join(members)
        case StreamValue() if is_complete:
            content = streams.stream(value)
        case _:
            return None
    content += pack("<H", _VERSIONS.get(content[0], _OLDEST_VERSION))
    return content + pack("<Q", checksum(content))


def _fields_with_deadlines(fields: ExpiringHashValue, first_ms: int) -> bytes:
    """Encode a hash with deadlines. Each is stored as its distance from `first_ms` plus 1, so that 0 can mean
    "none"."""
    parts = [time(first_ms), length(len(fields))]
    for name, content in fields.items():
        deadline_ms = fields.deadline_of(name)
        later_ms = 0 if deadline_ms is None else deadline_ms - first_ms + 1
        parts.append(length(later_ms) + string(name) + string(content))
    return b"".join(parts)


def dump_libraries(codes: Iterable[bytes]) -> bytes:
    """The payload of FUNCTION DUMP for libraries with this code."""
    content = b"".join(b"%c" % _LIBRARY + string(code) for code in codes) + pack("<H", _FIRST_VERSION_WITH_LIBRARIES)
    return content + pack("<Q", checksum(content))


def restore_libraries(payload: bytes) -> Iterable[bytes]:
    """The code of each library in an intact payload. Raises BadFormat if the payload contains anything else."""
    reader = PayloadReader(payload[:-_FOOTER_BYTES])
    while not reader.is_at_end():
        if reader.byte() != _LIBRARY:
            raise BadFormat("not a library")
        yield reader.string()


def is_intact(payload: bytes) -> bool:
    """Whether the checksum of a payload is right."""
    if len(payload) < _FOOTER_BYTES:
        return False
    return payload[-_CHECKSUM_BYTES:] == pack("<Q", checksum(payload[:-_CHECKSUM_BYTES]))


def restore(payload: bytes, *, is_complete: bool) -> Value:
    """The value in an intact payload. Raises ValueError if it is of an unknown type, empty or damaged.

    Without `is_complete`, this uses the rules from before `COMPLETE_DUMPS_SINCE`, so that old entries keep their
    outcomes."""
    reader = PayloadReader(payload[:-_FOOTER_BYTES], is_strict=is_complete)
    readers = _ALL_TYPES if is_complete else _ORIGINAL_TYPES
    read = readers.get(reader.byte())
    if read is None:
        raise BadFormat("unknown type")
    value = read(reader)
    may_be_empty = isinstance(value, bytes | StreamValue)
    if not reader.is_at_end() or not (value or may_be_empty):
        raise BadFormat("empty, or with unknown data at the end")
    reader.check_if_strict(not isinstance(value, bytes) or len(value) <= MAX_VALUE_BYTES, "too large")
    return value


# --- Values of each type ---

_Words = Callable[[PayloadReader], list[bytes]]
_Field = tuple[bytes, bytes, int]
"""A name, a value, and a deadline, which is 0 or less if there is none."""


def _quicklist(reader: PayloadReader) -> ListValue:
    items = []
    for _ in range(reader.length()):
        container = reader.length()
        reader.check_if_strict(container in (_PLAIN_NODE, _PACKED_NODE), "an unknown kind of node")
        items += [reader.string()] if container == _PLAIN_NODE else read_listpack(reader)
    return ListValue(items)


def _set(read: _Words, reader: PayloadReader) -> SetValue:
    words = read(reader)
    members = SetValue(dict.fromkeys(words))
    reader.check_if_strict(len(members) == len(words), "a member twice")
    return members


def _hash(read: _Words, reader: PayloadReader) -> HashValue:
    words = read(reader)
    fields = HashValue(zip(words[::2], words[1::2], strict=True))
    reader.check_if_strict(2 * len(fields) == len(words), "a field twice")
    return fields


def _sorted_set(read: _Words, reader: PayloadReader) -> SortedSetValue:
    words = read(reader)
    return _with_scores(reader, list(zip(words[::2], map(float, words[1::2]), strict=True)))


def _binary_scores(reader: PayloadReader) -> SortedSetValue:
    pairs = []
    for _ in range(reader.length()):
        member = reader.string()
        (score,) = unpack("<d", reader.take(8))
        pairs.append((member, score))
    return _with_scores(reader, pairs)


def _with_scores(reader: PayloadReader, pairs: list[tuple[bytes, float]]) -> SortedSetValue:
    scores = dict(pairs)
    reader.check_if_strict(len(scores) == len(pairs), "a member twice")
    if any(isnan(score) for score in scores.values()):
        raise BadFormat("a score that is not a number")
    return SortedSetValue(scores)


def _fields_of_redis(reader: PayloadReader) -> Iterable[_Field]:
    first_ms = reader.time()
    for _ in range(reader.length()):
        later_ms = reader.length()
        name = reader.string()
        content = reader.string()
        deadline_ms = first_ms + later_ms - 1 if later_ms else 0
        yield name, content, deadline_ms


def _packed_fields(reader: PayloadReader) -> Iterable[_Field]:
    reader.time()
    words = read_listpack(reader)
    return zip(words[::3], words[1::3], map(int, words[2::3]), strict=True)


def _fields_of_valkey(reader: PayloadReader) -> Iterable[_Field]:
    return ((reader.string(), reader.string(), reader.time()) for _ in range(reader.length()))


def _expiring_hash(read: Callable[[PayloadReader], Iterable[_Field]], reader: PayloadReader) -> ExpiringHashValue:
    rows = list(read(reader))
    fields = HashValue((name, content) for name, content, _ in rows)
    reader.check_if_strict(len(fields) == len(rows), "a field twice")
    reader.check_if_strict(
        all(deadline_ms <= _MAX_DEADLINE_MS for _, _, deadline_ms in rows), "a deadline out of range"
    )
    deadlines = {name: float(deadline_ms) for name, _, deadline_ms in rows if deadline_ms > 0}
    return ExpiringHashValue(fields, DeadlinesByField(deadlines))


_ORIGINAL_TYPES: Final[dict[int, Callable[[PayloadReader], Value]]] = {
    0: PayloadReader.string,
    1: lambda reader: ListValue(reader.strings()),
    2: partial(_set, PayloadReader.strings),
    4: partial(_hash, lambda reader: reader.strings(per_item=2)),
    5: _binary_scores,
    10: lambda reader: ListValue(read_ziplist(reader)),
    11: partial(_set, read_intset),
    12: partial(_sorted_set, read_ziplist),
    13: partial(_hash, read_ziplist),
    14: lambda reader: ListValue(chain.from_iterable(read_ziplist(reader) for _ in range(reader.length()))),
    16: partial(_hash, read_listpack),
    17: partial(_sorted_set, read_listpack),
    18: _quicklist,
    20: partial(_set, read_listpack),
}
"""The reader for each type byte that RESTORE accepted before `COMPLETE_DUMPS_SINCE`. The numbers are RDB_TYPE_* in
Redis."""
_ALL_TYPES: Final[dict[int, Callable[[PayloadReader], Value]]] = {
    **_ORIGINAL_TYPES,
    **{kind: partial(streams.read_stream, kind) for kind in streams.KINDS},
    22: partial(_expiring_hash, _fields_of_valkey),
    _EXPIRING_HASH: partial(_expiring_hash, _fields_of_redis),
    25: partial(_expiring_hash, _packed_fields),
}
