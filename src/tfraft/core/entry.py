"""Log entries, and sequences of them.

Sequences are stored in columns: an array of terms, a string of kinds, and a list of `bytes`. With a million entry
objects, a garbage collection takes 130 to 200 ms, long enough to lose leadership; with three columns it takes no time.
`Entry` represents a single row.
"""

from array import array
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import IntEnum

from tfraft.support.record import record


class EntryKind(IntEnum):
    """What happens when an entry is committed."""

    COMMAND = 0
    """Apply `data` to the state machine."""
    NO_OP = 1
    """Nothing. The first entry of each leader, which commits all earlier ones (§3.6.2, §6.4)."""
    CONFIGURATION = 2
    """`data` is the new cluster configuration, which takes effect as soon as the entry is appended (§4.1)."""
    REGISTER_CLIENT = 3
    """Open a client session. Its client id is the index of this entry (§6.3)."""
    VERSION = 4
    """For Raft, a no-op. The state machine behaves as the cluster version in `data`, a decimal number, from here on."""


@record
class Entry:
    """One entry: the term in which a leader received it, its kind and its data. Its index is its place in the log."""

    term: int
    kind: EntryKind
    data: bytes = b""


@dataclass(slots=True, eq=False, repr=False)
class Entries:
    """A sequence of consecutive entries, stored in columns. Treat it as immutable.

    `terms`, `kinds` and `data` have the same length, and `terms` never decreases."""

    terms: array[int]
    kinds: bytes
    data: list[bytes]

    @classmethod
    def of(cls, *entries: Entry) -> Entries:
        """A sequence of `entries`."""
        return cls.from_rows(entries)

    @classmethod
    def from_rows(cls, rows: Iterable[Entry]) -> Entries:
        """A sequence of `rows`."""
        rows = list(rows)
        return cls(
            array("Q", [row.term for row in rows]),
            bytes([row.kind for row in rows]),
            [row.data for row in rows],
        )

    def __len__(self) -> int:
        return len(self.data)

    def __iter__(self) -> Iterator[Entry]:
        return map(Entry, self.terms, map(EntryKind, self.kinds), self.data)

    def __getitem__(self, position: int) -> Entry:
        return Entry(self.terms[position], EntryKind(self.kinds[position]), self.data[position])

    def first(self, count: int) -> Entries:
        """The first `count` entries."""
        return Entries(self.terms[:count], self.kinds[:count], self.data[:count])

    def skip(self, count: int) -> Entries:
        """All entries except the first `count`."""
        return Entries(self.terms[count:], self.kinds[count:], self.data[count:]) if count else self

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Entries)
            and self.terms == other.terms
            and self.kinds == other.kinds
            and self.data == other.data
        )

    def __hash__(self) -> int:
        return hash((self.kinds, tuple(self.data)))

    def __repr__(self) -> str:
        return f"Entries.of({', '.join(map(repr, self))})"


NO_ENTRIES = Entries(array("Q"), b"", [])
