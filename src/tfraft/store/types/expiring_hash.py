"""A HASH with deadlines for some of its fields.

It is a type of its own, so that hashes without deadlines need no extra memory or time. Commands written for
`HashValue` work on it, too: setting a field removes its deadline, as in Redis, and `replace` keeps it.

Without deadlines, it must have the same effect as a `HashValue`: a snapshot does not distinguish them.
"""

from collections.abc import Collection
from itertools import takewhile
from typing import Any

from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.values import HashValue


class DeadlinesByField(SortedSetValue):
    """The fields with a deadline, sorted by it, in milliseconds since 1970. Floats are exact up to 2**53."""

    __slots__ = ()

    code = 10
    """The type of the rows with deadlines in snapshots. It is not a type of values."""


class ExpiringHashValue(HashValue):
    """A HASH in which fields can have `deadlines`."""

    __slots__ = ("deadlines", "least")

    def __init__(self, fields: HashValue, deadlines: DeadlinesByField | None = None) -> None:
        super().__init__(fields)
        self.deadlines = deadlines or DeadlinesByField()
        self.least: bytes | None = None
        """The lowest of the values, if it is known. Locks need it at each renewal (see `commands/fenced_locks.py`)."""

    def will_change(self, names: Collection[bytes]) -> None:
        self.least = None
        super().will_change(names)

    def __setitem__(self, name: bytes, value: bytes) -> None:
        self.deadlines.remove(name)
        super().__setitem__(name, value)

    def pop(self, name: bytes, default: Any = None) -> Any:
        """Remove a field with its deadline, and return its value."""
        self.deadlines.remove(name)
        return super().pop(name, default)

    def copy(self) -> ExpiringHashValue:
        return ExpiringHashValue(self, self.deadlines.copy()).with_index_of(self)

    def deadline_of(self, name: bytes) -> int | None:
        """When a field expires; None if it has no deadline."""
        deadline_ms = self.deadlines.scores.get(name)
        return None if deadline_ms is None else int(deadline_ms)

    def next_deadline_ms(self) -> int | None:
        """When the next field expires; None if none has a deadline."""
        if not self.deadlines:
            return None
        deadline_ms, _name = self.deadlines.order[0]
        return int(deadline_ms)

    def expired(self, time_ms: int) -> list[bytes]:
        """The fields whose deadline is not later than `time_ms`, in the order of their deadlines."""
        return [name for _, name in takewhile(lambda pair: pair[0] <= time_ms, self.deadlines.order)]

    def remove_first(self, names: list[bytes]) -> None:
        """Remove the fields with the earliest deadlines, which must be `names`. Much faster than `pop` for each."""
        self.deadlines.delete(0, len(names))
        for name in names:
            super().pop(name)
