"""Typed methods for sorted sets; names and order of arguments are those of redis-py."""

from collections.abc import Callable, Collection, Mapping
from typing import Any

from tfraft.client.conversion import Pairs, Several, Text, Word, each_of
from tfraft.client.request import Request, command
from tfraft.client.typed.options import flags, named
from tfraft.client.typed.return_types import as_float_or_none, as_int, as_int_or_none, as_it_is, as_value, as_values
from tfraft.errors import CommandError

type Bound = float | str
"""A score, or text such as `(5` for more or less than 5, `-inf` and `+inf`."""
type Convert = Callable[[float], Any]
"""The type of `score_cast_func`, which converts each score in a result."""


class SortedSetCommands[String = Any]:
    """Commands for keys that hold a sorted set: members with scores, in the order of the scores."""

    @command
    def zadd(
        self,
        key: Text,
        mapping: Pairs,
        nx: bool = False,
        xx: bool = False,
        ch: bool = False,
        incr: bool = False,
        gt: bool = False,
        lt: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[Any]:
        """Set the scores of members; returns how many are new, with `ch` how many have changed.

        `nx` only adds members, `xx` only changes them, `gt` and `lt` only raise or lower scores. With `incr`, the score
        is added to that of the only member; returns the new one, or None."""
        if not mapping:
            raise CommandError("zadd needs at least one member with its score")
        words = ["ZADD", key, *flags(nx=nx, xx=xx, gt=gt, lt=lt, ch=ch, incr=incr)]
        for member, score in mapping.items():
            words += [score, member]
        return Request(words, as_float_or_none if incr else as_int, once)

    @command
    def zrem(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Remove members; returns how many existed."""
        return Request(["ZREM", key, *members], as_int, once)

    @command
    def zcard(self, key: Text) -> Request[int]:
        """The number of members."""
        return Request(["ZCARD", key], as_int)

    @command
    def zscore(self, key: Text, member: Word) -> Request[float | None]:
        """The score of a member, or None."""
        return Request(["ZSCORE", key, member], as_float_or_none)

    @command
    def zmscore(self, key: Text, members: Collection[Word]) -> Request[list[float | None]]:
        """The score of each member, or None."""
        return Request(["ZMSCORE", key, *members], lambda scores: [as_float_or_none(score) for score in scores])

    @command
    def zincrby(self, key: Text, amount: float, member: Word, *, once: Text | None = None) -> Request[float | None]:
        """Add to the score of a member, which is 0 if it is new; returns the new score."""
        return Request(["ZINCRBY", key, amount, member], as_float_or_none, once)

    @command
    def zcount(self, key: Text, min: Bound, max: Bound) -> Request[int]:
        """The number of members with a score from `min` to `max`."""
        return Request(["ZCOUNT", key, min, max], as_int)

    @command
    def zrank(self, key: Text, member: Word, withscore: bool = False, score_cast_func: Convert = float) -> Request[Any]:
        """The number of members before this one, or None. With `withscore`, followed by its score."""
        return _rank("ZRANK", key, member, withscore, score_cast_func)

    @command
    def zrevrank(
        self, key: Text, member: Word, withscore: bool = False, score_cast_func: Convert = float
    ) -> Request[Any]:
        """The number of members after this one, or None. With `withscore`, followed by its score."""
        return _rank("ZREVRANK", key, member, withscore, score_cast_func)

    @command
    def zrange(
        self,
        key: Text,
        start: Word,
        end: Word,
        desc: bool = False,
        withscores: bool = False,
        score_cast_func: Convert = float,
        byscore: bool = False,
        bylex: bool = False,
        offset: int | None = None,
        num: int | None = None,
        use_rev: bool = False,
    ) -> Request[list[Any]]:
        """The members from rank `start` to `end`, including both, or with `byscore` those with such scores, or with
        `bylex` those with such names; with `withscores` each with its score. `use_rev` changes no result."""
        words = ["ZRANGE", key, start, end, *flags(byscore=byscore, bylex=bylex, rev=desc), *_limit(offset, num)]
        return _members(words, withscores, score_cast_func)

    @command
    def zrevrange(
        self, key: Text, start: int, end: int, withscores: bool = False, score_cast_func: Convert = float
    ) -> Request[list[Any]]:
        """Like `zrange`, with the highest score first."""
        return _members(["ZREVRANGE", key, start, end], withscores, score_cast_func)

    @command
    def zrangebyscore(
        self,
        key: Text,
        min: Bound,
        max: Bound,
        start: int | None = None,
        num: int | None = None,
        withscores: bool = False,
        score_cast_func: Convert = float,
    ) -> Request[list[Any]]:
        """The members with a score from `min` to `max`; of these, `num` from the one at `start` on."""
        return _members(["ZRANGEBYSCORE", key, min, max], withscores, score_cast_func, _limit(start, num))

    @command
    def zrevrangebyscore(
        self,
        key: Text,
        max: Bound,
        min: Bound,
        start: int | None = None,
        num: int | None = None,
        withscores: bool = False,
        score_cast_func: Convert = float,
    ) -> Request[list[Any]]:
        """Like `zrangebyscore`, with the highest score first."""
        return _members(["ZREVRANGEBYSCORE", key, max, min], withscores, score_cast_func, _limit(start, num))

    @command
    def zremrangebyrank(self, key: Text, min: int, max: int, *, once: Text | None = None) -> Request[int]:
        """Remove the members from rank `min` to `max`, including both; returns how many."""
        return Request(["ZREMRANGEBYRANK", key, min, max], as_int, once)

    @command
    def zremrangebyscore(self, key: Text, min: Bound, max: Bound, *, once: Text | None = None) -> Request[int]:
        """Remove the members with a score from `min` to `max`; returns how many."""
        return Request(["ZREMRANGEBYSCORE", key, min, max], as_int, once)

    @command
    def zlexcount(self, key: Text, min: Text, max: Text) -> Request[int]:
        """The number of members from `min` to `max`, if all scores are equal. Bounds begin with [ or (, or are - or
        +."""
        return Request(["ZLEXCOUNT", key, min, max], as_int)

    @command
    def zrangebylex(
        self, key: Text, min: Text, max: Text, start: int | None = None, num: int | None = None
    ) -> Request[list[String]]:
        """The members from `min` to `max`, as for `zlexcount`; of these, `num` from the one at `start` on."""
        return Request(["ZRANGEBYLEX", key, min, max, *_limit(start, num)], as_values)

    @command
    def zrevrangebylex(
        self, key: Text, max: Text, min: Text, start: int | None = None, num: int | None = None
    ) -> Request[list[String]]:
        """Like `zrangebylex`, backwards."""
        return Request(["ZREVRANGEBYLEX", key, max, min, *_limit(start, num)], as_values)

    @command
    def zremrangebylex(self, key: Text, min: Text, max: Text, *, once: Text | None = None) -> Request[int]:
        """Remove the members from `min` to `max`, as for `zlexcount`; returns how many."""
        return Request(["ZREMRANGEBYLEX", key, min, max], as_int, once)

    @command
    def zrangestore(
        self,
        destination: Text,
        key: Text,
        start: Word,
        end: Word,
        byscore: bool = False,
        bylex: bool = False,
        desc: bool = False,
        offset: int | None = None,
        num: int | None = None,
        *,
        once: Text | None = None,
    ) -> Request[int]:
        """Store the members that `zrange` returns; returns how many."""
        options = [*flags(byscore=byscore, bylex=bylex, rev=desc), *_limit(offset, num)]
        return Request(["ZRANGESTORE", destination, key, start, end, *options], as_int, once)

    @command
    def zpopmin(self, key: Text, count: int | None = None, *, once: Text | None = None) -> Request[list[Any]]:
        """Remove the member with the lowest score, or `count` of them; returns members with scores."""
        return _pop("ZPOPMIN", key, count, once)

    @command
    def zpopmax(self, key: Text, count: int | None = None, *, once: Text | None = None) -> Request[list[Any]]:
        """Remove the member with the highest score, or `count` of them; returns members with scores."""
        return _pop("ZPOPMAX", key, count, once)

    @command
    def zmpop(
        self,
        num_keys: int,
        keys: Collection[Text],
        min: bool = False,
        max: bool = False,
        count: int | None = 1,
        *,
        once: Text | None = None,
    ) -> Request[list[Any] | None]:
        """Remove up to `count` members with the lowest scores (`min`) or the highest ones (`max`) from the first sorted
        set that exists; returns its key and the members with scores, or None."""
        return Request(["ZMPOP", num_keys, *keys, *flags(min=min, max=max), *named(count=count)], as_it_is, once)

    @command
    def zunion(
        self,
        keys: Several | Mapping[Any, float],
        aggregate: str | None = None,
        withscores: bool = False,
        score_cast_func: Convert = float,
    ) -> Request[list[Any]]:
        """The union of sorted sets, given as a list or with a weight for each."""
        return _members(["ZUNION", *_sources(keys, aggregate)], withscores, score_cast_func)

    @command
    def zinter(
        self, keys: Several | Mapping[Any, float], aggregate: str | None = None, withscores: bool = False
    ) -> Request[list[Any]]:
        """The intersection of sorted sets."""
        return _members(["ZINTER", *_sources(keys, aggregate)], withscores, float)

    @command
    def zdiff(self, keys: Several, withscores: bool = False) -> Request[list[Any]]:
        """The members of the first sorted set that are in none of the others."""
        return _members(["ZDIFF", *_sources(keys, None)], withscores, float)

    @command
    def zintercard(self, numkeys: int, keys: Collection[Text], limit: int = 0) -> Request[int]:
        """The size of the intersection of sorted sets, counted up to `limit`."""
        return Request(["ZINTERCARD", numkeys, *keys, "LIMIT", limit], as_int)

    @command
    def zdiffstore(self, destination: Text, keys: Several, *, once: Text | None = None) -> Request[int]:
        """Store the members of the first sorted set that are in none of the others; returns their number."""
        return Request(["ZDIFFSTORE", destination, *_sources(keys, None)], as_int, once)

    @command
    def zunionstore(
        self,
        destination: Text,
        keys: Several | Mapping[Any, float],
        aggregate: str | None = None,
        *,
        once: Text | None = None,
    ) -> Request[int]:
        """Store the union of sorted sets, given as a list or with a weight for each; returns its size."""
        return Request(["ZUNIONSTORE", destination, *_sources(keys, aggregate)], as_int, once)

    @command
    def zinterstore(
        self,
        destination: Text,
        keys: Several | Mapping[Any, float],
        aggregate: str | None = None,
        *,
        once: Text | None = None,
    ) -> Request[int]:
        """Store the intersection of sorted sets; returns its size."""
        return Request(["ZINTERSTORE", destination, *_sources(keys, aggregate)], as_int, once)

    @command
    def zrandmember(self, key: Text, count: int | None = None, withscores: bool = False) -> Request[Any]:
        """A random member, or None. With `count`, a list of that many different members; if it is negative, members may
        be repeated."""
        if count is None:
            return Request(["ZRANDMEMBER", key], as_value)
        return _members(["ZRANDMEMBER", key, count], withscores, float)

    @command
    def zscan(
        self,
        key: Text,
        cursor: int = 0,
        match: Text | None = None,
        count: int | None = None,
        score_cast_func: Convert = float,
    ) -> Request[tuple[int, list[Any]]]:
        """Some of the members with their scores, and the cursor for the next call, which is 0 at the end."""

        def page(value: Any) -> tuple[int, list[Any]]:
            next_cursor, members = value
            pairs = zip(members[::2], members[1::2], strict=True)
            return int(next_cursor), [(member, score_cast_func(float(score))) for member, score in pairs]

        return Request(["ZSCAN", key, cursor, *named(match=match, count=count)], page)


def _pop(name: str, key: Text, count: int | None, once: Text | None) -> Request[list[Any]]:
    words: list[Word] = [name, key]
    if count is not None:
        words.append(count)
    return Request(words, _score_reader(float), once)


def _rank(name: str, key: Text, member: Word, withscore: bool, convert: Convert) -> Request[Any]:
    if not withscore:
        return Request([name, key, member], as_int_or_none)

    def read(value: Any) -> list[Any] | None:
        if value is None:
            return None
        rank, score = value
        return [rank, convert(score)]

    return Request([name, key, member, "WITHSCORE"], read)


def _members(words: list[Word], withscores: bool, convert: Convert, limit: Collection[Word] = ()) -> Request[list[Any]]:
    if withscores:
        return Request([*words, "WITHSCORES", *limit], _score_reader(convert))
    return Request([*words, *limit], as_values)


def _score_reader(convert: Convert) -> Callable[[Any], list[Any]]:
    """Reads members with scores, which may come as pairs or as an alternating list."""

    def read(value: Any) -> list[Any]:
        if value and not isinstance(value[0], list):
            value = zip(value[::2], value[1::2], strict=True)
        return [(member, convert(float(score))) for member, score in value]

    return read


def _limit(offset: int | None, num: int | None) -> list[Word]:
    if (offset is None) != (num is None):
        raise CommandError("the first member and the number of members must be given together")
    return [] if offset is None or num is None else ["LIMIT", offset, num]


def _sources(keys: Several | Mapping[Any, float], aggregate: str | None) -> list[Word]:
    """The arguments that ZUNION and similar commands share: the number of keys, the keys, and their options."""
    names = list(keys) if isinstance(keys, Mapping) else each_of(keys)
    words: list[Word] = [len(names), *names]
    if isinstance(keys, Mapping):
        words += ["WEIGHTS", *keys.values()]
    return words + named(aggregate=aggregate)
