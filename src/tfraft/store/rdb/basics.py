"""Writes and reads the basic elements of Redis's RDB format: lengths, times and length-prefixed strings.

The top two bits of a length's first byte select its form: 00 for 6 bits, 01 for 14 bits, and 10 for a 4-byte or 8-byte
number that follows. In place of a string's length, 11 announces an integer or a compressed string.
"""

from collections.abc import Iterable
from struct import pack
from typing import Final

from tfraft.store.types.values import MAX_VALUE_BYTES

_MAX_EXPANDED_BYTES: Final = 64 * 1024 * 1024
"""Compressed strings can be 88 times as long as their data. This limits the total size of all decompressed strings in a
payload."""
_SHORT: Final = 64
"""Lengths below this number are stored in one byte."""
_SHORT_LENGTHS: Final = [bytes((number,)) for number in range(_SHORT)]


class BadFormat(ValueError):
    """The content is damaged, or of an unknown type."""


def length(number: int) -> bytes:
    """A number from 0 to 2⁶⁴ - 1."""
    if number < _SHORT:
        return _SHORT_LENGTHS[number]
    if number < 1 << 14:
        return pack(">H", 1 << 14 | number)
    return pack(">BI", 0x80, number) if number < 1 << 32 else pack(">BQ", 0x81, number)


def time(time_ms: int) -> bytes:
    """A time in milliseconds."""
    return pack("<q", time_ms)


def string(text: bytes) -> bytes:
    """A string with its length."""
    return length(len(text)) + text


def strings(count: int, texts: Iterable[bytes]) -> bytes:
    """The number of items, and the strings of which they consist."""
    short = _SHORT_LENGTHS  # Without calls for short strings, this is three times faster.
    return length(count) + b"".join([short[len(text)] + text if len(text) < _SHORT else string(text) for text in texts])


class PayloadReader:
    """Reads numbers and strings from `data`. Raises BadFormat at its end."""

    def __init__(self, data: bytes, *, is_strict: bool = True) -> None:
        self.is_strict = is_strict
        """False for the rules before cluster version 4, which accept some damaged values and misread a few others. Old
        log entries must be replayed with those rules."""
        self._data = data
        self._offset = 0
        self._left_to_expand = _MAX_EXPANDED_BYTES

    def is_at_end(self) -> bool:
        return self._offset == len(self._data)

    def check_if_strict(self, condition: bool, problem: str) -> None:
        """Raise BadFormat if the condition is false. A reader that is not strict ignores the problem."""
        if self.is_strict and not condition:
            raise BadFormat(problem)

    def expand_by(self, size_bytes: int) -> None:
        """Count memory that the value needs in addition to its payload. Raises BadFormat if there is too much."""
        self._left_to_expand -= size_bytes
        if self._left_to_expand < 0:
            raise BadFormat("too large")

    def take(self, count: int) -> bytes:
        start = self._offset
        self._offset += count
        if self._offset > len(self._data):
            raise BadFormat("incomplete")
        return self._data[start : self._offset]

    def byte(self) -> int:
        return self.take(1)[0]

    def number(self, size: int, is_signed: bool = False) -> int:
        """A little-endian number."""
        return int.from_bytes(self.take(size), "little", signed=is_signed)

    def time(self) -> int:
        return self.number(8, is_signed=True)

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
        first = self._data[self._offset : self._offset + 1]
        if first < b"\x40":  # A length of 6 bits.
            return self.take(self.byte())
        match first:
            case b"\xc0" | b"\xc1" | b"\xc2":
                size = 1 << (self.byte() - 0xC0)  # An integer of 1, 2 or 4 bytes.
                return b"%d" % self.number(size, is_signed=True)
            case b"\xc3":  # A compressed string.
                self.byte()
                compressed_bytes = self.length()
                expanded_bytes = self.length()
                self.expand_by(expanded_bytes)
                if expanded_bytes > MAX_VALUE_BYTES:
                    raise BadFormat("too large")
                return _decompress_lzf(self.take(compressed_bytes), expanded_bytes)
            case _:
                return self.take(self.length())

    def strings(self, per_item: int = 1) -> list[bytes]:
        """Read a number of items, and then `per_item` strings for each item."""
        count = self.length() * per_item
        texts = []
        data = self._data
        offset = self._offset
        end = len(self._data)
        for _ in range(count):
            if offset < end and (size := data[offset]) < _SHORT:  # Without calls, this is four times faster.
                start = offset + 1
                offset = start + size
                texts.append(data[start:offset])
            else:
                self._offset = offset
                texts.append(self.string())
                offset = self._offset
        self.take(offset - self._offset)  # Advances the reader, and raises if the last string was incomplete.
        return texts


def _decompress_lzf(data: bytes, size: int) -> bytes:
    """Decompress LZF data to `size` bytes. The data consist of literal bytes, and of references to earlier output."""
    text = bytearray()
    offset = 0
    end = len(data)
    while offset < end and len(text) <= size:
        code = data[offset]
        if code < 32:  # `code + 1` literal bytes follow.
            text += data[offset + 1 : offset + code + 2]
            offset += code + 2
            continue
        # A reference. The top 3 bits are its length minus 2; if all are set, an extra byte adds to the length.
        count = (code >> 5) + 2
        offset += 3 if count == 9 else 2
        if offset > end:
            break
        if count == 9:
            count += data[offset - 2]
        distance = ((code & 31) << 8) | data[offset - 1]
        start = len(text) - distance - 1
        if start < 0:
            raise BadFormat("a reference to before the beginning")
        repeated = text[start : start + count]
        if len(repeated) < count:  # The reference overlaps the bytes that it produces, so they repeat.
            times = count // len(repeated) + 1
            repeated = (repeated * times)[:count]
        text += repeated
    if offset > end or len(text) != size:
        raise BadFormat("another size than announced")
    return bytes(text)
