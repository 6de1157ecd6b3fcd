"""Finds members of a large hash or set by their rank or their checksum, for random choices and scans.

A dict can only be walked from its start, which takes 7 ms with a million members. The index holds the names of the
members, divided into parts by their checksums, and sorted within each part. So it depends only on the members: it need
not be in snapshots, and a server may build it at any time.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Container, Iterable, Iterator
from itertools import accumulate, chain
from typing import Final
from zlib import crc32

from tfraft.store.types.untracking import untracked

PARTS: Final = 1024
SHIFT: Final = 22
"""A checksum has 32 bits, and the number of a part is the first 10 of them."""
INDEXED_FROM: Final = 10_000
"""The number of members from which a value has an index. Building it then takes about 2 ms."""


class MemberIndex:
    """The names of the members of one value. Call `update` before reading it."""

    __slots__ = ("_is_owned", "_is_sorted", "_parts", "_size", "changed_names")

    def __init__(self, names: Iterable[bytes] = ()) -> None:
        self._parts: list[list[bytes]] = untracked([untracked([]) for _ in range(PARTS)])
        self._is_owned = bytearray(b"\1" * PARTS)
        """1 for each part that only this index uses, and may therefore change."""
        self._size = 0
        self.changed_names: Collection[bytes] = ()
        """The names that may have been added to the value, or removed from it, since the last `update`."""
        self.extend(names)

    def __len__(self) -> int:
        return self._size

    def extend(self, names: Iterable[bytes]) -> None:
        """Add new names, before the index is copied. Each part is sorted only when it is needed."""
        parts = self._parts
        for name in names:
            parts[crc32(name) >> SHIFT].append(name)
        self._size = sum(map(len, parts))
        self._is_sorted = bytearray(PARTS)

    def update(self, members: Container[bytes]) -> None:
        """Add or remove the `changed_names` names, depending on whether they are `members` now."""
        for name in self.changed_names:
            number = crc32(name) >> SHIFT
            part = self._sorted(number)
            position = bisect_left(part, name)
            was_member = position < len(part) and part[position] == name
            if was_member == (name in members):
                continue
            if not self._is_owned[number]:
                self._is_owned[number] = 1
                part = self._parts[number] = untracked(part.copy())
            if was_member:
                del part[position]
                self._size -= 1
            else:
                part.insert(position, name)
                self._size += 1
        self.changed_names = ()

    def copy(self, *, is_draft: bool = False) -> MemberIndex:
        """A copy that can be changed independently. If it `is_draft`, it is valid only until this one changes."""
        copy = MemberIndex.__new__(MemberIndex)
        copy._parts = untracked(self._parts.copy())
        copy._size = self._size
        copy.changed_names = self.changed_names
        copy._is_owned = bytearray(PARTS)
        copy._is_sorted = self._is_sorted.copy()
        if not is_draft:
            self._is_owned = bytearray(PARTS)
        return copy

    def at(self, ranks: Iterable[int]) -> Iterator[bytes]:
        """The names with these ranks, each from 0 to the length - 1."""
        ends = list(accumulate(map(len, self._parts)))
        for rank in ranks:
            number = bisect_right(ends, rank)
            yield self._sorted(number)[rank - ends[number]]  # A negative index, from the end of the part.

    def between(self, first: int, end: int) -> Iterable[bytes]:
        """The names with checksums from `first` to before `end`."""
        numbers = range(first >> SHIFT, min(((end - 1) >> SHIFT) + 1, PARTS))
        return (name for name in chain.from_iterable(map(self._sorted, numbers)) if first <= crc32(name) < end)

    def _sorted(self, number: int) -> list[bytes]:
        if not self._is_sorted[number]:
            self._is_sorted[number] = 1
            self._parts[number].sort()  # This does not disturb a copy that shares the part.
        return self._parts[number]

    def dissolve(self) -> Iterator[None]:
        """Free the memory of an index that is not used any more, in steps of several thousand names."""
        while self._parts:
            del self._parts[-16:]
            yield
