"""Finds the hash whose next field expires first (see `expiring_hash.py`)."""

from collections.abc import Callable
from typing import NamedTuple

from tfraft.store.types.expiring_hash import ExpiringHashValue
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.values import Value
from tfraft.support.lock_keys import LOCK_PREFIX


class NextFieldExpiry(NamedTuple):
    """The earliest deadline of any field, and the key and the value of its hash."""

    deadline_ms: int
    key: bytes
    fields: ExpiringHashValue


class FieldDeadlines:
    """The keys of all hashes with field deadlines, sorted by the earliest one.

    The time stored for a key is never later than the earliest deadline of its fields, but may be earlier. So commands
    that only remove deadlines, or replace the value, need not update that time."""

    __slots__ = ("_locks", "_others")

    def __init__(self) -> None:
        self._locks = SortedSetValue()
        self._others = SortedSetValue()

    def __copy__(self) -> FieldDeadlines:
        copy = FieldDeadlines()
        copy._locks = self._locks.copy()
        copy._others = self._others.copy()
        return copy

    def _keys_like(self, key: bytes) -> SortedSetValue:
        return self._locks if key.startswith(LOCK_PREFIX) else self._others

    def note(self, key: bytes, fields: ExpiringHashValue) -> None:
        """Must be called when `fields` is stored under `key`, or when a field gets a deadline."""
        deadline_ms = fields.next_deadline_ms()
        if deadline_ms is None:
            self.forget(key)
        else:
            self._keys_like(key).put(key, deadline_ms)

    def forget(self, key: bytes) -> None:
        """Must be called when `key` is removed."""
        self._keys_like(key).remove(key)

    def first(self, get: Callable[[bytes], Value | None], locks_until_ms: int = 0) -> NextFieldExpiry | None:
        """The hash in which the next field expires; None if no field has a deadline.

        A lock with a deadline up to `locks_until_ms` goes before all other hashes. `get` returns the value of a key.
        The result depends only on the values, so it is the same on all servers."""
        lock = self._first_of(self._locks, get)
        if lock is not None and lock.deadline_ms <= locks_until_ms:
            return lock
        other = self._first_of(self._others, get)
        return min(lock, other) if lock and other else lock or other

    def _first_of(self, keys: SortedSetValue, get: Callable[[bytes], Value | None]) -> NextFieldExpiry | None:
        while len(keys):
            noted_ms, key = keys.order[0]
            fields = get(key)
            if not isinstance(fields, ExpiringHashValue):
                self.forget(key)
            elif (deadline_ms := fields.next_deadline_ms()) == noted_ms:
                return NextFieldExpiry(deadline_ms, key, fields)
            else:
                self.note(key, fields)
        return None
