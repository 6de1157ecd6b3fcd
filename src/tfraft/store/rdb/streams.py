"""Writes and reads streams in Redis's RDB format: the entries, the counters, and the consumer groups.

Entries are stored in nodes (of Redis's radix tree, not of a cluster). A node has an ID and a listpack (`blocks.py`).
The listpack starts with the number of live entries, the number of deleted entries, and the field names that most
entries have. Each entry then has flags, its ID relative to the node's ID, its fields (or only their values), and the
number of listpack items that it takes.
"""

from collections.abc import Iterator
from itertools import chain, islice
from typing import Final, cast

from tfraft.store import replies
from tfraft.store.numbers import MAX_INTEGER
from tfraft.store.rdb.basics import BadFormat, PayloadReader, length, string, time
from tfraft.store.rdb.blocks import listpack, read_listpack
from tfraft.store.types.consumer_group import UNKNOWN, ConsumerGroup
from tfraft.store.types.stream_ids import MAX_ID, MAX_SEQUENCE, id_at, time_of
from tfraft.store.types.stream_value import Entry, StreamValue

OF_REDIS_5: Final = 15
WITH_COUNTERS: Final = 19
WITH_ACTIVE_TIMES: Final = 21
WITH_PRODUCERS: Final = 26
WITH_RELEASED: Final = 27
KINDS: Final = (OF_REDIS_5, WITH_COUNTERS, WITH_ACTIVE_TIMES, WITH_PRODUCERS, WITH_RELEASED)
"""The type bytes of the stream formats of Redis 5, 7.0, 7.2, 8.6 and 8.8. Each format extends the previous one."""

# The flags of an entry.
_DELETED: Final = 1
_SAME_FIELDS: Final = 2
_ID_BYTES: Final = 16
_NODE_ENTRIES: Final = 100


def stream(value: StreamValue) -> bytes:
    """The type and the content of a stream, in the oldest format that holds all of it."""
    groups = value.groups.values()
    has_active_times = any(group.active_ms(name) != ms for group in groups for name, ms in group.consumers.items())
    nodes = []
    start = 0
    while entries := value.entries_between(start, MAX_ID, _NODE_ENTRIES):
        nodes.append(string(entries[0][0].to_bytes(_ID_BYTES)) + listpack(_node(entries)))
        start = entries[-1][0] + 1
    parts = [b"%c" % (WITH_ACTIVE_TIMES if has_active_times else WITH_COUNTERS), length(len(nodes)), *nodes]
    parts += length(len(value.entries)), *map(_id, (value.last_id, value.first_id, value.max_deleted_id))
    parts += length(value.entries_added), length(len(groups))
    for name, group in value.groups.items():
        parts += string(name), *_group(group, has_active_times)
    return b"".join(parts)


def _id(entry_id: int) -> bytes:
    return length(time_of(entry_id)) + length(entry_id & MAX_SEQUENCE)


def _signed(number: int) -> int:
    """The number as a signed one of 64 bits."""
    return ((number + (1 << 63)) & MAX_SEQUENCE) - (1 << 63)


def _node(entries: list[Entry]) -> list[bytes | int]:
    fields = [cast(list[bytes], replies.parse(encoded)) for _, encoded in entries]
    node_id = entries[0][0]
    names = fields[0][::2]
    items: list[bytes | int] = [len(entries), 0, len(names), *names, 0]
    for (entry_id, _), words in zip(entries, fields, strict=True):
        difference = _signed(time_of(entry_id) - time_of(node_id)), _signed(entry_id - node_id)
        # The last item counts the others: the flags and the two parts of the ID, and in the second case the field
        # count.
        if words[::2] == names:
            items += _SAME_FIELDS, *difference, *words[1::2], len(names) + 3
        else:
            items += 0, *difference, len(words) // 2, *words, len(words) + 4
    return items


def _group(group: ConsumerGroup, has_active_times: bool) -> Iterator[bytes]:
    yield _id(group.last_id) + length(group.entries_read & MAX_SEQUENCE) + length(len(group.pending))
    for entry_id, _, delivered_ms, deliveries in group.pending:
        yield entry_id.to_bytes(_ID_BYTES) + time(delivered_ms) + length(deliveries)
    yield length(len(group.consumers))
    for name, seen_ms in group.consumers.items():
        yield string(name) + time(seen_ms) + (time(group.active_ms(name)) if has_active_times else b"")
        yield length(group.count_pending(name))
        yield from (entry_id.to_bytes(_ID_BYTES) for entry_id in group.pending_of(name))


def read_stream(kind: int, reader: PayloadReader) -> StreamValue:
    """A stream in one of the `KINDS` of formats. Raises ValueError if it is damaged, or has features of Redis 8."""
    value = StreamValue()
    for _ in range(reader.length()):
        for entry_id, words in _read_node(reader):
            reader.check_if_strict(entry_id > value.last_id, "entries in the wrong order")
            value.append(entry_id, replies.bulks(words))
    count = reader.length()
    last_id = _read_id(reader)
    reader.check_if_strict(count == len(value.entries) and last_id >= value.last_id, "the wrong length or last ID")
    value.last_id = last_id
    if kind >= WITH_COUNTERS:
        _read_id(reader)  # The first ID, which follows from the entries.
        value.max_deleted_id = _read_id(reader)
        value.entries_added = reader.length()
        reader.check_if_strict(count <= value.entries_added <= MAX_INTEGER, "the wrong number of added entries")
    for _ in range(reader.length()):
        name = reader.string()
        last_id = _read_id(reader)
        entries_read = _signed(reader.length()) if kind >= WITH_COUNTERS else value.entries_read_up_to(last_id)
        reader.check_if_strict(name not in value.groups and entries_read >= UNKNOWN, "an invalid group")
        value.add_group(name, ConsumerGroup(last_id, entries_read))
        _read_consumers(kind, reader, value.groups[name])
    if kind >= WITH_PRODUCERS:
        numbers = [reader.length() for _ in range(5)]
        _duration, _most, producers, _added, _duplicates = numbers
        reader.check_if_strict(not producers, "idempotent producers")
    return value


def _read_id(reader: PayloadReader) -> int:
    return id_at(reader.length(), reader.length())


def _read_node(reader: PayloadReader) -> Iterator[tuple[int, list[bytes]]]:
    """The IDs and the fields of the entries that are not deleted."""
    packed_id = reader.string()
    items = iter(read_listpack(reader))

    def take(count: int) -> list[bytes]:
        taken = list(islice(items, min(count, MAX_INTEGER)))
        if len(taken) != count:
            raise BadFormat("an incomplete node")
        return taken

    node_id = int.from_bytes(packed_id)
    live_count, deleted, name_count = map(int, take(3))
    names = take(name_count)
    reader.check_if_strict(len(packed_id) == _ID_BYTES and take(1) == [b"0"], "an invalid node")
    for _ in range(live_count + deleted):
        flags, time_difference, sequence_difference = map(int, take(3))
        if flags & _SAME_FIELDS:
            reader.expand_by(sum(map(len, names)))
            words = list(chain.from_iterable(zip(names, take(name_count), strict=True)))
        else:
            words = take(2 * int(take(1)[0]))
        item_count = name_count + 3 if flags & _SAME_FIELDS else len(words) + 4
        reader.check_if_strict(int(take(1)[0]) == item_count and bool(words), "an invalid entry")
        if not flags & _DELETED:
            live_count -= 1
            time_ms = (time_of(node_id) + time_difference) & MAX_SEQUENCE
            sequence = (node_id + sequence_difference) & MAX_SEQUENCE
            yield id_at(time_ms, sequence), words
    reader.check_if_strict(not live_count and next(items, None) is None, "the wrong number of entries in a node")


def _read_consumers(kind: int, reader: PayloadReader, group: ConsumerGroup) -> None:
    """The pending entries of a group come first, then its consumers with the IDs of their own."""
    deliveries = [(reader.take(_ID_BYTES), reader.time(), reader.length()) for _ in range(reader.length())]
    owners: list[tuple[bytes, bytes]] = []
    for _ in range(reader.length()):
        name = reader.string()
        seen_ms = reader.time()
        reader.check_if_strict(name not in group.consumers, "a consumer twice")
        group.consumers[name] = seen_ms
        if kind >= WITH_ACTIVE_TIMES and (active_ms := reader.time()) != seen_ms:
            group.last_active[name] = active_ms
        owners += ((reader.take(_ID_BYTES), name) for _ in range(reader.length()))
    if kind >= WITH_RELEASED:
        reader.check_if_strict(not reader.length(), "entries that XNACK has released")
    owner_of = dict(owners)
    pending_ids = [packed_id for packed_id, _, _ in deliveries]
    is_complete = len(owners) == len(owner_of) and sorted(owner_of) == pending_ids
    reader.check_if_strict(
        is_complete and all(count <= MAX_INTEGER for _, _, count in deliveries), "invalid pending entries"
    )
    pending = [
        (int.from_bytes(packed_id), owner_of[packed_id], delivered_ms, count)
        for packed_id, delivered_ms, count in deliveries
    ]
    group.extend(pending)
