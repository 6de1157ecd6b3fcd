"""The compact formats, in which one string holds many strings and integers: listpacks, ziplists and intsets."""

from collections.abc import Sequence
from struct import pack, unpack, unpack_from
from typing import Final

from tfraft.store.rdb.basics import BadFormat, PayloadReader, string

_END: Final = 0xFF
_MANY: Final = 0xFFFF
"""The number of items in the header of a block that has this many or more."""
_LISTPACK_HEADER_BYTES: Final = 6
_LISTPACK_INTEGERS: Final = {0xF1: 2, 0xF2: 3, 0xF3: 4, 0xF4: 8}
_ZIPLIST_INTEGERS: Final = {0xC0: 2, 0xD0: 4, 0xE0: 8, 0xF0: 3, 0xFE: 1}
_INTSET_FORMATS: Final = {2: "h", 4: "i", 8: "q"}
_PADDED_SIZES: Final = {(1 << 7 * count) - 1: b"\0" + b"\xff" * count for count in (2, 3, 4)}
"""Redis 7 writes these sizes of items with one more byte than they need. Redis 8.8 and Valkey 9.1 do not."""


def read_listpack(reader: PayloadReader) -> list[bytes]:
    """The items of the next string, a listpack: size · number of items · items, each followed by its size · end."""
    data = reader.string()
    is_strict = reader.is_strict
    items = []
    place = _LISTPACK_HEADER_BYTES
    try:
        while (code := data[place]) != _END:
            if 0x80 <= code < 0xC0:  # A short string, which is the most common item.
                size = code - 0x7F
                items.append(data[place + 1 : place + size])
            else:
                size, text = _listpack_item(data, place)
                items.append(text)
            place += size
            if size < 128 and data[place] == size:
                place += 1
                continue
            is_padded = is_strict and size in _PADDED_SIZES and not data[place]
            expected = _PADDED_SIZES[size] if is_padded else _backward_size(size)
            reader.check(data.startswith(expected, place), "the wrong size after an item")
            place += len(expected)
    except IndexError:
        raise BadFormat("incomplete") from None
    size_bytes, count = unpack_from("<IH", data)
    reader.check(size_bytes == len(data) == place + 1 and count in (len(items), _MANY), "the wrong size or count")
    return items


def _listpack_item(data: bytes, place: int) -> tuple[int, bytes]:
    """The size and the text of an item that is not a short string."""
    code = data[place]
    if code < 0x80:
        return 1, b"%d" % code
    if code < 0xE0:
        number = (code & 31) << 8 | data[place + 1]
        return 2, b"%d" % (number - (1 << 13) if number >> 12 else number)
    if code < 0xF0:
        size = 2 + ((code & 15) << 8 | data[place + 1])
        return size, data[place + 2 : place + size]
    if code == 0xF0:
        size = 5 + int.from_bytes(data[place + 1 : place + 5], "little")
        return size, data[place + 5 : place + size]
    if code in _LISTPACK_INTEGERS:
        size = 1 + _LISTPACK_INTEGERS[code]
        return size, b"%d" % int.from_bytes(data[place + 1 : place + size], "little", signed=True)
    raise BadFormat("unknown code in a listpack")


def _backward_size(size: int) -> bytes:
    """The size of an item in groups of 7 bits. All but the first have the eighth bit, so it can be read backwards."""
    return bytes((size,)) if size < 128 else _backward_size(size >> 7) + bytes((size & 127 | 128,))


def listpack(items: Sequence[bytes | int]) -> bytes:
    """A string with a listpack of these items."""
    content = b"".join(map(_as_listpack_item, items))
    header = pack("<IH", _LISTPACK_HEADER_BYTES + len(content) + 1, min(len(items), _MANY))
    return string(header + content + bytes((_END,)))


def _as_listpack_item(item: bytes | int) -> bytes:
    if isinstance(item, int):
        if 0 <= item < 128:
            return bytes((item, 1))
        return pack("<BhB", 0xF1, item, 3) if abs(item) < 1 << 15 else pack("<BqB", 0xF4, item, 9)
    if len(item) < 64:
        return b"%c%b%c" % (0x80 | len(item), item, len(item) + 1)
    header = pack(">H", 0xE000 | len(item)) if len(item) < 4096 else pack("<BI", 0xF0, len(item))
    data = header + item
    return data + (_PADDED_SIZES.get(len(data)) or _backward_size(len(data)))


def read_ziplist(reader: PayloadReader) -> list[bytes]:
    """The items of the next string, a ziplist: the predecessor of listpacks, until Redis 6."""
    data = reader.string()
    block = PayloadReader(data)
    items = []
    size_bytes, _, count = unpack("<IIH", block.take(10))
    while (before := block.byte()) != _END:
        if before == 0xFE:
            block.take(4)
        items.append(_ziplist_item(block))
    is_complete = size_bytes == len(data) and block.is_at_end()
    reader.check(is_complete and count in (len(items), _MANY), "the wrong size or count")
    return items


def _ziplist_item(block: PayloadReader) -> bytes:
    code = block.byte()
    if code < 0x40:
        return block.take(code)
    if code < 0x80:
        return block.take((code & 63) << 8 | block.byte())
    if code == 0x80:
        return block.take(int.from_bytes(block.take(4)))
    if code in _ZIPLIST_INTEGERS:
        return b"%d" % block.number(_ZIPLIST_INTEGERS[code], is_signed=True)
    if 0xF1 <= code <= 0xFD:
        return b"%d" % (code - 0xF1)
    raise BadFormat("unknown code in a ziplist")


def read_intset(reader: PayloadReader) -> list[bytes]:
    """The members of the next string, a set of integers."""
    data = reader.string()
    size, count = unpack_from("<II", data) if len(data) >= 8 else (0, 0)
    if size not in _INTSET_FORMATS or len(data) != 8 + size * count:
        raise BadFormat("not a set of integers")
    numbers = unpack(f"<{count}{_INTSET_FORMATS[size]}", data[8:])
    return [b"%d" % number for number in numbers]
