"""A STREAM: entries with fields, sorted by ID, and the consumer groups that read them.

Like Redis, a stream remembers how many entries it has ever had, and the highest ID that was deleted. From this, it
computes how many entries a group has read, and how many are left.
"""

from collections.abc import Iterator
from itertools import islice, takewhile
from typing import Final, Self

import msgspec

from tfraft.store.types.chunked_value import ChunkedValue, divide
from tfraft.store.types.chunks import Chunks
from tfraft.store.types.consumer_group import UNKNOWN, ConsumerGroup, Pending
from tfraft.store.types.packed_entries import ID_BYTES, pack
from tfraft.store.types.untracking import untracked

Entry = tuple[int, bytes]
"""An ID, and the fields with their values as a RESP array of strings, so that replies are created quickly."""

# The kinds of parts in a snapshot.
_STREAM: Final = 0
_ENTRIES: Final = 1
_GROUP: Final = 2
_CONSUMERS: Final = 3
_PENDING: Final = 4
_ACTIVE: Final = 5

_encode: Final = msgspec.msgpack.Encoder().encode
_decode: Final = msgspec.msgpack.Decoder(tuple[int, bytes, msgspec.Raw]).decode
_decode_members: Final = msgspec.msgpack.Decoder(list[tuple[object, ...]]).decode
_decode_stream: Final = msgspec.msgpack.Decoder(list[tuple[bytes, bytes, int]]).decode
_decode_entries: Final = msgspec.msgpack.Decoder(list[tuple[bytes, bytes]]).decode
_decode_group: Final = msgspec.msgpack.Decoder(list[tuple[bytes, int]]).decode
_decode_consumers: Final = msgspec.msgpack.Decoder(list[tuple[bytes, int]]).decode
_decode_pending: Final = msgspec.msgpack.Decoder(list[tuple[bytes, bytes, int, int]]).decode


def awaited_in(group: bytes) -> bytes:
    """The name of the queue in which the clients of a consumer group wait."""
    return StreamValue.type_name + b" " + group


class StreamValue(ChunkedValue):
    """A STREAM, which may be empty."""

    __slots__ = ("entries", "entries_added", "groups", "last_id", "max_deleted_id")

    type_name = b"stream"
    code = 3

    def __init__(self) -> None:
        self.entries: Chunks[Entry] = Chunks()
        """All entries by ID. Add new ones with `append`."""
        self.last_id = 0
        """The ID that new entries must exceed."""
        self.max_deleted_id = 0
        """The highest ID that XDEL has deleted; 0 if there is none."""
        self.entries_added = 0
        """The number of entries that were ever added."""
        self.groups: dict[bytes, ConsumerGroup] = untracked({})
        """The consumer groups by name. Add new ones with `add_group`."""

    def __len__(self) -> int:
        """The number of entries, including the pending ones of all groups, as they need memory, too."""
        return len(self.entries) + sum(len(group.pending) for group in self.groups.values())

    @property
    def first_id(self) -> int:
        """The ID of the first entry; 0 if the stream is empty."""
        return self.entries[0][0] if self.entries else 0

    def append(self, entry_id: int, fields: bytes) -> None:
        """Add an entry. Its ID must be higher than `last_id`."""
        self.entries.append_packing((entry_id, fields), pack)
        self.last_id = entry_id
        self.entries_added += 1

    def add_group(self, name: bytes, group: ConsumerGroup) -> None:
        """Add a consumer group, or replace the one of this name."""
        self.groups[name] = untracked(group)

    def find(self, entry_id: int) -> Entry | None:
        """The entry with this ID, if there is one."""
        found = next(self.entries.starting_at((entry_id, b"")), None)
        return found if found is not None and found[0] == entry_id else None

    def entries_between(self, start: int, end: int, count: int | None = None) -> list[Entry]:
        """The entries with IDs from `start` to `end`, inclusive; at most `count`."""
        found = takewhile(lambda entry: entry[0] <= end, self.entries.starting_at((start, b"")))
        return list(islice(found, count))

    def entries_backwards(self, start: int, end: int, count: int | None = None) -> list[Entry]:
        """Like `entries_between`, but the last entry comes first."""
        found = takewhile(lambda entry: entry[0] >= start, self.entries.ending_before((end + 1, b"")))
        return list(islice(found, count))

    # --- The progress of groups ---

    def entries_read_up_to(self, entry_id: int) -> int:
        """The number of entries up to this ID that the stream has ever had, or UNKNOWN."""
        if entry_id == self.last_id or not self.entries_added:
            return self.entries_added
        if entry_id < self.last_id and not self.entries:
            return self.entries_added
        is_complete = not self.max_deleted_id or self.max_deleted_id < self.first_id
        if entry_id > self.first_id or not is_complete:
            return UNKNOWN
        before_first = self.entries_added - len(self.entries)
        return before_first + 1 if entry_id == self.first_id else before_first

    def _entries_read_at(self, entry_id: int) -> int:
        """Like `entries_read_up_to`, but UNKNOWN if a later entry was deleted."""
        return UNKNOWN if self.entries and 0 < entry_id < self.max_deleted_id else self.entries_read_up_to(entry_id)

    def _has_valid_read_count(self, group: ConsumerGroup) -> bool:
        """Whether the group has a count of read entries, and no entry was deleted after its position."""
        is_complete = not self.max_deleted_id or self.max_deleted_id < group.last_id
        return group.entries_read != UNKNOWN and is_complete

    def lag_of(self, group: ConsumerGroup) -> int | None:
        """The number of entries that were not yet delivered to `group`; None if it cannot be determined."""
        if not self.entries or not self.entries_added or max(group.last_id, self.max_deleted_id) < self.first_id:
            return min(len(self.entries), self.entries_added)
        entries_read = group.entries_read if self._has_valid_read_count(group) else self._entries_read_at(group.last_id)
        return None if entries_read == UNKNOWN else self.entries_added - entries_read

    def note_read(self, group: ConsumerGroup, entries: list[Entry]) -> None:
        """Note that the group has read the next entries after its `last_id`."""
        for position, (entry_id, _) in enumerate(entries):
            if self._has_valid_read_count(group) and group.last_id >= self.first_id:
                group.entries_read += len(entries) - position
                break
            group.entries_read = self._entries_read_at(entry_id)
            group.last_id = entry_id
        group.last_id = entries[-1][0]

    # --- The methods of `ChunkedValue` ---

    def copy(self) -> Self:
        copy = type(self)()
        copy.entries = self.entries.copy()
        copy.last_id = self.last_id
        copy.max_deleted_id = self.max_deleted_id
        copy.entries_added = self.entries_added
        for name, group in self.groups.items():
            copy.add_group(name, group.copy())
        return copy

    def encoding(self) -> bytes:
        return b"stream"

    def sizes(self) -> Iterator[int]:
        return map(_entry_bytes, self.entries)

    def parts(self) -> Iterator[bytes]:
        """Each part has a kind, the name of the group or an empty one, and rows."""
        yield _encode((_STREAM, b"", [(_packed(self.last_id), _packed(self.max_deleted_id), self.entries_added)]))
        for entries in divide(self.entries, _entry_bytes):
            yield _encode((_ENTRIES, b"", [(_packed(entry_id), fields) for entry_id, fields in entries]))
        for name, group in self.groups.items():
            yield _encode((_GROUP, name, [(_packed(group.last_id), group.entries_read)]))
            for consumers in divide(group.consumers.items(), _consumer_bytes):
                yield _encode((_CONSUMERS, name, consumers))
            for consumers in divide(group.last_active.items(), _consumer_bytes):  # None before cluster version 4.
                yield _encode((_ACTIVE, name, consumers))
            for pending in divide(group.pending, _pending_bytes):
                yield _encode((_PENDING, name, [(_packed(row[0]), *row[1:]) for row in pending]))

    def add_part(self, part: bytes) -> None:
        kind, name, rows = _decode(part)
        if kind == _STREAM:
            [(last_id, max_deleted_id, self.entries_added)] = _decode_stream(rows)
            self.last_id = _unpacked(last_id)
            self.max_deleted_id = _unpacked(max_deleted_id)
        elif kind == _ENTRIES:
            for entry_id, fields in _decode_entries(rows):
                self.entries.append_packing((_unpacked(entry_id), fields), pack)
        elif kind == _GROUP:
            [(last_id, entries_read)] = _decode_group(rows)
            self.add_group(name, ConsumerGroup(_unpacked(last_id), entries_read))
        elif kind == _CONSUMERS and name in self.groups:
            self.groups[name].consumers.update(_decode_consumers(rows))
        elif kind == _ACTIVE and name in self.groups:
            self.groups[name].last_active.update(_decode_consumers(rows))
        elif kind == _PENDING and name in self.groups:
            self.groups[name].extend([(_unpacked(row[0]), *row[1:]) for row in _decode_pending(rows)])
        else:
            raise ValueError(f"part {kind} of {name[:40]!r}")

    @classmethod
    def members_in(cls, part: bytes) -> Iterator[object]:
        kind, name, rows = _decode(part)
        return ((kind, name, *row) for row in _decode_members(rows))

    def dissolve(self) -> Iterator[None]:
        yield from self.entries.dissolve()
        for group in self.groups.values():
            yield from group.dissolve()


def _packed(entry_id: int) -> bytes:
    return entry_id.to_bytes(ID_BYTES, "big")


def _unpacked(data: bytes) -> int:
    return int.from_bytes(data, "big")


def _entry_bytes(entry: Entry) -> int:
    return ID_BYTES + len(entry[1])


def _consumer_bytes(consumer: tuple[bytes, int]) -> int:
    return 9 + len(consumer[0])


def _pending_bytes(pending: Pending) -> int:
    return ID_BYTES + 18 + len(pending[1])
