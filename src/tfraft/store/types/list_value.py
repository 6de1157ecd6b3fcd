"""A LIST: strings in order, fast at both ends (see `chunks.py`)."""

from collections.abc import Iterable, Iterator
from typing import Final, Self

import msgspec

from tfraft.store.types.chunked_value import ChunkedValue, divide
from tfraft.store.types.chunks import Chunks

_encode: Final = msgspec.msgpack.Encoder().encode
_decode: Final = msgspec.msgpack.Decoder(tuple[int, list[bytes]]).decode


class ListValue(ChunkedValue):
    """A LIST with these `items`. Change it only through `items`."""

    __slots__ = ("items",)

    type_name = b"list"
    code = 1

    def __init__(self, items: Iterable[bytes] = ()) -> None:
        self.items = Chunks(items)

    def __len__(self) -> int:
        return self.items.size

    def copy(self) -> Self:
        copy = type(self)()
        copy.items = self.items.copy()
        return copy

    def encoding(self) -> bytes:
        return b"quicklist"

    def sizes(self) -> Iterator[int]:
        return map(len, self.items)

    def parts(self) -> Iterator[bytes]:
        """The index of the first item, and the items."""
        start = 0
        for items in divide(self.items, len):
            yield _encode((start, items))
            start += len(items)

    def add_part(self, part: bytes) -> None:
        start, items = _decode(part)
        if start != len(self) or not items:
            raise ValueError(f"items from {start} on, after {len(self)}")
        self.items.extend(items)

    @classmethod
    def members_in(cls, part: bytes) -> Iterator[object]:
        start, items = _decode(part)
        return enumerate(items, start)

    def dissolve(self) -> Iterator[None]:
        return self.items.dissolve()
