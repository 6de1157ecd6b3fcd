"""The keys and their values, in buckets that allow snapshots while commands are being executed (ch. 5).

A snapshot shows the state of a single moment, but must not delay commands. `freeze` therefore copies only the list of
buckets, and the first command that changes a frozen bucket replaces it with a copy (copy-on-write). Buckets are small:
with a million keys, each has about 60, and is copied in 10 µs. Hashes and sets are changed in place, so `for_change`
copies them as well, once per snapshot; for a large one, only the changed members are recorded (see `moments`).

The database of SELECT 0 always exists, and the others when they are first used. `Shared` holds what belongs to all.

Statistics that clients can request at any time (the number of keys, the number with a deadline) and the choice of a
random key use counters that every change updates. Scanning all buckets takes up to 10 ms, during which the server,
which may be the leader, answers no requests.
"""

from array import array
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from hashlib import blake2b
from itertools import chain, compress
from struct import Struct
from typing import Final
from zlib import crc32

from tfraft.store.state.buckets import (
    BUCKETS,
    EMPTY,
    FREED_AT_ONCE,
    GROUP_BITS,
    NO_DEADLINES,
    Bucket,
    Frozen,
    free_flushed,
    free_members,
    key_at,
    places_in,
)
from tfraft.store.state.changes import FLUSHED, LARGE_BYTES, NOTE, NewContent
from tfraft.store.state.deadlines import Deadlines, is_current
from tfraft.store.state.shared import Shared
from tfraft.store.types.chunked_value import ChunkedValue
from tfraft.store.types.expiring_hash import ExpiringHashValue
from tfraft.store.types.field_deadlines import FieldDeadlines
from tfraft.store.types.moments import Moments
from tfraft.store.types.stream_value import StreamValue, awaited_in
from tfraft.store.types.untracking import untracked
from tfraft.store.types.values import HashValue, SetValue, Value

_MASK: Final = BUCKETS - 1

_SWAPS: Final = -1
_SWAP_BITS: Final = 40
"""The version of a key contains the number of swaps, in the bits above the number of its last change."""

EXPIRED_AT_ONCE: Final = 2_000
"""Number of keys and fields that are removed in one step when they expire, which takes about 5 ms."""

_CHANCE = Struct("<QQQ")


class Database:
    """Keys with their values and deadlines. The bucket of a key depends only on its bytes, not on Python's hash seed.

    Commands access keys only through these methods. To change a hash or a set in place, a command must get it from
    `for_change`, not from `get`, and call `put_back` after adding members. Deadlines are in milliseconds since 1970;
    when log time reaches one, its key is removed. `event` names a change in keyspace notifications (see `changes`)."""

    # A bucket that is also in `_frozen` at the same position must not be modified: either a snapshot needs it, or it is
    # the shared empty bucket. One comparison covers both cases.
    __slots__ = (
        "_buckets",
        "_deadlines",
        "_field_deadlines",
        "_filled",
        "_frozen",
        "_is_frozen",
        "_moments",
        "_sizes",
        "_sum_of_deadlines_ms",
        "_used",
        "_versions",
        "changes",
        "draws",
        "executed",
        "expired",
        "expiring",
        "free",
        "number",
        "shared",
        "swaps",
        "time_ms",
    )

    def __init__(self, shared: Shared | None = None) -> None:
        self.shared = shared or Shared(self)
        """The state that is common to all databases."""
        self.number = 0
        """The number of this database in SELECT."""
        self._buckets = [EMPTY] * BUCKETS
        self._frozen = [EMPTY] * BUCKETS
        self._is_frozen = False
        # For each bucket, the number of the last change to any of its keys.
        self._versions = array("Q", bytes(8 * BUCKETS))
        # 1 for each position with a bucket. Makes iteration fast when there are few keys.
        self._used = bytearray(BUCKETS)
        # 1 for each bucket that contains keys, and the number of keys per group of buckets.
        self._filled = bytearray(BUCKETS)
        self._sizes = [0] * (BUCKETS >> GROUP_BITS)
        self._moments = Moments()
        self._deadlines = Deadlines()
        self._sum_of_deadlines_ms = 0
        self._field_deadlines: FieldDeadlines | None = None
        self.expiring = 0
        """The number of keys with a deadline."""
        self.free: Callable[[Iterator[None]], None] = _exhaust
        """Receives the steps that free the memory after `clear`. By default, runs them immediately."""
        self.draws = 0
        """The number of random draws from any database, counted in the first one. Must be reset to 0 before each
        command is applied, so that its random choices do not depend on earlier queries."""
        self.time_ms = 0
        """Log time: the timestamp of the entry being applied or, for queries, the latest one."""
        self.changes = 0
        """The total number of changes to any key."""
        self.swaps = 0
        """Increases whenever SWAPDB exchanges this database with another one."""
        self.executed = 0
        """The number of commands applied from the log since this server started with this state."""
        self.expired = 0
        """The number of keys that have expired since this server started with this state."""

    def __len__(self) -> int:
        return sum(self._sizes)

    @property
    def revision(self) -> int:
        """A number that increases with each change of this database, and is the same on all servers."""
        return self.changes + (self.swaps << _SWAP_BITS)

    def get(self, key: bytes) -> Value | None:
        """The value of `key`, or None. It is not copied, and must not be modified."""
        return self._buckets[crc32(key) & _MASK].values.get(key)

    def for_change(self, key: bytes, names: Collection[bytes] | None = None) -> Value | None:
        """The value of `key`, or None. It may be modified in place, followed by `put_back`.

        Of a hash or a set, only the members `names` may be modified, until the next call for this key."""
        place = crc32(key) & _MASK
        value = self._buckets[place].values.get(key)
        if names is not None and isinstance(value, dict):
            value.will_change(names)
        if self._frozen[place].values.get(key) is not value or value is None or isinstance(value, bytes):
            return value
        if isinstance(value, ChunkedValue):
            value = self._own(place).put(key, value.successor())
        else:
            moment = None if names is None else self._moments.of(key, value)
            if moment is not None and names is not None:
                moment.note(names)
            else:
                # The version stays the same, because only some servers may be taking a snapshot.
                value = self._own(place).put(key, value.copy())
        return value

    def put(self, key: bytes, value: Value, deadline_ms: int | None = None, event: bytes = b"set") -> None:
        """Set `key` to `value`, with an optional deadline that replaces any earlier one.

        If the deadline is not later than log time, the key is removed."""
        place = crc32(key) & _MASK
        bucket = self._buckets[place]
        if bucket is self._frozen[place]:  # `_own` checks this, too, but calling it costs a pipelined SET 3 %.
            bucket = self._own(place)
        before = bucket.values.get(key)
        if before is None:
            self._count_new_key(place, key)
        elif not isinstance(before, bytes):
            self._free_value(key, before)
            if isinstance(before, StreamValue):
                self._end_waits(key, before)
        self._versions[place] = self.changes = self.changes + 1
        if type(value) is bytes and len(value) < LARGE_BYTES:  # Like the other case, without the calls.
            bucket.values[key] = value
            shared = self.shared
            shared.feed.record((shared.first.changes, shared.feed.group, self.number, key, value, event))
        else:
            self._record(key, bucket.put(key, value), event)
        if deadline_ms is not None or key in bucket.deadlines:
            if deadline_ms is not None and event == b"set":
                self.note(key, b"expire")
            self._set_deadline(place, key, deadline_ms, b"expired")

    def put_strings(self, keys: Iterable[bytes], values: Iterable[bytes]) -> None:
        """Like `put` for each pair, with fewer calls. Afterwards, pass the SETs to `ChangeFeed.record_sets`."""
        buckets = self._buckets
        versions = self._versions
        is_frozen = self._is_frozen
        for key, value in zip(keys, values, strict=True):
            place = crc32(key) & _MASK
            bucket = buckets[place]
            is_free = bucket is not (self._frozen[place] if is_frozen else EMPTY) and key not in bucket.deadlines
            if is_free and ((before := bucket.values.get(key)) is None or type(before) is bytes):
                if before is None:
                    self._count_new_key(place, key)
                bucket.values[key] = value
                versions[place] = self.changes = self.changes + 1
            else:
                self.put(key, value)

    def create(self, key: bytes, value: ChunkedValue, event: bytes = b"") -> None:
        """Set `key` to a new list, sorted set or stream, which replaces any earlier value and its deadline.

        Use `put_back` after later changes."""
        self.shared.is_extended = True
        self.put(key, value, None, event)
        if self.shared.waiters.queues or self.shared.old_queues.queues:
            self.call_waiting(key)

    def put_back(self, key: bytes, value: Value, event: bytes = b"") -> None:
        """Set `key` to `value` and keep its deadline, if any."""
        place = crc32(key) & _MASK
        bucket = self._buckets[place]
        if bucket is self._frozen[place]:  # As in `put`.
            bucket = self._own(place)
        if (before := bucket.values.get(key)) is None:
            self._count_new_key(place, key)
        if type(value) is bytes:
            bucket.values[key] = value
        elif value is not before:
            bucket.put(key, value)
        self._versions[place] = self.changes = self.changes + 1
        self._record(key, value, event)
        if self.shared.waiters.queues or self.shared.old_queues.queues:
            self.call_waiting(key)

    def note(self, key: bytes, event: bytes) -> None:
        """Add an event to the change feed, in addition to those that the methods for changes add."""
        shared = self.shared
        shared.feed.record((shared.first.changes, shared.feed.group, self.number, key, NOTE, event))

    def _record(self, key: bytes, value: Value | None, event: bytes) -> None:
        shared = self.shared
        feed = shared.feed
        if isinstance(value, bytes):
            content: NewContent = value if len(value) < LARGE_BYTES else feed.hold(value)
        else:
            content = None if value is None else value.type_name.decode()
        feed.record((shared.first.changes, feed.group, self.number, key, content, event))

    def call_waiting(self, key: bytes, *, is_new: bool = True) -> None:
        """Call the clients that wait for members of `key`, if it has any.

        `create`, `put_back` and `put_existing` do this. If not `is_new`, clients that do not take members away were
        called earlier."""
        value = self.get(key)
        if isinstance(value, ChunkedValue):
            if is_new:  # The hints of `waiting`, which differ between servers, must not affect the state.
                self.shared.waiters.signal((self.number, key))
            queues = self.shared.old_queues.queues
            for what in value.awaited():
                if (self, key, what) in queues:
                    count = value.count_awaited(what)  # Takes longer than all else, if a stream has many groups.
                    if count or (count is None and is_new):
                        self.shared.old_queues.call((self, key, what), count)

    def _end_waits(self, key: bytes, former: StreamValue) -> None:
        """Call the clients that wait for entries of a consumer group: as the stream is gone, they get an error."""
        self.shared.waiters.signal((self.number, key))
        for name in former.groups:
            self.shared.old_queues.end((self, key, awaited_in(name)))

    def put_existing(self, key: bytes, value: Value, deadline_ms: int | None, event: bytes = b"") -> None:
        """Like `put`, for a value of any type that comes from another key."""
        self.shared.deliveries.forget_key((self.number, key))
        if self.shared.feed.notes_new_keys and self.get(key) is not None:  # Redis removes the old one first.
            self.note(key, b"new")
        self.put(key, value, deadline_ms, event)
        if isinstance(value, ExpiringHashValue):
            self._note_field_deadlines(key, value)
        self.call_waiting(key)

    def put_expiring(self, key: bytes, fields: ExpiringHashValue, event: bytes = b"") -> None:
        """Like `put_back`, for a hash whose fields may have new deadlines, or may all be removed."""
        if fields:
            self.shared.is_extended = True
            self.put_back(key, fields, event)
            self._note_field_deadlines(key, fields)
        elif self.remove(key, event):
            self.note(key, b"del")

    def remove(self, key: bytes, event: bytes = b"del") -> bool:
        """Delete `key` and return whether it existed. Unconfirmed items of it are not put back (see `deliveries`)."""
        if self.shared.deliveries.holders:
            self.shared.deliveries.forget_key((self.number, key))
        return self._remove(key, event)

    def remove_emptied(self, key: bytes, event: bytes = b"") -> None:
        """Like `remove`, for a list or a sorted set that has lost its last members. Others may still be put back."""
        if self._remove(key, event) and event:
            self.note(key, b"del")

    def _remove(self, key: bytes, event: bytes) -> bool:
        value = self.take(key, event)
        if value is None:
            return False
        if not isinstance(value, bytes):
            self._free_value(key, value)
        return True

    def take(self, key: bytes, event: bytes = b"") -> Value | None:
        """Remove `key` and return its value, which can be stored under another key; None if there is none."""
        place = crc32(key) & _MASK
        if key not in self._buckets[place].values:
            return None
        bucket = self._own(place)
        value = bucket.values.pop(key)
        self._sizes[place >> GROUP_BITS] -= 1
        if not bucket.values:
            self._filled[place] = 0
        self._versions[place] = self.changes = self.changes + 1
        self._record(key, None, event)
        if key in bucket.deadlines:
            self._forget_deadline(bucket, key)
        if self._field_deadlines is not None:
            self._field_deadlines.forget(key)
        if isinstance(value, StreamValue):
            self._end_waits(key, value)
        return value

    def remove_members(self, key: bytes, names: Collection[bytes], event: bytes = b"") -> int:
        """Remove the members `names` from a hash or a set, and return how many existed.

        If no members are left, the key is removed."""
        members = self.for_change(key, names)
        if not isinstance(members, HashValue | SetValue):
            return 0
        size_before = len(members)
        for name in names:
            members.pop(name, None)
        removed = size_before - len(members)
        if not members:
            self.remove(key, event)
            self.note(key, b"del")
        elif removed:
            self._note_change(crc32(key) & _MASK)
            self._record(key, members, event)
        return removed

    def clear(self) -> None:
        """Remove all keys."""
        self.shared.deliveries.forget_database(self.number)
        if not len(self):
            self.note(b"", FLUSHED)
            return  # Not a change: each one must give at least one bucket a new version.
        self.changes += 1
        self._record(b"", None, FLUSHED)
        for place in places_in(self._filled):
            self._versions[place] = self.changes
        old = self._buckets
        # Where a snapshot still needs a bucket, the shared empty one would not be copied before it is modified.
        self._buckets = [EMPTY if frozen is EMPTY else Bucket({}, NO_DEADLINES) for frozen in self._frozen]
        self._filled = bytearray(BUCKETS)
        self._sizes = [0] * len(self._sizes)
        self._deadlines = Deadlines()
        self._field_deadlines = None
        self.expiring = self._sum_of_deadlines_ms = 0
        self.free(free_flushed(old))
        self.shared.waiters.signal_all()
        if self.shared.old_queues.queues:
            self.shared.wait_listener.on_called(None)  # Clients that wait for entries of a consumer group get an error.

    def deadline_of(self, key: bytes) -> int | None:
        """When `key` expires; None if it has no deadline or does not exist."""
        return self._buckets[crc32(key) & _MASK].deadlines.get(key)

    def set_deadline(self, key: bytes, deadline_ms: int | None) -> None:
        """Set the deadline of an existing key, or remove it with None.

        If the deadline is not later than log time, the key is removed."""
        place = crc32(key) & _MASK
        self._note_change(place)
        if self.shared.deliveries.holders:
            self.shared.deliveries.set_expiry((self.number, key), deadline_ms)
        if deadline_ms is None or deadline_ms > self.time_ms:
            self.note(key, b"persist" if deadline_ms is None else b"expire")
        self._set_deadline(place, key, deadline_ms, b"del")

    def field_deadline_of(self, key: bytes) -> int | None:
        """When the first field of the hash `key` expires; None if none has a deadline."""
        value = None if self._field_deadlines is None else self.get(key)
        return value.next_deadline_ms() if isinstance(value, ExpiringHashValue) else None

    def next_deadline_ms(self) -> int | None:
        """The earliest deadline of any key or field; None if there is none."""
        of_field = None if self._field_deadlines is None else self._field_deadlines.first(self.get)
        while self.expiring and (first := self._deadlines.first()) is not None:
            if is_current(first, self._buckets):
                return first[0] if of_field is None else min(first[0], of_field[0])
            self._deadlines.update(first[1], self._buckets)
        return None if of_field is None else of_field[0]

    def average_left_ms(self) -> int:
        """The average remaining time to live of keys with a deadline, rounded down; 0 if there are none."""
        return self._sum_of_deadlines_ms // self.expiring - self.time_ms if self.expiring else 0

    def advance(self, time_ms: int) -> bool:
        """Set log time to `time_ms` and remove the keys and fields that have expired, a few thousand per call.

        Returns whether there may be more: call it again before anything else uses the database."""
        self.time_ms = time_ms
        enough = self.expired + EXPIRED_AT_ONCE
        while self.expiring and (first := self._deadlines.first()) is not None and first[0] <= time_ms:
            if self.expired >= enough:
                return True
            # Expire only for current items: outdated ones differ between servers, and the order of removal determines
            # the versions.
            if is_current(first, self._buckets):
                self._expire(first[1])
            self._deadlines.update(first[1], self._buckets)
        return self._field_deadlines is not None and self._expire_fields(self._field_deadlines)

    def may_have_deadlines(self) -> bool:
        """Whether any key or field may have a deadline. Fast, as it is called before every query."""
        return self.expiring > 0 or self._field_deadlines is not None

    def chance(self, count: int) -> int:
        """A uniformly distributed random number from 0 to `count` - 1.

        While a command from the log is applied, all servers get the same numbers."""
        first = self.shared.first
        drawn = blake2b(_CHANCE.pack(self.time_ms, self.changes, first.draws), digest_size=16).digest()
        first.draws += 1
        return int.from_bytes(drawn, "little") % count

    def any_key(self) -> bytes | None:
        """A random key, all with the same probability; None if there are no keys."""
        return key_at(self.chance(len(self)), self._buckets, self._sizes) if len(self) else None

    def version_of(self, key: bytes) -> int:
        """A number that increases whenever `key` changes. It may also increase when another key changes."""
        return self._versions[crc32(key) & _MASK] + (self.swaps << _SWAP_BITS)

    def versions(self) -> dict[int, int]:
        """The versions of all buckets that have ever changed, by position, and the number of swaps at position -1."""
        swaps = {_SWAPS: self.swaps} if self.swaps else {}
        return swaps | {place: self._versions[place] for place in compress(range(BUCKETS), self._versions)}

    def set_versions(self, versions: dict[int, int]) -> None:
        """Set the versions of the buckets to those returned by `versions`, and all others to 0.

        This also restores the number of changes, which is always the highest version."""
        versions = versions.copy()
        self.swaps = versions.pop(_SWAPS, 0)
        self.changes = max(versions.values(), default=0)
        self._versions = array("Q", bytes(8 * BUCKETS))
        for place, version in versions.items():
            self._versions[place] = version

    def exchange(self, other: "Database") -> None:
        """Exchange all keys with `other`.

        Each database keeps its number, so that commands in the same log entry continue with the right one."""
        for name in _CONTENTS:
            own = getattr(self, name)
            setattr(self, name, getattr(other, name))
            setattr(other, name, own)

    def keys(self) -> Iterator[bytes]:
        """All keys, in an order that is the same on all servers that have applied the same commands."""
        return chain.from_iterable(bucket.values for bucket in self._with_keys())

    def places(self, first: int = 0) -> Iterator[int]:
        """The positions of all buckets with keys, starting at `first`, in ascending order."""
        return places_in(self._filled, first)

    def keys_at(self, place: int) -> list[bytes]:
        """The keys in one of the `BUCKETS` buckets. A key never moves to another bucket."""
        return list(self._buckets[place].values)

    def items(self) -> Iterator[tuple[bytes, Value]]:
        """All keys with their values, in the same order as `keys`."""
        return chain.from_iterable(bucket.values.items() for bucket in self._with_keys())

    def freeze(self) -> Frozen:
        """The state at this moment. It stays unchanged until `thaw` or the next `freeze`.

        Call `release` for each bucket that is no longer needed, so that changes do not have to copy it."""
        frozen = Frozen(self._buckets.copy(), bytes(self._used))
        self._frozen = frozen.buckets
        self._moments = frozen.moments
        self._is_frozen = True
        return frozen

    @property
    def is_in_use(self) -> bool:
        """Whether a frozen state is in use: `freeze` was called, and `thaw` was not."""
        return self._is_frozen

    def is_frozen(self, frozen: Frozen) -> bool:
        """Whether `frozen`, returned by `freeze`, is still valid."""
        return self._frozen is frozen.buckets

    def thaw(self, frozen: Frozen) -> None:
        """Stop copying buckets for `frozen`, which `freeze` returned."""
        if self.is_frozen(frozen):
            self._frozen, self._moments = [EMPTY] * BUCKETS, Moments()
            self._is_frozen = False

    def dissolve(self) -> Iterator[None]:
        """Free the memory of a database that is no longer used, in steps: a million keys at once would take 100 ms."""
        freed = 0
        for place in self.places():
            size = len(self._buckets[place].values)
            freed += size
            self._buckets[place] = EMPTY
            self._sizes[place >> GROUP_BITS] -= size
            if freed >= FREED_AT_ONCE:
                freed = 0
                yield

    def _with_keys(self) -> Iterator[Bucket]:
        return map(self._buckets.__getitem__, self.places())

    def _free_value(self, key: bytes, value: HashValue | SetValue | ChunkedValue) -> None:
        """Free the memory of a value that was replaced or removed. A million members at once would take 50 ms."""
        if len(value) > FREED_AT_ONCE and self._frozen[crc32(key) & _MASK].values.get(key) is not value:
            self.free(value.dissolve() if isinstance(value, ChunkedValue) else free_members(value))

    def _count_new_key(self, place: int, key: bytes) -> None:
        self._sizes[place >> GROUP_BITS] += 1
        self._filled[place] = 1
        if self.shared.feed.notes_new_keys:
            self.note(key, b"new")

    def _own(self, place: int) -> Bucket:
        """The bucket at `place`, copied first if it must not be modified."""
        bucket = self._buckets[place]
        if bucket is self._frozen[place]:
            bucket = self._buckets[place] = bucket.copy()
            self._used[place] = 1
        return bucket

    def _note_change(self, place: int) -> None:
        self._versions[place] = self.changes = self.changes + 1

    def _set_deadline(self, place: int, key: bytes, deadline_ms: int | None, removal: bytes) -> None:
        bucket = self._own(place)
        if deadline_ms is not None and deadline_ms <= self.time_ms:
            self.remove(key, removal)
            return
        if key in bucket.deadlines:
            self._forget_deadline(bucket, key)
        if deadline_ms is not None:
            if bucket.deadlines is NO_DEADLINES:
                bucket.deadlines = untracked({})
            bucket.deadlines[key] = deadline_ms
            self.expiring += 1
            self._sum_of_deadlines_ms += deadline_ms
            self._deadlines.add(deadline_ms, place)

    def _forget_deadline(self, bucket: Bucket, key: bytes) -> None:
        self._sum_of_deadlines_ms -= bucket.deadlines.pop(key)
        self.expiring -= 1

    def _expire(self, place: int) -> None:
        expired = [key for key, deadline_ms in self._buckets[place].deadlines.items() if deadline_ms <= self.time_ms]
        for key in expired:
            self.remove(key, b"expired")
        self.expired += len(expired)

    def _note_field_deadlines(self, key: bytes, fields: ExpiringHashValue) -> None:
        if self._field_deadlines is None:
            self._field_deadlines = FieldDeadlines()
        self._field_deadlines.note(key, fields)

    def _expire_fields(self, deadlines: FieldDeadlines) -> bool:
        removed = 0
        while (first := deadlines.first(self.get)) is not None and first[0] <= self.time_ms:
            if removed >= EXPIRED_AT_ONCE:
                return True
            names = first[2].expired(self.time_ms)
            removed += len(names)
            fields = self.for_change(first[1], names)
            assert isinstance(fields, ExpiringHashValue)
            fields.remove_first(names)
            self.put_expiring(first[1], fields, b"hexpired")
        if first is None:
            self._field_deadlines = None
        return False


_CONTENTS: Final = frozenset(Database.__slots__) - {
    "draws",
    "executed",
    "expired",
    "free",
    "number",
    "shared",
    "time_ms",
}
"""The attributes that belong to the keys of a database, and not to its number."""


def _exhaust(steps: Iterator[None]) -> None:
    deque(steps, maxlen=0)
