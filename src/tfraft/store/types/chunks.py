"""A sequence that is fast at both ends, fast to search if it is sorted, and cheap to copy, even with a million items.

The items are divided into chunks of at most `MAX_ITEMS`. Adding or removing an item moves only the items of one chunk.
A copy shares all chunks with the original, and either of them copies a chunk before changing it (copy-on-write). So a
snapshot of a list with a million items costs a copy of 2,000 pointers, and not of the items.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import accumulate, chain, islice
from operator import itemgetter
from typing import Any, Final, cast

from tfraft.store.types.untracking import untracked

MAX_ITEMS: Final = 1024
"""A chunk that exceeds this size is split in halves."""

_last: Final[Callable[[list[Any]], Any]] = itemgetter(-1)


class _Chunk[T](list[T]):
    """Some consecutive items. Only the sequence whose `_owner` is this `owner` may change them."""

    __slots__ = ("owner",)

    owner: object


class Chunks[T: Any]:
    """A sequence of items. Methods that are only for sorted sequences say so; their items must have an order."""

    __slots__ = ("_chunks", "_ends", "_owner", "size")

    def __init__(self, items: Iterable[T] = ()) -> None:
        self._owner = object()
        self._chunks: list[_Chunk[T]] = untracked([])
        self.size = 0
        """The number of items. Reading it takes a tenth of the time of `len`."""
        self._ends: list[int] | None = None
        """The number of items up to the end of each chunk; None if it has to be computed again."""
        if type(items) is list and 0 < len(items) <= MAX_ITEMS:  # Four times as fast as `extend`.
            self._chunks.append(self._new_chunk(items))
            self.size = len(items)
        elif items:
            self.extend(items)
        untracked(self)

    def __len__(self) -> int:
        return self.size

    def __iter__(self) -> Iterator[T]:
        return chain.from_iterable(self._chunks)

    def __reversed__(self) -> Iterator[T]:
        return chain.from_iterable(map(reversed, reversed(self._chunks)))

    def __getitem__(self, index: int) -> T:
        """The item at `index`, which must be from 0 to the length - 1."""
        chunk, offset = self._locate(index)
        return self._chunks[chunk][offset]

    def __setitem__(self, index: int, item: T) -> None:
        chunk, offset = self._locate(index)
        self._writable_chunk(chunk)[offset] = item

    def copy(self) -> Chunks[T]:
        """A copy that can be changed independently."""
        copy: Chunks[T] = Chunks()
        copy._chunks += self._chunks
        copy.size = self.size
        copy._ends = self._ends
        self._owner = object()  # From now on, neither of them owns the chunks that they share.
        return copy

    def items_from(self, start: int) -> Iterator[T]:
        """The items from index `start` on. The sequence must not change meanwhile."""
        if start >= self.size:
            return iter(())
        chunk, offset = self._locate(start)
        return self._forwards(chunk, offset)

    def items_before(self, end: int) -> Iterator[T]:
        """The items before index `end`, backwards. The sequence must not change meanwhile."""
        if end <= 0:
            return iter(())
        chunk, offset = self._locate(end - 1)
        return self._backwards(chunk, offset + 1)

    # --- Changes at the ends and at an index ---

    def append(self, item: T) -> None:
        """Add `item` at the end."""
        chunks = self._chunks
        if not chunks or len(chunks[-1]) >= MAX_ITEMS:
            chunks.append(self._new_chunk(()))
        chunk = chunks[-1]
        if chunk.owner is not self._owner:
            chunk = self._writable_chunk(-1)
        chunk.append(item)
        self.size += 1
        self._ends = None

    def append_left(self, item: T) -> None:
        """Add `item` at the beginning."""
        chunks = self._chunks
        if not chunks or len(chunks[0]) >= MAX_ITEMS:
            chunks.insert(0, self._new_chunk(()))
        chunk = chunks[0]
        if chunk.owner is not self._owner:
            chunk = self._writable_chunk(0)
        chunk.insert(0, item)
        self.size += 1
        self._ends = None

    def extend(self, items: Iterable[T]) -> None:
        """Add `items` at the end."""
        rest = iter(items)
        if self._chunks and len(self._chunks[-1]) < MAX_ITEMS:
            last = self._writable_chunk(len(self._chunks) - 1)
            size_before = len(last)
            last.extend(islice(rest, MAX_ITEMS - size_before))
            self.size += len(last) - size_before
        while chunk := self._new_chunk(islice(rest, MAX_ITEMS)):
            self._chunks.append(chunk)
            self.size += len(chunk)
        self._ends = None

    def pop(self) -> T:
        """Remove and return the last item; there must be one."""
        return self._pop_at(len(self._chunks) - 1, -1)

    def pop_left(self) -> T:
        """Remove and return the first item; there must be one."""
        return self._pop_at(0, 0)

    def insert(self, index: int, item: T) -> None:
        """Add `item` before the one at `index`, or at the end if `index` is the length."""
        if index >= self.size:
            self.append(item)
        else:
            chunk, offset = self._locate(index)
            self._writable_chunk(chunk).insert(offset, item)
            self._added_to(chunk)

    def delete(self, start: int, end: int) -> list[list[T]]:
        """Remove the items from index `start` to before `end`, and return them in pieces.

        Whole chunks are removed without looking at their items."""
        if start >= end:
            return []
        first, first_offset = self._locate(start)
        last, last_offset = self._locate(end - 1)
        if first == last:
            chunk = self._writable_chunk(first)
            removed: list[list[T]] = [chunk[first_offset : last_offset + 1]]
            del chunk[first_offset : last_offset + 1]
        else:
            front = self._writable_chunk(first)
            back = self._writable_chunk(last)
            removed = [front[first_offset:], *self._chunks[first + 1 : last], back[: last_offset + 1]]
            del front[first_offset:], back[: last_offset + 1]
            del self._chunks[first + 1 : last]
        # The chunks at both ends may have become empty.
        self._chunks[first : first + 2] = [chunk for chunk in self._chunks[first : first + 2] if chunk]
        self.size -= end - start
        self._ends = None
        return removed

    # --- Items that are equal to a given one ---

    def indexes_of(self, item: T, from_end: bool = False) -> Iterator[int]:
        """The indexes of all items that are equal to `item`; if `from_end`, the last one comes first.

        The sequence must not change meanwhile."""
        if from_end:
            start = self.size
            for chunk in reversed(self._chunks):
                start -= len(chunk)
                if item in chunk:  # Most chunks do not contain it, and this is the fastest way to find out.
                    yield from [start + offset for offset in reversed(_offsets_of(item, chunk))]
        else:
            start = 0
            for chunk in self._chunks:
                if item in chunk:
                    yield from [start + offset for offset in _offsets_of(item, chunk)]
                start += len(chunk)

    def remove(self, item: T, most: int, from_end: bool = False) -> int:
        """Remove the first items that are equal to `item`, or the last ones if `from_end`, but at most `most`.

        `most` must be positive. Returns how many were removed."""
        remaining = most
        chunks = self._chunks
        numbers = reversed(range(len(chunks))) if from_end else range(len(chunks))
        for number in numbers:
            found = chunks[number].count(item)
            if found == 1:  # The usual case, as for the ID of a job, and several times as fast.
                self._writable_chunk(number).remove(item)
                remaining -= 1
            elif found:
                chunk = self._writable_chunk(number)
                offsets = _offsets_of(item, chunk)
                to_remove = offsets[-remaining:] if from_end else offsets[:remaining]
                for offset in reversed(to_remove):
                    del chunk[offset]
                remaining = max(remaining - found, 0)
            if not remaining:
                break
        if not all(chunks):
            self._chunks[:] = filter(None, chunks)
        self.size -= most - remaining
        self._ends = None
        return most - remaining

    # --- Sorted sequences ---

    def add(self, item: T) -> None:
        """Add `item` to a sorted sequence, in its order."""
        chunks: Any = self._chunks
        if not chunks or chunks[-1][-1] < item:  # Queues add increasing scores, which need no search.
            self.append(item)
            return
        chunk = self._chunk_of(item)
        items: Any = self._writable_chunk(chunk)
        insort(items, item)
        self._added_to(chunk)

    def discard(self, item: T) -> bool:
        """Remove `item` from a sorted sequence, and return whether it was there."""
        return self.take(item) is not None

    def take(self, item: T) -> T | None:
        """Remove the item that equals `item` from a sorted sequence, and return it; None if there is none."""
        chunk = self._chunk_of(item)
        if chunk == len(self._chunks):
            return None
        items: Any = self._chunks[chunk]
        offset = bisect_left(items, item)
        return self._pop_at(chunk, offset) if items[offset] == item else None

    def replace(self, item: T, new: T) -> None:
        """Replace `item`, which must be there, by `new`, which must have the same position in the sort order."""
        chunk = self._chunk_of(item)
        items: Any = self._writable_chunk(chunk)
        items[bisect_left(items, item)] = new

    def starting_at(self, item: T) -> Iterator[T]:
        """The items of a sorted sequence that are not less than `item`. The sequence must not change meanwhile."""
        chunk = self._chunk_of(item)
        if chunk == len(self._chunks):
            return iter(())
        items: Any = self._chunks[chunk]
        return self._forwards(chunk, bisect_left(items, item))

    def ending_before(self, item: T) -> Iterator[T]:
        """The items of a sorted sequence that are less than `item`, backwards. It must not change meanwhile."""
        chunk = self._chunk_of(item)
        if chunk == len(self._chunks):
            return cast("Iterator[T]", reversed(self))
        items: Any = self._chunks[chunk]
        return self._backwards(chunk, bisect_left(items, item))

    def index_of(self, item: T) -> int:
        """The number of items in a sorted sequence that are less than `item`: its index, if it is there."""
        chunk = self._chunk_of(item)
        if chunk == len(self._chunks):
            return self.size
        items: Any = self._chunks[chunk]
        in_earlier_chunks = self._all_ends()[chunk - 1] if chunk else 0
        return in_earlier_chunks + bisect_left(items, item)

    def _chunk_of(self, item: T) -> int:
        """The first chunk whose last item is not less than `item`; the number of chunks if there is none."""
        return bisect_left(self._chunks, item, key=_last)

    # --- Chunks ---

    def chunks(self) -> Iterator[list[T]]:
        """The items in pieces, which must not be changed."""
        return iter(self._chunks)

    def append_packing(self, item: T, pack: Callable[[Sequence[T]], Sequence[T] | None]) -> None:
        """Like `append`. A chunk that is then full is replaced with the result of `pack`, if any: the same items in a
        form that needs less memory, and has an `owner` of None. The first chunk is never packed, as it changes
        often."""
        self.append(item)
        if len(self._chunks[-1]) == MAX_ITEMS and len(self._chunks) > 1:
            self._chunks[-1] = cast(_Chunk[T], pack(self._chunks[-1]) or self._chunks[-1])

    def dissolve(self) -> Iterator[None]:
        """Free the memory of a sequence that is not used any more, in steps of several thousand items."""
        while self._chunks:
            del self._chunks[-4:]
            yield

    def _forwards(self, number: int, offset: int) -> Iterator[T]:
        """The items from this offset in the chunk `number` on."""
        chunks = self._chunks
        first = map(chunks[number].__getitem__, range(offset, len(chunks[number])))
        later_chunks = map(chunks.__getitem__, range(number + 1, len(chunks)))  # Unlike slices, these copy nothing.
        return chain(first, chain.from_iterable(later_chunks))

    def _backwards(self, number: int, offset: int) -> Iterator[T]:
        """The items before this offset in the chunk `number`, backwards."""
        chunks = self._chunks
        first = map(chunks[number].__getitem__, range(offset - 1, -1, -1))
        earlier_chunks = (reversed(chunks[earlier]) for earlier in range(number - 1, -1, -1))
        return chain(first, chain.from_iterable(earlier_chunks))

    def _new_chunk(self, items: Iterable[T]) -> _Chunk[T]:
        chunk = _Chunk(items)  # With an `__init__` in Python, this would take three times as long.
        chunk.owner = self._owner
        return untracked(chunk)

    def _writable_chunk(self, number: int) -> _Chunk[T]:
        """The chunk, copied first if it belongs to another sequence, too."""
        chunk = self._chunks[number]
        if chunk.owner is not self._owner:
            chunk = self._chunks[number] = self._new_chunk(chunk)
        return chunk

    def _added_to(self, number: int) -> None:
        """Note that the chunk has one more item, and split it if it has too many."""
        self.size += 1
        self._ends = None
        chunk = self._chunks[number]
        if len(chunk) > MAX_ITEMS:
            half = len(chunk) // 2
            self._chunks.insert(number + 1, self._new_chunk(chunk[half:]))
            del chunk[half:]

    def _pop_at(self, number: int, offset: int) -> T:
        chunk = self._chunks[number]
        if chunk.owner is not self._owner:
            chunk = self._writable_chunk(number)
        item = chunk.pop(offset)
        if not chunk:
            del self._chunks[number]
        self.size -= 1
        self._ends = None
        return item

    def _locate(self, index: int) -> tuple[int, int]:
        """The chunk of the item at `index`, and the item's offset in that chunk. Indexes near the ends are found
        without a search."""
        assert 0 <= index < self.size, "the caller checks the index"
        if index < len(self._chunks[0]):
            return 0, index
        last = len(self._chunks) - 1
        from_end = self.size - index
        if from_end <= len(self._chunks[last]):
            return last, len(self._chunks[last]) - from_end
        ends = self._all_ends()
        chunk = bisect_right(ends, index)
        return chunk, index - ends[chunk - 1]

    def _all_ends(self) -> list[int]:
        if self._ends is None:
            self._ends = untracked(list(accumulate(map(len, self._chunks))))
        return self._ends


def _offsets_of[T](item: T, chunk: list[T]) -> list[int]:
    return [offset for offset, other in enumerate(chunk) if other == item]


def release[T](pieces: list[list[T]]) -> Iterator[None]:
    """Free the memory of what `Chunks.delete` has returned, in steps of several thousand items."""
    while pieces:
        del pieces[-4:]
        yield
