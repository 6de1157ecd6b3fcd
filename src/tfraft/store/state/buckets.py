"""The buckets that contain the keys of a database, and the state of all buckets at one moment (see `keyspace.py`)."""

from bisect import bisect_right
from collections.abc import Iterator
from itertools import accumulate, islice
from operator import attrgetter
from typing import Final

from tfraft.store.types.chunked_value import ChunkedValue
from tfraft.store.types.moments import Moments
from tfraft.store.types.untracking import untracked
from tfraft.store.types.values import HashValue, SetValue, Value

BUCKETS: Final = 1 << 14
GROUP_BITS: Final = 7
"""Keys are counted per group of 128 buckets: summing 128 numbers takes 1 µs, and a write changes only one of them."""

NO_DEADLINES: Final[dict[bytes, int]] = {}
"""Shared by all buckets without deadlines, and never modified, so that keys without a deadline need no extra memory."""

FREED_AT_ONCE: Final = 5_000
"""Number of keys or members whose memory is freed per step."""


class Bucket:
    """Some of the keys, with their values and deadlines.

    Use `put` for values other than strings, so that the garbage collector does not track them (see
    `store/types/untracking.py`)."""

    __slots__ = ("deadlines", "values")

    def __init__(self, values: dict[bytes, Value], deadlines: dict[bytes, int]) -> None:
        self.values = untracked(values)
        self.deadlines = untracked(deadlines)

    def put(self, key: bytes, value: Value) -> Value:
        """Set `key` to `value`, and return `value`."""
        self.values[key] = untracked(value)
        return value

    def copy(self) -> Bucket:
        """A copy that can be changed independently."""
        return Bucket(self.values.copy(), self.deadlines.copy() if self.deadlines else NO_DEADLINES)


EMPTY: Final = Bucket({}, NO_DEADLINES)
"""A placeholder for buckets that do not exist yet. Never modified."""


class Frozen:
    """All buckets as of one moment, and the contents of their large hashes and sets at that time."""

    __slots__ = ("_used", "buckets", "moments")

    def __init__(self, buckets: list[Bucket], used: bytes) -> None:
        self.buckets = buckets
        self._used = used
        self.moments = Moments()

    def bucket_indexes(self) -> Iterator[int]:
        """The positions of buckets that may contain keys, in ascending order."""
        return indexes_in(self._used)

    def release(self, bucket_index: int) -> None:
        """Release the bucket at `bucket_index`: its memory can be freed, and changes no longer copy it."""
        self.buckets[bucket_index] = EMPTY


def indexes_in(used: bytes | bytearray, first: int = 0) -> Iterator[int]:
    """The positions of the 1s from `first` on, in ascending order."""
    bucket_index = used.find(1, first)
    while bucket_index >= 0:
        yield bucket_index
        bucket_index = used.find(1, bucket_index + 1)


def free_buckets(buckets: list[Bucket]) -> Iterator[None]:
    """Free the memory of unused buckets, several thousand keys per step."""
    freed = 0
    buckets[:] = filter(attrgetter("values"), buckets)  # Drop the empty ones in C: in a small store, nearly all are.
    while buckets:
        freed += len(buckets.pop().values)
        if freed >= FREED_AT_ONCE:
            freed = 0
            yield


def free_flushed(buckets: list[Bucket]) -> Iterator[None]:
    """Like `free_buckets`, but large lists, sorted sets and streams are freed in steps, too.

    A snapshot may still read them, so they must not change. Instead, this makes copies that share their chunks, and
    frees the copies in steps after the originals are dropped."""
    copies: list[ChunkedValue] = []
    seen = 0
    for bucket in buckets:
        values = bucket.values.values()
        copies += [value.copy() for value in values if isinstance(value, ChunkedValue) and len(value) > FREED_AT_ONCE]
        seen += len(values)
        if seen >= FREED_AT_ONCE:
            seen = 0
            yield
    yield from free_buckets(buckets)
    for copy in copies:
        yield from copy.dissolve()


def free_members(members: HashValue | SetValue) -> Iterator[None]:
    """Free the memory of an unused hash or set, several thousand members per step."""
    if members.index is not None:
        yield from members.index.dissolve()
    while members:
        for _ in range(min(FREED_AT_ONCE, len(members))):
            members.popitem()
        yield


def key_at(number: int, buckets: list[Bucket], sizes: list[int]) -> bytes:
    """The key with this position in the order of the buckets, given the number of keys in each group of them."""
    group, number_in_group = row_of(number, sizes)
    group_buckets = [buckets[bucket_index] for bucket_index in range(group << GROUP_BITS, (group + 1) << GROUP_BITS)]
    row, number_in_bucket = row_of(number_in_group, [len(bucket.values) for bucket in group_buckets])
    return next(islice(group_buckets[row].values, number_in_bucket, None))


def row_of(number: int, sizes: list[int]) -> tuple[int, int]:
    """The row that contains item `number`, given the sizes of the rows, and the item's position in that row."""
    ends = list(accumulate(sizes))
    row = bisect_right(ends, number)
    row_start = ends[row] - sizes[row]
    return row, number - row_start
