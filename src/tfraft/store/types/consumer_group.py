"""A consumer group of a stream: how far it has read, and which entries its consumers have not acknowledged."""

from collections.abc import Iterator
from itertools import chain, islice
from typing import Final

from tfraft.store.types.chunks import Chunks, release
from tfraft.store.types.stream_ids import MAX_ID
from tfraft.store.types.untracking import untracked

UNKNOWN: Final = -1
"""The number of entries that a group has read, if it cannot be determined."""
NEVER: Final = -1
"""The time of the last delivery to a consumer that has had none."""

Pending = tuple[int, bytes, int, int]
"""An entry that was delivered but not acknowledged: its ID, the consumer, the time of the last delivery in
milliseconds, and the number of deliveries."""

_FEW: Final = 16
"""Fewer than one in `_FEW` pending entries are faster to look up one by one than to find by scanning all entries."""


class ConsumerGroup:
    """A consumer group. A copy is cheap, even with a million pending entries (see `chunks.py`)."""

    __slots__ = ("_by_consumer", "consumers", "entries_read", "last_active", "last_id", "pending")

    def __init__(self, last_id: int, entries_read: int = UNKNOWN) -> None:
        self.last_id = last_id
        """The last entry that was delivered."""
        self.entries_read = entries_read
        """The number of entries up to `last_id` that the stream has ever had, or UNKNOWN."""
        self.consumers: dict[bytes, int] = untracked({})
        """When each consumer last tried to read or claim entries, in milliseconds."""
        self.last_active: dict[bytes, int] = untracked({})
        """When a consumer last got entries, or NEVER. Contains only the consumers that have made an attempt since then;
        for the others, the time is in `consumers`."""
        self.pending: Chunks[Pending] = Chunks()
        """All pending entries by ID. Do not change them directly."""
        self._by_consumer: Chunks[tuple[bytes, int]] = Chunks()
        """The consumer and the ID of each pending entry, sorted."""

    def copy(self) -> ConsumerGroup:
        """A copy that can be changed independently."""
        copy = ConsumerGroup(self.last_id, self.entries_read)
        copy.consumers = untracked(self.consumers.copy())
        copy.last_active = untracked(self.last_active.copy())
        copy.pending = self.pending.copy()
        copy._by_consumer = self._by_consumer.copy()
        return copy

    def active_ms(self, consumer: bytes) -> int:
        """When a consumer last got entries, or NEVER."""
        return self.last_active.get(consumer, self.consumers[consumer])

    def note_attempt(self, consumer: bytes, now_ms: int) -> None:
        """Note that a consumer, which may be new, tries to read or claim entries."""
        self.last_active.setdefault(consumer, self.consumers.get(consumer, NEVER))
        self.consumers[consumer] = now_ms

    def note_delivery(self, consumer: bytes, now_ms: int) -> None:
        """Note that a consumer, which may be new, gets entries."""
        self.last_active.pop(consumer, None)
        self.consumers[consumer] = now_ms

    def find(self, entry_id: int) -> Pending | None:
        """The pending entry with this ID, if there is one."""
        found = next(self.pending_from(entry_id), None)
        return found if found is not None and found[0] == entry_id else None

    def pending_from(self, start: int) -> Iterator[Pending]:
        """All pending entries from this ID on. They must not change meanwhile."""
        return self.pending.starting_at((start, b"", 0, 0))

    def pending_between(self, start: int, end: int) -> Iterator[Pending]:
        """All pending entries from one ID to another, inclusive. They must not change meanwhile."""
        first = self.pending.index_of((start, b"", 0, 0))
        after_last = self.pending.index_of((end + 1, b"", 0, 0))
        return islice(self.pending.items_from(first), max(after_last - first, 0))

    def put(self, pending: Pending) -> None:
        """Add a pending entry, or replace the one with this ID. The consumer must exist."""
        entry_id, consumer, _, _ = pending
        before = self.find(entry_id)
        if before is None:
            self.pending.add(pending)
        else:
            self.pending.replace(before, pending)
            _, old_consumer, _, _ = before
            if old_consumer == consumer:
                return
            self._by_consumer.discard((old_consumer, entry_id))
        self._by_consumer.add((consumer, entry_id))

    def deliver_again(self, entry_id: int, now_ms: int) -> None:
        """Note that a pending entry was delivered to its consumer once more."""
        pending = self.find(entry_id)
        assert pending is not None, "the entry is pending"
        _, consumer, _, deliveries = pending
        self.pending.replace(pending, (entry_id, consumer, now_ms, deliveries + 1))

    def put_new(self, pending: list[Pending]) -> None:
        """Like `put` for several entries in order, and faster if their IDs are higher than all others."""
        first_id = pending[0][0]
        if next(self.pending_from(first_id), None) is None:
            self.extend(pending)
        else:
            for entry in pending:
                self.put(entry)

    def extend(self, pending: list[Pending]) -> None:
        """Add pending entries in order. Their IDs must be higher than all others."""
        self.pending.extend(pending)
        pairs = sorted((consumer, entry_id) for entry_id, consumer, _, _ in pending)
        if not self._by_consumer or pairs > [next(reversed(self._by_consumer))]:
            self._by_consumer.extend(pairs)
        else:
            for pair in pairs:
                self._by_consumer.add(pair)

    def acknowledge(self, entry_id: int) -> bool:
        """Remove a pending entry, and return whether there was one."""
        pending = self.find(entry_id)
        if pending is None:
            return False
        self.pending.discard(pending)
        _, consumer, _, _ = pending
        self._by_consumer.discard((consumer, entry_id))
        return True

    def pending_of(self, consumer: bytes, start: int = 0) -> Iterator[int]:
        """The IDs of the pending entries of a consumer from `start` on. They must not change meanwhile."""
        for name, entry_id in self._by_consumer.starting_at((consumer, start)):
            if name != consumer:
                return
            yield entry_id

    def all_pending_of(self, consumer: bytes, start: int = 0, end: int = MAX_ID) -> Iterator[Pending]:
        """The pending entries of a consumer from one ID to another, inclusive. They must not change meanwhile."""
        for entry_id in self.pending_of(consumer, start):
            if entry_id > end:
                return
            pending = self.find(entry_id)
            assert pending is not None
            yield pending

    def count_pending(self, consumer: bytes) -> int:
        """The number of pending entries of a consumer."""
        first, end = self._indexes_of(consumer)
        return end - first

    def remove_consumer(self, consumer: bytes) -> Iterator[None]:
        """Remove a consumer with its pending entries. Returns steps that free their memory."""
        del self.consumers[consumer]
        self.last_active.pop(consumer, None)
        first, end = self._indexes_of(consumer)
        removed = self._by_consumer.delete(first, end)
        if _FEW * (end - first) < len(self.pending):
            for _, entry_id in chain.from_iterable(removed):
                self.acknowledge(entry_id)
            return iter(())
        if _FEW * len(self._by_consumer) < len(self.pending):
            found = (self.find(entry_id) for _, entry_id in self._by_consumer)
            remaining = sorted(pending for pending in found if pending is not None)
        else:
            remaining = [pending for pending in self.pending if pending[1] != consumer]
        old = self.pending
        self.pending = Chunks(remaining)
        return chain(release(removed), old.dissolve())

    def dissolve(self) -> Iterator[None]:
        """Free the memory of a group that is not used any more, in steps of several thousand entries."""
        yield from self.pending.dissolve()
        yield from self._by_consumer.dissolve()

    def _indexes_of(self, consumer: bytes) -> tuple[int, int]:
        """The indexes of the first pending entry of a consumer, and of the one after the last."""
        return self._by_consumer.index_of((consumer, 0)), self._by_consumer.index_of((consumer, MAX_ID + 1))
