"""Divides keys into parts, which are small enough to be sent at once.

Each part has the commands that write it to a target, and the commands that read it back for verification. The deadlines
at which keys and hash fields expire are in milliseconds since 1970.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, groupby
from typing import Any, Final, NamedTuple

import hiredis

from tfraft.errors import CommandError
from tfraft.store.types.chunked_value import divide
from tfraft.support.record import record

Words = list[bytes]
"""A command with its arguments."""


class PendingEntry(NamedTuple):
    """An entry of a stream that was delivered to a consumer, and has not been acknowledged."""

    entry_id: bytes
    consumer: bytes
    delivered_ms: int
    """The time of the last delivery, in milliseconds since 1970."""
    deliveries: int


NO_DEADLINE: Final = -1
"""The reply of PEXPIRETIME and HPEXPIRETIME for a key or a field that never expires."""
MISSING: Final = -2
"""The reply for the deadline of a key or a field that does not exist."""
_DEADLINE_ERROR_MS: Final = 1000
"""Redis 6.2 only reports the time that is left, and `log_time.py` sends durations, so deadlines are not exact."""
_CLOCK_ERROR_MS: Final = 5000
"""A key that expires within this time may be missing in the target, whose clock can differ from ours."""
_WORD_BYTES: Final = 16
"""Each member counts as this much larger, which limits the number of short members in a part."""
_LENGTH_COMMANDS: Final = {b"list": b"LLEN", b"set": b"SCARD", b"zset": b"ZCARD", b"hash": b"HLEN", b"stream": b"XLEN"}


@record
class KeyPart:
    """A part of one key, or several whole string keys, or a function library.

    For a library, `database` is None, and `keys` has only the name of the library."""

    database: int | None
    keys: Sequence[bytes]
    size_bytes: int
    writes: list[Words]
    reads: list[Words]
    differing: Callable[[list[Any]], Sequence[bytes]]
    """Given the target's replies to `reads`, returns the keys that differ."""
    is_last: bool = False
    """Whether the keys are complete after this part."""
    expiring: int = 0
    """In the last part, how many of the keys have a deadline."""


@record
class LeftOut:
    """A key or a function library that cannot be moved."""

    database: int | None
    key: bytes
    reason: str


def as_dict(reply: Any) -> dict[bytes, Any]:
    """A map of RESP3, or the array that replaces it in RESP2."""
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))


def is_due(deadline_ms: int) -> bool:
    """Whether something with this deadline may have expired."""
    return deadline_ms != NO_DEADLINE and deadline_ms <= time.time() * 1000 + _CLOCK_ERROR_MS


def _is_same_deadline(found: Any, deadline_ms: int) -> bool:
    if deadline_ms == NO_DEADLINE or not isinstance(found, int):
        return bool(found == deadline_ms)
    return abs(found - deadline_ms) <= _DEADLINE_ERROR_MS


def string_part(database: int, values: dict[bytes, bytes], deadlines_ms: dict[bytes, int]) -> KeyPart:
    """A part with several string keys. `deadlines_ms` has only the keys that expire.

    Checking that each other key has no deadline would take most of the time. Instead, `DataTransfer.verify` compares
    the total numbers of expiring keys."""
    writes = [[b"SET", key, values[key], b"PXAT", b"%d" % deadline_ms] for key, deadline_ms in deadlines_ms.items()]
    without_deadline = [(key, value) for key, value in values.items() if key not in deadlines_ms]
    if without_deadline:
        writes.append([b"MSET", *chain.from_iterable(without_deadline)])

    def differing(found: list[Any]) -> Sequence[bytes]:
        found_values, *found_deadlines_ms = found
        if isinstance(found_values, CommandError):
            return list(values)
        keys = [key for key, found_value in zip(values, found_values, strict=True) if found_value != values[key]]
        for key, found_ms in zip(deadlines_ms, found_deadlines_ms, strict=True):
            if not _is_same_deadline(found_ms, deadlines_ms[key]):
                keys.append(key)
        return [key for key in keys if not is_due(deadlines_ms.get(key, NO_DEADLINE))]

    reads = [[b"MGET", *values]]
    reads += [[b"PEXPIRETIME", key] for key in deadlines_ms]
    return KeyPart(
        database,
        keys=list(values),
        size_bytes=sum(map(len, values)) + sum(map(len, values.values())),
        writes=writes,
        reads=reads,
        differing=differing,
        is_last=True,
        expiring=len(deadlines_ms),
    )


def library_part(name: bytes, code: bytes) -> KeyPart:
    """A function library."""

    def differing(found: list[Any]) -> Sequence[bytes]:
        [libraries] = found
        if isinstance(libraries, list) and any(as_dict(library)[b"library_code"] == code for library in libraries):
            return ()
        return (name,)

    return KeyPart(
        database=None,
        keys=[name],
        size_bytes=len(code),
        writes=[[b"FUNCTION", b"LOAD", b"REPLACE", code]],
        reads=[[b"FUNCTION", b"LIST", b"LIBRARYNAME", name, b"WITHCODE"]],
        differing=differing,
        is_last=True,
    )


def _size_of(words: Iterable[bytes]) -> int:
    return sum(len(word) + _WORD_BYTES for word in words)


def _pair_size(pair: tuple[bytes, bytes]) -> int:
    return len(pair[0]) + len(pair[1]) + _WORD_BYTES


@dataclass
class _GroupSummary:
    """What is verified of a consumer group."""

    last_delivered_id: bytes
    consumers: int = 0
    pending: int = 0


class KeyDivider:
    """Creates the parts of a key that is not a string. Call `begin`, then the methods for its type, and then `end`.

    Each part verifies that the target has its members. The last part verifies that the target has no others."""

    def __init__(self, database: int, key: bytes, type_name: bytes, deadline_ms: int) -> None:
        self.database = database
        self.key = key
        self.type_name = type_name
        self.deadline_ms = deadline_ms
        self._length = 0
        self._missing_fields = 0
        """The number of fields that the target lacks, minus those that may have expired."""
        self._groups: dict[bytes, _GroupSummary] = {}
        self._entries_read_commands: list[Words] = []
        """Commands that set how many entries each consumer group has read. They come last, because Redis 8 refuses a
        count above the number of entries that were added."""

    def _part(
        self, writes: list[Words], reads: list[Words], is_same: Callable[..., bool], *, is_last: bool = False
    ) -> KeyPart:
        """A part of this key. `is_same` is called with the replies to `reads`, unless one of them is an error."""

        def differing(found: list[Any]) -> Sequence[bytes]:
            has_error = any(isinstance(reply, CommandError) for reply in found)
            if not has_error and is_same(*found):
                return ()
            return () if is_due(self.deadline_ms) else (self.key,)

        return KeyPart(
            self.database,
            keys=(self.key,),
            size_bytes=_size_of(chain.from_iterable(writes)),
            writes=writes,
            reads=reads,
            differing=differing,
            is_last=is_last,
            expiring=0 if self.deadline_ms == NO_DEADLINE else 1,
        )

    def _unverified_part(self, writes: list[Words]) -> KeyPart:
        return self._part(writes, reads=[], is_same=lambda: True)

    def _listing_part(self, writes: list[Words], read: Words, expected: list[Any]) -> KeyPart:
        """A part that is verified by comparing the reply to `read` with `expected`."""
        return self._part(writes, [read], is_same=lambda found: found == expected)

    def begin(self) -> KeyPart:
        """The part that deletes the key. The key may exist in the target, and SCAN may return it twice."""
        return self._unverified_part([[b"DEL", self.key]])

    def end(self) -> KeyPart:
        """The part that sets the deadline. It comes last, or a later part could recreate the key after its expiry."""
        key = self.key
        deadline_ms = self.deadline_ms

        def is_same(length: int, found_ms: int) -> bool:
            if self._missing_fields > 0 or length > self._length:
                return False
            has_expired = self.type_name == b"hash" and found_ms == MISSING  # Its last field has expired.
            return has_expired or _is_same_deadline(found_ms, deadline_ms)

        writes = [] if deadline_ms == NO_DEADLINE else [[b"PEXPIREAT", key, b"%d" % deadline_ms]]
        reads = [[_LENGTH_COMMANDS[self.type_name], key], [b"PEXPIRETIME", key]]
        return self._part(writes, reads, is_same, is_last=True)

    def items(self, items: Iterable[bytes]) -> Iterator[KeyPart]:
        """The next items of a list."""
        for chunk in divide(items, len):
            start = self._length
            self._length += len(chunk)
            read = [b"LRANGE", self.key, b"%d" % start, b"%d" % (self._length - 1)]
            yield self._listing_part([[b"RPUSH", self.key, *chunk]], read, expected=chunk)

    def members(self, members: Iterable[bytes]) -> Iterator[KeyPart]:
        """Members of a set."""
        for chunk in divide(members, len):
            self._length += len(chunk)
            # SMISMEMBER returns 1 for each member that the set has.
            yield self._part([[b"SADD", self.key, *chunk]], [[b"SMISMEMBER", self.key, *chunk]], is_same=all)

    def scores(self, pairs: Iterable[tuple[bytes, bytes]]) -> Iterator[KeyPart]:
        """Scores and members of a sorted set."""
        return map(self._scores, divide(pairs, _pair_size))

    def _scores(self, pairs: list[tuple[bytes, bytes]]) -> KeyPart:
        def is_same(found: list[Any]) -> bool:
            if None in found:
                return False
            return [float(score) for score in found] == [float(score) for score, _ in pairs]

        self._length += len(pairs)
        read = [b"ZMSCORE", self.key, *(member for _, member in pairs)]
        return self._part([[b"ZADD", self.key, *chain.from_iterable(pairs)]], [read], is_same)

    def fields(self, pairs: Iterable[tuple[bytes, bytes]]) -> Iterator[KeyPart]:
        """Names and values of the fields of a hash. Call `field_deadlines` afterwards for the fields that expire."""
        return map(self._fields, divide(pairs, _pair_size))

    def _fields(self, pairs: list[tuple[bytes, bytes]]) -> KeyPart:
        def is_same(found: list[bytes | None]) -> bool:
            self._missing_fields += found.count(None)
            compared = zip(found, pairs, strict=True)
            return all(found_value is None or found_value == value for found_value, (_, value) in compared)

        self._length += len(pairs)
        read = [b"HMGET", self.key, *(name for name, _ in pairs)]
        return self._part([[b"HSET", self.key, *chain.from_iterable(pairs)]], [read], is_same)

    def field_deadlines(self, pairs: list[tuple[int, bytes]]) -> KeyPart:
        """Deadlines and names of fields."""

        def is_same(found: list[int]) -> bool:
            self._missing_fields -= sum(is_due(deadline_ms) for deadline_ms, _ in pairs)
            compared = zip(found, pairs, strict=True)
            return all(_is_same_deadline(found_ms, set_ms) or is_due(set_ms) for found_ms, (set_ms, _) in compared)

        writes = []
        for deadline_ms, run in groupby(pairs, lambda pair: pair[0]):
            names = [name for _, name in run]
            writes.append([b"HPEXPIREAT", self.key, b"%d" % deadline_ms, *fields_option(names)])
        all_names = [name for _, name in pairs]
        read = [b"HPEXPIRETIME", self.key, *fields_option(all_names)]
        return self._part(writes, [read], is_same)

    # --- Streams: first each group with its pending entries, then the entries, then the counters ---

    def group(self, name: bytes, last_id: bytes, entries_read: int | None) -> KeyPart:
        """A consumer group."""
        self._groups[name] = _GroupSummary(last_id)
        if entries_read is not None and entries_read >= 0:
            self._entries_read_commands.append(
                [b"XGROUP", b"SETID", self.key, name, last_id, b"ENTRIESREAD", b"%d" % entries_read]
            )
        return self._unverified_part([[b"XGROUP", b"CREATE", self.key, name, last_id, b"MKSTREAM"]])

    def consumers(self, group: bytes, names: list[bytes]) -> KeyPart:
        """Consumers of a group."""
        self._groups[group].consumers += len(names)
        return self._unverified_part([[b"XGROUP", b"CREATECONSUMER", self.key, group, name] for name in names])

    def pending(self, group: bytes, pending: list[PendingEntry]) -> KeyPart:
        """Pending entries of a group, in order.

        Only XCLAIM can create a pending entry, and it needs the entry in the stream. But the real entry may have been
        deleted. So we add a placeholder for each entry, claim the placeholders, and empty the stream again."""
        key = self.key
        self._groups[group].pending += len(pending)
        writes = [[b"XADD", key, entry.entry_id, b"", b""] for entry in pending]
        for entry in pending:
            options = [b"TIME", b"%d" % entry.delivered_ms, b"RETRYCOUNT", b"%d" % entry.deliveries]
            writes.append([b"XCLAIM", key, group, entry.consumer, b"0", entry.entry_id, *options, b"FORCE", b"JUSTID"])
        writes.append([b"XTRIM", key, b"MAXLEN", b"0"])
        writes.append([b"XSETID", key, b"0-0"])

        def is_same(found: list[list[Any]]) -> bool:
            # XPENDING has an idle time instead of the time of the delivery, so that is not compared.
            found_entries = [(entry_id, consumer, deliveries) for entry_id, consumer, _, deliveries in found]
            return found_entries == [(entry.entry_id, entry.consumer, entry.deliveries) for entry in pending]

        read = [b"XPENDING", key, group, pending[0].entry_id, pending[-1].entry_id, b"%d" % (len(pending) + 1)]
        return self._part(writes, [read], is_same)

    def entries(self, entries: Iterable[list[Any]]) -> Iterator[KeyPart]:
        """The next entries, each an ID and a list of fields and values."""
        for chunk in divide(entries, lambda entry: _size_of(entry[1])):
            self._length += len(chunk)
            writes = [[b"XADD", self.key, entry_id, *words] for entry_id, words in chunk]
            first_id, _ = chunk[0]
            last_id, _ = chunk[-1]
            yield self._listing_part(writes, [b"XRANGE", self.key, first_id, last_id], expected=chunk)

    def counters(self, last_id: bytes, max_deleted_id: bytes, added: int) -> KeyPart:
        """The counters of a stream. Also verifies its groups."""
        key = self.key
        writes = []
        if not self._length and not self._groups:  # No earlier part has created the stream, so create an empty one.
            writes.append([b"XADD", key, b"MAXLEN", b"0", b"0-1", b"", b""])
        writes.append([b"XSETID", key, last_id, b"ENTRIESADDED", b"%d" % added, b"MAXDELETEDID", max_deleted_id])
        writes += self._entries_read_commands

        def is_same(stream_info: Any, groups: list[Any]) -> bool:
            found = {
                group[b"name"]: _GroupSummary(group[b"last-delivered-id"], group[b"consumers"], group[b"pending"])
                for group in map(as_dict, groups)
            }
            return as_dict(stream_info)[b"last-generated-id"] == last_id and found == self._groups

        return self._part(writes, [[b"XINFO", b"STREAM", key], [b"XINFO", b"GROUPS", key]], is_same)


def fields_option(names: list[bytes]) -> Words:
    """The option FIELDS, with which the commands for the deadlines of fields end."""
    return [b"FIELDS", b"%d" % len(names), *names]


def in_resp(words: Words) -> bytes:
    """A command as clients send it."""
    return hiredis.pack_command(tuple(words))  # type: ignore[arg-type, no-any-return]
