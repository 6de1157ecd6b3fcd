"""Programs written for redis-py work with this client, with the same results.

Differences and missing methods are in the tables here, and in docs/reference/client.md.
"""

import inspect
from datetime import timedelta

import pytest
import redis.asyncio
from redis.commands import core

from tests.support.project import ROOT
from tfraft import AsyncClient, Client, MemoryCluster
from tfraft.client.pipeline import AsyncPipeline, BlockingPipeline
from tfraft.client.request import normalize_names
from tfraft.client.settings import CallSettings
from tfraft.client.transaction import AsyncTransaction, BlockingTransaction
from tfraft.store.registry import COMMANDS

pytest.importorskip("redis", "8")  # `make lowest` has an older one, which lacks some methods.

CLIENTS = [Client, AsyncClient, BlockingPipeline, AsyncPipeline, BlockingTransaction, AsyncTransaction]
NAMES = {"DEL": "delete", "MEMORY USAGE": "memory_usage", "OBJECT ENCODING": "object"}
OF_OTHER_DATABASES = {"MOVE", "SWAPDB"}
"""The Python client supports only the first database."""
GROUPS_LEFT_OUT = {"stream", "geo", "script"}
COMPARED = [one for one in COMMANDS.values() if one.group not in GROUPS_LEFT_OUT and one.name not in OF_OTHER_DATABASES]
METHODS = sorted({NAMES.get(one.name, one.name.lower()) for one in COMPARED}.intersection(dir(redis.Redis)))

NOT_HERE = {
    # Conditions on the digest of a value.
    "set": {"ifdeq", "ifdne"},
    "delex": {"ifdeq", "ifdne"},
}
BY_NAME_ALONE = {
    # These follow the parameters that this client had before.
    "set": {"get", "exat", "pxat", "ifeq", "ifne"},
    "copy": {"destination_db", "replace"},
}


def parameters_of(method):
    """The parameters of a method by name, without `self` and the `**kwargs` of redis-py."""
    found = list(inspect.signature(method).parameters.values())[1:]
    return {one.name: one for one in found if one.kind is not one.VAR_KEYWORD}


@pytest.mark.parametrize("name", METHODS)
def test_methods_accept_the_arguments_of_redis_py_by_name_and_position(name):
    theirs = {
        one: parameter
        for one, parameter in parameters_of(getattr(redis.Redis, name)).items()
        if one not in NOT_HERE.get(name, ())
    }
    named = [one for one, parameter in theirs.items() if parameter.kind is not parameter.VAR_POSITIONAL]
    only_named = {one for one, parameter in theirs.items() if parameter.kind is parameter.KEYWORD_ONLY}
    by_place = [one for one in named if one not in only_named | BY_NAME_ALONE.get(name, set())]
    for client in CLIENTS:
        ours = inspect.signature(getattr(client, name))
        names = list(ours.parameters)[1:]
        whole = ours.bind(None, **normalize_names(names, 0, {one: one for one in named}))
        for given in range(len(by_place) + 1):
            rest = normalize_names(names, given, {one: one for one in named if one not in by_place[:given]})
            assert ours.bind(None, *by_place[:given], **rest).arguments == whole.arguments


@pytest.mark.parametrize("client", [Client, AsyncClient])
def test_parameters_have_the_defaults_of_redis_py(client):
    shared = [name for name in dir(client) if inspect.isfunction(getattr(redis.Redis, name, None)) and name[0] != "_"]
    different = []
    for name in shared:
        ours = parameters_of(getattr(client, name))
        for position, theirs in enumerate(parameters_of(getattr(redis.Redis, name)).values()):
            (own_name,) = normalize_names(list(ours), min(position, 1), {theirs.name: None})
            if theirs.default is not theirs.empty and own_name in ours and ours[own_name].default != theirs.default:
                different.append((name, theirs.name))
    assert ({*METHODS, "pipeline", "scan_iter"} - set(shared), different) == (set(), [])


@pytest.mark.parametrize("client", [Client, AsyncClient])
@pytest.mark.parametrize("name", ["scan_iter", "hscan_iter", "sscan_iter", "zscan_iter"])
def test_scan_methods_are_iterators_as_in_redis_py(client, name):
    assert list(parameters_of(getattr(client, name))) == list(parameters_of(getattr(redis.Redis, name)))


LEFT_OUT = {
    "move",  # Needs another database.
    "unwatch",  # A transaction watches its own keys.
    # The store does not have these commands.
    *("saddex", "sexpire", "sexpireat", "sexpiretime", "spersist", "sttl"),
    *("spexpire", "spexpireat", "spexpiretime", "spttl"),
    *("bzmove", "zmove", "zmovemember"),
    "bitrangeintarray",
    "blmovem",
    "digest",
    "digest_local",
    "himport_discard_all_internal",
    "himport_discard_internal",
    "himport_prepare_internal",
    "himport_set",
    "lmovem",
    "stralgo",
}


@pytest.mark.parametrize("client", [Client, AsyncClient])
@pytest.mark.parametrize("group", ["BasicKey", "Hash", "Set", "List", "SortedSet", "Hyperlog", "Scan"])
def test_client_has_all_methods_of_redis_py_for_its_types(client, group):
    theirs = {name for name in vars(getattr(core, f"{group}Commands")) if not name.startswith("_")}
    assert theirs - set(dir(client)) == theirs & LEFT_OUT


CALLS = [
    ("set", ("s", "x"), {"get": True}),
    ("set", ("new", "x"), {"get": True}),
    ("set", ("s", "x"), {"ex": timedelta(seconds=9), "xx": True}),
    ("set", ("s", memoryview(b"x")), {}),
    ("get", (), {"name": "s"}),
    ("get", ("nil",), {}),
    ("blpop", (["nil", "l"],), {}),
    ("blpop", ("nil", 0.01), {}),
    ("brpop", ("l", None), {}),
    ("blmove", ("l", "new", 1), {}),
    ("brpoplpush", ("l", "new"), {}),
    ("blmpop", (1, 1, "l"), {"direction": "LEFT", "count": 2}),
    ("bzpopmin", ("z",), {}),
    ("bzpopmax", (["nil", "z"], 1), {}),
    ("getset", ("s", "x"), {}),
    ("getdel", ("s",), {}),
    ("getex", ("s",), {"ex": 10}),
    ("setnx", ("s", "x"), {}),
    ("setex", ("s", 10, "x"), {}),
    ("psetex", ("s", 10_000, "x"), {}),
    ("mget", (["s", "nil"],), {}),
    ("mget", ("s", "nil"), {}),
    ("mget", ("s",), {}),
    ("mget", ([],), {}),
    ("mset", ({"a": 1},), {}),
    ("msetnx", ({"s": 1},), {}),
    ("append", ("s", "!"), {}),
    ("strlen", ("s",), {}),
    ("getrange", ("s", 1, -2), {}),
    ("substr", ("s", 1), {}),
    ("setrange", ("s", 4, "!!"), {}),
    ("incr", ("n",), {}),
    ("incrby", ("n", 3), {}),
    ("decr", (), {"name": "n", "amount": 2}),
    ("decrby", ("n", 3), {}),
    ("incrbyfloat", ("n", 0.5), {}),
    ("lcs", ("s", "s"), {}),
    ("lcs", ("s", "s"), {"len": True}),
    ("lcs", ("s", "s"), {"idx": True, "minmatchlen": 1, "withmatchlen": True}),
    ("getbit", ("s", 1), {}),
    ("setbit", ("s", 1, 0), {}),
    ("bitcount", ("s",), {}),
    ("bitcount", ("s", 0, 3, "BIT"), {}),
    ("bitpos", ("s", 1, 1), {}),
    ("bitop", ("NOT", "d", "s"), {}),
    ("bitfield_ro", ("s", "u8", 0, [("u4", "#1")]), {}),
    ("set", ("s", "x"), {"ifeq": "hello"}),
    ("set", ("s", "x"), {"ifne": "x", "get": True}),
    ("delex", ("s", "hello"), {}),
    ("delex", ("s",), {"ifne": "hello"}),
    ("msetex", ({"s": 1, "n": 2}, redis.commands.core.DataPersistOptions.XX), {"ex": 10}),
    ("msetex", ({"s": 1, "new": 2}, redis.commands.core.DataPersistOptions.XX), {"keepttl": True}),
    ("increx", ("n",), {"ex": 10, "enx": True}),
    ("increx", ("n",), {"byint": 5, "ubound": 10}),
    ("increx", ("n",), {"byfloat": 5.5, "ubound": 10, "saturate": True}),
    ("hset", ("h", "c", 1), {}),
    ("hset", (), {"name": "h", "key": "c", "value": 1}),
    ("hset", ("h",), {"mapping": {"a": 1, "d": 2}, "items": ["e", 1]}),
    ("hmset", ("h", {"a": 1}), {}),
    ("hsetnx", ("h", "a", 1), {}),
    ("hget", ("h", "a"), {}),
    ("hget", ("h",), {"key": "a"}),
    ("hmget", ("h", ["a", "z"]), {}),
    ("hmget", ("h", "a", "z"), {}),
    ("hmget", (), {"name": "h", "keys": ["a"]}),
    ("hgetall", ("h",), {}),
    ("hgetall", ("nil",), {}),
    ("hkeys", ("h",), {}),
    ("hvals", ("h",), {}),
    ("hlen", ("h",), {}),
    ("hexists", ("h", "a"), {}),
    ("hstrlen", ("h", "b"), {}),
    ("hdel", ("h", "a", "z"), {}),
    ("hincrby", ("h", "a", 2), {}),
    ("hincrbyfloat", ("h", "a", 0.5), {}),
    ("hrandfield", ("one-field",), {}),
    ("hrandfield", ("one-field", 2), {}),
    ("hrandfield", ("one-field", -2, True), {}),
    ("hscan", ("h",), {"match": "a", "count": 100}),
    ("hexpire", ("h", 10, "a", "z"), {"nx": True}),
    ("hpexpire", ("h", timedelta(seconds=10), "a"), {}),
    ("hexpireat", ("h", 1, "a"), {}),
    ("hpexpireat", ("h", 9_999_999_999_999, "a"), {"gt": True}),
    ("hpersist", ("h", "a", "z"), {}),
    ("httl", ("h", "a", "z"), {}),
    ("hpttl", ("nil", "a"), {}),
    ("hexpiretime", ("h", "a"), {}),
    ("hpexpiretime", ("h", "z"), {}),
    ("hgetdel", ("h", "a", "z"), {}),
    ("hgetex", ("h", "a", "z"), {"ex": 10}),
    ("hgetex", ("h", "a"), {"persist": True}),
    ("hsetex", ("h", "a", "1"), {"ex": 10}),
    ("hsetex", ("h",), {"mapping": {"a": 1}, "data_persist_option": redis.commands.core.HashDataPersistOptions.FNX}),
    ("hsetex", ("h",), {"items": ["a", 1], "keepttl": True}),
    ("sadd", ("one", "a", 5), {}),
    ("srem", ("one", "a", "z"), {}),
    ("sismember", ("one", "a"), {}),
    ("sismember", (), {"name": "one", "value": "a"}),
    ("smismember", ("one", ["a", "z"]), {}),
    ("smismember", ("one", "a", "z"), {}),
    ("smembers", ("one",), {}),
    ("scard", ("one",), {}),
    ("smove", (), {"src": "one", "dst": "two", "value": "a"}),
    ("spop", ("one-member",), {}),
    ("spop", ("one-member", 2), {}),
    ("spop", ("nil",), {}),
    ("srandmember", ("one-member",), {}),
    ("srandmember", ("one-member", -2), {}),
    ("sunion", (["one", "two"],), {}),
    ("sinter", (["one", "two"],), {}),
    ("sinter", ("one", "two"), {}),
    ("sdiff", (["one"], "two"), {}),
    ("sunionstore", ("d", ["one", "two"]), {}),
    ("sinterstore", (), {"dest": "d", "keys": ["one", "two"]}),
    ("sdiffstore", ("d", "one", "two"), {}),
    ("sintercard", (2, ["one", "two"]), {"limit": 5}),
    ("sunioncard", (2, ["one", "two"]), {"approx": True}),
    ("sdiffcard", (2, ["one", "two"]), {}),
    ("sscan", ("one",), {"match": "a"}),
    ("lpush", ("l", "x", 1), {}),
    ("rpush", ("l", "x"), {}),
    ("lpushx", ("nil", "x"), {}),
    ("rpushx", ("l", "x"), {}),
    ("lpop", ("l",), {}),
    ("lpop", ("l", 2), {}),
    ("lpop", ("nil", 2), {}),
    ("rpop", ("l",), {}),
    ("rpop", ("nil",), {}),
    ("llen", ("l",), {}),
    ("lrange", ("l", 0, -1), {}),
    ("lindex", ("l", 1), {}),
    ("lset", ("l", 1, "x"), {}),
    ("linsert", ("l", "before", "b", "x"), {}),
    ("lrem", ("l", 0, "b"), {}),
    ("ltrim", ("l", 1, 1), {}),
    ("lpos", ("l", "b"), {}),
    ("lpos", ("l", "z"), {}),
    ("lpos", ("l", "b"), {"count": 0}),
    ("lmove", ("l", "d"), {}),
    ("rpoplpush", (), {"src": "l", "dst": "d"}),
    ("lmpop", (2, "nil", "l"), {"direction": "LEFT", "count": 2}),
    ("zadd", ("z", {"x": 1.5}), {"nx": True}),
    ("zadd", ("z", {"a": 1}), {"incr": True}),
    ("zrem", ("z", "a", "x"), {}),
    ("zcard", ("z",), {}),
    ("zscore", ("z", "a"), {}),
    ("zscore", ("z", "x"), {}),
    ("zmscore", ("z", ["a", "x"]), {}),
    ("zincrby", ("z", 2, "a"), {}),
    ("zcount", ("z", "(1", "+inf"), {}),
    ("zrank", ("z", "b"), {}),
    ("zrank", ("z", "b"), {"withscore": True}),
    ("zrevrank", ("z", "nothing"), {"withscore": True}),
    ("zrevrank", ("z", "x"), {}),
    ("zrange", ("z", 0, -1), {}),
    ("zrange", ("z", 0, -1), {"withscores": True, "desc": True}),
    ("zrange", ("z", 1, 2), {"byscore": True, "offset": 0, "num": 1}),
    ("zrevrange", ("z", 0, 0), {"withscores": True, "score_cast_func": int}),
    ("zrangebyscore", ("z", 1, 2), {"start": 0, "num": 5, "withscores": True}),
    ("zrevrangebyscore", ("z", 2, "-inf"), {}),
    ("zremrangebyrank", ("z", 0, 0), {}),
    ("zremrangebyscore", ("z", 1, 1), {}),
    ("zpopmin", ("z",), {}),
    ("zpopmax", ("z", 2), {}),
    ("zunionstore", ("d", {"z": 2}), {"aggregate": "MAX"}),
    ("zinterstore", ("d", ["z", "z"]), {}),
    ("zrandmember", ("one-member-zset",), {}),
    ("zscan", ("z",), {"match": "a"}),
    ("zlexcount", ("z", "-", "+"), {}),
    ("zrangebylex", ("z", "[a", "+"), {}),
    ("zrevrangebylex", ("z", "+", "[a"), {"start": 0, "num": 1}),
    ("zremrangebylex", ("z", "[a", "[a"), {}),
    ("zrangestore", ("d", "z", 0, 0), {}),
    ("zunion", (["z", "z"],), {"withscores": True}),
    ("zinter", (["z", "z"],), {"aggregate": "MIN"}),
    ("zdiff", (["z", "one-member-zset"],), {}),
    ("zintercard", (2, ["z", "z"]), {}),
    ("zdiffstore", ("d", ["z", "nil"]), {}),
    ("delete", ("s", "nil"), {}),
    ("unlink", ("s", "nil"), {}),
    ("exists", ("s", "s", "nil"), {}),
    ("touch", ("s", "nil"), {}),
    ("keys", ("o*d",), {}),
    ("scan", (), {"match": "h", "count": 10_000, "_type": "hash"}),
    ("randomkey", (), {}),
    ("dump", ("nil",), {}),
    ("sort", ("l",), {"alpha": True, "desc": True}),
    ("sort", ("l",), {"alpha": True, "start": 0, "num": 1, "get": ["#", "nil*"], "groups": True}),
    ("sort", ("l",), {"alpha": True, "store": "d"}),
    ("sort_ro", ("l",), {"by": "nil*"}),
    ("dbsize", (), {}),
    ("flushdb", (), {}),
    ("flushall", (True,), {}),
    ("rename", ("s", "t"), {}),
    ("renamenx", ("s", "n"), {}),
    ("copy", ("s", "n"), {"replace": True}),
    ("copy", ("s", "t"), {"destination_db": 0}),
    ("expire", ("s", 10), {"gt": True}),
    ("pexpire", ("s", timedelta(seconds=10)), {}),
    ("expireat", ("s", 99_999_999_999), {}),
    ("pexpireat", ("s", 99_999_999_999_999), {"nx": True}),
    ("persist", ("s",), {}),
    ("ttl", ("s",), {}),
    ("pttl", ("nil",), {}),
    ("expiretime", ("s",), {}),
    ("pexpiretime", ("nil",), {}),
    ("memory_usage", ("s",), {"samples": 0}),
    ("object", ("encoding", "s"), {}),
    ("object", ("refcount", "s"), {}),
    ("pfadd", ("visitors", "a"), {}),
    ("pfadd", ("visitors", "c", 1), {}),
    ("pfcount", ("visitors", "nil"), {}),
    ("pfmerge", ("new", "visitors"), {}),
]

OTHER_RESULTS = [
    # Name, arguments, result here, result in redis-py.
    ("set", ("s", "x", None, None, True), False, None),
    ("type", ("s",), "string", b"string"),
    ("type", ("nil",), "none", b"none"),
    ("bzmpop", (1, 1, ["z"], True), [b"z", [[b"a", 1.0]]], [b"z", [[b"a", b"1"]]]),
    ("zmpop", (1, ["z"], True), [b"z", [[b"a", 1.0]]], [b"z", [[b"a", b"1"]]]),
    ("zdiff", (["one-member-zset"], True), [(b"a", 1.0)], [b"a", b"1"]),
    ("zrandmember", ("one-member-zset", 1, True), [(b"a", 1.0)], [b"a", b"1"]),
]


async def fill(client):
    """Store a string, a number, hashes and sets."""
    await client.flushdb()
    await client.mset({"s": "hello", "n": 7})
    await client.hset("h", mapping={"a": "1", "b": "x"})
    await client.hset("one-field", "a", "1")
    await client.sadd("one", "a", "b")
    await client.sadd("two", "b", "c")
    await client.sadd("one-member", "a")
    await client.rpush("l", "a", "b", "c")
    await client.zadd("z", {"a": 1, "b": 2})
    await client.zadd("one-member-zset", {"a": 1})
    await client.pfadd("visitors", "a", "b")


async def results_of(cluster, decode_responses, calls):
    """The results of each call with this client and with redis-py."""
    here = AsyncClient(cluster.client, CallSettings(decode_responses=decode_responses))
    host, _, port = cluster.members[0].redis.rpartition(":")
    async with redis.asyncio.Redis(host=host, port=int(port), decode_responses=decode_responses) as there:
        for name, args, options in calls:
            results = []
            for client in here, there:
                await fill(client)

                results.append(await getattr(client, name)(*args, **options))
            yield name, args, results


@pytest.mark.ci
@pytest.mark.filterwarnings("ignore:Call to deprecated:DeprecationWarning")
@pytest.mark.filterwarnings("ignore:Call to .*experimental:UserWarning")
@pytest.mark.parametrize("decode_responses", [False, pytest.param(True, marks=pytest.mark.slow)])
async def test_results_equal_those_of_redis_py(decode_responses):
    async with MemoryCluster(1, redis_port=0) as cluster:
        async for name, args, (here, there) in results_of(cluster, decode_responses, CALLS):
            if name != "randomkey":
                assert here == there, (name, args)


async def test_results_that_differ_from_redis_py_stay_as_documented():
    async with MemoryCluster(1, redis_port=0) as cluster:
        calls = [(name, args, {}) for name, args, *_ in OTHER_RESULTS]
        found = [(name, args, *results) async for name, args, results in results_of(cluster, False, calls)]
        assert found == OTHER_RESULTS


def test_manual_lists_each_method_with_other_results():
    page = (ROOT / "docs/reference/client.md").read_text(encoding="utf-8")
    differences = page.partition("## Differences from redis-py")[2].partition("\n## ")[0]
    assert [name for name, *_ in OTHER_RESULTS if f"`{name}`" not in differences] == []


def test_each_method_is_compared_with_redis_py():
    assert {name for name, *_ in [*CALLS, *OTHER_RESULTS]} == {*METHODS} - {"bitfield", "restore"}


# --- Features with more than one command ---


async def use(client, transaction):
    """The results of typical code with either kind of client."""
    await client.flushdb()
    await client.mset({f"k{number}": number for number in range(25)})
    await client.hset("h", mapping={"a": 1, "b": 2})
    await client.sadd("s", *range(25))
    await client.zadd("z", {f"m{number}": number for number in range(200)})
    pipeline = client.pipeline(transaction=transaction)
    pipeline.set("x", 1)
    pipeline.incr("x")
    failing = client.pipeline(transaction=transaction)
    failing.get("x")
    failing.get("h")
    return [
        {key async for key in client.scan_iter("k*", count=5)} == {b"k%d" % number for number in range(25)},
        {field async for field in client.hscan_iter("h")},
        {member async for member in client.sscan_iter("s", "*4")},
        {pair async for pair in client.zscan_iter("z", "*4", count=50)},
        await client.ping(),
        await client.bitfield("b", "SAT").set("u8", 0, 255).incrby("u8", 0, 1).get("u4", "#1").execute(),
        await pipeline.execute(),
        await pipeline.execute(),
        [str(result) for result in await failing.execute(raise_on_error=False)],
        await client.execute_command("GET", "x"),
    ]


@pytest.mark.parametrize("transaction", [False, True])
async def test_iterators_bitfields_and_pipelines_behave_as_in_redis_py(transaction):
    async with MemoryCluster(1, redis_port=0) as cluster:
        host, _, port = cluster.members[0].redis.rpartition(":")
        async with redis.asyncio.Redis(host=host, port=int(port)) as there:
            expected = await use(there, transaction)
        assert await use(AsyncClient(cluster.client, CallSettings()), transaction) == expected
