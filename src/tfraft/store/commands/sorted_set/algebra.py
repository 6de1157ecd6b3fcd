"""Intersections, unions and differences of sorted sets. Plain sets are accepted, too: all their scores are 1."""

from collections.abc import Callable, Mapping
from itertools import islice
from math import isnan
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_double, to_integer, to_limit
from tfraft.store.command import AS_TWIN, COUNTED_KEYS, Declarations, counted_keys
from tfraft.store.commands.sorted_set.members import members_reply, store_scores
from tfraft.store.failures import BadSyntax, CommandFailed, WrongType
from tfraft.store.state.database import Database
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.values import SetValue
from tfraft.support.record import record

command = Declarations("sorted set")

Scores = Mapping[bytes, float | None]
"""The score of each member. In a plain set, the scores are None, which counts as 1."""
Aggregate = Callable[[float, float], float]


def _sum(left: float, right: float) -> float:
    total = left + right
    return 0.0 if isnan(total) else total


# `right` can be infinity multiplied by 0, which is not a number. `min` and `max` then return `left`.
_AGGREGATES: Final[dict[bytes, Aggregate]] = {
    b"SUM": _sum,
    b"MIN": min,
    b"MAX": max,
}


@record
class Operands:
    """The sets of a command with their weights, and its options."""

    sets: list[tuple[Scores, float]]
    aggregate: Aggregate = _sum
    with_scores: bool = False
    limit: int = 0

    def by_size(self) -> list[tuple[Scores, float]]:
        """The sets, smallest first. Redis uses this order, and the sum of floating-point scores depends on it."""
        return sorted(self.sets, key=lambda pair: len(pair[0]))


def _destination_and_sources(args: list[bytes]) -> list[bytes]:
    sources = counted_keys(args, 2)
    return [args[1], *sources] if sources else []


@command(
    "ZUNION numkeys zset [zset …] [WEIGHTS weight [weight …]] [AGGREGATE (SUM | MIN | MAX)] [WITHSCORES]",
    since=2,
    arity=-3,
    flags="readonly movablekeys",
    keys=COUNTED_KEYS,
    example="2 scores best WITHSCORES",
    in_resp2=AS_TWIN,
    in_resp2_from=3,
)
def zunion(database: Database, args: list[bytes]) -> bytes:
    """Return the union of sorted sets. The scores of a member are added, unless AGGREGATE is given."""
    operands = _parse(database, args, count_at=1, allowed=(b"WEIGHTS", b"AGGREGATE", b"WITHSCORES"))
    return _answer(database, args, operands, union)


@command(
    "ZUNIONSTORE destination numkeys zset [zset …] [WEIGHTS weight [weight …]] [AGGREGATE (SUM | MIN | MAX)]",
    since=2,
    arity=-4,
    flags="write denyoom expands movablekeys",
    access="OW update, RO access",
    example="total 2 scores best WEIGHTS 1 0.5",
    find_keys=_destination_and_sources,
)
def zunionstore(database: Database, args: list[bytes]) -> bytes:
    """Store the union of sorted sets. Returns its number of members."""
    operands = _parse(database, args, count_at=2, allowed=(b"WEIGHTS", b"AGGREGATE"))
    return store_scores(database, args[1], union(operands), b"zunionstore")


@command.like(
    zunion,
    "ZINTER numkeys zset [zset …] [WEIGHTS weight [weight …]] [AGGREGATE (SUM | MIN | MAX)] [WITHSCORES]",
    since=2,
    example="2 scores best AGGREGATE MAX",
)
def zinter(database: Database, args: list[bytes]) -> bytes:
    """Return the intersection of sorted sets. The scores of a member are added, unless AGGREGATE is given."""
    operands = _parse(database, args, count_at=1, allowed=(b"WEIGHTS", b"AGGREGATE", b"WITHSCORES"))
    return _answer(database, args, operands, intersection)


@command.like(
    zunionstore,
    "ZINTERSTORE destination numkeys zset [zset …] [WEIGHTS weight [weight …]] [AGGREGATE (SUM | MIN | MAX)]",
    since=2,
    example="both 2 scores best",
)
def zinterstore(database: Database, args: list[bytes]) -> bytes:
    """Store the intersection of sorted sets. Returns its number of members."""
    operands = _parse(database, args, count_at=2, allowed=(b"WEIGHTS", b"AGGREGATE"))
    return store_scores(database, args[1], intersection(operands), b"zinterstore")


@command(
    "ZINTERCARD numkeys zset [zset …] [LIMIT limit]",
    since=2,
    arity=-3,
    flags="readonly movablekeys",
    keys=COUNTED_KEYS,
    example="2 scores best LIMIT 10",
)
def zintercard(database: Database, args: list[bytes]) -> bytes:
    """Return the number of members in the intersection of sorted sets, counting up to the limit."""
    operands = _parse(database, args, count_at=1, allowed=(b"LIMIT",))
    (smallest, _), *others = operands.by_size()
    shared = (member for member in smallest if all(member in scores for scores, _ in others))
    return replies.integer(sum(1 for _ in islice(shared, operands.limit or None)))


@command.like(zunion, "ZDIFF numkeys zset [zset …] [WITHSCORES]", since=2, example="2 scores best")
def zdiff(database: Database, args: list[bytes]) -> bytes:
    """Return the members of the first sorted set that are in none of the others."""
    operands = _parse(database, args, count_at=1, allowed=(b"WITHSCORES",))
    return _answer(database, args, operands, difference)


@command.like(zunionstore, "ZDIFFSTORE destination numkeys zset [zset …]", since=2, example="others 2 scores best")
def zdiffstore(database: Database, args: list[bytes]) -> bytes:
    """Store the members of the first sorted set that are in none of the others. Returns their number."""
    operands = _parse(database, args, count_at=2, allowed=())
    return store_scores(database, args[1], difference(operands), b"zdiffstore")


def _answer(
    database: Database, args: list[bytes], operands: Operands, combine: Callable[[Operands], dict[bytes, float]]
) -> bytes:
    pairs = sorted((score, member) for member, score in combine(operands).items())
    return members_reply(database, args, pairs, operands.with_scores)


def intersection(operands: Operands) -> dict[bytes, float]:
    """The members of all sets, with their combined scores."""
    (smallest, weight), *others = operands.by_size()
    found = {}
    for member, score in smallest.items():
        if all(member in scores for scores, _ in others):
            total = _weighted(score, weight)
            for scores, other_weight in others:
                total = operands.aggregate(total, _score(scores[member]) * other_weight)
            found[member] = total
    return found


def union(operands: Operands) -> dict[bytes, float]:
    """The members of any set, with their combined scores."""
    found: dict[bytes, float] = {}
    for scores, weight in operands.by_size():
        for member, score in scores.items():
            addend = _weighted(score, weight)
            found[member] = operands.aggregate(found[member], addend) if member in found else addend
    return found


def difference(operands: Operands) -> dict[bytes, float]:
    """The members of the first set that are not in any other, with their scores."""
    (first, _), *others = operands.sets
    return {
        member: _score(score) for member, score in first.items() if not any(member in scores for scores, _ in others)
    }


def _score(score: float | None) -> float:
    return 1.0 if score is None else score


def _weighted(score: float | None, weight: float) -> float:
    product = _score(score) * weight
    return 0.0 if isnan(product) else product


def _parse(database: Database, args: list[bytes], count_at: int, allowed: tuple[bytes, ...]) -> Operands:
    """The operands, with the number of keys at the position `count_at`, and the `allowed` options."""
    key_count = to_integer(args[count_at])
    if key_count < 1:
        raise CommandFailed(
            b"ERR at least 1 input key is needed for '%b' command" % args[0].lower().removeprefix(b"tf.")
        )
    options_start = count_at + 1 + key_count
    if options_start > len(args):
        raise BadSyntax
    sets: list[tuple[Scores, float]] = []
    for key in args[count_at + 1 : options_start]:
        match database.get(key):
            case None:
                sets.append(({}, 1.0))
            case SortedSetValue() as value:
                sets.append((value.scores, 1.0))
            case SetValue() as members:
                sets.append((members, 1.0))
            case _:
                raise WrongType
    return _parse_options(args[options_start:], sets, allowed)


def _parse_options(words: list[bytes], sets: list[tuple[Scores, float]], allowed: tuple[bytes, ...]) -> Operands:
    aggregate: Aggregate = _sum
    with_scores = False
    limit = 0
    position = 0
    while position < len(words):
        option = words[position].upper()
        if option not in allowed:
            raise BadSyntax
        value_count = len(sets) if option == b"WEIGHTS" else 1
        values = words[position + 1 : position + 1 + value_count]
        match option:
            case b"WEIGHTS" if len(values) >= len(sets):
                weights = [to_double(text, b"ERR weight value is not a float") for text in values]
                sets = [(scores, weight) for (scores, _), weight in zip(sets, weights, strict=True)]
                position += len(sets)
            case b"AGGREGATE" if values and values[0].upper() in _AGGREGATES:
                aggregate = _AGGREGATES[values[0].upper()]
                position += 1
            case b"WITHSCORES":
                with_scores = True
            case b"LIMIT" if values:
                limit = to_limit(values[0])
                position += 1
            case _:
                raise BadSyntax
        position += 1
    return Operands(sets, aggregate, with_scores, limit)
