"""XREAD and XREADGROUP: entries after an ID from several streams.

The replies in RESP3 are maps. For RESP2 clients, the twins (see `AS_TWIN` in `store/command.py`) reply with arrays of
pairs.
"""

from dataclasses import dataclass
from functools import partial
from itertools import islice
from operator import length_hint
from typing import Any, Final, cast

from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.command import AS_TWIN, Declarations, KeyPositions, Wait, is_twin
from tfraft.store.commands.stream.entries import (
    entries_reply,
    entry_reply,
    existing_stream,
    stream_at,
    stream_for_change,
)
from tfraft.store.commands.stream.groups import group_at, note_consumer
from tfraft.store.commands.waiting import check_end
from tfraft.store.compat import redis70
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.state.database import Database
from tfraft.store.types.stream_ids import MAX_ID, c_string, format_id, id_reply, to_id
from tfraft.store.types.stream_value import Entry, StreamValue, awaited_in
from tfraft.version import SERVED_WAITERS_SINCE

command = Declarations("stream")

_NEW: Final = MAX_ID
"""The ID that stands for `>`, the entries that no consumer of the group has received. Redis uses it as well."""
RETURNED: Final = b"tf-raft:returned"
"""The consumer that holds pending entries which may not have reached their client. They are delivered again as new."""
_UNBALANCED: Final = {
    False: b"ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be specified.",
    True: b"ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified.",
}
"""The error for an odd number of words after STREAMS, by whether the command is XREADGROUP."""
_MEANINGLESS: Final = (
    b"ERR The %b ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by "
    b"specifying a proper ID, or use the > ID to get new messages. The %b ID would just return an empty result set."
)


@dataclass(slots=True)
class StreamRead:
    """The arguments of XREAD or XREADGROUP. `timeout_ms` is None without BLOCK, and 0 means forever. `count` is None if
    there is no limit. `ids` has one word for each of the `keys`."""

    keys: list[bytes]
    ids: list[bytes]
    count: int | None = None
    timeout_ms: int | None = None
    group: bytes | None = None
    consumer: bytes = b""
    needs_acknowledgement: bool = True


def _parse_read(args: list[bytes], is_in_group: bool, as_redis70: bool = False) -> StreamRead:
    request = StreamRead(keys=[], ids=[])
    words = iter(args[1:])
    for word in words:
        name = word.upper()
        words_left = length_hint(words)  # The number of words after this one.
        match name:
            case b"COUNT" if words_left:
                number = to_integer(next(words))
                request.count = number if number > 0 else None
            case b"BLOCK" if words_left:
                request.timeout_ms = _parse_timeout(next(words))
            case b"STREAMS" if words_left:
                if words_left % 2:
                    raise CommandFailed(redis70.UNBALANCED if as_redis70 else _UNBALANCED[is_in_group])
                if is_in_group and request.group is None:
                    raise CommandFailed(b"ERR Missing GROUP option for XREADGROUP")
                request.keys = list(islice(words, words_left // 2))
                request.ids = list(words)
                return request
            case b"GROUP" if words_left >= 2:
                _check_group_option(name, is_in_group)
                request.group = next(words)
                request.consumer = next(words)
            case b"NOACK":
                _check_group_option(name, is_in_group)
                request.needs_acknowledgement = False
            case _:
                raise BadSyntax
    raise BadSyntax


def _check_group_option(name: bytes, is_in_group: bool) -> None:
    if not is_in_group:
        raise CommandFailed(b"ERR The %b option is only supported by XREADGROUP. You called XREAD instead." % name)


def _parse_timeout(text: bytes) -> int:
    timeout_ms = to_integer(text, b"ERR timeout is not an integer or out of range")
    if timeout_ms < 0:
        raise CommandFailed(b"ERR timeout is negative")
    return timeout_ms


def _wait(args: list[bytes], is_in_group: bool) -> Wait | None:
    """What a client waits for if there are no entries; None without BLOCK, or if the arguments are invalid."""
    try:
        request = _parse_read(args, is_in_group)
    except CommandFailed:
        return None
    awaited = StreamValue.type_name if request.group is None else awaited_in(request.group)
    return None if request.timeout_ms is None else Wait(request.keys, request.timeout_ms, awaited)


def _with_last_ids(database: Database, args: list[bytes]) -> list[bytes]:
    """The arguments of XREAD with the last ID of each stream instead of `$`."""
    request = _parse_read(args, is_in_group=False)
    streams = zip(request.keys, request.ids, strict=True)
    ids = [format_id(_start(database, key, word, None)) if word == b"$" else word for key, word in streams]
    return [*args[: -len(ids)], *ids]


def _hand_back(database: Database, args: list[bytes], reply: bytes) -> None:
    """Pass the new entries in a reply of XREADGROUP to RETURNED, unless they were acknowledged or claimed since."""
    request = _parse_read(args, is_in_group=True)
    if set(request.ids) != {b">"}:  # The consumer reads its pending entries, so it will find these, too.
        return
    found = cast(Any, replies.parse(reply))
    streams = found if is_twin(args) else zip(found[::2], found[1::2], strict=True)
    for key, entries in streams:
        value = database.for_change(key)
        if not isinstance(value, StreamValue) or request.group not in value.groups:
            continue
        group = value.groups[request.group]
        still_pending = [group.find(to_id(id_text)) for id_text, _ in entries]
        for entry_id, consumer, delivered_ms, deliveries in filter(None, still_pending):
            if consumer == request.consumer and deliveries == 1:
                group.note_delivery(RETURNED, database.time_ms)
                group.put((entry_id, RETURNED, delivered_ms, 0))
                database.put_back(key, value)


@command(
    "XREAD [COUNT count] [BLOCK milliseconds] STREAMS stream [stream …] ID [ID …]",
    since=2,
    arity=-4,
    flags="readonly blocking movablekeys",
    keys=KeyPositions(first=1, last=0, step=1, after=b"STREAMS"),
    example="COUNT 10 STREAMS events 0",
    in_resp2=AS_TWIN,
    wait=partial(_wait, is_in_group=False),
    repeat_as=_with_last_ids,
)
def xread(database: Database, args: list[bytes]) -> bytes:
    """Return the entries of streams after the given IDs; `$` is the last ID, and `+` returns the last entry."""
    return _read(database, args, is_in_group=False)


@command(
    "XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS stream [stream …] ID [ID …]",
    since=2,
    arity=-7,
    flags="write blocking movablekeys",
    keys=KeyPositions(first=4, last=0, step=1, after=b"STREAMS"),
    example="GROUP workers ada COUNT 1 STREAMS events >",
    in_resp2=AS_TWIN,
    wait=partial(_wait, is_in_group=True),
    hand_back=_hand_back,
)
def xreadgroup(database: Database, args: list[bytes]) -> bytes:
    """Deliver entries to a consumer of a group. With the ID `>`, these are new ones; otherwise, the pending ones of the
    consumer after the ID."""
    return _read(database, args, is_in_group=True)


def _read(database: Database, args: list[bytes], is_in_group: bool) -> bytes:
    """The entries after the given IDs, or nil if there are none."""
    request = _parse_read(args, is_in_group, redis70.applies(database))
    in_resp2 = is_twin(args)
    check_end(database, request.timeout_ms or 0)
    starts = [_start(database, key, word, request.group) for key, word in zip(request.keys, request.ids, strict=True)]
    found: list[tuple[bytes, bytes]] = []
    for key, start in zip(request.keys, starts, strict=True):
        if request.group is None:
            reply = _entries_after(database, key, start, request.count)
        elif start == _NEW:
            reply = _new_entries(database, key, request.group, request)
        else:
            reply = _history(database, key, request.group, start, request, in_resp2)
        if reply is not None:
            found.append((key, reply))
    if not found:
        return replies.NULL_ARRAY if in_resp2 else replies.NIL
    if in_resp2:
        return replies.array([replies.array([replies.bulk(key), reply]) for key, reply in found])
    return b"%%%d\r\n%b" % (len(found), b"".join(replies.bulk(key) + reply for key, reply in found))


def _start(database: Database, key: bytes, word: bytes, group: bytes | None) -> int:
    """The ID after which to read a stream."""
    value = stream_at(database, key)
    if group is not None:
        group_at(database, key, group, b" in XREADGROUP with GROUP option")
    match c_string(word):
        case b"+" if redis70.applies(database):
            return to_id(word)
        case (b"$" | b"+") as symbol if group is not None:
            raise CommandFailed(_MEANINGLESS % (symbol, symbol))
        case b"+":
            last = value.entries_backwards(0, MAX_ID, 1) if value is not None else None
            return last[0][0] - 1 if last else 0
        case b"$":
            return 0 if value is None else value.last_id
        case b">" if group is None:
            raise CommandFailed(
                b"ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
            )
        case b">":
            return _NEW
        case _:
            return to_id(word)


def _entries_after(database: Database, key: bytes, start: int, count: int | None) -> bytes | None:
    value = stream_at(database, key)
    entries = value.entries_between(start + 1, MAX_ID, count) if value is not None else None
    return entries_reply(entries) if entries else None


def _new_entries(database: Database, key: bytes, group_name: bytes, request: StreamRead) -> bytes | None:
    """Deliver entries that the group has not read yet."""
    present = existing_stream(database, key)
    has_returned = RETURNED in present.groups[group_name].consumers and database.shared.version >= SERVED_WAITERS_SINCE
    if has_returned and (returned := _returned_entries(database, key, group_name, request)) is not None:
        return returned
    entries = present.entries_between(present.groups[group_name].last_id + 1, MAX_ID, request.count)
    if not entries and redis70.applies(database):
        return None
    value = stream_for_change(database, key)
    group = value.groups[group_name]
    note_consumer(database, key, group, request.consumer)
    if not entries:
        return None
    if redis70.applies(database):
        redis70.note_read(value, group, entries)
    else:
        value.note_read(group, entries)
    if request.needs_acknowledgement:
        group.note_delivery(request.consumer, database.time_ms)
        group.put_new([(entry_id, request.consumer, database.time_ms, 1) for entry_id, _ in entries])
    return entries_reply(entries)


def _returned_entries(database: Database, key: bytes, group_name: bytes, request: StreamRead) -> bytes | None:
    """Deliver the entries that RETURNED holds, and remove it after the last one. Deleted entries are dropped."""
    value = stream_for_change(database, key)
    group = value.groups[group_name]
    entries: list[Entry] = []
    for entry_id in list(group.pending_of(RETURNED)):
        if len(entries) == request.count:
            return entries_reply(entries)
        group.acknowledge(entry_id)
        if (entry := value.find(entry_id)) is not None:
            entries.append(entry)
            group.note_delivery(request.consumer, database.time_ms)
            if request.needs_acknowledgement:
                group.put((entry_id, request.consumer, database.time_ms, 1))
    database.free(group.remove_consumer(RETURNED))
    return entries_reply(entries) if entries else None


def _history(
    database: Database, key: bytes, group_name: bytes, start: int, request: StreamRead, in_resp2: bool
) -> bytes:
    """Deliver pending entries of the consumer again. Deleted ones have null instead of fields."""
    value = stream_for_change(database, key)
    group = value.groups[group_name]
    note_consumer(database, key, group, request.consumer)
    found: list[bytes] = []
    for entry_id in islice(group.pending_of(request.consumer, start + 1), request.count):
        entry = value.find(entry_id)
        if entry is None:
            found.append(replies.array([id_reply(entry_id), replies.NULL_ARRAY if in_resp2 else replies.NIL]))
        else:
            group.deliver_again(entry_id, database.time_ms)
            found.append(entry_reply(entry))
    return replies.array(found)
