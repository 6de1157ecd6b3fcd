"""The commands for lists. Blocking commands, such as BLPOP, return nil if there are no items (see `serving.py`)."""

from functools import partial
from itertools import chain, islice
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import MultiPop, empty_if_missing, option_pairs, parse_multi_pop, to_count, to_integer
from tfraft.store.command import (
    ALL_BUT_LAST,
    AS_NULL_ARRAY,
    COUNTED_AFTER_TIMEOUT,
    COUNTED_KEYS,
    TWO_KEYS,
    Declarations,
    Wait,
)
from tfraft.store.commands.waiting import check_timeout, parse_timeout, wait_for_any, wait_for_counted, words_in
from tfraft.store.compat import redis70
from tfraft.store.failures import BadSyntax, CommandFailed, NoSuchKey, WrongType
from tfraft.store.numbers import MAX_INTEGER
from tfraft.store.state.database import Database
from tfraft.store.state.deliveries import Items
from tfraft.store.types.chunks import release
from tfraft.store.types.list_value import ListValue
from tfraft.support.record import record

command = Declarations("list")

_IS_LEFT: Final = {b"LEFT": True, b"RIGHT": False}
_INSERT_OFFSETS: Final = {b"BEFORE": 0, b"AFTER": 1}
_FREED_AT_ONCE: Final = 5_000
_LIST_OR_NONE: Final = (ListValue, type(None))


def _list_at(database: Database, key: bytes) -> ListValue:
    """The list at `key`, read-only; empty if the key does not exist."""
    value = database.get(key)
    return value if isinstance(value, ListValue) else empty_if_missing(value, ListValue)


def _list_for_change(database: Database, key: bytes) -> ListValue:
    """Like `_list_at`, but it may be changed in place. Store it after changes."""
    value = database.for_change(key)
    return value if isinstance(value, ListValue) else empty_if_missing(value, ListValue)


def _put_back(database: Database, key: bytes, value: ListValue, event: bytes) -> None:
    """Store a list after changes in place; remove the key if the list is empty."""
    if value.items.size:
        database.put_back(key, value, event)
    else:
        database.remove_emptied(key, event)


def _is_left(side: bytes) -> bool:
    if side.upper() not in _IS_LEFT:
        raise BadSyntax
    return _IS_LEFT[side.upper()]


# --- The ends ---


@command(
    "LPUSH list item [item …]", since=2, arity=-3, flags="write denyoom fast", access="RW insert", example="tasks write"
)
def lpush(database: Database, args: list[bytes]) -> bytes:
    """Add items one after another at the beginning of a list. Returns its new length."""
    return replies.integer(_push(database, args[1], args[2:], at_left=True))


@command.like(lpush, "RPUSH list item [item …]", since=2, example="tasks test ship")
def rpush(database: Database, args: list[bytes]) -> bytes:
    """Add items at the end of a list. Returns its new length."""
    return replies.integer(_push(database, args[1], args[2:], at_left=False))


@command.like(lpush, "LPUSHX list item [item …]", since=2, example="tasks plan")
def lpushx(database: Database, args: list[bytes]) -> bytes:
    """The same as LPUSH, but only if the list exists. Returns its new length, or 0."""
    return replies.integer(0) if database.get(args[1]) is None else lpush(database, args)


@command.like(lpush, "RPUSHX list item [item …]", since=2, example="tasks rest")
def rpushx(database: Database, args: list[bytes]) -> bytes:
    """The same as RPUSH, but only if the list exists. Returns its new length, or 0."""
    return replies.integer(0) if database.get(args[1]) is None else rpush(database, args)


def _push(database: Database, key: bytes, items: list[bytes], at_left: bool) -> int:
    """Add items one after another at one end of a list, which is created if necessary. Returns the new length."""
    value = database.for_change(key)
    event = b"lpush" if at_left else b"rpush"
    if value is None:
        database.create(key, ListValue(items[::-1] if at_left else items), event)
        return len(items)
    if not isinstance(value, ListValue):
        raise WrongType
    add = value.items.append_left if at_left else value.items.append
    for item in items:
        add(item)
    database.put_back(key, value, event)
    return value.items.size


@command(
    "LPOP list [count]",
    since=2,
    arity=-2,
    max_args=2,
    flags="write fast",
    access="RW access delete",
    example="tasks",
    in_resp2=AS_NULL_ARRAY,
    in_resp2_from=2,
)
def lpop(database: Database, args: list[bytes]) -> bytes:
    """Remove and return the first item of a list or, with a count, several."""
    return _pop(database, args, at_left=True)


@command.like(lpop, "RPOP list [count]", since=2, example="tasks")
def rpop(database: Database, args: list[bytes]) -> bytes:
    """Remove and return the last item of a list or, with a count, several."""
    return _pop(database, args, at_left=False)


def _pop(database: Database, args: list[bytes], at_left: bool) -> bytes:
    count = to_count(args[2]) if len(args) > 2 else None
    items = _take(database, args[1], 1 if count is None else count, at_left)
    if items is None:
        return replies.NIL
    return replies.bulk(items[0]) if count is None else replies.bulks(items)


def _take(database: Database, key: bytes, count: int, at_left: bool) -> list[bytes] | None:
    """Remove up to `count` items from one end of a list, and return them in this order; None if there is no key."""
    present = database.for_change(key)
    if present is None:
        return None
    if not isinstance(present, ListValue):
        raise WrongType
    items = present.items
    if not count:
        return []
    if count == 1:
        taken = [items.pop_left() if at_left else items.pop()]
    elif at_left:
        pieces = items.delete(0, min(count, len(items)))
        taken = list(chain.from_iterable(pieces))
    else:
        pieces = items.delete(max(len(items) - count, 0), len(items))
        taken = list(chain.from_iterable(pieces))
        taken.reverse()
    _put_back(database, key, present, b"lpop" if at_left else b"rpop")
    return taken


@command(
    "LMPOP numkeys list [list …] (LEFT | RIGHT) [COUNT count]",
    since=2,
    arity=-4,
    flags="write movablekeys",
    keys=COUNTED_KEYS,
    access="RW access delete",
    example="2 urgent tasks LEFT COUNT 10",
    in_resp2=AS_NULL_ARRAY,
)
def lmpop(database: Database, args: list[bytes]) -> bytes:
    """Remove items from the first list that exists, and return them with its key."""
    return _pop_first(database, parse_multi_pop(args[1:], b"LEFT", b"RIGHT"))


def _pop_first(database: Database, wanted: MultiPop) -> bytes:
    """The key of the first list that exists, and the items taken from it; nil if there is none."""
    for key in wanted.keys:
        if items := _take(database, key, wanted.count, wanted.from_start):
            return replies.array([replies.bulk(key), replies.bulks(items)])
    return replies.NIL


@command(
    "LMOVE source destination (LEFT | RIGHT) (LEFT | RIGHT)",
    since=2,
    arity=5,
    flags="write denyoom moves",
    keys=TWO_KEYS,
    access="RW access delete, RW insert",
    example="tasks active LEFT RIGHT",
)
def lmove(database: Database, args: list[bytes]) -> bytes:
    """Move an item from one end of a list to one end of another, and return it."""
    return _move(database, args[1], args[2], from_left=_is_left(args[3]), to_left=_is_left(args[4]))


@command(
    "RPOPLPUSH source destination",
    since=2,
    arity=3,
    flags="write denyoom moves",
    keys=TWO_KEYS,
    access="RW access delete, RW insert",
    example="tasks active",
)
def rpoplpush(database: Database, args: list[bytes]) -> bytes:
    """Move the last item of a list to the beginning of another, and return it."""
    return _move(database, args[1], args[2], from_left=False, to_left=True)


def _move(database: Database, source: bytes, destination: bytes, from_left: bool, to_left: bool) -> bytes:
    """Move an item between the ends of two lists, which may be the same. Returns it, or nil if there is none."""
    value = database.for_change(source)
    if value is None:
        return replies.NIL  # As in Redis, even if the destination has another type.
    if not (isinstance(value, ListValue) and isinstance(database.get(destination), _LIST_OR_NONE)):
        raise WrongType
    item = value.items.pop_left() if from_left else value.items.pop()
    if source != destination:
        _put_back(database, source, value, b"")
    _push(database, destination, [item], to_left)
    database.note(source, b"lpop" if from_left else b"rpop")  # Redis reports the push first.
    if not value.items.size:
        database.note(source, b"del")
    return replies.bulk(item)


# --- Indexes and ranges ---


@command("LLEN list", since=2, arity=2, flags="readonly fast", access="RO", example="tasks")
def llen(database: Database, args: list[bytes]) -> bytes:
    """Return the number of items in a list."""
    return replies.integer(len(_list_at(database, args[1])))


@command("LINDEX list index", since=2, arity=3, flags="readonly", example="tasks 0")
def lindex(database: Database, args: list[bytes]) -> bytes:
    """Return an item of a list by its index from 0. Negative indexes count from the end."""
    value = _list_at(database, args[1])
    index = _index(value, args[2]) if value else None
    return replies.NIL if index is None else replies.bulk(value.items[index])


@command("LSET list index item", since=2, arity=4, flags="write denyoom", access="RW update", example="tasks 0 review")
def lset(database: Database, args: list[bytes]) -> bytes:
    """Replace an item of a list by its index."""
    _, key, number, item = args
    present = _list_at(database, key)
    if not present:
        raise NoSuchKey
    index = _index(present, number)
    if index is None:
        raise CommandFailed(b"ERR index out of range")
    value = _list_for_change(database, key)
    value.items[index] = item
    database.put_back(key, value, b"lset")
    return replies.OK


def _index(value: ListValue, word: bytes) -> int | None:
    """The index that the word stands for, from 0 on; None if there is no such item."""
    number = to_integer(word)
    index = number if number >= 0 else number + len(value)
    return index if 0 <= index < len(value) else None


@command("LRANGE list start stop", since=2, arity=4, flags="readonly", example="tasks 0 -1")
def lrange(database: Database, args: list[bytes]) -> bytes:
    """Return the items of a list from one index to another. Negative indexes count from the end."""
    start = to_integer(args[2])
    stop = to_integer(args[3])
    value = _list_at(database, args[1])
    start, end = _limits(start, stop, len(value))
    return replies.bulks(list(islice(value.items.items_from(start), end - start)))


@command("LTRIM list start stop", since=2, arity=4, flags="write", access="RW delete", example="tasks 0 99")
def ltrim(database: Database, args: list[bytes]) -> bytes:
    """Remove all items of a list but those from one index to another."""
    start = to_integer(args[2])
    stop = to_integer(args[3])
    key = args[1]
    present = _list_at(database, key)
    _trim_unconfirmed(database, key, start, stop, len(present))
    start, end = _limits(start, stop, len(present))
    if start == end:
        database.remove_emptied(key, b"ltrim")
    else:  # Even if nothing is removed, the key gets a new version, as in Redis.
        value = _list_for_change(database, key)
        _delete(database, value, end, len(value))
        _delete(database, value, 0, start)
        database.put_back(key, value, b"ltrim")
    return replies.OK


def _trim_unconfirmed(database: Database, key: bytes, start: int, stop: int, length: int) -> None:
    """Forget the unconfirmed items that LTRIM would remove if they were still in the list (see
    `store/state/deliveries.py`)."""
    deliveries = database.shared.deliveries
    database_key = (database.number, key)
    if database_key in deliveries.holders:
        taken = [items for _, items in deliveries.items_at(database_key)]
        left = [member for items in taken if items.from_start for member in items.members]
        right = [member for items in taken if not items.from_start for member in items.members]
        kept = range(*_limits(start, stop, len(left) + length + len(right)))
        indexed = chain(enumerate(left), enumerate(reversed(right), len(left) + length))
        deliveries.forget_members(database_key, [item for index, item in indexed if index not in kept])


def _limits(start: int, stop: int, length: int) -> tuple[int, int]:
    """The first index, and the one after the last. They are equal if nothing is in the range."""
    first = max(start + length, 0) if start < 0 else start
    last = stop + length if stop < 0 else stop
    end = min(last + 1, length)
    return (first, end) if first < end else (0, 0)


def _delete(database: Database, value: ListValue, start: int, end: int) -> None:
    """Remove the items from `start` to before `end`. The memory of many items is freed in steps."""
    removed = value.items.delete(start, end)
    if end - start > _FREED_AT_ONCE:
        database.free(release(removed))


# --- Searching ---


@command(
    "LINSERT list (BEFORE | AFTER) pivot item",
    since=2,
    arity=5,
    flags="write denyoom",
    access="RW insert",
    example="tasks BEFORE ship document",
)
def linsert(database: Database, args: list[bytes]) -> bytes:
    """Insert an item before or after another one. Returns the new length, or -1 if there is no pivot."""
    _, key, where, pivot, item = args
    after = _INSERT_OFFSETS.get(where.upper())
    if after is None:
        raise BadSyntax
    present = _list_at(database, key)
    index = next(present.items.indexes_of(pivot), None)
    if index is None:
        return replies.integer(-1 if present else 0)
    value = _list_for_change(database, key)
    value.items.insert(index + after, item)
    database.put_back(key, value, b"linsert")
    return replies.integer(len(value))


@command("LREM list count item", since=2, arity=4, flags="write", access="RW delete", example="tasks 0 test")
def lrem(database: Database, args: list[bytes]) -> bytes:
    """Remove items that equal the given one: the first ones up to the count, the last ones if it is negative, or all if
    it is 0. Returns their number."""
    _, key, number, item = args
    count = _to_count_from_either_end(database, number)
    value = _list_for_change(database, key)
    max_count = abs(count) or MAX_INTEGER
    removed = value.items.remove(item, max_count, from_end=count < 0)
    if removed:
        _put_back(database, key, value, b"lrem")
    if database.shared.deliveries.holders:
        database.shared.deliveries.forget_members((database.number, key), {item: max_count - removed})
    return replies.integer(removed)


def _to_count_from_either_end(database: Database, text: bytes) -> int:
    """A number that counts from the end if it is negative. Redis cannot negate the smallest integer."""
    number = to_integer(text)
    if number < -MAX_INTEGER and not redis70.applies(database):
        raise CommandFailed(b"ERR value is out of range, value must between %d and %d" % (-MAX_INTEGER, MAX_INTEGER))
    return number


@record
class _Search:
    """The options of LPOS. `count` is None if only one index is requested, and 0 for all."""

    rank: int = 1
    count: int | None = None
    max_length: int = 0


@command(
    "LPOS list item [RANK rank] [COUNT count] [MAXLEN length]",
    since=2,
    arity=-3,
    flags="readonly",
    example="tasks ship",
)
def lpos(database: Database, args: list[bytes]) -> bytes:
    """Return the index of an item in a list or, with COUNT, several."""
    search = _parse_search(database, args[3:])
    found = _search(_list_at(database, args[1]), args[2], search)
    if search.count is not None:
        return replies.integers(found)
    return replies.integer(found[0]) if found else replies.NIL


def _parse_search(database: Database, options: list[bytes]) -> _Search:
    """If an option is repeated, the last one counts."""
    numbers = {}
    for name, text in option_pairs(options, b"RANK", b"COUNT", b"MAXLEN"):
        if name == b"RANK":
            numbers[name] = _to_count_from_either_end(database, text)
        else:
            numbers[name] = to_integer(text, b"ERR %b can't be negative" % name, minimum=0)
        if numbers.get(b"RANK") == 0:
            raise CommandFailed(
                b"ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative "
                b"to start from the end of the list"
            )
    return _Search(rank=numbers.get(b"RANK", 1), count=numbers.get(b"COUNT"), max_length=numbers.get(b"MAXLEN", 0))


def _search(value: ListValue, item: bytes, search: _Search) -> list[int]:
    from_end = search.rank < 0
    # Redis 7.0 cannot negate the smallest integer, and then returns the first match.
    skipped = abs(search.rank) - 1 if abs(search.rank) <= MAX_INTEGER else 0
    length = len(value)
    compared = min(search.max_length or length, length)
    wanted_count = 1 if search.count is None else search.count
    found: list[int] = []
    for number, index in enumerate(value.items.indexes_of(item, from_end)):
        distance = length - 1 - index if from_end else index
        if distance >= compared:
            break
        if number >= skipped:
            found.append(index)
            if len(found) == wanted_count:
                break
    return found


# --- Waiting for items ---


def _popped(args: list[bytes], reply: bytes, at_left: bool) -> Items:
    key, *items = words_in(reply)
    return Items(key, items, at_left)


def _moved(args: list[bytes], reply: bytes, from_left: bool, to_left: bool) -> Items:
    return Items(args[1], words_in(reply), from_left, moved_to=(args[2], to_left))


def _wait_for_source(args: list[bytes]) -> Wait:
    return Wait(args[1:2], parse_timeout(args[-1]), ListValue.type_name)


@command(
    "BLPOP list [list …] timeout",
    since=2,
    arity=-3,
    flags="write blocking",
    keys=ALL_BUT_LAST,
    access="RW access delete",
    example="urgent tasks 5",
    in_resp2=AS_NULL_ARRAY,
    wait=wait_for_any(ListValue.type_name),
    taken=partial(_popped, at_left=True),
)
def blpop(database: Database, args: list[bytes]) -> bytes:
    """Remove the first item of the first list that exists, and return it with its key. Waits up to the
    timeout in seconds, 0 means forever."""
    return _pop_any(database, args, at_left=True)


@command.like(
    blpop, "BRPOP list [list …] timeout", since=2, example="urgent tasks 5", taken=partial(_popped, at_left=False)
)
def brpop(database: Database, args: list[bytes]) -> bytes:
    """Remove the last item of the first list that exists, and return it with its key. Waits up to the
    timeout in seconds, 0 means forever."""
    return _pop_any(database, args, at_left=False)


def _pop_any(database: Database, args: list[bytes], at_left: bool) -> bytes:
    check_timeout(database, args[-1])
    for key in args[1:-1]:
        if items := _take(database, key, 1, at_left):
            return b"*2\r\n" + replies.bulk(key) + replies.bulk(items[0])
    return replies.NIL


@command(
    "BLMOVE source destination (LEFT | RIGHT) (LEFT | RIGHT) timeout",
    since=2,
    arity=6,
    flags="write denyoom blocking moves",
    keys=TWO_KEYS,
    access="RW access delete, RW insert",
    example="tasks active LEFT RIGHT 5",
    wait=_wait_for_source,
    taken=lambda args, reply: _moved(args, reply, _is_left(args[3]), _is_left(args[4])),
)
def blmove(database: Database, args: list[bytes]) -> bytes:
    """The same as LMOVE, but waits for an item, as in BLPOP."""
    from_left = _is_left(args[3])
    to_left = _is_left(args[4])
    check_timeout(database, args[5])
    return _move(database, args[1], args[2], from_left, to_left)


@command(
    "BRPOPLPUSH source destination timeout",
    since=2,
    arity=4,
    flags="write denyoom blocking moves",
    keys=TWO_KEYS,
    access="RW access delete, RW insert",
    example="tasks active 5",
    wait=_wait_for_source,
    taken=partial(_moved, from_left=False, to_left=True),
)
def brpoplpush(database: Database, args: list[bytes]) -> bytes:
    """The same as RPOPLPUSH, but waits for an item, as in BLPOP."""
    check_timeout(database, args[3])
    return rpoplpush(database, args)


@command(
    "BLMPOP timeout numkeys list [list …] (LEFT | RIGHT) [COUNT count]",
    since=2,
    arity=-5,
    flags="write blocking movablekeys",
    keys=COUNTED_AFTER_TIMEOUT,
    access="RW access delete",
    example="5 2 urgent tasks LEFT COUNT 10",
    in_resp2=AS_NULL_ARRAY,
    wait=wait_for_counted(ListValue.type_name),
    taken=lambda args, reply: _popped(args, reply, parse_multi_pop(args[2:], b"LEFT", b"RIGHT").from_start),
)
def blmpop(database: Database, args: list[bytes]) -> bytes:
    """The same as LMPOP, but waits for an item, as in BLPOP."""
    wanted = parse_multi_pop(args[2:], b"LEFT", b"RIGHT")
    check_timeout(database, args[1])
    return _pop_first(database, wanted)
