"""The format of DUMP and RESTORE: a value as in the RDB files of Redis, its version, and a checksum.

    type · content · version (2 bytes) · CRC-64 (8 bytes, little-endian)

`dump` uses the oldest formats, which all versions since Redis 4 can restore. `restore` also reads the compact ones,
which Redis uses for small values.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import cache
from itertools import chain
from struct import pack, unpack, unpack_from
from typing import Final

from tfraft.store.types.list_value import ListValue
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.values import MAX_VALUE_BYTES, HashValue, SetValue, Value

_VERSION: Final = 8
_CHECKSUM_BYTES: Final = 8
_FOOTER_BYTES: Final = 2 + _CHECKSUM_BYTES
_LIBRARY: Final = 245
_FIRST_WITH_LIBRARIES: Final = 10
_POLYNOMIAL: Final = 0x95AC9329AC4BC9B5

_MAX_EXPANDED_BYTES: Final = 64 * 1024 * 1024
"""Compressed strings can be 88 times as long as their data. This limits the memory for all of them together."""


class BadFormat(ValueError):
    """The content is damaged, or of an unknown type."""


def dump(value: Value) -> bytes | None:
    """The value in the format of DUMP; None if it is a stream. Deadlines, also of fields, are not included."""
    match value:
        case bytes():
            content = b"\0" + _string(value)
        case ListValue():
            content = b"\1" + _strings(len(value), value.items)
        case SetValue():
            content = b"\2" + _strings(len(value), value)
        case HashValue():
            content = b"\4" + _strings(len(value), chain.from_iterable(value.items()))
        case SortedSetValue():
            places = (_string(member) + pack("<d", score) for score, member in value.order)
            content = b"\5" + _length(len(value)) + b"".join(places)
        case _:
            return None
    content += pack("<H", _VERSION)
    return content + pack("<Q", checksum(content))


def dump_libraries(codes: Iterable[bytes]) -> bytes:
    """The payload of FUNCTION DUMP for libraries with this code."""
    content = b"".join(b"%c" % _LIBRARY + _string(code) for code in codes) + pack("<H", _FIRST_WITH_LIBRARIES)
    return content + pack("<Q", checksum(content))


def restore_libraries(payload: bytes) -> Iterable[bytes]:
    """The code of each library in an intact payload. Raises BadFormat if it has something else."""
    reader = _Reader(payload[:-_FOOTER_BYTES])
    while not reader.is_at_end():
        if reader.byte() != _LIBRARY:
            raise BadFormat("not a library")
        yield reader.string()


def is_intact(payload: bytes) -> bool:
    """Whether the checksum of a payload is right."""
    if len(payload) < _FOOTER_BYTES:
        return False
    return payload[-_CHECKSUM_BYTES:] == pack("<Q", checksum(payload[:-_CHECKSUM_BYTES]))


def restore(payload: bytes) -> Value:
    """The value in an intact payload. Raises BadFormat if it is of an unknown type, empty or damaged."""
    reader = _Reader(payload[:-_FOOTER_BYTES])
    read = _TYPES.get(reader.byte())
    if read is None:
        raise BadFormat("unknown type")
    value = read(reader)
    if not reader.is_at_end() or (not value and not isinstance(value, bytes)):
        raise BadFormat("empty, or with unknown data at the end")
    return value


def checksum(data: bytes) -> int:
    """The CRC-64 that Redis uses. Takes about 0.1 s per MB."""
    table, number = _table(), 0
    for byte in data:
        number = table[(number ^ byte) & 255] ^ number >> 8
    return number


@cache
def _table() -> list[int]:
    table = list(range(256))
    for _ in range(8):
        table = [number >> 1 ^ (_POLYNOMIAL if number & 1 else 0) for number in table]
    return table


def _length(number: int) -> bytes:
    if number < 1 << 6:
        return bytes((number,))
    return pack(">H", 1 << 14 | number) if number < 1 << 14 else b"\x80" + pack(">I", number)


def _string(text: bytes) -> bytes:
    return _length(len(text)) + text


def _strings(count: int, texts: Iterable[bytes]) -> bytes:
    return _length(count) + b"".join(map(_string, texts))


class _Reader:
    """Reads numbers and strings from `data`. Raises BadFormat at its end."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._place = 0
        self._left_to_expand = _MAX_EXPANDED_BYTES

    def is_at_end(self) -> bool:
        return self._place == len(self._data)

    def take(self, count: int) -> bytes:
        start = self._place
        self._place += count
        if self._place > len(self._data):
            raise BadFormat("incomplete")
        return self._data[start : self._place]

    def byte(self) -> int:
        return self.take(1)[0]

    def number(self, size: int, is_signed: bool = False) -> int:
        """A little-endian number."""
        return int.from_bytes(self.take(size), "little", signed=is_signed)

    def length(self) -> int:
        first = self.byte()
        match first >> 6:
            case 0:
                return first
            case 1:
                return (first & 63) << 8 | self.byte()
            case _ if first in (0x80, 0x81):
                return int.from_bytes(self.take(4 if first == 0x80 else 8))
            case _:
                raise BadFormat("not a length")

    def string(self) -> bytes:
        first = self._data[self._place : self._place + 1]
        match first:
            case b"\xc0" | b"\xc1" | b"\xc2":
                return b"%d" % self.number(1 << self.byte() - 0xC0, is_signed=True)
            case b"\xc3":
                self.byte()
                compressed_bytes, expanded_bytes = self.length(), self.length()
                self._left_to_expand -= expanded_bytes
                if self._left_to_expand < 0 or expanded_bytes > MAX_VALUE_BYTES:
                    raise BadFormat("too large")
                return _expanded(self.take(compressed_bytes), expanded_bytes)
            case _:
                return self.take(self.length())

    def strings(self, per_item: int = 1) -> list[bytes]:
        """Strings after the number of items."""
        return [self.string() for _ in range(self.length() * per_item)]


def _expanded(data: bytes, size: int) -> bytes:
    """Data in the format of LZF: literal bytes, and references to what came before."""
    reader, text = _Reader(data), bytearray()
    while not reader.is_at_end() and len(text) <= size:
        code = reader.byte()
        if code < 32:
            text += reader.take(code + 1)
            continue
        length = code >> 5
        if length == 7:
            length += reader.byte()
        length += 2
        start = len(text) - ((code & 31) << 8 | reader.byte()) - 1
        if start < 0:
            raise BadFormat("a reference to before the beginning")
        repeated = text[start : start + length]
        text += (repeated * (length // len(repeated) + 1))[:length]
    if len(text) != size:
        raise BadFormat("another size than announced")
    return bytes(text)


# --- The compact formats: strings and integers in one block ---


def _listpack(data: bytes) -> Iterator[bytes]:
    reader = _Reader(data)
    reader.take(6)  # The size, and the number of items unless there are too many.
    while (code := reader.byte()) != 0xFF:
        if code < 0x80:
            size, text = 1, b"%d" % code
        elif code < 0xC0:
            text = reader.take(code & 63)
            size = 1 + len(text)
        elif code < 0xE0:
            number = (code & 31) << 8 | reader.byte()
            size, text = 2, b"%d" % (number - (1 << 13) if number >> 12 else number)
        elif code < 0xF0:
            text = reader.take((code & 15) << 8 | reader.byte())
            size = 2 + len(text)
        elif code == 0xF0:
            text = reader.take(reader.number(4))
            size = 5 + len(text)
        elif code in _LISTPACK_INTEGERS:
            length = _LISTPACK_INTEGERS[code]
            size, text = 1 + length, b"%d" % reader.number(length, is_signed=True)
        else:
            raise BadFormat("unknown code in a listpack")
        reader.take(1 + sum(size >= 1 << bits for bits in (7, 14, 21, 28)))  # The size of the item, to read backwards.
        yield text


_LISTPACK_INTEGERS: Final = {0xF1: 2, 0xF2: 3, 0xF3: 4, 0xF4: 8}


def _ziplist(data: bytes) -> Iterator[bytes]:
    """The predecessor of listpacks, until Redis 6."""
    reader = _Reader(data)
    reader.take(10)
    while (before := reader.byte()) != 0xFF:
        if before == 0xFE:
            reader.take(4)
        code = reader.byte()
        if code < 0x40:
            yield reader.take(code)
        elif code < 0x80:
            yield reader.take((code & 63) << 8 | reader.byte())
        elif code == 0x80:
            yield reader.take(int.from_bytes(reader.take(4)))
        elif code in _ZIPLIST_INTEGERS:
            yield b"%d" % reader.number(_ZIPLIST_INTEGERS[code], is_signed=True)
        elif 0xF1 <= code <= 0xFD:
            yield b"%d" % (code - 0xF1)
        else:
            raise BadFormat("unknown code in a ziplist")


_ZIPLIST_INTEGERS: Final = {0xC0: 2, 0xD0: 4, 0xE0: 8, 0xF0: 3, 0xFE: 1}


def _intset(data: bytes) -> list[bytes]:
    size, count = unpack_from("<II", data) if len(data) >= 8 else (0, 0)
    if size not in (2, 4, 8) or len(data) != 8 + size * count:
        raise BadFormat("not a set of integers")
    return [b"%d" % number for number in unpack(f"<{count}{ {2: 'h', 4: 'i', 8: 'q'}[size] }", data[8:])]


def _quicklist(reader: _Reader) -> Iterator[bytes]:
    for _ in range(reader.length()):
        is_plain = reader.length() == 1
        block = reader.string()
        yield from (block,) if is_plain else _listpack(block)


# --- Values of each type ---


def _set(members: Iterable[bytes]) -> SetValue:
    return SetValue(dict.fromkeys(members))


def _hash(words: Iterable[bytes]) -> HashValue:
    pairs = iter(words)
    return HashValue(zip(pairs, pairs, strict=True))


def _sorted_set(words: Iterable[bytes]) -> SortedSetValue:
    pairs = iter(words)
    return _with_scores((member, float(score)) for member, score in zip(pairs, pairs, strict=True))


def _with_scores(pairs: Iterable[tuple[bytes, float]]) -> SortedSetValue:
    scores = dict(pairs)
    if any(score != score for score in scores.values()):
        raise BadFormat("a score that is not a number")
    return SortedSetValue(scores)


def _binary_scores(reader: _Reader) -> Iterator[tuple[bytes, float]]:
    for _ in range(reader.length()):
        yield reader.string(), unpack("<d", reader.take(8))[0]


_TYPES: Final[dict[int, Callable[[_Reader], Value]]] = {
    0: _Reader.string,
    1: lambda reader: ListValue(reader.strings()),
    2: lambda reader: _set(reader.strings()),
    4: lambda reader: _hash(reader.strings(per_item=2)),
    5: lambda reader: _with_scores(_binary_scores(reader)),
    10: lambda reader: ListValue(_ziplist(reader.string())),
    11: lambda reader: _set(_intset(reader.string())),
    12: lambda reader: _sorted_set(_ziplist(reader.string())),
    13: lambda reader: _hash(_ziplist(reader.string())),
    14: lambda reader: ListValue(chain.from_iterable(map(_ziplist, reader.strings()))),
    16: lambda reader: _hash(_listpack(reader.string())),
    17: lambda reader: _sorted_set(_listpack(reader.string())),
    18: lambda reader: ListValue(_quicklist(reader)),
    20: lambda reader: _set(_listpack(reader.string())),
}
