"""The stream format of snapshots. Writes rows in pieces of about 64 KiB, and reads them from pieces of any size.

    stream  header · frames of rows · end
    frame   length of the body · CRC-32 of the body (4 bytes each, little-endian) · body
    header  a frame: kind, version, and data specific to the kind
    end     a frame: the number of rows, to detect missing ones

Dots separate consecutive fields. Bodies are encoded as MessagePack. Apart from the rows themselves, at most one piece
or frame is held in memory.
"""

from collections.abc import Iterable, Iterator
from itertools import chain
from struct import Struct
from typing import Final
from zlib import crc32

import msgspec

from tfraft.errors import CorruptState, ForeignData, TfRaftError

PIECE_BYTES: Final = 64 * 1024
"""Approximate size of a piece. Only a single large row makes it longer."""

_FRAME = Struct("<II")
_ENCODER = msgspec.msgpack.Encoder()
# Decodes the version before the data that depend on it, to distinguish other formats from damage.
_HEADER = msgspec.msgpack.Decoder(tuple[bytes, int, msgspec.Raw])


class SnapshotGivenUp(TfRaftError):
    """The snapshot cannot continue, because another one has started. The pieces produced so far are useless."""


def write_stream(kind: bytes, version: int, head: object, rows: Iterable[tuple[int, object]]) -> Iterator[bytes]:
    """The pieces of a stream. `rows` yields each row preceded by its approximate size in bytes.

    Rows are read lazily, for one piece at a time, and are encoded before that piece is yielded."""
    yield _frame((kind, version, head))
    batch: list[object] = []
    batch_bytes = 0
    count = 0
    for row_bytes, row in rows:
        batch.append(row)
        batch_bytes += row_bytes
        if batch_bytes >= PIECE_BYTES:
            yield _frame(batch)
            count += len(batch)
            batch = []
            batch_bytes = 0
    yield _frame(batch) + _frame(count + len(batch))


def _frame(content: object) -> bytes:
    body = _ENCODER.encode(content)
    return _FRAME.pack(len(body), crc32(body)) + body


class StreamReader:
    """Reads a stream from pieces of any size. All methods raise CorruptState if it is damaged."""

    def __init__(self, pieces: Iterable[bytes]) -> None:
        self._pieces = iter(pieces)
        self._buffer = bytearray()
        self.version = 0
        """The version of the stream, once `header` has read it."""

    def header[T](
        self, kind: bytes, version: int, decoder: msgspec.msgpack.Decoder[T], *, oldest: int | None = None
    ) -> T:
        """The data specific to the kind. Raises ForeignData if the stream has another kind or version.

        If `oldest` is given, the versions from `oldest` to `version` are accepted."""
        seen_kind, self.version, head = self._decode(_HEADER)
        if oldest is None:
            oldest = version
        if seen_kind != kind or not oldest <= self.version <= version:
            raise ForeignData(
                f"expected a snapshot of {kind!r} in version {version}, "
                f"found {seen_kind[:40]!r} in version {self.version}"
            )
        try:
            return decoder.decode(head)
        except msgspec.MsgspecError as error:
            raise _damaged(str(error)) from error

    def rows[T](self, decoder: msgspec.msgpack.Decoder[list[T] | int]) -> Iterator[T]:
        """All rows of the stream."""
        return chain.from_iterable(self.batches(decoder))

    def batches[T](self, decoder: msgspec.msgpack.Decoder[list[T] | int]) -> Iterator[list[T]]:
        """All rows of the stream, one frame at a time."""
        count = 0
        while isinstance(batch := self._decode(decoder), list):
            yield batch
            count += len(batch)
        if batch != count:
            raise _damaged(f"expected {batch} rows, found {count}")

    def rest(self) -> Iterator[bytes]:
        """The data after the end of the stream, in pieces."""
        yield bytes(self._buffer)
        yield from self._pieces

    def end(self) -> None:
        """Check that there are no data after the end of the stream."""
        if any(self.rest()):
            raise _damaged("there are bytes after its end")

    def _decode[T](self, decoder: msgspec.msgpack.Decoder[T]) -> T:
        length, checksum = _FRAME.unpack(self._take(_FRAME.size))
        body = self._take(length)
        if crc32(body) != checksum:
            raise _damaged(f"a part has checksum {crc32(body):#x}, expected {checksum:#x}")
        try:
            return decoder.decode(body)
        except msgspec.MsgspecError as error:
            raise _damaged(str(error)) from error

    def _take(self, count: int) -> bytes:
        while len(self._buffer) < count:
            piece = next(self._pieces, None)
            if piece is None:
                raise _damaged(f"truncated: expected {count} more bytes, found {len(self._buffer)}")
            self._buffer += piece
        taken = bytes(self._buffer[:count])
        del self._buffer[:count]
        return taken


def _damaged(what: str) -> CorruptState:
    return CorruptState(f"the snapshot of the state is damaged: {what}")
