"""Long strings in chunks, so that APPEND, SETRANGE, SETBIT and BITFIELD need not copy the whole value.

Like `bytes`, a `LongString` never changes. A change makes a new one, which shares all other chunks with the old one. So
snapshots, drafts and the history of watches keep seeing their version, and need no copy.

SET and snapshots store plain `bytes` of any length, which the first change divides. So servers may hold the same string
in different forms, and no reply may depend on the form.
"""

from typing import Final

CHUNK_BYTES: Final = 32 * 1024
"""A change copies one chunk, and the list of at most 256 chunks. Each takes about 2 µs."""


class LongString:
    """A string of more than `CHUNK_BYTES`. Only the last of its chunks may be shorter than that."""

    __slots__ = ("chunks",)

    def __init__(self, chunks: list[bytes]) -> None:
        self.chunks = chunks

    def __len__(self) -> int:
        return (len(self.chunks) - 1) * CHUNK_BYTES + len(self.chunks[-1])

    def __bytes__(self) -> bytes:
        return b"".join(self.chunks)

    def __getitem__(self, part: slice) -> bytes:
        start, end, _ = part.indices(len(self))
        first = start // CHUNK_BYTES
        skipped_bytes = first * CHUNK_BYTES
        joined = b"".join(self.chunks[first : (end - 1) // CHUNK_BYTES + 1])
        return joined[start - skipped_bytes : end - skipped_bytes]


StringValue = bytes | LongString


def join_if_long[T](value: T | LongString) -> T | bytes:
    """A `LongString` as `bytes`, which copies it; any other value as it is."""
    return bytes(value) if isinstance(value, LongString) else value


def overwrite_range(value: StringValue, offset: int, part: bytes) -> StringValue:
    """The string with `part` at `offset`. A gap before the part is filled with zero bytes."""
    if not part:
        return value
    end = offset + len(part)
    if isinstance(value, LongString):
        chunks = value.chunks.copy()
    elif len(value) > CHUNK_BYTES or end > CHUNK_BYTES:
        chunks = _divided(value)
    else:
        return _overwritten(value, offset, part)
    first = min(offset, len(value)) // CHUNK_BYTES
    changed = slice(first, (end - 1) // CHUNK_BYTES + 1)
    joined = b"".join(chunks[changed])
    chunks[changed] = _divided(_overwritten(joined, offset - first * CHUNK_BYTES, part))
    return LongString(chunks)


def _overwritten(data: bytes, offset: int, part: bytes) -> bytes:
    return data[:offset].ljust(offset, b"\0") + part + data[offset + len(part) :]


def _divided(data: bytes) -> list[bytes]:
    return [data[start : start + CHUNK_BYTES] for start in range(0, len(data), CHUNK_BYTES)]
