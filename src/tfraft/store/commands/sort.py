"""SORT and SORT_RO: the members of a list, a set or a sorted set in order.

With BY and GET, other keys contain the weights and the results. Sorting a million members takes more than a second,
during which a server does nothing else.
"""

from dataclasses import dataclass, field
from functools import cache
from itertools import pairwise
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import read_options, to_double, to_integer
from tfraft.store.command import Declarations, is_twin
from tfraft.store.failures import BadSyntax, WrongType
from tfraft.store.interruptible import allow_thread_switches
from tfraft.store.long_string import LongString, StringValue
from tfraft.store.state.database import Database
from tfraft.store.types.list_value import ListValue
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.values import HashValue, SetValue, Value

command = Declarations("key", categories="@dangerous @list @set @sortedset")

_ARGUMENT_COUNTS: Final = {b"ASC": 0, b"DESC": 0, b"ALPHA": 0, b"LIMIT": 2, b"GET": 1, b"BY": 1, b"STORE": 1}


@dataclass(slots=True)
class _Options:
    """`by` is the pattern of the keys with the weights; None for the members themselves. A negative `count` means all.

    `destination` is the key to store the result in, if any."""

    is_descending: bool = False
    is_alpha: bool = False
    by: bytes | None = None
    patterns: list[bytes] = field(default_factory=list)
    start: int = 0
    count: int = -1
    destination: bytes | None = None

    @property
    def keeps_order(self) -> bool:
        """Whether the members are not sorted, because all weights would be the same."""
        return self.by is not None and b"*" not in self.by


def _source_and_destination(args: list[bytes]) -> list[bytes]:
    """Only the last destination counts."""
    destinations = [key for option, key in pairwise(args[2:]) if option.upper() == b"STORE"]
    return [args[1], *destinations[-1:]]


@command(
    "SORT key [BY pattern] [LIMIT offset count] [GET pattern …] [ASC | DESC] [ALPHA] [STORE destination]",
    since=2,
    arity=-2,
    flags="write denyoom expands movablekeys",
    access="RO access, OW update",
    example="tasks ALPHA",
    find_keys=_source_and_destination,
)
def sort(database: Database, args: list[bytes]) -> bytes:
    """Return the members of a list, set or sorted set in order, or store them in a list."""
    return _sort(database, args, may_store=True)


@command(
    "SORT_RO key [BY pattern] [LIMIT offset count] [GET pattern …] [ASC | DESC] [ALPHA]",
    since=2,
    arity=-2,
    flags="readonly movablekeys reads_others",
    example="tasks ALPHA",
)
def sort_ro(database: Database, args: list[bytes]) -> bytes:
    """Return the members of a list, set or sorted set in order."""
    return _sort(database, args, may_store=False)


@command("TF.SORT key [option …]", since=4, arity=-2, flags="write denyoom", find_keys=_source_and_destination)
def tf_sort(database: Database, args: list[bytes]) -> bytes:
    """SORT in a script, where a set is sorted even if the weights are all the same."""
    return _sort(database, args, may_store=True)


@command("TF.SORT_RO key [option …]", since=4, arity=-2, flags="readonly reads_others")
def tf_sort_ro(database: Database, args: list[bytes]) -> bytes:
    """The same for SORT_RO."""
    return _sort(database, args, may_store=False)


def _sort(database: Database, args: list[bytes], may_store: bool) -> bytes:
    options = _parse_options(args[2:], may_store)
    value = database.get(args[1])
    members = _members_of(value)
    start = max(options.start, 0)
    end = len(members) if options.count < 0 else start + options.count
    if not options.keeps_order:
        members = _sorted(database, members, options)
    elif not isinstance(value, SetValue):
        members = members[::-1] if options.is_descending else members
    elif options.destination is not None or is_twin(args):
        members.sort(reverse=options.is_descending)  # As in Redis, whose sets have no order of their own.
    members = members[start:end]
    results: list[StringValue | None] = list(members)
    if options.patterns:
        results = [_look_up(database, pattern, member) for member in members for pattern in options.patterns]
    if options.destination is not None:
        return _store(database, options.destination, [result or b"" for result in _as_bytes(results)])
    return replies.strings(results) if options.patterns else replies.bulks(members)


def _parse_options(words: list[bytes], may_store: bool) -> _Options:
    """If an option is repeated, the last one counts, but all GET patterns are used."""
    options = _Options()
    for name, values in read_options(words, _ARGUMENT_COUNTS):
        match name:
            case b"ASC" | b"DESC":
                options.is_descending = name == b"DESC"
            case b"ALPHA":
                options.is_alpha = True
            case b"LIMIT":
                options.start = to_integer(values[0])
                options.count = to_integer(values[1])
            case b"GET":
                options.patterns.append(values[0])
            case b"BY":
                options.by = values[0]
            case b"STORE" if may_store:
                options.destination = values[0]
            case _:
                raise BadSyntax
    return options


def _members_of(value: Value | None) -> list[bytes]:
    """The members in their own order."""
    match value:
        case None:
            return []
        case ListValue():
            return list(allow_thread_switches(value.items))
        case SetValue():
            return list(allow_thread_switches(value))
        case SortedSetValue():
            return [member for _, member in value.order]
        case _:
            raise WrongType


def _look_up(database: Database, pattern: bytes, member: bytes) -> StringValue | None:
    """The string at the key that results from replacing * in the pattern with the member, or the field after `->`."""
    if pattern == b"#":
        return member
    before, star, after = pattern.partition(b"*")
    if not star:
        return None
    rest, _, field = after.partition(b"->")
    value = database.get(before + member + (rest if field else after))
    if field:
        return value.get(field) if isinstance(value, HashValue) else None
    return value if isinstance(value, StringValue) else None


def _as_bytes(values: list[StringValue | None]) -> list[bytes | None]:
    """Copies each `LongString` only once, however many members lead to it."""
    joined = cache(bytes)
    return [joined(value) if isinstance(value, LongString) else value for value in values]


def _sorted(database: Database, members: list[bytes], options: _Options) -> list[bytes]:
    weights: list[bytes | None] = list(members)
    if options.by is not None:
        weights = _as_bytes([_look_up(database, options.by, member) for member in members])
    if options.is_alpha:
        found = sorted(zip(weights, members, strict=True), key=_alphabetical, reverse=options.is_descending)
        return [member for _, member in found]
    by_number = sorted(zip(map(_number, weights), members, strict=True))
    if options.is_descending:
        by_number.reverse()
    return [member for _, member in by_number]


def _alphabetical(weighted: tuple[bytes | None, bytes]) -> tuple[bool, bytes]:
    """The sort key for ALPHA. Members without a weight come first."""
    weight, _member = weighted
    return weight is not None, weight or b""


def _number(weight: bytes | None) -> float:
    """The number as C's strtod reads it, which ignores leading spaces and takes an empty text for 0."""
    error = b"ERR One or more scores can't be converted into double"
    return to_double(weight.lstrip(b" \t\n\v\f\r"), error) if weight else 0.0


def _store(database: Database, key: bytes, items: list[bytes]) -> bytes:
    has_replaced = database.remove(key, b"" if items else b"del")
    feed = database.shared.feed
    if items:
        notes_new_keys = feed.notes_new_keys  # A key that is only replaced must not get the event `new`.
        feed.notes_new_keys = feed.notes_new_keys and not has_replaced
        database.create(key, ListValue(items), b"sortstore")
        feed.notes_new_keys = notes_new_keys
    return replies.integer(len(items))
