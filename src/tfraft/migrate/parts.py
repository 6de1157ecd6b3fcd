"""Parts of keys, each with the commands that write it to a target, and those that verify it there."""

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, groupby
from typing import Any, Final

from tfraft.errors import CommandError
from tfraft.record import record
from tfraft.store.types.chunked_value import divide

Words = list[bytes]
"""A command with its arguments."""
PendingEntry = tuple[bytes, bytes, int, int]
"""The ID, the consumer, the time of the last delivery in milliseconds since 1970, and the number of deliveries."""

NO_DEADLINE: Final = -1
MISSING: Final = -2
"""The reply for the deadline of a key or a field that does not exist."""
_DEADLINE_ERROR_MS: Final = 1000
"""Redis 6.2 only reports the time that is left, so its deadlines are not exact."""
_CLOCK_ERROR_MS: Final = 5000
"""What expires within this time may be missing in the target, whose clock can differ from ours."""
_WORD_BYTES: Final = 16
"""Added to the size of each member, so that parts with short members do not take too long."""
_LENGTH_COMMANDS: Final = {b"list": b"LLEN", b"set": b"SCARD", b"zset": b"ZCARD", b"hash": b"HLEN", b"stream": b"XLEN"}


@record
class KeyPart:
    """A part of a key, or several strings. A function library has no `database`, and its name as the only key."""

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
    """A key or a function library that cannot be carried."""

    database: int | None
    key: bytes
    reason: str


def as_dict(reply: Any) -> dict[bytes, Any]:
    """A map of RESP3, or the array that replaces it in RESP2."""
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))


def is_due(deadline_ms: int) -> bool:
    """Whether something with this deadline may have expired."""
    return deadline_ms != NO_DEADLINE and deadline_ms <= time.time() * 1000 + _CLOCK_ERROR_MS


def _is_near(found: Any, deadline_ms: int) -> bool:
    if deadline_ms == NO_DEADLINE or not isinstance(found, int):
        return bool(found == deadline_ms)
    return abs(found - deadline_ms) <= _DEADLINE_ERROR_MS


def string_part(database: int, values: dict[bytes, bytes], deadlines_ms: dict[bytes, int]) -> KeyPart:
    """Several strings, and the deadlines of those that have one.

    Asking for the deadlines of the others would take most of the time. The transfer counts expiring keys instead."""
    writes = [[b"SET", key, values[key], b"PXAT", b"%d" % deadline_ms] for key, deadline_ms in deadlines_ms.items()]
    if lasting := [pair for pair in values.items() if pair[0] not in deadlines_ms]:
        writes.append([b"MSET", *chain.from_iterable(lasting)])

    def differing(found: list[Any]) -> Sequence[bytes]:
        found_values, *found_ms = found
        if isinstance(found_values, CommandError):
            return list(values)
        keys = [key for key, one in zip(values, found_values, strict=True) if one != values[key]]
        keys += (key for key, ms in zip(deadlines_ms, found_ms, strict=True) if not _is_near(ms, deadlines_ms[key]))
        return [key for key in keys if not is_due(deadlines_ms.get(key, NO_DEADLINE))]

    reads = [[b"MGET", *values], *([b"PEXPIRETIME", key] for key in deadlines_ms)]
    size_bytes = sum(map(len, values)) + sum(map(len, values.values()))
    return KeyPart(database, list(values), size_bytes, writes, reads, differing, True, len(deadlines_ms))


def library_part(name: bytes, code: bytes) -> KeyPart:
    """A function library."""

    def differing(found: list[Any]) -> Sequence[bytes]:
        is_there = isinstance(found[0], list) and any(as_dict(each)[b"library_code"] == code for each in found[0])
        return () if is_there else (name,)

    reads = [[b"FUNCTION", b"LIST", b"LIBRARYNAME", name, b"WITHCODE"]]
    return KeyPart(None, [name], len(code), [[b"FUNCTION", b"LOAD", b"REPLACE", code]], reads, differing, is_last=True)


def _size_of(words: Iterable[bytes]) -> int:
    return sum(len(word) + _WORD_BYTES for word in words)


def _pair_size(pair: tuple[bytes, bytes]) -> int:
    return len(pair[0]) + len(pair[1]) + _WORD_BYTES


class KeyDivider:
    """Creates the parts of a key that is not a string: `begin`, then those for its type, then `end`.

    Each part verifies that the target has its members, and the last one that it has no others."""

    def __init__(self, database: int, key: bytes, type_name: bytes, deadline_ms: int) -> None:
        self.database = database
        self.key = key
        self.type_name = type_name
        self.deadline_ms = deadline_ms
        self._length = 0
        self._missing_fields = 0
        """The fields that the target lacks, minus those that may have expired."""
        self._groups: dict[bytes, list[Any]] = {}
        """The last delivered ID of each group, and its numbers of consumers and of pending entries."""
        self._positions: list[Words] = []
        """Sets how many entries each group has read. This comes last: Redis 8 allows no more than were added."""

    def _part(
        self, writes: list[Words], reads: list[Words], is_same: Callable[..., bool], *, is_last: bool = False
    ) -> KeyPart:
        """`is_same` gets the replies to `reads`, unless one is an error."""

        def differing(found: list[Any]) -> Sequence[bytes]:
            is_right = not any(isinstance(reply, CommandError) for reply in found) and is_same(*found)
            return () if is_right or is_due(self.deadline_ms) else (self.key,)

        size_bytes = _size_of(chain.from_iterable(writes))
        expiring = int(self.deadline_ms != NO_DEADLINE)
        return KeyPart(self.database, (self.key,), size_bytes, writes, reads, differing, is_last, expiring)

    def begin(self) -> KeyPart:
        """Deletes the key. It may exist in the target, and SCAN may return it twice."""
        return self._part([[b"DEL", self.key]], [], lambda: True)

    def end(self) -> KeyPart:
        """Sets the deadline. If the key could expire earlier, later parts would create it again without one."""
        key = self.key
        deadline_ms = self.deadline_ms

        def is_same(length: int, found_ms: int) -> bool:
            if self._missing_fields > 0 or length > self._length:
                return False
            has_expired = self.type_name == b"hash" and found_ms == MISSING  # With its last field.
            return has_expired or _is_near(found_ms, deadline_ms)

        writes = [] if deadline_ms == NO_DEADLINE else [[b"PEXPIREAT", key, b"%d" % deadline_ms]]
        reads = [[_LENGTH_COMMANDS[self.type_name], key], [b"PEXPIRETIME", key]]
        return self._part(writes, reads, is_same, is_last=True)

    def items(self, items: Iterable[bytes]) -> Iterator[KeyPart]:
        """The next items of a list."""
        for some in divide(items, len):
            start = self._length
            self._length = self._length + len(some)
            read = [b"LRANGE", self.key, b"%d" % start, b"%d" % (self._length - 1)]
            yield self._part([[b"RPUSH", self.key, *some]], [read], some.__eq__)

    def members(self, members: Iterable[bytes]) -> Iterator[KeyPart]:
        """Members of a set."""
        for some in divide(members, len):
            self._length += len(some)
            yield self._part([[b"SADD", self.key, *some]], [[b"SMISMEMBER", self.key, *some]], all)

    def scores(self, pairs: Iterable[tuple[bytes, bytes]]) -> Iterator[KeyPart]:
        """Scores and members of a sorted set."""
        return map(self._scores, divide(pairs, _pair_size))

    def _scores(self, pairs: list[tuple[bytes, bytes]]) -> KeyPart:
        def is_same(found: list[Any]) -> bool:
            return None not in found and list(map(float, found)) == [float(score) for score, _ in pairs]

        self._length += len(pairs)
        read = [b"ZMSCORE", self.key, *(member for _, member in pairs)]
        return self._part([[b"ZADD", self.key, *chain.from_iterable(pairs)]], [read], is_same)

    def fields(self, pairs: Iterable[tuple[bytes, bytes]]) -> Iterator[KeyPart]:
        """Names and values of a hash. Their deadlines follow."""
        return map(self._fields, divide(pairs, _pair_size))

    def _fields(self, pairs: list[tuple[bytes, bytes]]) -> KeyPart:
        def is_same(found: list[bytes | None]) -> bool:
            self._missing_fields += found.count(None)
            return all(one is None or one == value for one, (_, value) in zip(found, pairs, strict=True))

        self._length += len(pairs)
        read = [b"HMGET", self.key, *(name for name, _ in pairs)]
        return self._part([[b"HSET", self.key, *chain.from_iterable(pairs)]], [read], is_same)

    def field_deadlines(self, pairs: list[tuple[int, bytes]]) -> KeyPart:
        """Deadlines and names of fields."""

        def is_same(found: list[int]) -> bool:
            self._missing_fields -= sum(is_due(deadline_ms) for deadline_ms, _ in pairs)
            return all(one == ms or is_due(ms) for one, (ms, _) in zip(found, pairs, strict=True))

        writes = []
        for deadline_ms, same in groupby(pairs, lambda pair: pair[0]):
            writes.append([b"HPEXPIREAT", self.key, b"%d" % deadline_ms, *fields_option([name for _, name in same])])
        return self._part(writes, [[b"HPEXPIRETIME", self.key, *fields_option([name for _, name in pairs])]], is_same)

    # --- Streams: first each group with its pending entries, then the entries, then the counters ---

    def group(self, name: bytes, last_id: bytes, entries_read: int | None) -> KeyPart:
        """A consumer group."""
        self._groups[name] = [last_id, 0, 0]
        if entries_read is not None and entries_read >= 0:
            self._positions.append([b"XGROUP", b"SETID", self.key, name, last_id, b"ENTRIESREAD", b"%d" % entries_read])
        return self._part([[b"XGROUP", b"CREATE", self.key, name, last_id, b"MKSTREAM"]], [], lambda: True)

    def consumers(self, group: bytes, names: list[bytes]) -> KeyPart:
        """Consumers of a group."""
        self._groups[group][1] += len(names)
        return self._part([[b"XGROUP", b"CREATECONSUMER", self.key, group, name] for name in names], [], lambda: True)

    def pending(self, group: bytes, pending: list[PendingEntry]) -> KeyPart:
        """Pending entries of a group, in order.

        XCLAIM needs an entry, but a pending one may have been deleted. So all of them are claimed from placeholders,
        after which the stream is empty again."""
        key = self.key
        self._groups[group][2] += len(pending)
        writes = [[b"XADD", key, entry_id, b"", b""] for entry_id, _, _, _ in pending]
        for entry_id, consumer, delivered_ms, deliveries in pending:
            options = b"TIME", b"%d" % delivered_ms, b"RETRYCOUNT", b"%d" % deliveries, b"FORCE", b"JUSTID"
            writes.append([b"XCLAIM", key, group, consumer, b"0", entry_id, *options])
        writes += [b"XTRIM", key, b"MAXLEN", b"0"], [b"XSETID", key, b"0-0"]

        def is_same(found: list[list[Any]]) -> bool:
            return [(*each[:2], each[3]) for each in found] == [(*each[:2], each[3]) for each in pending]

        read = [b"XPENDING", key, group, pending[0][0], pending[-1][0], b"%d" % (len(pending) + 1)]
        return self._part(writes, [read], is_same)

    def entries(self, entries: Iterable[list[Any]]) -> Iterator[KeyPart]:
        """The next entries, each an ID and a list of fields and values."""
        for some in divide(entries, lambda entry: _size_of(entry[1])):
            self._length += len(some)
            writes = [[b"XADD", self.key, entry_id, *words] for entry_id, words in some]
            yield self._part(writes, [[b"XRANGE", self.key, some[0][0], some[-1][0]]], some.__eq__)

    def counters(self, last_id: bytes, max_deleted_id: bytes, added: int) -> KeyPart:
        """The counters of a stream. Also verifies its groups."""
        key = self.key
        writes = [] if self._length or self._groups else [[b"XADD", key, b"MAXLEN", b"0", b"0-1", b"", b""]]
        writes.append([b"XSETID", key, last_id, b"ENTRIESADDED", b"%d" % added, b"MAXDELETEDID", max_deleted_id])
        writes += self._positions

        def is_same(about: Any, groups: list[Any]) -> bool:
            names = b"last-delivered-id", b"consumers", b"pending"
            found = {group[b"name"]: [group[name] for name in names] for group in map(as_dict, groups)}
            return as_dict(about)[b"last-generated-id"] == last_id and found == self._groups

        return self._part(writes, [[b"XINFO", b"STREAM", key], [b"XINFO", b"GROUPS", key]], is_same)


def fields_option(names: list[bytes]) -> Words:
    """The end of the commands for deadlines of fields."""
    return [b"FIELDS", b"%d" % len(names), *names]
