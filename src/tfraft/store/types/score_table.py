"""The scores of the members of a sorted set, also for a million members.

A large table is divided into parts by the checksums of the members. A scan then reads only a few parts, and a copy
shares all parts with the original until either of them changes one (copy-on-write).
"""

from collections.abc import ItemsView, Iterable, Iterator, Mapping
from itertools import chain
from typing import Final
from zlib import crc32

from tfraft.store.types.member_index import PARTS, SHIFT
from tfraft.store.types.untracking import untracked

_LARGE: Final = 10_000
"""A table is divided when it exceeds this size, which takes about 3 ms."""


class _Items(ItemsView[bytes, float]):
    __slots__ = ()
    _mapping: ScoreTable

    def __iter__(self) -> Iterator[tuple[bytes, float]]:
        return chain.from_iterable(part.items() for part in self._mapping._parts)


class ScoreTable(Mapping[bytes, float]):
    """A map from members to scores, in no particular order: it can differ between servers."""

    __slots__ = ("_owned", "_parts", "_size")

    def __init__(self, scores: Mapping[bytes, float] | None = None) -> None:
        self._parts: list[dict[bytes, float]] = [dict(scores or {})]
        self._owned = bytearray(b"\1")
        """1 for each part that only this table uses, and may therefore change."""
        self._size = len(self._parts[0])
        if self._size > _LARGE:
            self._divide()

    def __len__(self) -> int:
        return self._size

    def __iter__(self) -> Iterator[bytes]:
        return chain.from_iterable(self._parts)

    def items(self) -> ItemsView[bytes, float]:
        """The members with their scores."""
        return _Items(self)

    def __getitem__(self, member: bytes) -> float:
        number = crc32(member) >> SHIFT if len(self._parts) > 1 else 0
        return self._parts[number][member]

    def __contains__(self, member: object) -> bool:
        return isinstance(member, bytes) and self.score(member) is not None

    def score(self, member: bytes) -> float | None:
        """The score of a member, or None. Faster than `get`."""
        number = crc32(member) >> SHIFT if len(self._parts) > 1 else 0
        return self._parts[number].get(member)

    def put(self, member: bytes, score: float) -> float | None:
        """Set the score of a member, and return the previous one, if any."""
        part = self._part_for_change(member)
        before = part.get(member)
        part[member] = score
        if before is None:
            self._size += 1
            if self._size > _LARGE and len(self._parts) == 1:
                self._divide()
        return before

    def remove(self, member: bytes) -> float | None:
        """Remove a member, and return its score; None if it was not there."""
        score = self._part_for_change(member).pop(member, None)
        if score is not None:
            self._size -= 1
        return score

    def copy(self) -> ScoreTable:
        """A copy that can be changed independently."""
        copy = ScoreTable()
        copy._parts[:] = self._parts
        copy._size = self._size
        copy._owned = bytearray(len(self._parts))
        self._owned = bytearray(len(self._parts))
        return copy

    def between(self, first: int, end: int) -> Iterable[bytes]:
        """The members with checksums from `first` to before `end`."""
        parts = self._parts if len(self._parts) == 1 else self._parts[first >> SHIFT : ((end - 1) >> SHIFT) + 1]
        return (member for member in chain.from_iterable(parts) if first <= crc32(member) < end)

    def dissolve(self) -> Iterator[None]:
        """Free the memory of a table that is not used any more, in steps of several thousand members."""
        while self._parts:
            del self._parts[-4:]
            yield

    def untrack(self) -> None:
        """Hide this table from the garbage collector (see `untracking.py`). This pays only for long-lived tables."""
        untracked(self)
        untracked(self._parts)
        untracked(self._parts[0])

    def _part_for_change(self, member: bytes) -> dict[bytes, float]:
        number = crc32(member) >> SHIFT if len(self._parts) > 1 else 0
        if not self._owned[number]:
            self._parts[number] = untracked(self._parts[number].copy())
            self._owned[number] = 1
        return self._parts[number]

    def _divide(self) -> None:
        parts: list[dict[bytes, float]] = [untracked({}) for _ in range(PARTS)]
        for member, score in self._parts[0].items():
            parts[crc32(member) >> SHIFT][member] = score
        self._parts[:] = parts
        self._owned = bytearray(b"\1" * PARTS)
