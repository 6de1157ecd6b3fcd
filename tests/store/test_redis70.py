"""Commands behave as in Redis 7.0 up to cluster version 3, and as in Redis 7.4 from version 4 on."""

import pytest

from tfraft.store import Store, codec, replies
from tfraft.store.numbers import format_double

STREAM = "XADD x 1 a 1; XADD x 2 a 2; XADD x 3 a 3; XGROUP CREATE x g 0; "
TRIMMED = STREAM + "XREADGROUP GROUP g c COUNT 1 STREAMS x >; XADD x 4 a 4; XTRIM x MAXLEN 2; "
SMALLEST = -(1 << 63)

CHANGES = [
    ("ZINCRBY z 1.1 a", b",1.1000000000000001\r", b",1.1\r"),
    ("ZADD z 1e17 a; ZRANGE z 0 0 WITHSCORES", b",1e+17\r", b",100000000000000000\r"),
    ("ZADD z 0.1 a; ZPOPMIN z", b",0.10000000000000001\r", b",0.1\r"),
    ("ZADD z 0.1 a; ZSCAN z 0", b"\n0.10000000000000001\r", b"\n0.1\r"),
    ("ZADD z 0.1 a; TF.DIGEST z", b"+b07654932c32", b"+6605f56364a8"),
    ("EVAL redis.call('set','k',19.99) 0; GET k", b"\n19.989999999999998\r", b"\n19.99\r"),
    ("EVAL return(redis.call('blpop','l',0)) 0", b"not allowed from script", b"_\r\n"),
    ("EVAL return(redis.call('xread','block',0,'streams','x',0)) 0", b"not allowed with BLOCK", b"_\r\n"),
    ("EVAL return(redis.call('xread','streams','x',0)) 0", b"*0\r\n", b"_\r\n"),
    (STREAM + "EVAL return(redis.call('xpending','x','g')) 0", b"_\r\n*0\r\n", b"_\r\n_\r\n_\r\n"),
    (STREAM + "XREAD STREAMS x +", b"-ERR Invalid stream ID", b"x\r\n*1\r\n*2\r\n$3\r\n3-0\r"),
    ("XREAD STREAMS x +", b"-ERR Invalid stream ID", b"_\r\n"),
    (STREAM + "XREADGROUP GROUP g c STREAMS x +", b"-ERR Invalid stream ID", b"-ERR The + ID is meaningless"),
    ("XREAD STREAMS x y 0", b"Unbalanced XREAD list", b"Unbalanced 'xread' list"),
    (STREAM + "XDEL x 3; XSETID x 2", b"+OK", b"smaller than current max_deleted_entry_id"),
    ("XGROUP CREATE x g 0 MKSTREAM; XREADGROUP GROUP g c STREAMS x >; XINFO CONSUMERS x g", b"*0", b"inactive\r\n:-1"),
    (STREAM + "XCLAIM x g c 0 1; XINFO CONSUMERS x g", b"*0", b"inactive\r\n:-1"),
    (STREAM + "XAUTOCLAIM x g c 0 0; XINFO CONSUMERS x g", b"*0", b"inactive\r\n:-1"),
    (STREAM + "XREADGROUP GROUP g c STREAMS x >; XINFO CONSUMERS x g", b"%3", b"inactive\r\n:0"),
    (STREAM + "XGROUP CREATECONSUMER x g c; XINFO STREAM x FULL", b"seen-time\r\n:0\r\n$9", b"active-time\r\n:-1"),
    (TRIMMED + "XINFO GROUPS x", b"lag\r\n:3", b"lag\r\n:2"),
    (TRIMMED + "XREADGROUP GROUP g c STREAMS x >; XINFO GROUPS x", b"lag\r\n:1", b"lag\r\n:0"),
    ("XGROUP CREATE x g 0 MKSTREAM; XINFO GROUPS x", b"lag\r\n:0", b"lag\r\n:0"),
    ("XADD x * a 1; " * 300 + "XTRIM x MAXLEN 290; XTRIM x MAXLEN ~ 150", b":100", b":90"),
    ("XINFO HELP", b"Prints this help", b"Print this help"),
    ("BITCOUNT none x y", b":0", b"-ERR value is not an integer"),
    ("SET k v; BITCOUNT k -1 -2 x", b":0", b"-ERR syntax error"),
    ("BITPOS none 1 x", b":-1", b"-ERR value is not an integer"),
    ("BLPOP l 1e17", b"-ERR timeout is negative", b"-ERR timeout is out of range"),
    ("SCAN -1", b"*2", b"-ERR invalid cursor"),
    (f"LREM l {SMALLEST} a", b":0", b"-ERR value is out of range"),
    (f"RPUSH l a a; LPOS l a RANK {SMALLEST}", b":1", b"-ERR value is out of range"),
    ("HEXPIRE h 1 FIELDS 0 a", b"must be a positive integer", b"should be greater than 0"),
    ("RPUSH l a; OBJECT ENCODING l", b"quicklist", b"listpack"),
    ("SADD s a; OBJECT ENCODING s", b"hashtable", b"listpack"),
    (
        "TF.BLOCK BLPOP a b 0 ticket 1 >=1; EVAL redis.call('rpush','b',1)redis.call('rpush','a',2) 0; KEYS *",
        b"*1\r\n$1\r\na",
        b"*1\r\n$1\r\nb",
    ),
]


def last_reply(store, lines):
    return [store.apply(codec.encode(line.encode().split())) for line in lines.split("; ")][-1]


@pytest.mark.lua
@pytest.mark.parametrize(("lines", "old", "new"), CHANGES, ids=[lines.split("; ")[-1] for lines, _, _ in CHANGES])
@pytest.mark.parametrize("version", [3, 4])
def test_the_cluster_version_decides_which_redis_a_command_follows(store, version, lines, old, new):
    store.version = version
    assert (old if version == 3 else new) in last_reply(store, lines)


@pytest.mark.parametrize(
    ("wait", "write", "reply"),
    [
        ("BLMPOP 0 2 a b LEFT", "RPUSH b 1", [b"b", [b"1"]]),
        ("XREAD BLOCK 0 STREAMS a b 5 0", "XADD b 1 f v", [b"b", [[b"1-0", [b"f", b"v"]]]]),
        ("BLMOVE b c LEFT LEFT 0", "RPUSH b 1", b"1"),
    ],
)
def test_in_version_3_a_waiter_does_not_look_at_its_other_keys_again(store, wait, write, reply):
    store.version = 3
    last_reply(store, f"TF.BLOCK {wait} ticket 1 >=1; SET a text; {write}")
    assert replies.parse(store.reply_for(b"ticket", b"1")) == reply


def test_a_consumer_that_finds_nothing_is_not_idle_but_inactive_also_after_a_snapshot(store):
    last_reply(store, STREAM + "XREADGROUP GROUP g c STREAMS x >")
    store.advance(500)
    last_reply(store, "XREADGROUP GROUP g c STREAMS x >")
    restored = Store()
    restored.restore(list(store.snapshot()))
    assert last_reply(restored, "XINFO CONSUMERS x g").endswith(b"idle\r\n:0\r\n$8\r\ninactive\r\n:500\r\n")


DOUBLES = """0 -0 3 0.1 -19.99 inf -inf 0.00012 1e-7 1.5e-10 1700000000.123456 1.2345671234567e+6 4611686018427387904
    1e+19 12345678901234567000 1.7976931348623157e+308 5e-324"""


@pytest.mark.parametrize("text", DOUBLES.split())
def test_a_double_has_the_text_of_redis(text):
    assert format_double(float(text)) == text.encode()
