"""Values can be copied with DUMP and RESTORE from and to a real Redis."""

import pytest

from tests.whole.differential.pair import Pair

INTEGERS = [0, 1, 127, 128, 4095, -4096, -1, 32767, -32768, 8388607, -8388608, 1 << 31, -(1 << 31), 1 << 63, -(1 << 63)]
WORDS = [b"", b"a", b"x" * 63, b"y" * 64, b"z" * 5000, b"\xff\0\r\n", *(b"%d" % number for number in INTEGERS)]
MANY = [b"member %d" % number for number in range(1000)]
SMALL = [b"%d" % number for number in range(50)]

VALUES = {
    **{f"string {place}": [b"SET", b"k", word] for place, word in enumerate(WORDS)},
    "compressed string": [b"SET", b"k", b"abc" * 1000 + bytes(range(256)) + b"abc" * 1000],
    "list": [b"RPUSH", b"k", *WORDS],
    "long list": [b"RPUSH", b"k", *MANY],
    "list with a large item": [b"RPUSH", b"k", b"a", b"x" * 100_000, b"b"],
    "set": [b"SADD", b"k", *WORDS],
    "set of integers": [b"SADD", b"k", *SMALL, b"100000", b"-9999999999"],
    "set of small integers": [b"SADD", b"k", *SMALL],
    "hash": [b"HSET", b"k", *SMALL],
    "large hash": [b"HSET", b"k", *MANY * 2],
    "sorted set": [b"ZADD", b"k", b"1", b"a", b"-0.1", b"b", b"inf", b"c", b"1e300", b"d"],
    "large sorted set": [b"ZADD", b"k", *(word for member in MANY for word in (b"%d.5" % len(member), member))],
}


@pytest.fixture
def pair(redis):
    return Pair(redis)


@pytest.mark.parametrize("name", VALUES)
def test_our_store_restores_a_value_dumped_by_redis(pair, name):
    pair.run(VALUES[name])
    payload = pair.redis.call([b"DUMP", b"k"]).text
    pair.run([b"RESTORE", b"copy", b"0", payload])
    pair.compare_states()


@pytest.mark.parametrize("name", VALUES)
def test_redis_restores_a_value_dumped_by_our_store(pair, name):
    pair.run(VALUES[name])
    payload = pair.ours.run([b"DUMP", b"k"]).text
    pair.run([b"RESTORE", b"copy", b"0", payload])
    pair.compare_states()


FAR = b"4102444800000"
GROUPS = [
    b"XGROUP CREATE k workers 0",
    b"XGROUP CREATE k late $",
    b"XGROUP CREATECONSUMER k late idle",
    b"XREADGROUP GROUP workers ada COUNT 150 STREAMS k >",
    b"XCLAIM k workers bob 0 7-1 RETRYCOUNT 9",
    b"XDEL k 3-1 200-1",
    b"XTRIM k MINID 2",
]
STEPS = {
    **{
        f"item of {size}": [b"RPUSH k a b c", b"LSET k 0 " + b"x" * size] for size in (125, 126, *range(16_376, 16_381))
    },
    "item of 2 MiB": [b"RPUSH k a b c", b"LSET k 0 " + b"x" * (2**21 - 6)],
    "hash with deadlines": [b"HSET k a 1 b 2 c 3", b"HPEXPIREAT k %b FIELDS 2 a c" % FAR],
    "large hash with deadlines": [b"HSET k a 1 c 3 b " + b"x" * 100, b"HPEXPIREAT k %b FIELDS 2 a c" % FAR],
    "empty stream": [b"XADD k MAXLEN 0 5-5 f v"],
    "stream": [b"XADD k 1-9 f v", b"XADD k 2-0 g 1 g " + b"x" * 16_378, b"XADD k 18446744073709551615-7 f -5"],
    "stream with groups": [*(b"XADD k %d-1 f%d %d" % (n, n % 7 == 0, n) for n in range(1, 300)), *GROUPS],
}


def contents(call, key):
    """All that DUMP should carry."""
    match call([b"TYPE", key]).text:
        case b"list":
            return call([b"LRANGE", key, b"0", b"-1"])
        case b"hash":
            return call([b"HMGET", key, b"a", b"b", b"c"]), call([b"HPEXPIRETIME", key, *b"FIELDS 3 a b c".split()])
        case _:
            return call([b"XINFO", b"STREAM", key, b"FULL", b"COUNT", b"0"]).members[6:]  # Not the radix tree.


@pytest.mark.parametrize("name", STEPS)
def test_a_value_of_redis_is_the_same_after_a_way_through_our_store(pair, name):
    pair.redis.call_all(line.split() for line in STEPS[name])
    assert pair.ours.run([b"RESTORE", b"k", b"0", pair.redis.call([b"DUMP", b"k"]).text]).text == b"OK"
    pair.redis.call([b"CONFIG", b"SET", b"sanitize-dump-payload", b"yes"])
    assert pair.redis.call([b"RESTORE", b"copy", b"0", pair.ours.run([b"DUMP", b"k"]).text]).text == b"OK"
    assert contents(pair.redis.call, b"copy") == contents(pair.redis.call, b"k")


OPTIONS = [
    "0",
    "-1",
    "x",
    "1000000000",
    "0 REPLACE",
    "4102444800000 ABSTTL REPLACE",
    "1 ABSTTL REPLACE",
    "0 x",
    "0 IDLETIME 5 replace",
    "0 IDLETIME -1",
    "0 IDLETIME x",
    "0 IDLETIME",
    "0 FREQ 256",
    "0 FREQ 1 IDLETIME 1",
    "0 FREQ 1 FREQ 2 REPLACE",
]


@pytest.mark.parametrize("options", OPTIONS)
@pytest.mark.parametrize("key", [b"k", b"new"])
def test_restore_has_the_options_and_errors_of_redis(pair, options, key):
    pair.run([b"SET", b"k", b"v"])
    payload = pair.redis.call([b"DUMP", b"k"]).text
    time, *words = options.encode().split()
    for each in (payload, payload[:-1] + b"x", b"", b"too short"):
        pair.run([b"RESTORE", key, time, each, *words])
        pair.run([b"EXISTS", key])


def test_a_missing_key_has_no_value(pair):
    pair.run([b"DUMP", b"nothing"])
