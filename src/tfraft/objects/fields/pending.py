"""Writes of methods that later calls must see, but that the database does not have yet.

A batch of calls collects its writes here, so that the log gets one command for each hash instead of one for each call.
"""

from collections.abc import Iterator

from tfraft.objects.fields.hashes import ChangedHash, DatabaseView
from tfraft.store.types.values import HashValue, Value

Writes = list[list[bytes]]


class _PendingHash(ChangedHash, HashValue):
    """A `ChangedHash` that later calls accept as a stored hash. The dict that it inherits from `HashValue` stays
    empty."""


class PendingWrites:
    """A `DatabaseView` of `base` with some writes applied on top. `base` must not change meanwhile."""

    def __init__(self, base: DatabaseView) -> None:
        self._base = base
        self._hashes: dict[bytes, _PendingHash] = {}
        self._strings: dict[bytes, list[bytes]] = {}

    def get(self, key: bytes) -> Value | None:
        if key in self._hashes:
            return self._hashes[key] or None
        if key in self._strings:
            _, _, value, *_ = self._strings[key]  # SET key value …
            return value
        return self._base.get(key)

    def deadline_of(self, key: bytes) -> int | None:
        return self._base.deadline_of(key)

    def keys(self) -> Iterator[bytes]:
        return self._base.keys()

    def can_merge(self, writes: Writes) -> bool:
        """Whether none of the written keys has a time to live.

        A time to live ends when its hash becomes empty, even briefly, and the merged writes would not show that."""
        for words in writes:
            if words[1] not in self._hashes and self._base.deadline_of(words[1]) is not None:
                return False
        return True

    def add(self, writes: Writes) -> None:
        """Add the writes of a call: HSET, HDEL and DEL for hashes, and SET for other keys."""
        for words in writes:
            name = words[0]
            key = words[1]
            if name == b"SET":
                self._strings[key] = words
                continue
            if key not in self._hashes:
                self._hashes[key] = _PendingHash(self._base, key)
            changed = self._hashes[key]
            if name == b"HSET":
                for index in range(2, len(words), 2):
                    changed[words[index]] = words[index + 1]
            elif name == b"HDEL":
                for member in words[2:]:
                    changed.update_to(member, None)
            else:
                changed.clear()

    def writes(self) -> Writes:
        """Merged commands that have the same effect as all added writes."""
        writes: Writes = []
        for changed in self._hashes.values():
            writes += changed.writes()
        writes += self._strings.values()
        return writes
