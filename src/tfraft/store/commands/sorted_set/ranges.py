"""The commands that return, count, store or remove a range of a sorted set: by rank, by score, or by member.

A parsed range is a function that returns the ranks of its members in a given set, in O(log n).
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable
from itertools import islice
from math import inf, nextafter
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.command import AS_TWIN, TWO_KEYS, Declarations
from tfraft.store.commands.sorted_set.members import (
    keep,
    members_reply,
    sorted_set_at,
    sorted_set_for_change,
    store_scores,
)
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.numbers import parse_limit
from tfraft.store.state.database import Database
from tfraft.store.types.sorted_set_value import ScoredMember, SortedSetValue
from tfraft.support.record import record

command = Declarations("sorted set")

Ranks = Callable[[SortedSetValue], range]
ParseRange = Callable[[bytes, bytes], Ranks]
"""Returns the range between two limits."""

_FREED_AT_ONCE: Final = 5_000


@command(
    "ZRANGE zset start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
    since=2,
    arity=-4,
    flags="readonly",
    example="scores 0 -1 WITHSCORES",
    in_resp2=AS_TWIN,
    in_resp2_from=4,
)
def zrange(database: Database, args: list[bytes]) -> bytes:
    """Return a range of a sorted set: by rank, by score, or by member if all scores are equal."""
    return _range(database, args, _parse_options(args[4:], is_fixed=False))


@command.like(zrange, "ZREVRANGE zset start stop [WITHSCORES]", since=2, example="scores 0 2")
def zrevrange(database: Database, args: list[bytes]) -> bytes:
    """Return a range of ranks, with the highest score first."""
    return _range(database, args, _parse_options(args[4:], is_reversed=True))


@command.like(
    zrange,
    "ZRANGEBYSCORE zset min max [WITHSCORES] [LIMIT offset count]",
    since=2,
    example="scores (20 +inf LIMIT 0 10",
)
def zrangebyscore(database: Database, args: list[bytes]) -> bytes:
    """Return the members with scores in a range."""
    return _range(database, args, _parse_options(args[4:], _by_score))


@command.like(
    zrange, "ZREVRANGEBYSCORE zset max min [WITHSCORES] [LIMIT offset count]", since=2, example="scores +inf 30"
)
def zrevrangebyscore(database: Database, args: list[bytes]) -> bytes:
    """Return the members with scores in a range, with the highest score first."""
    return _range(database, args, _parse_options(args[4:], _by_score, is_reversed=True))


@command("ZRANGEBYLEX zset min max [LIMIT offset count]", since=2, arity=-4, flags="readonly", example="scores [a (c")
def zrangebylex(database: Database, args: list[bytes]) -> bytes:
    """Return the members in a lexicographic range, if all scores are equal."""
    return _range(database, args, _parse_options(args[4:], _by_member))


@command("ZREVRANGEBYLEX zset max min [LIMIT offset count]", since=2, arity=-4, flags="readonly", example="scores + -")
def zrevrangebylex(database: Database, args: list[bytes]) -> bytes:
    """Return the members in a lexicographic range in reverse order, if all scores are equal."""
    return _range(database, args, _parse_options(args[4:], _by_member, is_reversed=True))


@command(
    "ZRANGESTORE destination zset start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
    since=2,
    arity=-5,
    flags="write denyoom expands",
    keys=TWO_KEYS,
    access="OW update, RO access",
    example="best scores 0 2 REV",
)
def zrangestore(database: Database, args: list[bytes]) -> bytes:
    """Store a range of a sorted set. Returns its number of members."""
    options = _parse_options(args[5:], is_fixed=False, stores=True)
    pairs = _find(database, key=args[2], first=args[3], last=args[4], options=options)
    return store_scores(database, args[1], {member: score for score, member in pairs}, b"zrangestore")


@command("ZCOUNT zset min max", since=2, arity=4, flags="readonly fast", example="scores 20 (35")
def zcount(database: Database, args: list[bytes]) -> bytes:
    """Return the number of members with scores in a range."""
    return _count(database, args[1], _by_score(args[2], args[3]))


@command("ZLEXCOUNT zset min max", since=2, arity=4, flags="readonly fast", example="scores [a (c")
def zlexcount(database: Database, args: list[bytes]) -> bytes:
    """Return the number of members in a lexicographic range, if all scores are equal."""
    return _count(database, args[1], _by_member(args[2], args[3]))


@command(
    "ZREMRANGEBYRANK zset start stop",
    since=2,
    arity=4,
    flags="write",
    access="RW delete",
    example="scores 0 -100",
)
def zremrangebyrank(database: Database, args: list[bytes]) -> bytes:
    """Remove a range of ranks. Returns the number of removed members."""
    return _remove(database, args[1], _by_rank(args[2], args[3]), b"zremrangebyrank")


@command.like(zremrangebyrank, "ZREMRANGEBYSCORE zset min max", since=2, example="scores -inf (20")
def zremrangebyscore(database: Database, args: list[bytes]) -> bytes:
    """Remove the members with scores in a range. Returns their number."""
    return _remove(database, args[1], _by_score(args[2], args[3]), b"zremrangebyscore")


@command.like(zremrangebyrank, "ZREMRANGEBYLEX zset min max", since=2, example="scores [x +")
def zremrangebylex(database: Database, args: list[bytes]) -> bytes:
    """Remove the members in a lexicographic range, if all scores are equal. Returns their number."""
    return _remove(database, args[1], _by_member(args[2], args[3]), b"zremrangebylex")


def _count(database: Database, key: bytes, ranks_in: Ranks) -> bytes:
    return replies.integer(len(ranks_in(sorted_set_at(database, key))))


def _remove(database: Database, key: bytes, ranks_in: Ranks, event: bytes) -> bytes:
    value = sorted_set_for_change(database, key)
    ranks = ranks_in(value)
    _remove_unconfirmed(database, key, value, ranks_in)
    if len(ranks) == len(value):
        database.remove_emptied(key, event)  # Frees the memory in steps.
    elif ranks:
        steps = value.discard(ranks.start, ranks.stop)
        keep(database, key, value, event)
        if len(ranks) > _FREED_AT_ONCE:
            database.free(steps)
    return replies.integer(len(ranks))


def _remove_unconfirmed(database: Database, key: bytes, value: SortedSetValue, ranks_in: Ranks) -> None:
    """Forget the unconfirmed members that would be in the range if they were still in the set (see
    `store/state/deliveries.py`)."""
    deliveries = database.shared.deliveries
    database_key = (database.number, key)
    if database_key in deliveries.holders:
        taken = [items for _, items in deliveries.items_at(database_key)]
        pairs = [(items.scores[member], member) for items in taken if items.scores for member in items.members]
        whole = value.copy()
        for score, member in pairs:
            whole.put(member, score)
        ranks = ranks_in(whole)
        in_range = [member for score, member in pairs if whole.order.index_of((score, member)) in ranks]
        deliveries.forget_members(database_key, in_range)


@record
class _Options:
    """The options after a range. `parse` is None for a range of ranks; a `count` of -1 means all."""

    parse: ParseRange | None
    is_reversed: bool
    with_scores: bool = False
    offset: int = 0
    count: int = -1

    def ranks(self, first: bytes, last: bytes) -> Ranks:
        """The range between these words."""
        if self.parse is None:
            return _by_reversed_rank(first, last) if self.is_reversed else _by_rank(first, last)
        return self.parse(last, first) if self.is_reversed else self.parse(first, last)

    def limited(self, ranks: range) -> range:
        """The ranks to return, in order."""
        if self.parse is None:
            return ranks
        if self.offset < 0:
            return range(0)
        end = None if self.count < 0 else self.offset + self.count
        in_order = ranks[::-1] if self.is_reversed else ranks
        return in_order[self.offset : end]


def _parse_options(
    words: list[bytes],
    parse: ParseRange | None = None,
    is_reversed: bool = False,
    is_fixed: bool = True,
    stores: bool = False,
) -> _Options:
    """The options in `words`.

    If `is_fixed`, the name of the command determines the kind of range and its direction. If `stores`, there is no
    WITHSCORES."""
    with_scores = False
    offset = 0
    count = -1
    position = 0
    while position < len(words):
        match words[position].upper():
            case b"WITHSCORES" if not stores:
                with_scores = True
            case b"LIMIT" if position + 2 < len(words):
                offset = to_integer(words[position + 1])
                count = to_integer(words[position + 2])
                position += 2
            case b"REV" if not is_fixed and not is_reversed:
                is_reversed = True
            case b"BYLEX" if not is_fixed and parse is None:
                parse = _by_member
            case b"BYSCORE" if not is_fixed and parse is None:
                parse = _by_score
            case _:
                raise BadSyntax
        position += 1
    if parse is None and count != -1:
        raise CommandFailed(b"ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
    if parse is _by_member and with_scores:
        raise CommandFailed(b"ERR syntax error, WITHSCORES not supported in combination with BYLEX")
    return _Options(parse, is_reversed, with_scores, offset, count)


def _range(database: Database, args: list[bytes], options: _Options) -> bytes:
    pairs = _find(database, key=args[1], first=args[2], last=args[3], options=options)
    return members_reply(database, args, pairs, options.with_scores)


def _find(database: Database, key: bytes, first: bytes, last: bytes, options: _Options) -> list[ScoredMember]:
    """The members in the range from `first` to `last`, in the order to return."""
    ranks_in = options.ranks(first, last)
    value = sorted_set_at(database, key)
    ranks = options.limited(ranks_in(value))
    pairs = value.order.items_from(ranks.start) if ranks.step > 0 else value.order.items_before(ranks.start + 1)
    return list(islice(pairs, len(ranks)))


# --- The kinds of ranges ---


def _by_rank(first: bytes, last: bytes) -> Ranks:
    """From rank `first` to `last`, inclusive. Negative ranks count from the end."""
    wanted = _rank_slice(first, last)
    return lambda value: range(len(value))[wanted]


def _by_reversed_rank(first: bytes, last: bytes) -> Ranks:
    """Like `_by_rank`, with the highest score first."""
    wanted = _rank_slice(first, last)
    return lambda value: range(len(value) - 1, -1, -1)[wanted]


def _rank_slice(first: bytes, last: bytes) -> slice:
    start = to_integer(first)
    end = to_integer(last)
    return slice(start, None if end == -1 else end + 1)


def _by_score(low: bytes, high: bytes) -> Ranks:
    """Scores from `low` to `high`, both inclusive unless they start with a parenthesis."""
    minimum = parse_limit(low.removeprefix(b"("))
    maximum = parse_limit(high.removeprefix(b"("))
    if minimum is None or maximum is None:
        raise CommandFailed(b"ERR min or max is not a float")
    leaves_out_minimum = low.startswith(b"(")
    leaves_out_maximum = high.startswith(b"(")
    return lambda value: range(
        _count_below(value, minimum, leaves_out_minimum), _count_below(value, maximum, not leaves_out_maximum)
    )


def _by_member(low: bytes, high: bytes) -> Ranks:
    """Members from `low` to `high` in lexicographic order.

    Both limits start with a bracket if they are inclusive, and with a parenthesis if not. `-` is before and `+` after
    all members. As in Redis, the result is only meaningful if all scores are equal."""
    start = _parse_member(low, is_start=True)
    end = _parse_member(high, is_start=False)
    return lambda value: range(start(value), end(value))


def _count_below(value: SortedSetValue, score: float, is_inclusive: bool) -> int:
    """The number of members with lower scores or, if `is_inclusive`, with lower or equal ones."""
    if not is_inclusive:
        return value.order.index_of((score, b""))
    return len(value) if score == inf else value.order.index_of((nextafter(score, inf), b""))


def _parse_member(text: bytes, is_start: bool) -> Callable[[SortedSetValue], int]:
    """The number of members before a limit of a range."""
    match text[:1]:
        case b"-" if text == b"-":
            return lambda value: 0
        case b"+" if text == b"+":
            return len
        case b"[" | b"(":
            is_inclusive = text.startswith(b"[")
            # An inclusive start and an exclusive end are both before the member that they name.
            bisect = bisect_left if is_inclusive == is_start else bisect_right
            return lambda value: bisect(range(len(value)), text[1:], key=lambda rank: value.order[rank][1])
        case _:
            raise CommandFailed(b"ERR min or max not valid string range item")
