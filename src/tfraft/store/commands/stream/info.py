"""XINFO: information about streams, groups and consumers, for tools."""

from itertools import islice
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_integer, wrong_subcommand
from tfraft.store.command import AFTER_SUBCOMMAND, Declarations
from tfraft.store.commands.stream.entries import STEP, entries_reply, entry_reply, existing_stream
from tfraft.store.commands.stream.groups import named_group
from tfraft.store.compat import redis70
from tfraft.store.state.database import Database
from tfraft.store.types.consumer_group import NEVER, UNKNOWN, ConsumerGroup
from tfraft.store.types.stream_ids import MAX_ID, id_reply
from tfraft.store.types.stream_value import StreamValue

command = Declarations("stream")

_DEFAULT_COUNT: Final = 10


@command(
    "XINFO STREAM stream [FULL [COUNT count]]",
    since=2,
    arity=-3,
    flags="readonly",
    keys=AFTER_SUBCOMMAND,
    example="events",
)
def xinfo_stream(database: Database, args: list[bytes]) -> bytes:
    """Return information about a stream."""
    value = existing_stream(database, args[2])
    options = args[3:]
    if not options:
        first = value.entries_between(0, MAX_ID, 1)
        last = value.entries_backwards(0, MAX_ID, 1)
        fields = _general_fields(value)
        fields[b"groups"] = replies.integer(len(value.groups))
        fields[b"first-entry"] = entry_reply(first[0]) if first else replies.NIL
        fields[b"last-entry"] = entry_reply(last[0]) if last else replies.NIL
        return replies.named_map(fields)
    match [word.upper() for word in options]:
        case [b"FULL"]:
            count = _DEFAULT_COUNT
        case [b"FULL", b"COUNT", _]:
            count = to_integer(options[2])
        case _:
            raise wrong_subcommand(args)
    if count < 0:
        count = _DEFAULT_COUNT
    limit = None if count == 0 else count
    groups = [_full_group(database, value, name, limit) for name in sorted(value.groups)]
    entries = entries_reply(value.entries_between(0, MAX_ID, limit))
    return replies.named_map({**_general_fields(value), b"entries": entries, b"groups": replies.array(groups)})


def _general_fields(value: StreamValue) -> dict[bytes, bytes]:
    """The general fields of XINFO STREAM.

    There is no radix tree here, so its numbers are estimated: Redis has one tree key for up to 100 entries. They are
    exact only for a tree with a single key."""
    keys = (len(value.entries) + STEP - 1) // STEP  # Rounded up.
    return {
        b"length": replies.integer(len(value.entries)),
        b"radix-tree-keys": replies.integer(keys),
        b"radix-tree-nodes": replies.integer(keys + 1),
        b"last-generated-id": id_reply(value.last_id),
        b"max-deleted-entry-id": id_reply(value.max_deleted_id),
        b"entries-added": replies.integer(value.entries_added),
        b"recorded-first-entry-id": id_reply(value.first_id),
    }


def _progress(database: Database, value: StreamValue, group: ConsumerGroup) -> dict[bytes, bytes]:
    lag = redis70.lag_of(value, group) if redis70.applies(database) else value.lag_of(group)
    entries_read = replies.NIL if group.entries_read == UNKNOWN else replies.integer(group.entries_read)
    return {
        b"last-delivered-id": id_reply(group.last_id),
        b"entries-read": entries_read,
        b"lag": replies.NIL if lag is None else replies.integer(lag),
    }


def _full_group(database: Database, value: StreamValue, name: bytes, limit: int | None) -> bytes:
    group = value.groups[name]
    pending = [
        b"*4\r\n%b%b:%d\r\n:%d\r\n" % (id_reply(entry_id), replies.bulk(consumer), delivered_ms, deliveries)
        for entry_id, consumer, delivered_ms, deliveries in islice(group.pending, limit)
    ]
    consumers = [_full_consumer(database, group, consumer_name, limit) for consumer_name in sorted(group.consumers)]
    return replies.named_map(
        {
            b"name": replies.bulk(name),
            **_progress(database, value, group),
            b"pel-count": replies.integer(len(group.pending)),
            b"pending": replies.array(pending),
            b"consumers": replies.array(consumers),
        }
    )


def _full_consumer(database: Database, group: ConsumerGroup, name: bytes, limit: int | None) -> bytes:
    pending = [
        b"*3\r\n%b:%d\r\n:%d\r\n" % (id_reply(entry_id), delivered_ms, deliveries)
        for entry_id, _, delivered_ms, deliveries in islice(group.all_pending_of(name), limit)
    ]
    fields = {b"name": replies.bulk(name), b"seen-time": replies.integer(group.consumers[name])}
    if not redis70.applies(database):
        fields[b"active-time"] = replies.integer(group.active_ms(name))
    fields[b"pel-count"] = replies.integer(group.count_pending(name))
    fields[b"pending"] = replies.array(pending)
    return replies.named_map(fields)


@command("XINFO GROUPS stream", since=2, arity=3, flags="readonly", keys=AFTER_SUBCOMMAND, example="events")
def xinfo_groups(database: Database, args: list[bytes]) -> bytes:
    """Return the consumer groups of a stream, with the number of entries that each has to read."""
    value = existing_stream(database, args[2])
    return replies.array([_group(database, value, name) for name in sorted(value.groups)])


def _group(database: Database, value: StreamValue, name: bytes) -> bytes:
    group = value.groups[name]
    fields = {
        b"name": replies.bulk(name),
        b"consumers": replies.integer(len(group.consumers)),
        b"pending": replies.integer(len(group.pending)),
    }
    return replies.named_map(fields | _progress(database, value, group))


@command(
    "XINFO CONSUMERS stream group",
    since=2,
    arity=4,
    flags="readonly",
    shows_idle_time=lambda args: True,
    keys=AFTER_SUBCOMMAND,
    example="events workers",
)
def xinfo_consumers(database: Database, args: list[bytes]) -> bytes:
    """Return the consumers of a group."""
    group = named_group(existing_stream(database, args[2]), args)
    return replies.array([_consumer(database, group, name) for name in sorted(group.consumers)])


def _consumer(database: Database, group: ConsumerGroup, name: bytes) -> bytes:
    fields = {
        b"name": replies.bulk(name),
        b"pending": replies.integer(group.count_pending(name)),
        b"idle": replies.integer(max(database.time_ms - group.consumers[name], 0)),
    }
    if not redis70.applies(database):
        active_ms = group.active_ms(name)
        fields[b"inactive"] = replies.integer(NEVER if active_ms == NEVER else max(database.time_ms - active_ms, 0))
    return replies.named_map(fields)


@command("XINFO HELP", since=2, arity=2, flags="loading stale", keys=None)
def xinfo_help(database: Database, args: list[bytes]) -> bytes:
    """List the XINFO commands."""
    return replies.subcommands(
        args[0],
        b"CONSUMERS <key> <groupname>",
        b"    Show consumers of <groupname>.",
        b"GROUPS <key>",
        b"    Show the stream consumer groups.",
        b"STREAM <key> [FULL [COUNT <count>]",
        b"    Show information about the stream.",
        b"HELP",
        redis70.help_of_help(database),
    )
