"""A checksum of the data and the sessions, computed in small steps while commands are being executed.

Each member of the state is hashed separately, and the fingerprint is the sum of the hashes. It therefore depends
neither on the order in which members were added, nor on how a snapshot divides them. The probability that two different
states have the same fingerprint is 2^-64. Of the versions that WATCH compares, only the highest is included.
"""

from collections.abc import Iterable, Iterator
from hashlib import blake2b
from typing import Final, assert_never

import msgspec
from msgspec.msgpack import Ext

from tfraft.store.snapshots.snapshot import Row
from tfraft.store.types.chunked_value import ChunkedValue
from tfraft.store.types.expiring_hash import DeadlinesByField
from tfraft.store.types.values import CHUNKED_TYPES

FORMAT: Final = "1"
"""The prefix of each fingerprint, so that values computed in different ways are never compared."""
MEMBERS_AT_ONCE: Final = 200
"""Number of members that are hashed per step, in about 0.5 ms."""

BYTES_AT_ONCE: Final = 1 << 20
"""Number of bytes of a large member that are hashed per step, in about 2 ms."""

_MASK: Final = (1 << 64) - 1
_KINDS: Final[dict[int, type[ChunkedValue]]] = {**CHUNKED_TYPES, DeadlinesByField.code: DeadlinesByField}
_encode = msgspec.msgpack.Encoder().encode


class Fingerprint:
    """The sum of all hashes so far."""

    __slots__ = ("_sum", "members")

    def __init__(self) -> None:
        self._sum = 0
        self.members = 0

    def add(self, member: object) -> None:
        """Add one member: any value that MessagePack supports."""
        self._add_hash(blake2b(_encode(member), digest_size=8).digest())

    def add_all(self, members: Iterable[object]) -> Iterator[None]:
        """Add these members, in steps."""
        for member in members:
            data = _encode(member)
            if len(data) <= BYTES_AT_ONCE:
                self._add_hash(blake2b(data, digest_size=8).digest())
            else:
                hashed = blake2b(digest_size=8)
                for start in range(0, len(data), BYTES_AT_ONCE):
                    yield
                    hashed.update(memoryview(data)[start : start + BYTES_AT_ONCE])
                self._add_hash(hashed.digest())
            if self.members % MEMBERS_AT_ONCE == 0:
                yield

    def _add_hash(self, digest: bytes) -> None:
        self._sum += int.from_bytes(digest, "little")
        self.members += 1

    def __str__(self) -> str:
        return f"{FORMAT}:{self._sum & _MASK:016x}"


def members_of(rows: Iterable[tuple[int, Row]]) -> Iterator[object]:
    """The members in the rows of a snapshot (see `snapshot.py`), with the type, the key and its deadline.

    Members outside database 0 also include the number of their database."""
    database: tuple[int, ...] = ()
    for _, (key, content, deadline_ms) in rows:
        match content:
            case bytes():
                yield "string", key, deadline_ms, content, *database
            case dict():
                for name, value in content.items():
                    yield "hash", key, deadline_ms, name, value, *database
            case list():
                for name in content:
                    yield "set", key, deadline_ms, name, *database
            case int():
                database = (content,)
            case Ext():
                data = bytes(content.data)
                kind = _KINDS.get(content.code)
                members = [data] if kind is None else kind.members_in(data)
                for member in members:
                    yield content.code, key, deadline_ms, member, *database
            case _:
                assert_never(content)
