"""The commands for the entries of a stream. XREAD, consumer groups and XINFO have their own modules."""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import option_pairs, to_integer
from tfraft.store.command import AS_NULL_ARRAY, Declarations
from tfraft.store.compat import redis70
from tfraft.store.failures import BadSyntax, CommandFailed, NoSuchKey, WrongArity, WrongType
from tfraft.store.numbers import parse_integer
from tfraft.store.state.database import Database
from tfraft.store.types.chunks import release
from tfraft.store.types.stream_ids import (
    MAX_ID,
    MAX_SEQUENCE,
    TIME_SHIFT,
    format_id,
    id_reply,
    parse_end,
    parse_start,
    time_of,
    to_id,
)
from tfraft.store.types.stream_value import Entry, StreamValue
from tfraft.support.record import record

command = Declarations("stream")

STEP: Final = 100
"""With `~`, Redis deletes whole nodes of its radix tree, which have up to 100 entries."""
STEP_SETTING: Final = b"stream-node-max-entries"
"""The setting that replaces `STEP`, unless it is 0."""
_MAX_DEFAULT_LIMIT: Final = 1_000_000
_FREED_AT_ONCE: Final = 5_000


def stream_at(database: Database, key: bytes) -> StreamValue | None:
    """The stream at `key`, read-only; None if the key does not exist. Unlike other values, it may be empty."""
    value = database.get(key)
    if value is not None and not isinstance(value, StreamValue):
        raise WrongType
    return value


def existing_stream(database: Database, key: bytes) -> StreamValue:
    """Like `stream_at`, but the key must exist."""
    value = stream_at(database, key)
    if value is None:
        raise NoSuchKey
    return value


def stream_for_change(database: Database, key: bytes) -> StreamValue:
    """The stream at `key`, which must exist. Call `database.put_back` after changes to its entries.

    Changes to groups need no call: as in Redis, they do not affect clients that watch the key."""
    value = database.for_change(key)
    assert isinstance(value, StreamValue), "the caller checks the type"
    database.note(key, b"")  # Changes of consumer groups have no other record, and clients may have cached them.
    return value


def _fields_reply(words: list[bytes]) -> bytes:
    """The fields of an entry and their values, as they are stored."""
    if len(words) == 2:  # Takes half the time, and most entries have one field.
        name, value = words
        return b"*2\r\n$%d\r\n%b\r\n$%d\r\n%b\r\n" % (len(name), name, len(value), value)
    return replies.bulks(words)


def entry_reply(entry: Entry) -> bytes:
    """An entry: its ID, and an array of its fields and values."""
    entry_id, fields = entry
    text = format_id(entry_id)
    return b"*2\r\n$%d\r\n%b\r\n%b" % (len(text), text, fields)


def entries_reply(entries: Iterable[Entry]) -> bytes:
    """An array of entries."""
    return replies.array(list(map(entry_reply, entries)))


# --- Trimming: the options MAXLEN, MINID and LIMIT of XADD and XTRIM, which delete the oldest entries ---


@record
class _Trimming:
    """Which entries to delete: those beyond `max_length`, or those below `min_id`.

    Unless `is_exact`, entries are deleted only in blocks of `STEP`, and at most `limit` entries are deleted. A `limit`
    of 0 means no limit, and None means 100 blocks."""

    max_length: int | None = None
    min_id: int = 0
    is_exact: bool = True
    limit: int | None = None


class _TrimmingOptions:
    """Reads the options one after another."""

    __slots__ = ("_limit", "_trimming")

    def __init__(self) -> None:
        self._trimming: _Trimming | None = None
        self._limit: int | None = None

    def read(self, args: Sequence[bytes], position: int) -> int:
        """Read the option at `position`. Returns the position after it, or the same position if it is not a trimming
        option."""
        name = args[position].upper()
        words_left = len(args) - position - 1
        if words_left and name in (b"MAXLEN", b"MINID"):
            return self._read_strategy(args, name, position + 1)
        if not words_left or name != b"LIMIT":
            return position
        limit = to_integer(args[position + 1])
        if limit < 0:
            raise CommandFailed(b"ERR The LIMIT argument must be >= 0.")
        self._limit = limit
        return position + 2

    def _read_strategy(self, args: Sequence[bytes], name: bytes, position: int) -> int:
        if self._trimming is not None:
            raise CommandFailed(b"ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
        is_exact = True
        if args[position] in (b"~", b"=") and position + 1 < len(args):
            is_exact = args[position] == b"="
            position += 1
        if name == b"MINID":
            self._trimming = _Trimming(min_id=to_id(args[position]), is_exact=is_exact)
        else:
            max_length = to_integer(args[position])
            if max_length < 0:
                raise CommandFailed(b"ERR The MAXLEN argument must be >= 0.")
            self._trimming = _Trimming(max_length, is_exact=is_exact)
        return position + 1

    def result(self, *, is_required: bool) -> _Trimming | None:
        """The trimming that the options ask for; None if there were no options."""
        trimming = self._trimming
        limit = self._limit
        if trimming is None and limit:
            raise CommandFailed(b"ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
        if trimming is None and is_required:
            raise CommandFailed(b"ERR syntax error, XTRIM must be called with a trimming strategy")
        if trimming is None or trimming.is_exact:
            if limit is not None:
                raise CommandFailed(b"ERR syntax error, LIMIT cannot be used without the special ~ option")
            return trimming
        return _Trimming(trimming.max_length, trimming.min_id, is_exact=False, limit=limit)


def _count_trimmed(database: Database, value: StreamValue, trimming: _Trimming) -> int:
    """The number of entries to delete from the beginning of the stream."""
    length = len(value.entries)
    if trimming.max_length is not None:
        count = max(length - trimming.max_length, 0)
    else:  # Counting takes 20 µs with a million entries, and is rarely necessary.
        count = value.entries.index_of((trimming.min_id, b"")) if value.first_id < trimming.min_id else 0
    if trimming.is_exact:
        return count
    setting = database.shared.settings.get(STEP_SETTING)
    step = STEP if setting is None else max(parse_integer(setting) or STEP, 1)
    limit = min(100 * step, _MAX_DEFAULT_LIMIT) if trimming.limit is None else trimming.limit
    if limit:
        count = min(count, limit)
    if count == length:
        return count
    # Round down to the end of a node of Redis. The first node may be partly empty.
    deleted_count = 0 if redis70.applies(database) else value.entries_added - length
    return max(count - (deleted_count + count) % step, 0)


def _delete_first(database: Database, value: StreamValue, count: int) -> None:
    """Delete the first `count` entries. The memory of many entries is freed in steps."""
    pieces = value.entries.delete(0, count)
    if count > _FREED_AT_ONCE:
        database.free(release(pieces))


# --- Commands ---


@record
class _Addition:
    """The arguments of XADD before the fields. `entry_id` is None for `*`. If not `has_sequence`, only its time counts.
    The fields start at `fields_at`."""

    fields_at: int
    entry_id: int | None = None
    has_sequence: bool = True
    may_create: bool = True
    trimming: _Trimming | None = None


_NO_OPTIONS: Final = _Addition(fields_at=3)
_MAX_CACHED_BYTES: Final = 100


@command(
    "XADD stream [NOMKSTREAM] [(MAXLEN | MINID) [= | ~] threshold [LIMIT count]] (* | ID) field value [field value …]",
    since=2,
    arity=-5,
    flags="write denyoom fast",
    access="RW update",
    example="events * type login user ada",
)
def xadd(database: Database, args: list[bytes]) -> bytes:
    """Add an entry to a stream, and delete old ones. Returns its ID; `*` creates one from the time."""
    addition = _NO_OPTIONS if args[2] == b"*" else _parse_options(args)
    words = args[addition.fields_at :]
    if not words or len(words) % 2:
        raise WrongArity("XADD")
    if addition.entry_id == 0 and addition.has_sequence:
        raise CommandFailed(b"ERR The ID specified in XADD must be greater than 0-0")
    key = args[1]
    present = database.for_change(key)
    if present is None and not addition.may_create:
        return replies.NIL
    value = StreamValue() if present is None else present
    if not isinstance(value, StreamValue):
        raise WrongType
    last_id = value.last_id
    if last_id == MAX_ID:
        raise CommandFailed(b"ERR The stream has exhausted the last possible ID, unable to add more items")
    if addition.entry_id is None:
        entry_id = max(database.time_ms << TIME_SHIFT, last_id + 1)
    else:
        entry_id = _given_id(addition.entry_id, addition.has_sequence, last_id)
    if entry_id <= last_id:
        raise CommandFailed(b"ERR The ID specified in XADD is equal or smaller than the target stream top item")
    value.append(entry_id, _fields_reply(words))
    trimmed = 0 if addition.trimming is None else _count_trimmed(database, value, addition.trimming)
    if trimmed:
        _delete_first(database, value, trimmed)
    if present is None:
        database.create(key, value, b"xadd")
    else:
        database.put_back(key, value, b"xadd")
    if trimmed:
        database.note(key, b"xtrim")
    return id_reply(entry_id)


def _parse_options(args: list[bytes]) -> _Addition:
    """The options and the ID. Short options that end with the ID `*` are cached, without the name and the key."""
    if b"*" in args[3:8]:
        words = tuple(args[: args.index(b"*", 3) + 1])
        if sum(map(len, words)) - len(words[1]) < _MAX_CACHED_BYTES:
            return _parse_cached((b"", b"", *words[2:]))
    return _parse_addition(args)


def _parse_addition(args: Sequence[bytes]) -> _Addition:
    options = _TrimmingOptions()
    may_create = True
    position = 2
    while position < len(args) and args[position] != b"*":
        end = options.read(args, position)
        if end == position:
            if args[position].upper() != b"NOMKSTREAM":
                break
            may_create = False
            end += 1
        position = end
    entry_id = None
    has_sequence = True
    if position < len(args) and args[position] != b"*":
        time, _, sequence = args[position].partition(b"-")
        has_sequence = sequence != b"*"
        entry_id = to_id(args[position] if has_sequence else time)
    trimming = options.result(is_required=False)
    return _Addition(
        fields_at=position + 1, entry_id=entry_id, has_sequence=has_sequence, may_create=may_create, trimming=trimming
    )


_parse_cached = lru_cache(maxsize=256)(_parse_addition)


def _given_id(entry_id: int, has_sequence: bool, last_id: int) -> int:
    """The ID for a new entry. For an ID such as `5-*`, this chooses the next sequence number. If none is left, it
    returns `last_id`, which the caller rejects."""
    if has_sequence or time_of(entry_id) != time_of(last_id):
        return entry_id
    return last_id if last_id & MAX_SEQUENCE == MAX_SEQUENCE else last_id + 1


@command("XLEN stream", since=2, arity=2, flags="readonly fast", access="RO", example="events")
def xlen(database: Database, args: list[bytes]) -> bytes:
    """Return the number of entries in a stream."""
    value = stream_at(database, args[1])
    return replies.integer(0 if value is None else len(value.entries))


@command(
    "XRANGE stream start end [COUNT count]",
    since=2,
    arity=-4,
    flags="readonly",
    example="events - + COUNT 10",
    in_resp2=AS_NULL_ARRAY,
    in_resp2_from=4,
)
def xrange(database: Database, args: list[bytes]) -> bytes:
    """Return the entries of a stream between two IDs, the oldest first. `-` and `+` are the lowest and highest ID; `(`
    excludes an ID."""
    return _range(database, args, parse_start(args[2]), parse_end(args[3]), is_backwards=False)


@command.like(xrange, "XREVRANGE stream end start [COUNT count]", since=2, example="events + - COUNT 1")
def xrevrange(database: Database, args: list[bytes]) -> bytes:
    """Return the entries of a stream between two IDs, the newest first. `-` and `+` are the lowest and highest ID; `(`
    excludes an ID."""
    return _range(database, args, parse_start(args[3]), parse_end(args[2]), is_backwards=True)


def _range(database: Database, args: list[bytes], start: int, end: int, is_backwards: bool) -> bytes:
    count = None
    for _, text in option_pairs(args[4:], b"COUNT"):
        count = to_integer(text)
    value = stream_at(database, args[1])
    if value is None:
        return replies.array([])
    if count is not None and count <= 0:
        return replies.NIL
    find = value.entries_backwards if is_backwards else value.entries_between
    return entries_reply(find(start, end, count))


@command(
    "XDEL stream ID [ID …]",
    since=2,
    arity=-3,
    flags="write fast",
    access="RW delete",
    example="events 1526919030474-55",
)
def xdel(database: Database, args: list[bytes]) -> bytes:
    """Delete entries from a stream. Returns the number of deleted entries."""
    if stream_at(database, args[1]) is None:
        return replies.integer(0)
    ids = list(map(to_id, args[2:]))
    deleted = 0
    value = stream_for_change(database, args[1])
    for entry_id in ids:
        entry = value.find(entry_id)
        if entry is not None:
            value.entries.discard(entry)
            value.max_deleted_id = max(value.max_deleted_id, entry_id)
            deleted += 1
    if deleted:
        database.put_back(args[1], value, b"xdel")
    return replies.integer(deleted)


@command(
    "XTRIM stream (MAXLEN | MINID) [= | ~] threshold [LIMIT count]",
    since=2,
    arity=-4,
    flags="write",
    access="RW delete",
    example="events MAXLEN 1000",
)
def xtrim(database: Database, args: list[bytes]) -> bytes:
    """Delete the oldest entries of a stream, beyond a length or below an ID. With `~`, up to 100 more may stay. Returns
    the number of deleted entries."""
    options = _TrimmingOptions()
    position = 2
    while position < len(args):
        end = options.read(args, position)
        if end == position:
            raise BadSyntax
        position = end
    trimming = options.result(is_required=True)
    present = stream_at(database, args[1])
    if present is None:
        return replies.integer(0)
    assert trimming is not None
    count = _count_trimmed(database, present, trimming)
    if count:
        value = stream_for_change(database, args[1])
        _delete_first(database, value, count)
        database.put_back(args[1], value, b"xtrim")
    return replies.integer(count)


@command(
    "XSETID stream ID [ENTRIESADDED count] [MAXDELETEDID ID]",
    since=2,
    arity=-3,
    flags="write denyoom fast",
    access="RW update",
    example="events 1526919030474-55",
)
def xsetid(database: Database, args: list[bytes]) -> bytes:
    """Set the ID that new entries of a stream must exceed."""
    last_id = to_id(args[2])
    added = None
    max_deleted_id = None
    for name, text in option_pairs(args[3:], b"ENTRIESADDED", b"MAXDELETEDID"):
        if name == b"ENTRIESADDED":
            added = to_integer(text)
            if added < 0:
                raise CommandFailed(b"ERR entries_added must be positive")
        else:
            max_deleted_id = to_id(text)
            if last_id < max_deleted_id:
                raise CommandFailed(b"ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
    present = existing_stream(database, args[1])
    if last_id < present.max_deleted_id and not redis70.applies(database):
        raise CommandFailed(b"ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
    entries = present.entries
    length = len(entries)
    top_id = entries[length - 1][0] if length else 0
    if last_id < top_id:
        raise CommandFailed(b"ERR The ID specified in XSETID is smaller than the target stream top item")
    if added is not None and added < length:
        raise CommandFailed(b"ERR The entries_added specified in XSETID is smaller than the target stream length")
    value = stream_for_change(database, args[1])
    value.last_id = last_id
    if added is not None:
        value.entries_added = added
    if max_deleted_id:
        value.max_deleted_id = max_deleted_id
    database.note(args[1], b"xsetid")
    return replies.OK
