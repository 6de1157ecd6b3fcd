"""Reads a Redis with ordinary commands, none of which takes long or counts as a write.

Each key that is not a string is read by a generator (`_Reader`), which yields two kinds of things: a command, whose
reply it receives as the value of `yield`, and a finished part. `RedisSource._run` advances many readers together, so a
thousand small keys take only a few round trips.
"""

from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any, Final

from tfraft.errors import CommandError, MoveFailed
from tfraft.store.selection import DATABASES
from tfraft.store.types.values import MAX_KEY_BYTES, MAX_VALUE_BYTES
from tfraft.tools.import_export.endpoint import is_stopping
from tfraft.tools.import_export.parts import (
    MISSING,
    NO_DEADLINE,
    KeyDivider,
    KeyPart,
    LeftOut,
    PendingEntry,
    Words,
    as_dict,
    fields_option,
    is_due,
    library_part,
    string_part,
)
from tfraft.tools.import_export.redis_endpoint import RedisSide
from tfraft.tools.import_export.transfer import label

_Reader = Generator[Words | KeyPart | LeftOut, Any]

_KEYS_AT_ONCE: Final = b"1000"
_MEMBERS_AT_ONCE: Final = 1000
_READ_BYTES: Final = 1024 * 1024
"""The approximate size of the data that is read at once."""
_SHORT_BYTES: Final = 4096
_LONG_KEY: Final = f"a key may have at most {MAX_KEY_BYTES:,} bytes"
_LONG_STRING: Final = f"a value may have at most {MAX_VALUE_BYTES:,} bytes"


class _PageSize:
    """The number of members to read at once. For a large key it starts at 1, since one member can have megabytes."""

    def __init__(self, key_bytes: int) -> None:
        self.count = _MEMBERS_AT_ONCE if key_bytes < _READ_BYTES else 1

    def adapt(self, words: Iterable[bytes]) -> None:
        """Choose the size of the next page, given the contents of the last one."""
        fitting = self.count * _READ_BYTES // (sum(map(len, words)) + 1)
        # Aim for `_READ_BYTES`, but grow by at most four times, since later members may be larger.
        self.count = max(1, min(fitting, 4 * self.count, _MEMBERS_AT_ONCE))


class RedisSource:
    """The keys and function libraries of a Redis."""

    def __init__(self, server: RedisSide) -> None:
        self._server = server
        [reply] = server.read(0, [[b"HPEXPIRETIME", b"", *fields_option([b""])]])
        has_field_deadlines = "unknown command" not in str(reply)
        [reply] = server.read(0, [[b"SPEXPIRETIME", b"", b"MEMBERS", b"1", b""]])
        self._readers = dict(_READERS)
        if has_field_deadlines:
            self._readers[b"hash"] = _read_expiring_hash
        # Redis 8.12 has this command. Proxies have their own texts for an unknown one.
        if isinstance(reply, list) or is_stopping(reply) or str(reply).startswith("WRONGTYPE"):
            self._readers[b"set"] = _read_set_unless_expiring
        self._longest_string_bytes = 0
        self._has_only_short_strings = False
        """Set after the first pass. The second pass can then read strings without asking for types and sizes."""

    def parts(self) -> Iterator[KeyPart | LeftOut]:
        """All data. Keys that change meanwhile may be missing, or have parts from different times."""
        for database in sorted({0, *self._server.key_counts()}):  # Proxies may leave the counts out of INFO.
            cursor = b""
            while cursor != b"0":
                scan = [b"SCAN", cursor or b"0", b"COUNT", _KEYS_AT_ONCE]
                cursor, keys = self._server.require(database, scan)
                yield from self._keys(database, list(dict.fromkeys(keys)), scan)
        self._has_only_short_strings = self._longest_string_bytes <= _SHORT_BYTES
        yield from self._libraries()

    def _keys(self, database: int, keys: list[bytes], scan: Words) -> Iterator[KeyPart | LeftOut]:
        if database >= DATABASES:
            yield from (LeftOut(database, key, f"tf-raft has databases 0 to {DATABASES - 1}") for key in keys)
            return
        if max(map(len, keys), default=0) > MAX_KEY_BYTES:
            yield from (LeftOut(database, key, _LONG_KEY) for key in keys if len(key) > MAX_KEY_BYTES)
            keys = [key for key in keys if len(key) <= MAX_KEY_BYTES]
        if self._has_only_short_strings:
            others = yield from self._strings(database, keys)
        else:
            _, found = self._server.require(database, [*scan, b"TYPE", b"string"])  # Saves a TYPE for each string.
            strings = set(found)
            yield from self._strings_of_any_size(database, [key for key in keys if key in strings])
            others = [key for key in keys if key not in strings]
        types = dict(zip(others, self._read_each(database, [b"TYPE"], others), strict=True))
        for key, type_name in types.items():
            if isinstance(type_name, CommandError):
                yield self._left_out(database, key, type_name)
            elif type_name not in (*_READERS, b"string", b"none"):
                yield LeftOut(database, key, f"tf-raft has no type {type_name.decode(errors='replace')}")
        strings_left = [key for key, type_name in types.items() if type_name == b"string"]
        yield from self._strings_of_any_size(database, strings_left)
        collections = {key: type_name for key, type_name in types.items() if type_name in _READERS}
        yield from self._collections(database, collections)

    def _read_each(self, database: int, command: Words, keys: Iterable[bytes]) -> list[Any]:
        """The reply to a command for each key."""
        return self._server.read(database, [[*command, key] for key in keys])

    def _strings_of_any_size(self, database: int, keys: list[bytes]) -> Iterator[KeyPart | LeftOut]:
        sizes = {}
        for key, size in zip(keys, self._read_each(database, [b"STRLEN"], keys), strict=True):
            if isinstance(size, int) and size <= MAX_VALUE_BYTES:
                sizes[key] = size
            else:
                self._longest_string_bytes = MAX_VALUE_BYTES
                if isinstance(size, int):
                    yield LeftOut(database, key, _LONG_STRING)
                else:
                    yield self._left_out(database, key, size)
        self._longest_string_bytes = max(self._longest_string_bytes, max(sizes.values(), default=0))
        for group in _in_groups(sizes):
            yield from self._strings(database, group)

    def _strings(self, database: int, keys: list[bytes]) -> Generator[KeyPart, None, list[bytes]]:
        """Yield one part with all string keys among `keys`. Returns the other keys."""
        if not keys:
            return []
        count = self._server.key_counts().get(database)  # Before MGET, since the last expiring key may be among these.
        found = self._server.require(database, [b"MGET", *keys])
        values = {key: value for key, value in zip(keys, found, strict=True) if value is not None}
        others = [key for key in keys if key not in values]
        deadlines_ms = {}
        if count is None or count.expiring:
            for key, deadline_ms in zip(list(values), self._read_each(database, [b"PEXPIRETIME"], values), strict=True):
                if isinstance(deadline_ms, CommandError):
                    raise MoveFailed(f"{self._server.name} refuses PEXPIRETIME: {deadline_ms}")
                if deadline_ms == MISSING:
                    del values[key]
                elif deadline_ms != NO_DEADLINE:
                    deadlines_ms[key] = deadline_ms
        if values:
            yield string_part(database, values, deadlines_ms)
        return others

    def _collections(self, database: int, types: dict[bytes, bytes]) -> Iterator[KeyPart | LeftOut]:
        usages = self._read_each(database, [b"MEMORY", b"USAGE"], types)
        sizes = {}
        for key, usage in zip(types, usages, strict=True):
            # Some providers of Redis disable MEMORY USAGE, and the size is then guessed.
            sizes[key] = usage if isinstance(usage, int) else _READ_BYTES // 64
        for group in _in_groups(sizes):
            readers = [self._reader(database, key, types[key], sizes[key]) for key in group]
            yield from self._run(database, readers)

    def _run(self, database: int, readers: Sequence[_Reader]) -> Iterator[KeyPart | LeftOut]:
        """Yield the parts of all readers. Their commands are sent together; an error reply is raised in its reader."""
        replies: list[Any] = [None] * len(readers)
        while readers:
            waiting = []
            commands = []
            for reader, reply in zip(readers, replies, strict=True):
                with suppress(StopIteration):
                    step = reader.throw(reply) if isinstance(reply, CommandError) else reader.send(reply)
                    while not isinstance(step, list):  # Pass on its parts, up to its next command.
                        yield step
                        step = next(reader)
                    waiting.append(reader)
                    commands.append(step)
            readers = waiting
            replies = self._server.read(database, commands)

    def _reader(self, database: int, key: bytes, type_name: bytes, size_bytes: int) -> _Reader:
        deadline_ms = NO_DEADLINE
        try:
            deadline_ms = yield [b"PEXPIRETIME", key]
            if deadline_ms == MISSING:
                return
            collection = KeyDivider(database, key, type_name, deadline_ms)
            yield collection.begin()
            yield from self._readers[type_name](collection, _PageSize(size_bytes))
            yield collection.end()
        except CommandError as error:
            yield KeyDivider(database, key, type_name, deadline_ms).begin()  # Deletes the earlier parts.
            if is_stopping(error) or not is_due(deadline_ms):
                yield self._left_out(database, key, error)

    def _left_out(self, database: int, key: bytes, error: CommandError) -> LeftOut:
        """Describe a key that cannot be read. Raises MoveFailed instead if the error is not specific to this key."""
        if is_stopping(error):
            raise MoveFailed(f"{self._server.name} refuses to read the {label(database, key)}: {error}")
        return LeftOut(database, key, str(error))

    def _libraries(self) -> Iterator[KeyPart | LeftOut]:
        [libraries] = self._server.read(0, [[b"FUNCTION", b"LIST", b"WITHCODE"]])
        if not isinstance(libraries, CommandError):
            for library in map(as_dict, libraries):
                yield library_part(library[b"library_name"], library[b"library_code"])
        elif any(node.info(b"memory").get("number_of_libraries", "0") != "0" for node in self._server.servers):
            yield LeftOut(None, b"*", str(libraries))


def _in_groups[T](sizes: dict[T, int]) -> Iterator[list[T]]:
    """Divide keys into groups with at most `_READ_BYTES`, or with one larger key."""
    group: list[T] = []
    group_bytes = 0
    for key, size_bytes in sizes.items():
        if group and group_bytes + size_bytes > _READ_BYTES:
            yield group
            group = []
            group_bytes = 0
        group.append(key)
        group_bytes += size_bytes
    if group:
        yield group


# --- The readers of each type ---


def _read_list(key: KeyDivider, page: _PageSize) -> _Reader:
    start = 0
    while True:
        items = yield [b"LRANGE", key.key, b"%d" % start, b"%d" % (start + page.count - 1)]
        yield from key.items(items)
        if len(items) < page.count:
            return
        start += len(items)
        page.adapt(items)


def _scan(command: bytes, key: KeyDivider, page: _PageSize, use: Callable[[Words], Iterable[Any]]) -> _Reader:
    cursor = b""
    while cursor != b"0":
        cursor, words = yield [command, key.key, cursor or b"0", b"COUNT", b"%d" % page.count]
        yield from use(words)
        page.adapt(words)


def _read_set(key: KeyDivider, page: _PageSize) -> _Reader:
    return _scan(b"SSCAN", key, page, key.members)


def _read_set_unless_expiring(key: KeyDivider, page: _PageSize) -> _Reader:
    def permanent_members(members: Words) -> _Reader:
        if not members:
            return
        deadlines_ms = yield [b"SPEXPIRETIME", key.key, b"MEMBERS", b"%d" % len(members), *members]
        if max(deadlines_ms) > NO_DEADLINE:
            raise CommandError("it has members that expire, which tf-raft would keep for ever")
        # A member is missing if it has expired since the scan.
        yield from key.members([member for member, at in zip(members, deadlines_ms, strict=True) if at != MISSING])

    return _scan(b"SSCAN", key, page, permanent_members)


def _read_sorted_set(key: KeyDivider, page: _PageSize) -> _Reader:
    start = 0
    while True:
        words = yield [b"ZRANGE", key.key, b"%d" % start, b"%d" % (start + page.count - 1), b"WITHSCORES"]
        yield from key.scores(zip(words[1::2], words[::2], strict=True))
        if len(words) < 2 * page.count:
            return
        start += page.count
        page.adapt(words)


def _read_hash(key: KeyDivider, page: _PageSize) -> _Reader:
    return _scan(b"HSCAN", key, page, lambda words: key.fields(zip(words[::2], words[1::2], strict=True)))


def _read_expiring_hash(key: KeyDivider, page: _PageSize) -> _Reader:
    def with_deadlines(words: Words) -> _Reader:
        names = words[::2]
        if not names:
            return
        deadlines_ms = yield [b"HPEXPIRETIME", key.key, *fields_option(names)]
        fields = []
        expiring = []
        for name, value, deadline_ms in zip(names, words[1::2], deadlines_ms, strict=True):
            if deadline_ms == MISSING:
                continue
            fields.append((name, value))
            if deadline_ms != NO_DEADLINE:
                expiring.append((deadline_ms, name))
        yield from key.fields(fields)
        if expiring:
            yield key.field_deadlines(expiring)

    return _scan(b"HSCAN", key, page, with_deadlines)


def _read_stream(key: KeyDivider, page: _PageSize) -> _Reader:
    reply = yield [b"XINFO", b"STREAM", key.key, b"FULL", b"COUNT", b"1"]
    info = as_dict(reply)
    for group in map(as_dict, info[b"groups"]):
        if group.get(b"nacked-count"):
            raise CommandError("it has entries that XNACK has released: claim or acknowledge them first")
        name = group[b"name"]
        yield key.group(name, group[b"last-delivered-id"], group.get(b"entries-read"))
        yield key.consumers(name, [as_dict(consumer)[b"name"] for consumer in group[b"consumers"]])
        if group[b"pending"]:
            first_pending = PendingEntry(*group[b"pending"][0][:4])
            yield from _read_pending(key, name, first_pending)
    start = b"-"
    last_id = info[b"last-generated-id"]
    length = 0
    while length < info[b"length"]:
        entries = yield [b"XRANGE", key.key, start, last_id, b"COUNT", b"%d" % page.count]
        if not entries:
            break
        yield from key.entries(entries)
        last_read_id, _ = entries[-1]
        start = b"(" + last_read_id
        length += len(entries)
        page.adapt(word for _, words in entries for word in words)
    yield key.counters(last_id, info.get(b"max-deleted-entry-id", b"0-0"), info.get(b"entries-added", length))


def _read_pending(key: KeyDivider, group: bytes, known: PendingEntry) -> _Reader:
    """Read the pending entries of a group, starting with the entry `known`.

    XPENDING reports idle times instead of delivery times. So each page starts with an entry whose delivery time is
    known. Its idle time gives the server's current time, and that gives the delivery times of the other entries."""
    repeated = 0  # Each page but the first starts with the last entry of the page before.
    while True:
        rows = yield [b"XPENDING", key.key, group, known.entry_id, b"+", b"%d" % _MEMBERS_AT_ONCE]
        if not rows:
            return
        _, _, known_idle_ms, _ = rows[0]
        now_ms = known.delivered_ms + known_idle_ms
        pending = [
            PendingEntry(entry_id, consumer, now_ms - idle_ms, deliveries)
            for entry_id, consumer, idle_ms, deliveries in rows
        ]
        if len(pending) > repeated:
            yield key.pending(group, pending[repeated:])
        if len(rows) < _MEMBERS_AT_ONCE:
            return
        known = pending[-1]
        repeated = 1


_READERS: Final[dict[bytes, Callable[[KeyDivider, _PageSize], _Reader]]] = {
    b"list": _read_list,
    b"set": _read_set,
    b"zset": _read_sorted_set,
    b"hash": _read_hash,
    b"stream": _read_stream,
}
