"""A full chunk of the entries of a stream, in a quarter of the memory that a list of tuples needs."""

from array import array
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import Any, Final

from tfraft.store.types.untracking import untracked

ID_BYTES: Final = 16
MAX_PACKED_BYTES: Final = 512 * 1024
"""Larger chunks are not packed: their entries are so long that it would save little."""


class PackedEntries(Sequence[tuple[int, bytes]]):
    """Entries that cannot be changed. No sequence is their `owner`, so `Chunks` copies them to a list before changing
    them."""

    __slots__ = ("_data", "_starts")

    owner = None

    def __init__(self, entries: Sequence[tuple[int, bytes]]) -> None:
        rows = [entry_id.to_bytes(ID_BYTES) + fields for entry_id, fields in entries]
        self._data = b"".join(rows)
        self._starts = untracked(array("I", accumulate(map(len, rows), initial=0)))
        untracked(self)

    def __len__(self) -> int:
        return len(self._starts) - 1

    def __getitem__(self, index: Any) -> Any:
        """The entry at `index`, which must be an integer, not a slice."""
        index %= len(self)
        start = self._starts[index]
        end = self._starts[index + 1]
        entry_id = int.from_bytes(self._data[start : start + ID_BYTES])
        return entry_id, self._data[start + ID_BYTES : end]

    def __iter__(self) -> Iterator[tuple[int, bytes]]:
        return map(self.__getitem__, range(len(self)))


def pack(entries: Sequence[tuple[int, bytes]]) -> PackedEntries | None:
    """The entries in packed form; None if they are too long."""
    return PackedEntries(entries) if sum(len(fields) for _, fields in entries) <= MAX_PACKED_BYTES else None
