"""The typed methods: each sends a command of the store, and returns a value of its declared type."""

import inspect
from datetime import timedelta
from typing import Any

import pytest

from tfraft.client.conversion import result_in, words_of
from tfraft.client.request import Blocking, Request, command
from tfraft.client.typed.commands import Commands
from tfraft.errors import CommandError
from tfraft.store import Store, codec


class LocalCommands(Commands, Blocking):
    """The typed methods on a store in this process."""

    def __init__(self) -> None:
        self._store = Store()

    def send[T](self, request: Request[T]) -> T:
        return request.read(result_in(self._store.apply(codec.encode(words_of(request.words)))))


def filled() -> LocalCommands:
    """A store with a string, a number, a hash and two sets."""
    local = LocalCommands()
    local.mset({"s": "hello", "n": 7})
    local.hset("h", mapping={"a": "1", "b": "x"})
    local.sadd("one", "a", "b")
    local.sadd("two", "b", "c")
    local.rpush("l", "a", "b", "c")
    local.zadd("z", {"a": 1, "b": 2})
    return local


CASES: list[tuple[str, tuple[Any, ...], dict[str, Any], object]] = [
    ("set", ("s", "x"), {}, True),
    ("set", ("s", "x"), {"nx": True}, False),
    ("set", ("s", "x"), {"xx": True, "ex": 10}, True),
    ("set", ("new", 1.5, timedelta(minutes=1)), {}, True),
    ("get", ("s",), {}, b"hello"),
    ("get", ("nil",), {}, None),
    ("getset", ("s", "x"), {}, b"hello"),
    ("getdel", ("s",), {}, b"hello"),
    ("getex", ("s",), {"ex": 10}, b"hello"),
    ("setnx", ("s", "x"), {}, False),
    ("setex", ("s", 10, "x"), {}, True),
    ("psetex", ("s", 10_000, "x"), {}, True),
    ("mget", ("s", "nil"), {}, [b"hello", None]),
    ("mset", ({b"a": 1},), {}, True),
    ("msetnx", ({"s": 1},), {}, False),
    ("append", ("s", "!"), {}, 6),
    ("strlen", ("s",), {}, 5),
    ("getrange", ("s", 1, -2), {}, b"ell"),
    ("setrange", ("s", 4, "!!"), {}, 6),
    ("substr", ("s", 1), {}, b"ello"),
    ("lcs", ("s", "s"), {"len": True}, 5),
    ("getbit", ("s", 1), {}, 1),
    ("setbit", ("s", 1, 0), {}, 1),
    ("bitcount", ("s",), {}, 21),
    ("bitpos", ("s", 1), {}, 1),
    ("bitop", ("NOT", "d", "s"), {}, 5),
    ("bitfield_ro", ("s", "u8", 0), {}, [104]),
    ("incr", ("n",), {}, 8),
    ("incrby", ("n", 3), {}, 10),
    ("decr", ("n",), {}, 6),
    ("decrby", ("n", 3), {}, 4),
    ("incrbyfloat", ("n", 0.5), {}, 7.5),
    ("hset", ("h", "c", 1), {}, 1),
    ("hset", ("h", {"c": 1, "a": 2}), {}, 1),
    ("hset", ("h", "c", 1), {"mapping": {"d": 2}}, 2),
    ("hmset", ("h", {"a": 1}), {}, True),
    ("hsetnx", ("h", "a", 1), {}, False),
    ("hget", ("h", "a"), {}, b"1"),
    ("hmget", ("h", "a", "z"), {}, [b"1", None]),
    ("hgetall", ("h",), {}, {b"a": b"1", b"b": b"x"}),
    ("hgetall", ("nil",), {}, {}),
    ("hkeys", ("h",), {}, [b"a", b"b"]),
    ("hvals", ("h",), {}, [b"1", b"x"]),
    ("hlen", ("h",), {}, 2),
    ("hexists", ("h", "a"), {}, True),
    ("hstrlen", ("h", "b"), {}, 1),
    ("hdel", ("h", "a", "z"), {}, 1),
    ("hincrby", ("h", "a", 2), {}, 3),
    ("hincrbyfloat", ("h", "a", 0.5), {}, 1.5),
    ("hrandfield", ("nil",), {}, None),
    ("hscan", ("h",), {"match": "a", "count": 100}, (0, {b"a": b"1"})),
    ("delex", ("s", "hello"), {}, True),
    ("msetex", ({"s": 1, "new": 2},), {"ex": 10, "data_persist_option": "NX"}, False),
    ("increx", ("n",), {"byfloat": 0.5, "ubound": 100}, [7.5, 0.5]),
    ("sunioncard", (2, ["one", "two"]), {"limit": 2}, 2),
    ("sdiffcard", (2, ["one", "two"]), {}, 1),
    ("hexpire", ("h", 10, "a", "z"), {"nx": True}, [1, -2]),
    ("hpexpire", ("h", 10, "a"), {"xx": True}, [0]),
    ("hexpireat", ("h", 0, "a"), {}, [2]),
    ("hpexpireat", ("h", 9_999_999_999_999, "a"), {"lt": True}, [1]),
    ("hpersist", ("h", "a", "z"), {}, [-1, -2]),
    ("httl", ("h", "a"), {}, [-1]),
    ("hpttl", ("h", "a"), {}, [-1]),
    ("hexpiretime", ("h", "a"), {}, [-1]),
    ("hpexpiretime", ("h", "a"), {}, [-1]),
    ("hgetdel", ("h", "a", "z"), {}, [b"1", None]),
    ("hgetex", ("h", "a", "z"), {"persist": True}, [b"1", None]),
    ("hsetex", ("h", "a", 2), {"ex": 10, "data_persist_option": "FNX"}, False),
    ("sadd", ("one", "a", 5), {}, 1),
    ("sset", ("one", "a", 5), {}, 1),
    ("srem", ("one", "a", "z"), {}, 1),
    ("sdel", ("one", "a", "z"), {}, 1),
    ("sismember", ("one", "a"), {}, True),
    ("shas", ("one", "z"), {}, False),
    ("smismember", ("one", "a", "z"), {}, [True, False]),
    ("smembers", ("one",), {}, {b"a", b"b"}),
    ("scard", ("one",), {}, 2),
    ("smove", ("one", "two", "a"), {}, True),
    ("spop", ("nil",), {}, None),
    ("srandmember", ("nil",), {}, None),
    ("sunion", ("one", "two"), {}, {b"a", b"b", b"c"}),
    ("sinter", ("one", "two"), {}, {b"b"}),
    ("sdiff", ("one", "two"), {}, {b"a"}),
    ("sunionstore", ("d", "one", "two"), {}, 3),
    ("sinterstore", ("d", "one", "two"), {}, 1),
    ("sdiffstore", ("d", "one", "two"), {}, 1),
    ("sintercard", (2, ["one", "two"]), {"limit": 5}, 1),
    ("sscan", ("one",), {"match": "a"}, (0, [b"a"])),
    ("delete", ("s", "nil"), {}, 1),
    ("unlink", ("s", "nil"), {}, 1),
    ("exists", ("s", "s", "nil"), {}, 2),
    ("touch", ("s", "nil"), {}, 1),
    ("type", ("h",), {}, "hash"),
    ("type", ("nil",), {}, "none"),
    ("keys", ("o*",), {}, [b"one"]),
    ("scan", (), {"match": "h", "count": 10_000, "_type": "hash"}, (0, [b"h"])),
    ("lpush", ("l", "x", 1), {}, 5),
    ("rpush", ("l", "x"), {}, 4),
    ("lpushx", ("nil", "x"), {}, 0),
    ("rpushx", ("l", "x"), {}, 4),
    ("lpop", ("l",), {}, b"a"),
    ("lpop", ("l", 2), {}, [b"a", b"b"]),
    ("lpop", ("nil", 2), {}, None),
    ("rpop", ("l",), {}, b"c"),
    ("rpop", ("nil",), {}, None),
    ("llen", ("l",), {}, 3),
    ("lrange", ("l", 0, -1), {}, [b"a", b"b", b"c"]),
    ("lindex", ("l", 1), {}, b"b"),
    ("lset", ("l", 1, "x"), {}, True),
    ("linsert", ("l", "before", "b", "x"), {}, 4),
    ("lrem", ("l", 0, "b"), {}, 1),
    ("ltrim", ("l", 1, 1), {}, True),
    ("lpos", ("l", "b"), {}, 1),
    ("lpos", ("l", "z"), {}, None),
    ("lpos", ("l", "b"), {"count": 0}, [1]),
    ("lmove", ("l", "d"), {}, b"a"),
    ("rpoplpush", (), {"src": "l", "dst": "d"}, b"c"),
    ("lmpop", (2, "nil", "l"), {"direction": "LEFT", "count": 2}, [b"l", [b"a", b"b"]]),
    ("zadd", ("z", {"x": 1.5}), {"nx": True}, 1),
    ("zadd", ("z", {"a": 1}), {"incr": True}, 2.0),
    ("zrem", ("z", "a", "x"), {}, 1),
    ("zcard", ("z",), {}, 2),
    ("zscore", ("z", "a"), {}, 1.0),
    ("zscore", ("z", "x"), {}, None),
    ("zmscore", ("z", ["a", "x"]), {}, [1.0, None]),
    ("zincrby", ("z", 2, "a"), {}, 3.0),
    ("zcount", ("z", "(1", "+inf"), {}, 1),
    ("zrank", ("z", "b"), {}, 1),
    ("zrank", ("z", "b"), {"withscore": True}, [1, 2.0]),
    ("zrevrank", ("z", "nothing"), {"withscore": True}, None),
    ("zrevrank", ("z", "x"), {}, None),
    ("zrange", ("z", 0, -1), {}, [b"a", b"b"]),
    ("zrange", ("z", 0, -1), {"withscores": True, "desc": True}, [(b"b", 2.0), (b"a", 1.0)]),
    ("zrange", ("z", 1, 2), {"byscore": True, "offset": 0, "num": 1}, [b"a"]),
    ("zrangebyscore", ("z", 1, 2), {"start": 0, "num": 5, "withscores": True}, [(b"a", 1.0), (b"b", 2.0)]),
    ("zrevrangebyscore", ("z", 2, "-inf"), {}, [b"b", b"a"]),
    ("zremrangebyrank", ("z", 0, 0), {}, 1),
    ("zremrangebyscore", ("z", 1, 1), {}, 1),
    ("blpop", (["nil", "l"],), {}, (b"l", b"a")),
    ("brpop", ("l", 1), {}, (b"l", b"c")),
    ("blmove", ("l", "d", 0), {}, b"a"),
    ("brpoplpush", ("l", "d"), {}, b"c"),
    ("blmpop", (0, 1, "l"), {"direction": "RIGHT"}, [b"l", [b"c"]]),
    ("bzpopmin", ("z",), {}, (b"z", b"a", 1.0)),
    ("bzpopmax", ("z",), {}, (b"z", b"b", 2.0)),
    ("bzmpop", (0, 1, ["z"]), {"min": True}, [b"z", [[b"a", 1.0]]]),
    ("ping", (), {}, True),
    ("pfadd", ("new", "a", "b"), {}, 1),
    ("pfcount", ("nil",), {}, 0),
    ("pfmerge", ("new", "nil"), {}, True),
    ("zpopmin", ("z",), {}, [(b"a", 1.0)]),
    ("zpopmax", ("z", 2), {}, [(b"b", 2.0), (b"a", 1.0)]),
    ("zunionstore", ("d", {"z": 2}), {"aggregate": "MAX"}, 2),
    ("zinterstore", ("d", ["z", "z"]), {}, 2),
    ("zscan", ("z",), {"match": "a"}, (0, [(b"a", 1.0)])),
    ("zlexcount", ("z", "-", "+"), {}, 2),
    ("zrangebylex", ("z", "[a", "+"), {}, [b"a", b"b"]),
    ("zrevrangebylex", ("z", "+", "[a"), {"start": 0, "num": 1}, [b"b"]),
    ("zremrangebylex", ("z", "[a", "[a"), {}, 1),
    ("zrangestore", ("d", "z", 0, 0), {}, 1),
    ("zunion", (["z", "z"],), {"withscores": True}, [(b"a", 2.0), (b"b", 4.0)]),
    ("zinter", (["z", "z"],), {"aggregate": "MIN"}, [b"a", b"b"]),
    ("zintercard", (2, ["z", "z"]), {}, 2),
    ("zdiffstore", ("d", ["z", "nil"]), {}, 2),
    ("dump", ("nil",), {}, None),
    ("sort", ("l",), {"alpha": True, "desc": True}, [b"c", b"b", b"a"]),
    ("sort", ("l",), {"alpha": True, "start": 0, "num": 1, "get": ["#", "nil*"], "groups": True}, [(b"a", None)]),
    ("sort", ("l",), {"alpha": True, "store": "d"}, 3),
    ("sort_ro", ("l",), {"by": "nil*"}, [b"a", b"b", b"c"]),
    ("zmpop", (1, ["z"]), {"min": True}, [b"z", [[b"a", 1.0]]]),
    ("zrevrange", ("z", 0, 0), {}, [b"b"]),
    ("zdiff", (["z", "nil"],), {}, [b"a", b"b"]),
    ("zrandmember", ("nil",), {}, None),
    ("restore", ("new", 0, b"\x00\x05hello\x08\x00\xda_3\xc9\xcc-\xaa2"), {}, b"OK"),
    ("dbsize", (), {}, 7),
    ("flushdb", (), {}, True),
    ("flushall", (), {}, True),
    ("memory_usage", ("nil",), {}, None),
    ("object", ("encoding", "n"), {}, b"int"),
    ("rename", ("s", "t"), {}, True),
    ("renamenx", ("s", "n"), {}, False),
    ("copy", ("s", "n"), {"replace": True}, True),
    ("expire", ("s", 10), {"gt": True}, False),
    ("pexpire", ("s", timedelta(seconds=10)), {}, True),
    ("expireat", ("s", 99_999_999_999), {}, True),
    ("pexpireat", ("s", 99_999_999_999_999), {"nx": True}, True),
    ("persist", ("s",), {}, False),
    ("ttl", ("s",), {}, -1),
    ("pttl", ("nil",), {}, -2),
    ("expiretime", ("s",), {}, -1),
    ("pexpiretime", ("nil",), {}, -2),
]


def str_of(case: object) -> str:
    """Part of the name of a test, which must be the same in all processes."""
    return str(sorted(case) if isinstance(case, set) else case)[:30]


@pytest.mark.parametrize(("name", "args", "options", "result"), CASES, ids=str_of)
def test_typed_method_returns_a_value_of_its_type(
    name: str, args: tuple[Any, ...], options: dict[str, Any], result: object
) -> None:
    seen = getattr(filled(), name)(*args, **options)
    assert seen == result
    assert type(seen) is type(result)


def test_each_typed_method_has_a_test_case() -> None:
    methods = {name for kind in Commands.__mro__ for name, value in vars(kind).items() if isinstance(value, command)}
    assert methods - {"randomkey"} == {name for name, *_ in CASES}


def test_hsetex_needs_a_value_for_the_field() -> None:
    with pytest.raises(CommandError, match="needs a value"):
        filled().hsetex("h", "a")


def test_random_key_and_member_are_existing_ones() -> None:
    assert filled().randomkey() in {b"s", b"n", b"h", b"one", b"two", b"l", b"z"}
    assert filled().srandmember("one") in {b"a", b"b"}


@pytest.mark.parametrize(
    ("args", "told"),
    [
        (("h",), "wrong number of arguments"),
        (("h", "field"), "a value for the field"),
        (("h", None, "value"), "a value for the field"),
        (("h", {"a": 1}, 2), "a mapping, or a field with its value"),
        (("h", "a", None), "a value for the field"),
    ],
)
def test_hset_without_a_value_is_refused(args: tuple[Any, ...], told: str) -> None:
    with pytest.raises(CommandError, match=told):
        filled().hset(*args)


def test_typed_method_has_a_signature_and_a_docstring() -> None:
    """For `help` and editors."""
    local = LocalCommands()
    assert list(inspect.signature(local.getrange).parameters) == ["key", "start", "end"]
    assert inspect.getdoc(LocalCommands.get) == "The string under `key`; None if there is none."
