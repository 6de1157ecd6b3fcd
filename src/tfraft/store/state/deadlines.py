"""Finds the bucket of the database with the earliest deadline.

The heap contains buckets, not keys, so its size and the time to rebuild it are limited, even with a million deadlines.
Items can be outdated, because a key may have been removed or have a later deadline now. An item only guarantees that
its bucket has no earlier deadline; the caller must look into the bucket.
"""

from heapq import heapify, heappop, heappush
from typing import Final

from tfraft.store.state.buckets import Bucket

Item = tuple[int, int]
"""A deadline, in milliseconds since 1970, and the position of a bucket."""

_MAX_ITEMS_PER_BUCKET: Final = 4
"""The heap is rebuilt without outdated items when it has more than this many items per bucket."""


class Deadlines:
    """One valid item for each bucket with deadlines, at or before its earliest deadline."""

    __slots__ = ("_earliest_ms", "_heap")

    def __init__(self) -> None:
        self._heap: list[Item] = []
        self._earliest_ms: dict[int, int] = {}
        """The deadline in the valid item of each bucket, by position. Other items in the heap are skipped."""

    def __copy__(self) -> Deadlines:
        copy = Deadlines()
        copy._heap = self._heap.copy()
        copy._earliest_ms = self._earliest_ms.copy()
        return copy

    def add(self, deadline_ms: int, bucket_index: int) -> None:
        """Make sure that the valid item of the bucket at `bucket_index` is not later than `deadline_ms`."""
        earliest_ms = self._earliest_ms.get(bucket_index)
        if earliest_ms is not None and earliest_ms <= deadline_ms:
            return
        self._earliest_ms[bucket_index] = deadline_ms
        heappush(self._heap, (deadline_ms, bucket_index))
        if len(self._heap) > _MAX_ITEMS_PER_BUCKET * len(self._earliest_ms):
            self._heap = [(earliest_ms, bucket_index) for bucket_index, earliest_ms in self._earliest_ms.items()]
            heapify(self._heap)

    def first(self) -> Item | None:
        """The earliest valid item: no bucket has an earlier deadline. None if there are no deadlines."""
        while self._heap:
            deadline_ms, bucket_index = self._heap[0]
            if self._earliest_ms.get(bucket_index) == deadline_ms:
                return deadline_ms, bucket_index
            heappop(self._heap)
        return None

    def drop(self, bucket_index: int) -> None:
        """Invalidate the item of the bucket at `bucket_index`."""
        del self._earliest_ms[bucket_index]

    def update(self, bucket_index: int, buckets: list[Bucket]) -> None:
        """Set the item of the bucket at `bucket_index` to its earliest deadline, if any."""
        self.drop(bucket_index)
        if deadlines := buckets[bucket_index].deadlines:
            self.add(min(deadlines.values()), bucket_index)


def is_current(item: Item, buckets: list[Bucket]) -> bool:
    """Whether `item` is the earliest deadline of its bucket, and not an outdated one."""
    deadline_ms, bucket_index = item
    return min(buckets[bucket_index].deadlines.values(), default=None) == deadline_ms
