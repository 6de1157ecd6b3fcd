"""Redis's packed encodings in RDB files and DUMP payloads: listpacks, ziplists and intsets.

Each is a block of many strings or integers, and is stored as one length-prefixed RDB string (see `basics.py`). In
listpacks and ziplists, a code byte at the start of an item's data selects its encoding.
"""

from collections.abc import Sequence
from struct import pack, unpack, unpack_from
from typing import Final

from tfraft.store.rdb.basics import BadFormat, PayloadReader, string

_END: Final = 0xFF
_MAX_HEADER_COUNT: Final = 0xFFFF
"""The item count in a header stops at this value, which means 65,535 or more."""
_LISTPACK_HEADER_BYTES: Final = 6
# The code bytes of the integers that `listpack` writes.
_INT16: Final = 0xF1
_INT64: Final = 0xF4
# The size of an integer in bytes, by its code byte.
_LISTPACK_INTEGER_BYTES: Final = {0xF1: 2, 0xF2: 3, 0xF3: 4, 0xF4: 8}
_ZIPLIST_INTEGER_BYTES: Final = {0xC0: 2, 0xD0: 4, 0xE0: 8, 0xF0: 3, 0xFE: 1}
_INTSET_FORMATS: Final = {2: "h", 4: "i", 8: "q"}
"""The `struct` format of an integer, by its size in bytes."""
_PADDED_SIZES: Final = {
    16_383: b"\0\xff\xff",
    2_097_151: b"\0\xff\xff\xff",
    268_435_455: b"\0\xff\xff\xff\xff",
}
"""The item sizes that Redis 7 writes with a needless leading zero byte, each with these bytes.
Redis 8.8 and Valkey 9.1 write them without the padding."""


def read_listpack(reader: PayloadReader) -> list[bytes]:
    """Read a listpack, and return its items. Integers are returned as text.

    Layout: total size (4 bytes), item count (2 bytes), the items, and 0xFF. Each item is followed by its own size."""
    data = reader.string()
    is_strict = reader.is_strict
    items = []
    offset = _LISTPACK_HEADER_BYTES
    try:
        while (code := data[offset]) != _END:
            if 0x80 <= code < 0xC0:  # A short string, which is the most common item.
                size = 1 + (code & 0x3F)  # The code byte and the text.
                items.append(data[offset + 1 : offset + size])
            else:
                size, text = _listpack_item(data, offset)
                items.append(text)
            offset += size
            if size < 128 and data[offset] == size:  # Fast path: the size after a small item has one byte.
                offset += 1
                continue
            # The lenient rules of old log entries did not recognise the padding, and must not change.
            is_padded = is_strict and size in _PADDED_SIZES and data[offset] == 0
            expected = _PADDED_SIZES[size] if is_padded else _backward_size(size)
            reader.check_if_strict(data.startswith(expected, offset), "the wrong size after an item")
            offset += len(expected)
    except IndexError:
        raise BadFormat("incomplete") from None
    size_bytes, count = unpack_from("<IH", data)
    has_right_size = size_bytes == len(data) and offset == len(data) - 1
    has_right_count = count in (len(items), _MAX_HEADER_COUNT)
    reader.check_if_strict(has_right_size and has_right_count, "the wrong size or count")
    return items


def _listpack_item(data: bytes, offset: int) -> tuple[int, bytes]:
    """The size and the text of an item that is not a short string."""
    code = data[offset]
    if code < 0x80:  # A 7-bit unsigned integer.
        return 1, b"%d" % code
    if code < 0xE0:  # A 13-bit signed integer.
        number = ((code & 0x1F) << 8) | data[offset + 1]
        is_negative = number >= 1 << 12  # Two's complement.
        return 2, b"%d" % (number - (1 << 13) if is_negative else number)
    if code < 0xF0:  # A string with a 12-bit length.
        size = 2 + (((code & 0x0F) << 8) | data[offset + 1])
        return size, data[offset + 2 : offset + size]
    if code == 0xF0:  # A string with a 32-bit length.
        size = 5 + int.from_bytes(data[offset + 1 : offset + 5], "little")
        return size, data[offset + 5 : offset + size]
    if code in _LISTPACK_INTEGER_BYTES:
        size = 1 + _LISTPACK_INTEGER_BYTES[code]
        return size, b"%d" % int.from_bytes(data[offset + 1 : offset + size], "little", signed=True)
    raise BadFormat("unknown code in a listpack")


def _backward_size(size: int) -> bytes:
    """Encode the size that follows an item, with 7 bits per byte.

    All bytes but the first have their top bit set, so a reader that goes backwards knows where to stop."""
    return bytes((size,)) if size < 128 else _backward_size(size >> 7) + bytes(((size & 0x7F) | 0x80,))


def listpack(items: Sequence[bytes | int]) -> bytes:
    """Encode these items as a listpack, within an RDB string."""
    content = b"".join(map(_as_listpack_item, items))
    header = pack("<IH", _LISTPACK_HEADER_BYTES + len(content) + 1, min(len(items), _MAX_HEADER_COUNT))
    return string(header + content + bytes((_END,)))


def _as_listpack_item(item: bytes | int) -> bytes:
    """Encode an item: its code byte, its content, and the size of those two."""
    if isinstance(item, int):
        if 0 <= item < 128:  # A 7-bit integer is its own code byte.
            return bytes((item, 1))
        data = pack("<Bh", _INT16, item) if abs(item) < 1 << 15 else pack("<Bq", _INT64, item)
        return data + _backward_size(len(data))
    if len(item) < 64:  # A string with a 6-bit length.
        return b"%c%b%c" % (0x80 | len(item), item, len(item) + 1)
    # A string with a 12-bit length (code 0xE0), or with a 32-bit length (code 0xF0).
    header = pack(">H", 0xE000 | len(item)) if len(item) < 4096 else pack("<BI", 0xF0, len(item))
    data = header + item
    return data + (_PADDED_SIZES.get(len(data)) or _backward_size(len(data)))


def read_ziplist(reader: PayloadReader) -> list[bytes]:
    """Read a ziplist, and return its items. Redis used ziplists instead of listpacks until version 6."""
    data = reader.string()
    block = PayloadReader(data)
    items = []
    size_bytes, _tail_offset, count = unpack("<IIH", block.take(10))
    # Each item starts with the size of the previous item, which we do not need.
    while (previous_size := block.byte()) != _END:
        if previous_size == 0xFE:  # The size follows in 4 bytes.
            block.take(4)
        items.append(_ziplist_item(block))
    is_complete = size_bytes == len(data) and block.is_at_end()
    reader.check_if_strict(is_complete and count in (len(items), _MAX_HEADER_COUNT), "the wrong size or count")
    return items


def _ziplist_item(block: PayloadReader) -> bytes:
    code = block.byte()
    if code < 0x40:  # A string with a 6-bit length.
        return block.take(code)
    if code < 0x80:  # A string with a 14-bit length.
        return block.take(((code & 0x3F) << 8) | block.byte())
    if code == 0x80:  # A string with a 32-bit length.
        return block.take(int.from_bytes(block.take(4), "big"))
    if code in _ZIPLIST_INTEGER_BYTES:
        return b"%d" % block.number(_ZIPLIST_INTEGER_BYTES[code], is_signed=True)
    if 0xF1 <= code <= 0xFD:  # An integer from 0 to 12, stored in the code byte.
        return b"%d" % (code - 0xF1)
    raise BadFormat("unknown code in a ziplist")


def read_intset(reader: PayloadReader) -> list[bytes]:
    """Read an intset, and return its members as text.

    Layout: the size of each integer (4 bytes), their number (4 bytes), and the integers."""
    data = reader.string()
    size, count = unpack_from("<II", data) if len(data) >= 8 else (0, 0)
    if size not in _INTSET_FORMATS or len(data) != 8 + size * count:
        raise BadFormat("not a set of integers")
    numbers = unpack(f"<{count}{_INTSET_FORMATS[size]}", data[8:])
    return [b"%d" % number for number in numbers]
