"""The change feed: what has happened to which key, in order. Watches, client tracking and notifications read it.

Every method of `Database` that changes a key appends a record. Each server applies the whole log, so all have the same
records, which are not part of the state. A record has these fields:

    changes    `Database.changes` of the first database after the change. `revision` is made from it
    group      increases with each command of a client, which may be a whole transaction or script
    database   its number
    key        empty for events of the whole database
    content    the new string, the class of any other new value, None if the key is gone, or NOTE
    event      its name in keyspace notifications; empty if it has none

A NOTE changes no value. It is the second event of one change, as `expire` after `set`, or concerns only a deadline or
a consumer group.

After each turn, the node calls `publish`, which passes the new records to the listeners. They then remain as the
*history*, until it exceeds its limit. Replaying the log fills the history again, and installing a snapshot empties it.

All fields of all records are in one flat list: that is the cheapest way to append, adds no work for the garbage
collector, and lets readers search the keys with a slice.
"""

from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterator
from operator import length_hint
from typing import Any, Final, TypeAlias

from tfraft.store.types.chunked_value import ChunkedValue
from tfraft.store.types.values import HashValue, SetValue

NOTE: Final = ""
FLUSHED: Final = b"flushdb"
"""The event of removing all keys of a database."""
REPLACED: Final = b"replaced"
"""The event of replacing all keys, by SWAPDB or a snapshot."""
NEXT_CLIENT: Final = b"client"
READ: Final = b"read"
"""Notes for client tracking, which change nothing (see `commands/feed.py`)."""

LARGE_BYTES: Final = 1024
"""Strings of this size have a limit of their own. Otherwise, a few calls of SETBIT would displace the whole history."""
_RECORD_BYTES: Final = 200
"""The approximate memory for a record, in addition to its key and its string."""
_COUNTED_AT_ONCE: Final = 256
_WIDTH: Final = 6
_GROUP: Final = 1
_KEY: Final = 3
_CONTENT: Final = 4

OnChange = Callable[[bytes | None], None]


class LargeString:
    """A large string in a record. `value` becomes None when the history has no room for it any more."""

    __slots__ = ("value",)

    def __init__(self, value: bytes) -> None:
        self.value: bytes | None = value


NewContent: TypeAlias = bytes | LargeString | type[HashValue | SetValue | ChunkedValue] | str | None
ChangeRecord: TypeAlias = tuple[int, int, int, bytes, NewContent, bytes]


class ChangeRecords:
    """Consecutive records of the feed."""

    __slots__ = ("_fields",)

    def __init__(self, fields: list[Any]) -> None:
        self._fields = fields

    def __iter__(self) -> Iterator[ChangeRecord]:
        fields = iter(self._fields)
        return zip(fields, fields, fields, fields, fields, fields, strict=True)

    def __len__(self) -> int:
        return len(self._fields) // _WIDTH

    def keys(self) -> list[bytes]:
        """The key of each record. Much faster than iterating."""
        return self._fields[_KEY::_WIDTH]


_discard: Final[Callable[[ChangeRecord], None]] = deque[object](maxlen=0).extend


class ChangeFeed:
    """The feed of one store. It discards all records until `keep` is called, so a draft has none."""

    def __init__(self) -> None:
        self.record = _discard
        """Appends a record."""
        self.group = 0
        """The group of the next record."""
        self.notes_new_keys = False
        """Whether creating a key adds the event `new`."""
        self.group_with_reads = -1
        """The group whose scripts report the keys that they read."""
        self.is_replaying = False
        """Whether the new records are from entries that this server already had when it started."""
        self.on_configured: Callable[[], None] = lambda: None
        """Called when the classes of keyspace notifications in the state may have changed."""
        self.listeners: list[Callable[[ChangeRecords], None]] = []
        """Called by `publish`. They must not change the store."""
        self.oldest_revision = 0
        """The history has all changes after this revision."""
        self._fields: list[Any] = []
        self._limit_bytes = 0
        self._offset = 0
        """The difference between `revision` and `changes`."""
        self._start = self._counted = self._published = 0
        """Positions in `_fields`: where the history starts, and where the counted and the published records end."""
        self._parts: deque[tuple[int, int]] = deque()
        """The number of fields and the memory of each counted part. Parts end between turns."""
        self._large: deque[tuple[LargeString, int]] = deque()
        self._size_bytes = self._large_bytes = 0

    def keep(self, limit_bytes: int, revision: int, changes: int) -> None:
        """Keep the records from now on, in about this much memory, and as much again for large strings."""
        self._limit_bytes = limit_bytes
        self.record = self._fields.extend
        self._restart(revision, changes)

    def observe(self, on_change: OnChange | None) -> None:
        """Call `on_change` with the key of each record at once, or with None if any key may have changed."""
        self.record = append = self._fields.extend if self._limit_bytes else _discard
        if on_change is not None:

            def record(fields: ChangeRecord) -> None:
                append(fields)
                *_, key, _, event = fields
                if event not in (NEXT_CLIENT, READ):
                    on_change(None if event in (FLUSHED, REPLACED) else key)

            self.record = record

    def hold(self, value: bytes) -> LargeString:
        """The content for the record of a large string. The oldest ones are released to make room for it."""
        while self._large and self._large_bytes + len(value) > self._limit_bytes:
            oldest, size_bytes = self._large.popleft()
            oldest.value = None
            self._large_bytes -= size_bytes
        held = LargeString(value)
        self._large.append((held, len(value)))
        self._large_bytes += len(value)
        return held

    def replaced(self, revision: int, changes: int) -> None:
        """Record that any key may have changed. The history ends if the first database has a new revision."""
        if revision - changes != self._offset or changes != self._last_changes():
            self._restart(revision, changes)
        self.record((changes, self.group, 0, b"", NOTE, REPLACED))

    def _last_changes(self) -> int:
        return self._fields[-_WIDTH] if len(self._fields) > self._start else self.oldest_revision - self._offset

    def _restart(self, revision: int, changes: int) -> None:
        self.oldest_revision, self._offset, self._start = revision, revision - changes, len(self._fields)

    def publish(self) -> None:
        """Pass the new records to the listeners, and remove the oldest ones if there are too many."""
        fields, start = self._fields, self._published
        self._published = len(fields)
        if start < len(fields) and self.listeners:
            records = ChangeRecords(fields[start:])
            for listener in self.listeners.copy():
                listener(records)
        if len(fields) - self._counted >= _COUNTED_AT_ONCE * _WIDTH:
            self._count()

    def _count(self) -> None:
        fields, start = self._fields, self._counted
        keys, contents = fields[start + _KEY :: _WIDTH], fields[start + _CONTENT :: _WIDTH]
        size_bytes = len(keys) * _RECORD_BYTES + sum(map(len, keys)) + sum(map(length_hint, contents))
        if self._size_bytes > self._limit_bytes:  # Without the new part: a large transaction must reach its watchers.
            self._trim()
        self._parts.append((len(keys) * _WIDTH, size_bytes))
        self._size_bytes += size_bytes
        self._counted = self._published = len(fields)

    def _trim(self) -> None:
        """Remove an eighth more than necessary, since the rest of the list has to move each time."""
        count = 0
        while self._size_bytes > self._limit_bytes * 7 // 8:
            fields, size_bytes = self._parts.popleft()
            count += fields
            self._size_bytes -= size_bytes
        if count > self._start:
            self.oldest_revision = self._fields[count - _WIDTH] + self._offset
        self._start = max(self._start - count, 0)
        del self._fields[:count]

    def after(self, revision: int, count: int) -> ChangeRecords:
        """The first `count` records after a revision that is not older than `oldest_revision`, and the rest of the
        last one's group."""
        fields = self._fields
        places = range(self._start, len(fields), _WIDTH)
        rest = places[bisect_right(places, revision - self._offset, key=fields.__getitem__) :]
        if len(rest) > count:
            last_group = fields[rest[count - 1] + _GROUP]
            count = bisect_right(rest, last_group, key=lambda place: fields[place + _GROUP])
        return ChangeRecords(fields[rest.start : rest.start + count * _WIDTH])

    def revision_at(self, records: ChangeRecords) -> int:
        """The revision after these records of the history, of which there must be some."""
        return self.revision_of(records._fields[-_WIDTH])

    def revision_of(self, changes: int) -> int:
        """The revision of a record in the history."""
        return changes + self._offset
