"""The contents of large hashes and sets at the start of a snapshot, while commands continue to change them in place.

Copying a value with a million members takes 30 ms, during which all clients would wait. A `Moment` copies only the
names, in a fifth of that time. Afterwards, it is enough to store the old value of each member that a command changes.
"""

from collections.abc import Iterable, Iterator
from typing import Any, Final

from tfraft.store.types.expiring_hash import DeadlinesByField, ExpiringHashValue
from tfraft.store.types.untracking import untracked
from tfraft.store.types.values import HashValue, SetValue

LARGE: Final = 10_000
"""Minimum number of members. Smaller values are copied, which takes at most 0.3 ms."""


class Moment:
    """The members of `value` at the time when this object is created."""

    __slots__ = ("_replaced", "_value", "deadlines", "names")

    def __init__(self, value: HashValue | SetValue) -> None:
        self._value: dict[bytes, Any] = value
        self._replaced: dict[bytes, Any] = {}
        self.names = untracked(list(value))
        """In their original order."""
        self.deadlines: DeadlinesByField | None = None
        """The deadlines of fields, if the value can have any."""
        if isinstance(value, ExpiringHashValue):
            self.deadlines = value.deadlines
            value.deadlines = value.deadlines.successor()

    def note(self, names: Iterable[bytes]) -> None:
        """Store the current values of these members. Must be called before each change."""
        for name in names:
            if name in self._value:
                self._replaced.setdefault(name, self._value[name])

    def items(self) -> Iterator[tuple[bytes, Any]]:
        """The fields of a hash with their original values, in their original order."""
        for name in self.names:
            yield name, self._replaced[name] if name in self._replaced else self._value[name]


class Moments:
    """The original contents of all large values in a snapshot."""

    __slots__ = ("_by_key",)

    def __init__(self) -> None:
        self._by_key: dict[bytes, Moment] = {}

    def of(self, key: bytes, value: HashValue | SetValue) -> Moment | None:
        """The members that `value`, the snapshot's value of `key`, had at the first call; None if it is small."""
        moment = self._by_key.get(key)
        if moment is None and len(value) >= LARGE:
            moment = self._by_key[key] = Moment(value)
        return moment
