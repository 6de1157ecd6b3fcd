"""The commands for consumer groups, and for their pending entries: those that were delivered, but not acknowledged.

XREADGROUP is in `reads.py`.
"""

from dataclasses import dataclass
from itertools import islice
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_integer, wrong_subcommand
from tfraft.store.command import AFTER_SUBCOMMAND, AS_TWIN, Declarations, is_twin
from tfraft.store.commands.stream.entries import entry_reply, stream_at, stream_for_change
from tfraft.store.compat import redis70
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.numbers import MAX_INTEGER, parse_integer
from tfraft.store.state.database import Database
from tfraft.store.types.consumer_group import UNKNOWN, ConsumerGroup, Pending
from tfraft.store.types.stream_ids import c_string, id_reply, parse_end, parse_id, parse_start, to_id, to_id_or_limit
from tfraft.store.types.stream_value import StreamValue

command = Declarations("stream")

_NO_STREAM: Final = (
    b"ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "
    b"option to create an empty stream automatically."
)
_NUMERIC_OPTIONS: Final = (b"IDLE", b"TIME", b"RETRYCOUNT")
# For XAUTOCLAIM: the default COUNT, the pending entries examined per requested entry, and the highest COUNT.
_DEFAULT_COUNT: Final = 100
_ATTEMPTS_PER_ENTRY: Final = 10
_MAX_COUNT: Final = MAX_INTEGER // 16


def group_at(database: Database, key: bytes, name: bytes, addition: bytes = b"") -> ConsumerGroup:
    """A consumer group of the stream at `key`, read-only. If there is none, the error ends with `addition`."""
    value = stream_at(database, key)
    if value is None or name not in value.groups:
        raise CommandFailed(
            b"NOGROUP No such key '%b' or consumer group '%b'%b" % (c_string(key), c_string(name), addition)
        )
    return value.groups[name]


def named_group(value: StreamValue, args: list[bytes]) -> ConsumerGroup:
    """The group that a subcommand names after the key of the stream `value`."""
    if args[3] not in value.groups:
        raise CommandFailed(
            b"NOGROUP No such consumer group '%b' for key name '%b'" % (c_string(args[3]), c_string(args[2]))
        )
    return value.groups[args[3]]


def note_consumer(database: Database, key: bytes, group: ConsumerGroup, consumer: bytes) -> None:
    """Add a consumer without giving it new entries, or note that it is still there."""
    if consumer not in group.consumers:
        database.note(key, b"xgroup-createconsumer")
    if redis70.applies(database):  # Redis 7.0 keeps only one time per consumer.
        group.note_delivery(consumer, database.time_ms)
    else:
        group.note_attempt(consumer, database.time_ms)


# --- XGROUP ---


@command(
    "XGROUP CREATE stream group (ID | $) [MKSTREAM] [ENTRIESREAD count]",
    since=2,
    arity=-5,
    flags="write denyoom",
    keys=AFTER_SUBCOMMAND,
    access="RW insert",
    example="events readers $ MKSTREAM",
)
def xgroup_create(database: Database, args: list[bytes]) -> bytes:
    """Create a consumer group that reads the entries after an ID; `$` is the last one. MKSTREAM creates the stream,
    too."""
    may_create, entries_read = _parse_options(args, may_create=True)
    _, _, key, name, word = args[:5]
    present = stream_at(database, key) if may_create else _managed_stream(database, key)
    if len(args) > 8:
        raise wrong_subcommand(args)
    value = StreamValue() if present is None else present
    last_id = value.last_id if word == b"$" else to_id(word)
    if name in value.groups:
        raise CommandFailed(b"BUSYGROUP Consumer Group name already exists")
    if present is None:
        database.create(key, value)
    stream_for_change(database, key).add_group(name, ConsumerGroup(last_id, entries_read))
    database.note(key, b"xgroup-create")
    return replies.OK


def _parse_options(args: list[bytes], may_create: bool) -> tuple[bool, int]:
    """Whether there is MKSTREAM, and the number after ENTRIESREAD."""
    creates = False
    entries_read = UNKNOWN
    position = 5
    while position < len(args):
        name = args[position].upper()
        if name == b"MKSTREAM" and may_create:
            creates = True
        elif name == b"ENTRIESREAD" and position + 1 < len(args):
            position += 1
            entries_read = to_integer(args[position])
            if entries_read < UNKNOWN:
                raise CommandFailed(b"ERR value for ENTRIESREAD must be positive or -1")
        else:
            raise wrong_subcommand(args)
        position += 1
    return creates, entries_read


def _managed_stream(database: Database, key: bytes) -> StreamValue:
    value = stream_at(database, key)
    if value is None:
        raise CommandFailed(_NO_STREAM)
    return value


def _group_for_change(database: Database, args: list[bytes]) -> ConsumerGroup:
    named_group(_managed_stream(database, args[2]), args)  # Checks that it exists.
    return stream_for_change(database, args[2]).groups[args[3]]


@command(
    "XGROUP SETID stream group (ID | $) [ENTRIESREAD count]",
    since=2,
    arity=-5,
    flags="write",
    keys=AFTER_SUBCOMMAND,
    access="RW update",
    example="events workers 0",
)
def xgroup_setid(database: Database, args: list[bytes]) -> bytes:
    """Set the last ID that counts as delivered to a consumer group."""
    _, entries_read = _parse_options(args, may_create=False)
    group = _group_for_change(database, args)
    if len(args) > 7:
        raise wrong_subcommand(args)
    group.last_id = _managed_stream(database, args[2]).last_id if args[4] == b"$" else to_id_or_limit(args[4])
    group.entries_read = entries_read
    database.note(args[2], b"xgroup-setid")
    return replies.OK


@command(
    "XGROUP DESTROY stream group",
    since=2,
    arity=4,
    flags="write",
    keys=AFTER_SUBCOMMAND,
    access="RW delete",
    example="events workers",
)
def xgroup_destroy(database: Database, args: list[bytes]) -> bytes:
    """Remove a consumer group. Returns 1 if it existed, else 0."""
    _, _, key, name = args
    if name not in _managed_stream(database, key).groups:
        return replies.integer(0)
    group = stream_for_change(database, key).groups.pop(name)
    database.free(group.dissolve())
    database.shared.waiters.signal((database.number, key))
    database.note(key, b"xgroup-destroy")
    return replies.integer(1)


@command(
    "XGROUP CREATECONSUMER stream group consumer",
    since=2,
    arity=5,
    flags="write denyoom",
    keys=AFTER_SUBCOMMAND,
    access="RW insert",
    example="events workers ada",
)
def xgroup_createconsumer(database: Database, args: list[bytes]) -> bytes:
    """Add a consumer to a consumer group. Returns 1 if it is new, else 0."""
    group = _group_for_change(database, args)
    if args[4] in group.consumers:
        return replies.integer(0)
    note_consumer(database, args[2], group, args[4])
    return replies.integer(1)


@command(
    "XGROUP DELCONSUMER stream group consumer",
    since=2,
    arity=5,
    flags="write",
    keys=AFTER_SUBCOMMAND,
    access="RW delete",
    example="events workers ada",
)
def xgroup_delconsumer(database: Database, args: list[bytes]) -> bytes:
    """Remove a consumer from a consumer group. Returns the number of its pending entries."""
    group = _group_for_change(database, args)
    if args[4] not in group.consumers:
        return replies.integer(0)
    count = group.count_pending(args[4])
    database.free(group.remove_consumer(args[4]))
    database.note(args[2], b"xgroup-delconsumer")
    return replies.integer(count)


@command("XGROUP HELP", since=2, arity=2, flags="loading stale", keys=None)
def xgroup_help(database: Database, args: list[bytes]) -> bytes:
    """List the XGROUP commands."""
    return replies.subcommands(
        args[0],
        b"CREATE <key> <groupname> <id|$> [option]",
        b"    Create a new consumer group. Options are:",
        b"    * MKSTREAM",
        b"      Create the empty stream if it does not exist.",
        b"    * ENTRIESREAD entries_read",
        b"      Set the group's entries_read counter (internal use).",
        b"CREATECONSUMER <key> <groupname> <consumer>",
        b"    Create a new consumer in the specified group.",
        b"DELCONSUMER <key> <groupname> <consumer>",
        b"    Remove the specified consumer.",
        b"DESTROY <key> <groupname>",
        b"    Remove the specified group.",
        b"SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
        b"    Set the current group ID and entries_read counter.",
        b"HELP",
        redis70.help_of_help(database),
    )


# --- Pending entries ---


@command(
    "XACK stream group ID [ID …]",
    since=2,
    arity=-4,
    flags="write fast",
    access="RW update",
    example="events workers 1526919030474-55",
)
def xack(database: Database, args: list[bytes]) -> bytes:
    """Acknowledge that entries were processed. Returns how many of them were pending."""
    _, key, name, *words = args
    present = stream_at(database, key)
    if present is None or name not in present.groups:
        return replies.integer(0)
    ids = [to_id(word) for word in words]
    group = stream_for_change(database, key).groups[name]
    were_pending = [group.acknowledge(entry_id) for entry_id in ids]
    return replies.integer(were_pending.count(True))


@command(
    "XPENDING stream group [[IDLE min-idle-time] start end count [consumer]]",
    since=2,
    arity=-3,
    flags="readonly",
    shows_idle_time=lambda args: len(args) > 3,
    example="events workers - + 10",
    in_resp2=AS_TWIN,
)
def xpending(database: Database, args: list[bytes]) -> bytes:
    """Return the entries that a consumer group has received but not acknowledged, or a summary of them."""
    if len(args) == 3:
        return _summary(group_at(database, args[1], args[2]), in_resp2=is_twin(args))
    if not 6 <= len(args) <= 9:
        raise BadSyntax
    min_idle_ms = 0
    rest = args[3:]
    if rest[0].upper() == b"IDLE":
        min_idle_ms = to_integer(rest[1])
        rest = rest[2:]
        if len(rest) < 3:
            raise BadSyntax
    count = to_integer(rest[2])
    start = parse_start(rest[0])
    end = parse_end(rest[1])
    group = group_at(database, args[1], args[2])
    delivered = group.pending_between(start, end) if len(rest) < 4 else group.all_pending_of(rest[3], start, end)
    if min_idle_ms:
        delivered = (pending for pending in delivered if _is_idle(pending, min_idle_ms, database.time_ms))
    return replies.array([_pending_reply(pending, database.time_ms) for pending in islice(delivered, max(count, 0))])


def _summary(group: ConsumerGroup, in_resp2: bool) -> bytes:
    """The number of pending entries, the first and the last ID, and the number for each consumer."""
    count = len(group.pending)
    if not count:
        no_consumers = replies.NULL_ARRAY if in_resp2 else replies.NIL
        return replies.array([replies.integer(0), replies.NIL, replies.NIL, no_consumers])
    counts = [(consumer, group.count_pending(consumer)) for consumer in sorted(group.consumers)]
    return replies.array(
        [
            replies.integer(count),
            id_reply(group.pending[0][0]),
            id_reply(group.pending[count - 1][0]),
            replies.array([replies.strings([consumer, b"%d" % number]) for consumer, number in counts if number]),
        ]
    )


def _pending_reply(pending: Pending, now_ms: int) -> bytes:
    entry_id, consumer, delivered_ms, deliveries = pending
    idle_ms = max(now_ms - delivered_ms, 0)
    return b"*4\r\n%b%b:%d\r\n:%d\r\n" % (id_reply(entry_id), replies.bulk(consumer), idle_ms, deliveries)


@dataclass(slots=True)
class _Claim:
    """How to claim entries. `deliveries` is the new number of deliveries, or negative to count one more."""

    consumer: bytes
    delivered_ms: int
    deliveries: int = -1
    is_forced: bool = False
    only_ids: bool = False
    last_id: int = 0


@command(
    "XCLAIM stream group consumer min-idle-time ID [ID …] [IDLE milliseconds | TIME unix-time-milliseconds] "
    "[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID ID]",
    since=2,
    arity=-6,
    flags="write fast",
    access="RW update",
    example="events workers grace 60000 1526919030474-55",
)
def xclaim(database: Database, args: list[bytes]) -> bytes:
    """Give pending entries to another consumer if they were delivered at least so many milliseconds ago. Returns the
    claimed entries."""
    _, key, name, consumer, idle, *words = args
    group_at(database, key, name)  # Checks that it exists.
    min_idle_ms = to_integer(idle, b"ERR Invalid min-idle-time argument for XCLAIM")
    ids: list[int] = []
    for word in words:
        entry_id = parse_id(word)
        if entry_id is None:  # The options start here.
            break
        ids.append(entry_id)
    claim = _parse_claim(consumer, words[len(ids) :], database.time_ms)
    value = stream_for_change(database, key)
    group = value.groups[name]
    group.last_id = max(group.last_id, claim.last_id)
    if not redis70.applies(database):
        note_consumer(database, key, group, consumer)
    claimed = []
    for entry_id in ids:
        pending = group.find(entry_id)
        if pending is None and claim.is_forced:
            pending = (entry_id, consumer, -min_idle_ms, 1)  # With this time of delivery, it counts as idle.
        if pending is not None and value.find(entry_id) is None:
            group.acknowledge(entry_id)
        elif pending is not None and _is_idle(pending, min_idle_ms, database.time_ms):
            claimed.append(_claim(value, group, pending, claim, database.time_ms))
    return replies.array(claimed)


def _parse_claim(consumer: bytes, options: list[bytes], now_ms: int) -> _Claim:
    claim = _Claim(consumer, now_ms)
    position = 0
    while position < len(options):
        name = options[position].upper()
        words = options[position + 1 : position + 2]
        if name == b"FORCE":
            claim.is_forced = True
        elif name == b"JUSTID":
            claim.only_ids = True
        elif name in _NUMERIC_OPTIONS and words:
            number = to_integer(words[0], b"ERR Invalid %b option argument for XCLAIM" % name)
            if name == b"RETRYCOUNT":
                claim.deliveries = number
            else:
                claim.delivered_ms = number if name == b"TIME" else now_ms - number
            position += 1
        elif name == b"LASTID" and words:
            claim.last_id = to_id(words[0])
            position += 1
        else:
            raise CommandFailed(b"ERR Unrecognized XCLAIM option '%b'" % c_string(options[position]))
        position += 1
    if not 0 <= claim.delivered_ms <= now_ms:
        claim.delivered_ms = now_ms  # Clients may compute it with a clock that is ahead.
    return claim


@command(
    "XAUTOCLAIM stream group consumer min-idle-time start [COUNT count] [JUSTID]",
    since=2,
    arity=-6,
    flags="write fast",
    access="RW delete",
    example="events workers grace 60000 0 COUNT 10",
)
def xautoclaim(database: Database, args: list[bytes]) -> bytes:
    """The same as XCLAIM for all pending entries from an ID on. Returns the ID to continue with, the claimed entries,
    and the IDs of deleted ones."""
    _, key, name, consumer, idle, word, *options = args
    min_idle_ms = to_integer(idle, b"ERR Invalid min-idle-time argument for XAUTOCLAIM")
    start = parse_start(word)
    count, only_ids = _parse_count(options)
    group_at(database, key, name)  # Checks that it exists.
    claim = _Claim(consumer, delivered_ms=database.time_ms, only_ids=only_ids)
    value = stream_for_change(database, key)
    group = value.groups[name]
    if not redis70.applies(database):
        note_consumer(database, key, group, consumer)
    claimed: list[bytes] = []
    deleted: list[bytes] = []
    cursor = 0
    attempts = _ATTEMPTS_PER_ENTRY * count
    candidates = list(islice(group.pending_from(start), attempts + 1))  # One more, for the cursor.
    for attempt, pending in enumerate(candidates):
        entry_id = pending[0]
        if attempt == attempts or len(claimed) + len(deleted) == count:
            cursor = entry_id
            break
        if value.find(entry_id) is None:
            group.acknowledge(entry_id)
            deleted.append(id_reply(entry_id))
        elif _is_idle(pending, min_idle_ms, database.time_ms):
            claimed.append(_claim(value, group, pending, claim, database.time_ms))
    return replies.array([id_reply(cursor), replies.array(claimed), replies.array(deleted)])


def _parse_count(options: list[bytes]) -> tuple[int, bool]:
    """The maximum number of entries, and whether there is JUSTID."""
    count = _DEFAULT_COUNT
    only_ids = False
    position = 0
    while position < len(options):
        name = options[position].upper()
        if name == b"COUNT" and position + 1 < len(options):
            position += 1
            number = parse_integer(options[position])
            if number is None or not 1 <= number <= _MAX_COUNT:
                raise CommandFailed(b"ERR COUNT must be > 0")
            count = number
        elif name == b"JUSTID":
            only_ids = True
        else:
            raise BadSyntax
        position += 1
    return count, only_ids


def _is_idle(pending: Pending, min_idle_ms: int, now_ms: int) -> bool:
    _, _, delivered_ms, _ = pending
    return now_ms - delivered_ms >= min_idle_ms


def _claim(value: StreamValue, group: ConsumerGroup, pending: Pending, claim: _Claim, now_ms: int) -> bytes:
    """Give an entry to the consumer, and return it as a reply."""
    entry_id, _, _, deliveries = pending
    if claim.deliveries >= 0:
        deliveries = claim.deliveries
    elif not claim.only_ids:
        deliveries += 1
    group.note_delivery(claim.consumer, now_ms)
    group.put((entry_id, claim.consumer, claim.delivered_ms, deliveries))
    entry = value.find(entry_id)
    assert entry is not None, "the caller has checked this"
    return id_reply(entry_id) if claim.only_ids else entry_reply(entry)
