"""The commands for the members of a sorted set. Ranges and combinations of sets have their own modules.

RESP3 has pairs of members and scores where RESP2 has a flat list, so commands that return them have a twin: an internal
command for RESP2 clients (see `AS_TWIN` in `store/command.py`).
"""

from collections.abc import Iterable, Iterator, Sequence
from math import isnan
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import MultiPop, empty_if_missing, parse_multi_pop, to_count, to_double
from tfraft.store.command import (
    ALL_BUT_LAST,
    AS_NULL_ARRAY,
    AS_TWIN,
    COUNTED_AFTER_TIMEOUT,
    COUNTED_KEYS,
    Declarations,
    is_twin,
)
from tfraft.store.commands.waiting import check_timeout, wait_for_any, wait_for_counted, words_in
from tfraft.store.compat import redis70
from tfraft.store.failures import BadSyntax, CommandFailed, WrongType
from tfraft.store.numbers import parse_double
from tfraft.store.sampling import MAX_REPEATED, OUT_OF_RANGE, distinct_ranks, parse_sample
from tfraft.store.scanning import parse_cursor, scan_members
from tfraft.store.state.database import Database
from tfraft.store.state.deliveries import Items
from tfraft.store.types.sorted_set_value import ScoredMember, SortedSetValue

command = Declarations("sorted set")

_OPTIONS: Final = frozenset((b"NX", b"XX", b"GT", b"LT", b"CH", b"INCR"))
_MAX_INTEGER_SCORE: Final = 1 << 62
"""In a listpack, Redis stores whole scores below this size as integers."""


def sorted_set_at(database: Database, key: bytes) -> SortedSetValue:
    """The sorted set at `key`, read-only; empty if the key does not exist."""
    value = database.get(key)
    return value if isinstance(value, SortedSetValue) else empty_if_missing(value, SortedSetValue)


def sorted_set_for_change(database: Database, key: bytes) -> SortedSetValue:
    """Like `sorted_set_at`, but it may be changed in place. Call `keep` after changes."""
    value = database.for_change(key)
    return value if isinstance(value, SortedSetValue) else empty_if_missing(value, SortedSetValue)


def keep(database: Database, key: bytes, value: SortedSetValue, event: bytes) -> None:
    """Store a sorted set that was changed in place; an empty one is removed."""
    if not value:
        database.remove_emptied(key, event)
    elif database.get(key) is None:
        database.create(key, value, event)
    else:
        database.put_back(key, value, event)


def store_scores(database: Database, key: bytes, scores: dict[bytes, float], event: bytes) -> bytes:
    """Replace any value of `key` with a sorted set of these members, and return their number."""
    if scores:
        database.shared.deliveries.forget_key((database.number, key))
        database.create(key, SortedSetValue(scores), event)
    else:
        database.remove(key)
    return replies.integer(len(scores))


def _forget_unconfirmed(database: Database, key: bytes, members: list[bytes]) -> None:
    """Do not put back these members, which were added again or removed (see `store/state/deliveries.py`)."""
    database.shared.deliveries.forget_members((database.number, key), members)


def members_reply(database: Database, args: list[bytes], pairs: Sequence[ScoredMember], with_scores: bool) -> bytes:
    """An array of the members, with or without their scores, in the protocol of the client that has sent `args`."""
    if not with_scores:
        return replies.bulks([member for _, member in pairs])
    return _flat_reply(database, pairs) if is_twin(args) else _pairs_reply(database, pairs)


def _pairs_reply(database: Database, pairs: Sequence[ScoredMember]) -> bytes:
    """An array of pairs of member and score."""
    as_text = redis70.double_format(database)
    return replies.array([b"*2\r\n$%d\r\n%b\r\n,%b\r\n" % (len(name), name, as_text(score)) for score, name in pairs])


def _flat_reply(database: Database, pairs: Sequence[ScoredMember]) -> bytes:
    """An array with members and scores in turn."""
    as_text = redis70.double_format(database)
    words = [b"$%d\r\n%b\r\n,%b\r\n" % (len(name), name, as_text(score)) for score, name in pairs]
    return b"*%d\r\n%b" % (2 * len(words), b"".join(words))


def _score_reply(database: Database, score: float | None) -> bytes:
    return replies.NIL if score is None else replies.double(score, redis70.double_format(database))


# --- Given members ---


@command(
    "ZADD zset [NX | XX] [GT | LT] [CH] [INCR] score member [score member …]",
    since=2,
    arity=-4,
    flags="write denyoom fast",
    access="RW update",
    example="scores 20 ann 35 bob 50 joe",
)
def zadd(database: Database, args: list[bytes]) -> bytes:
    """Set the scores of members of a sorted set. Returns the number of new members."""
    score = parse_double(args[2]) if len(args) == 4 else None
    if score is not None:
        return _put(database, args[1], member=args[3], score=score)
    return _add(database, args, options=set())


def _put(database: Database, key: bytes, member: bytes, score: float) -> bytes:
    """The most common form of ZADD, in half the time: one member, and no options."""
    value = database.for_change(key)
    if value is not None and not isinstance(value, SortedSetValue):
        raise WrongType
    if database.shared.deliveries.holders:
        _forget_unconfirmed(database, key, [member])
    if value is None:
        database.create(key, SortedSetValue({member: score}), b"zadd")
        return replies.integer(1)
    before = value.put(member, score)
    if before != score:
        database.put_back(key, value, b"zadd")
    return replies.integer(before is None)


@command(
    "ZINCRBY zset increment member",
    since=2,
    arity=4,
    flags="write denyoom fast",
    access="RW access update",
    example="scores 5 ann",
)
def zincrby(database: Database, args: list[bytes]) -> bytes:
    """Add a number to the score of a member. Returns the new score."""
    return _add(database, args, {b"INCR"})


def _add(database: Database, args: list[bytes], options: set[bytes]) -> bytes:
    start = 2
    while start < len(args) and (word := args[start].upper()) in _OPTIONS:
        options.add(word)
        start += 1
    _check_options(options, len(args) - start)
    scores = list(map(to_double, args[start::2]))
    members = args[start + 1 :: 2]
    value = sorted_set_for_change(database, args[1])
    if b"XX" not in options:
        _forget_unconfirmed(database, args[1], members)
    if b"INCR" in options:
        return _increase(database, args[1], value, members[0], scores[0], options)
    added = 0
    changed = 0
    for score, member in zip(scores, members, strict=True):
        if not options or _is_allowed(options, value.scores.score(member), score):
            before = value.put(member, score)
            if before is None:
                added += 1
            if before != score:
                changed += 1
    if changed:
        keep(database, args[1], value, b"zadd")
    return replies.integer(changed if b"CH" in options else added)


def _check_options(options: set[bytes], words: int) -> None:
    """Fail if the options contradict each other, or do not fit the number of words after them."""
    if words % 2 or not words:
        raise BadSyntax
    if options >= {b"NX", b"XX"}:
        raise CommandFailed(b"ERR XX and NX options at the same time are not compatible")
    if len(options & {b"NX", b"GT", b"LT"}) > 1:
        raise CommandFailed(b"ERR GT, LT, and/or NX options at the same time are not compatible")
    if b"INCR" in options and words > 2:
        raise CommandFailed(b"ERR INCR option supports a single increment-element pair")


def _increase(
    database: Database, key: bytes, value: SortedSetValue, member: bytes, increment: float, options: set[bytes]
) -> bytes:
    before = value.scores.score(member)
    score = increment if before is None else before + increment
    if isnan(score) and b"NX" not in options:
        raise CommandFailed(b"ERR resulting score is not a number (NaN)")
    if not _is_allowed(options, before, score):
        return replies.NIL
    if value.put(member, score) != score:
        keep(database, key, value, b"zincr")
    return _score_reply(database, score)


def _is_allowed(options: set[bytes], before: float | None, score: float) -> bool:
    """Whether the options allow to set a score, given the previous one."""
    if before is None:
        return b"XX" not in options
    if b"GT" in options and score <= before:
        return False
    if b"LT" in options and score >= before:
        return False
    return b"NX" not in options


@command("ZREM zset member [member …]", since=2, arity=-3, flags="write fast", access="RW delete", example="scores joe")
def zrem(database: Database, args: list[bytes]) -> bytes:
    """Remove members of a sorted set. Returns the number of removed members."""
    value = sorted_set_for_change(database, args[1])
    _forget_unconfirmed(database, args[1], args[2:])
    removed = sum(map(value.remove, args[2:]))
    if removed:
        keep(database, args[1], value, b"zrem")
    return replies.integer(removed)


@command("ZCARD zset", since=2, arity=2, flags="readonly fast", access="RO", example="scores")
def zcard(database: Database, args: list[bytes]) -> bytes:
    """Return the number of members of a sorted set."""
    return replies.integer(len(sorted_set_at(database, args[1])))


@command("ZSCORE zset member", since=2, arity=3, flags="readonly fast", example="scores ann")
def zscore(database: Database, args: list[bytes]) -> bytes:
    """Return the score of a member, or nil if it does not exist."""
    return _score_reply(database, sorted_set_at(database, args[1]).scores.score(args[2]))


@command("ZMSCORE zset member [member …]", since=2, arity=-3, flags="readonly fast", example="scores ann joe")
def zmscore(database: Database, args: list[bytes]) -> bytes:
    """Return the scores of several members, with nil for missing ones."""
    value = sorted_set_at(database, args[1])
    return replies.array([_score_reply(database, value.scores.score(member)) for member in args[2:]])


@command(
    "ZRANK zset member [WITHSCORE]",
    since=2,
    arity=-3,
    max_args=3,
    flags="readonly fast",
    example="scores bob",
    in_resp2=AS_NULL_ARRAY,
    in_resp2_from=3,
)
def zrank(database: Database, args: list[bytes]) -> bytes:
    """Return the rank of a member, from 0 for the lowest score; nil if it does not exist."""
    return _rank(database, args, is_reversed=False)


@command.like(zrank, "ZREVRANK zset member [WITHSCORE]", since=2, example="scores bob")
def zrevrank(database: Database, args: list[bytes]) -> bytes:
    """Return the rank of a member, from 0 for the highest score; nil if it does not exist."""
    return _rank(database, args, is_reversed=True)


def _rank(database: Database, args: list[bytes], is_reversed: bool) -> bytes:
    if len(args) > 3 and args[3].upper() != b"WITHSCORE":
        raise BadSyntax
    value = sorted_set_at(database, args[1])
    score = value.scores.score(args[2])
    if score is None:
        return replies.NIL
    rank = value.order.index_of((score, args[2]))
    reply = replies.integer(len(value) - 1 - rank if is_reversed else rank)
    return reply if len(args) == 3 else replies.array([reply, _score_reply(database, score)])


# --- Any members ---


@command(
    "ZRANDMEMBER zset [count [WITHSCORES]]",
    since=2,
    arity=-2,
    flags="readonly",
    example="scores 2 WITHSCORES",
    in_resp2=AS_TWIN,
    in_resp2_from=3,
)
def zrandmember(database: Database, args: list[bytes]) -> bytes:
    """Return random members of a sorted set. With a negative count, members can repeat."""
    count = parse_sample(args[2:], b"WITHSCORES") if len(args) > 2 else None
    value = sorted_set_at(database, args[1])
    if count is None:
        if not value:
            return replies.NIL
        _, member = _any_of(database, value)
        return replies.bulk(member)
    return members_reply(database, args, _several_of(database, value, count), with_scores=len(args) > 3)


def _any_of(database: Database, value: SortedSetValue) -> ScoredMember:
    return value.order[database.chance(len(value))]


def _several_of(database: Database, value: SortedSetValue, count: int) -> list[ScoredMember]:
    if count >= len(value):
        return list(value.order)
    if count >= 0:
        return [value.order[rank] for rank in distinct_ranks(database, len(value), count)]
    if -count > MAX_REPEATED:
        raise CommandFailed(OUT_OF_RANGE)
    pairs = [_any_of(database, value) for _ in range(-count if value else 0)]
    if sum(len(member) for _, member in pairs) > replies.MAX_TOGETHER_BYTES:
        raise CommandFailed(OUT_OF_RANGE)
    return pairs


@command(
    "ZSCAN zset cursor [MATCH pattern] [COUNT count]",
    since=2,
    arity=-3,
    flags="readonly",
    example="scores 0 MATCH a* COUNT 100",
)
def zscan(database: Database, args: list[bytes]) -> bytes:
    """Iterate over the members and scores of a sorted set. Start with cursor 0, and continue until it is 0 again."""
    cursor = parse_cursor(database, args[2])
    value = sorted_set_at(database, args[1])
    is_listpack = value.encoding() == b"listpack"
    as_text = redis70.double_format(database) if is_listpack else b"%.17g".__mod__

    def words_of(names: Iterable[bytes]) -> Iterator[bytes]:
        # Sorted, because the order in `scores` differs between servers.
        for score, member in sorted((value.scores[name], name) for name in names):
            yield member
            # Redis stores integers as such in a compact encoding, so it does not use an exponent.
            is_stored_as_integer = is_listpack and score.is_integer() and abs(score) < _MAX_INTEGER_SCORE
            yield b"%d" % score if is_stored_as_integer else as_text(score)

    return scan_members(database, args, cursor, value.scores, words_of)


# --- The lowest and highest scores ---
#
# The blocking commands return nil if there are no members (see `store/commands/waiting.py`).


@command(
    "ZPOPMIN zset [count]",
    since=2,
    arity=-2,
    flags="write fast",
    access="RW access delete",
    example="scores",
    in_resp2=AS_TWIN,
    in_resp2_from=2,
)
def zpopmin(database: Database, args: list[bytes]) -> bytes:
    """Remove and return the members with the lowest scores."""
    return _pop(database, args, lowest=True)


@command.like(zpopmin, "ZPOPMAX zset [count]", since=2, example="scores 2")
def zpopmax(database: Database, args: list[bytes]) -> bytes:
    """Remove and return the members with the highest scores."""
    return _pop(database, args, lowest=False)


def _pop(database: Database, args: list[bytes], lowest: bool) -> bytes:
    if len(args) > 3:
        raise BadSyntax
    if len(args) == 2:
        return _flat_reply(database, _take(database, args[1], 1, lowest))
    return members_reply(database, args, _take(database, args[1], to_count(args[2]), lowest), with_scores=True)


def _take(database: Database, key: bytes, count: int, lowest: bool) -> list[ScoredMember]:
    """Remove and return up to `count` members with the lowest or the highest scores."""
    value = sorted_set_for_change(database, key)
    count = min(count, len(value))
    start = 0 if lowest else len(value) - count
    pairs = value.delete(start, start + count)
    if not lowest:
        pairs.reverse()
    if pairs:
        keep(database, key, value, b"zpopmin" if lowest else b"zpopmax")
    return pairs


@command(
    "ZMPOP numkeys zset [zset …] (MIN | MAX) [COUNT count]",
    since=2,
    arity=-4,
    flags="write movablekeys",
    keys=COUNTED_KEYS,
    access="RW access delete",
    example="2 none scores MIN COUNT 10",
    in_resp2=AS_NULL_ARRAY,
)
def zmpop(database: Database, args: list[bytes]) -> bytes:
    """Remove and return members from the first sorted set that exists. Returns its key, too."""
    return _pop_first(database, parse_multi_pop(args[1:], b"MIN", b"MAX"))


def _pop_first(database: Database, wanted: MultiPop) -> bytes:
    """The key of the first sorted set that exists, and the pairs taken from it; nil if there is none."""
    for key in wanted.keys:
        if database.get(key) is not None:
            pairs = _take(database, key, wanted.count, wanted.from_start)
            return replies.array([replies.bulk(key), _pairs_reply(database, pairs)])
    return replies.NIL


def _popped(args: list[bytes], reply: bytes) -> Items:
    key, *words = words_in(reply)
    members = words[::2]
    scores = [float(word) for word in words[1::2]]
    return Items(key, members, scores=dict(zip(members, scores, strict=True)))


@command(
    "BZPOPMIN zset [zset …] timeout",
    since=2,
    arity=-3,
    flags="write blocking fast",
    keys=ALL_BUT_LAST,
    access="RW access delete",
    example="none scores 5",
    in_resp2=AS_NULL_ARRAY,
    wait=wait_for_any(SortedSetValue.type_name),
    taken=_popped,
)
def bzpopmin(database: Database, args: list[bytes]) -> bytes:
    """Remove and return the member with the lowest score from the first sorted set that exists. Waits for
    one, as in BLPOP."""
    return _pop_any(database, args, lowest=True)


@command.like(bzpopmin, "BZPOPMAX zset [zset …] timeout", since=2, example="none scores 5")
def bzpopmax(database: Database, args: list[bytes]) -> bytes:
    """Remove and return the member with the highest score from the first sorted set that exists. Waits for
    one, as in BLPOP."""
    return _pop_any(database, args, lowest=False)


def _pop_any(database: Database, args: list[bytes], lowest: bool) -> bytes:
    check_timeout(database, args[-1])
    for key in args[1:-1]:
        if database.get(key) is not None:
            [(score, member)] = _take(database, key, 1, lowest)
            return replies.array([replies.bulk(key), replies.bulk(member), _score_reply(database, score)])
    return replies.NIL


@command(
    "BZMPOP timeout numkeys zset [zset …] (MIN | MAX) [COUNT count]",
    since=2,
    arity=-5,
    flags="write blocking movablekeys",
    keys=COUNTED_AFTER_TIMEOUT,
    access="RW access delete",
    example="5 2 none scores MIN COUNT 10",
    in_resp2=AS_NULL_ARRAY,
    wait=wait_for_counted(SortedSetValue.type_name),
    taken=_popped,
)
def bzmpop(database: Database, args: list[bytes]) -> bytes:
    """The same as ZMPOP, but waits for a member, as in BLPOP."""
    wanted = parse_multi_pop(args[2:], b"MIN", b"MAX")
    check_timeout(database, args[1])
    return _pop_first(database, wanted)
