"""DUMP and RESTORE. `tests/differential/test_dump.py` copies values from and to a Redis."""

from struct import pack

import pytest

from tfraft.store import codec, replies
from tfraft.store.dump_format import checksum

OK = replies.OK
BAD_FORMAT = b"-ERR Bad data format\r\n"
OF_REDIS = b"\x00\xc0\x0a\x0a\x00\x6e\x9f\x57\x45\x0e\xae\x63\xbb"
"""What Redis 7.0.15 returns for DUMP of the string 10."""


def payload(content):
    """A payload with this type and content."""
    content += b"\x0a\0"
    return content + pack("<Q", checksum(content))


def block(content):
    """A string with its length."""
    return b"\x80" + pack(">I", len(content)) + content


def listpack(*items):
    """A listpack of encoded items, each followed by a byte or more for its size."""
    return block(bytes(6) + b"".join(items) + b"\xff")


def ziplist(*items):
    """A ziplist of encoded items, each preceded by the size of the one before."""
    return block(bytes(10) + b"".join(b"\0" + item for item in items) + b"\xff")


@pytest.fixture
def apply(store):
    """Apply a command, given as its words."""
    return lambda *words: store.apply(codec.encode(list(words)))


@pytest.fixture
def restored(apply):
    """Restore a payload, and return the value as text."""

    def shown(reply):
        return [shown(each) for each in reply] if isinstance(reply, list) else reply

    def restore(content, *read):
        assert apply(b"RESTORE", b"k", b"0", payload(content)) == OK
        return shown(replies.parse(apply(read[0], b"k", *read[1:])))

    return restore


@pytest.mark.parametrize(
    ("writing", "reading"),
    [
        ([b"SET", b"k", b"x" * 100], [b"GET"]),
        ([b"RPUSH", b"k", b"a", b"b" * 20_000, b"a"], [b"LRANGE", b"0", b"-1"]),
        ([b"SADD", b"k", b"b", b"a"], [b"SMEMBERS"]),
        ([b"HSET", b"k", b"f", b"v", b"g", b""], [b"HGETALL"]),
        ([b"ZADD", b"k", b"-inf", b"b", b"0.1", b"a"], [b"ZRANGE", b"0", b"-1", b"WITHSCORES"]),
    ],
)
def test_a_restored_value_is_equal_to_the_dumped_one(apply, writing, reading):
    apply(*writing)
    dumped = replies.parse(apply(b"DUMP", b"k"))
    assert apply(b"RESTORE", b"copy", b"0", dumped) == OK
    assert apply(reading[0], b"copy", *reading[1:]) == apply(reading[0], b"k", *reading[1:])


def test_the_checksum_is_that_of_redis(apply):
    assert apply(b"RESTORE", b"k", b"0", OF_REDIS) == OK
    assert apply(b"GET", b"k") == replies.bulk(b"10")


LISTPACK_ITEMS = [
    b"\x05\x01",
    b"\x83abc\x04",
    b"\xc1\x00\x02",
    b"\xdf\xff\x02",
    b"\xe0\x01x\x03",
    b"\xf0" + pack("<I", 200) + b"y" * 200 + b"\x01\xcd",
    b"\xf1\xff\x7f\x03",
    b"\xf2\xff\xff\xff\x04",
    b"\xf3\x00\x00\x00\x80\x05",
    b"\xf4" + b"\xff" * 8 + b"\x09",
]
IN_LISTPACK = [b"5", b"abc", b"256", b"-1", b"x", b"y" * 200, b"32767", b"-1", b"-2147483648", b"-1"]
ZIPLIST_ITEMS = [
    b"\x02ab",
    b"\x40\x01c",
    b"\x80" + pack(">I", 1) + b"d",
    b"\xc0\xff\x7f",
    b"\xd0\xff\xff\xff\xff",
    b"\xe0" + b"\xff" * 8,
    b"\xf0\x00\x00\x80",
    b"\xfe\x80",
    b"\xf1",
    b"\xfd",
]
IN_ZIPLIST = [b"ab", b"c", b"d", b"32767", b"-1", b"-1", b"-8388608", b"-128", b"0", b"12"]
ALL = [b"LRANGE", b"0", b"-1"]
SCORES = [b"ZRANGE", b"0", b"-1", b"WITHSCORES"]


@pytest.mark.parametrize(
    ("content", "reading", "value"),
    [
        (b"\x00\xc1\xff\xff", [b"GET"], b"-1"),
        (b"\x00\xc2\x00\x00\x00\x80", [b"GET"], b"-2147483648"),
        (b"\x00\xc3\x05\x09\x01ab\xa0\x01", [b"GET"], b"ababababa"),
        (b"\x00\xc3\x05\x0f\x00a\xe0\x05\x00", [b"GET"], b"a" * 15),
        (b"\x00\x81" + pack(">Q", 2) + b"ab", [b"GET"], b"ab"),
        (b"\x12\x02\x02" + listpack(*LISTPACK_ITEMS) + b"\x01\x05plain", ALL, [*IN_LISTPACK, b"plain"]),
        (b"\x0a" + ziplist(*ZIPLIST_ITEMS), ALL, IN_ZIPLIST),
        (b"\x0a" + block(bytes(10) + b"\xfe\0\0\0\0\x01a\xff"), ALL, [b"a"]),
        (b"\x0e\x02" + ziplist(b"\x01a") + ziplist(b"\x01b"), ALL, [b"a", b"b"]),
        (b"\x0b" + block(pack("<IIhh", 2, 2, -5, 7)), [b"SMEMBERS"], [b"-5", b"7"]),
        (b"\x0c" + ziplist(b"\x01a", b"\x031.5"), SCORES, [[b"a", 1.5]]),
        (b"\x0d" + ziplist(b"\x01f", b"\x01v"), [b"HGETALL"], [b"f", b"v"]),
        (b"\x10" + listpack(b"\x81f\x02", b"\x81v\x02"), [b"HGETALL"], [b"f", b"v"]),
        (b"\x11" + listpack(b"\x81a\x02", b"\x02\x01"), SCORES, [[b"a", 2.0]]),
        (b"\x14" + listpack(b"\x81a\x02", b"\x02\x01"), [b"SMEMBERS"], [b"a", b"2"]),
    ],
)
def test_compact_formats_are_read(restored, content, reading, value):
    assert restored(content, *reading) == value


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"\x63",
        b"\x00\x05ab",
        b"\x00\x01ab",
        b"\x00\xc4",
        b"\x01\x00",
        b"\x01\xff",
        b"\x02\x81" + b"\xff" * 8,
        b"\x00\xc3\x03\x05\x20\x00a",
        b"\x00\xc3\x02\x05\x00a",
        b"\x00\xc3\x02\x80\xff\xff\xff\xff\x00a",
        b"\x05\x01\x01a" + pack("<d", float("nan")),
        b"\x0a" + ziplist(b"\xff"),
        b"\x0b" + block(b"short"),
        b"\x0b" + block(pack("<II", 3, 0)),
        b"\x0d" + ziplist(b"\x01f"),
        b"\x10" + listpack(b"\xf5\x01"),
        b"\x11" + listpack(b"\x81a\x02", b"\x81x\x02"),
    ],
)
def test_damaged_values_are_refused(apply, content):
    assert apply(b"RESTORE", b"k", b"0", payload(content)) == BAD_FORMAT


@pytest.mark.parametrize(
    ("words", "reply"),
    [
        ([b"0", OF_REDIS], b"-BUSYKEY Target key name already exists.\r\n"),
        ([b"0", OF_REDIS, b"REPLACE", b"IDLETIME", b"1"], OK),
        ([b"0", OF_REDIS, b"x"], replies.SYNTAX_ERROR),
        ([b"0", OF_REDIS, b"FREQ", b"1", b"IDLETIME", b"1"], replies.SYNTAX_ERROR),
        ([b"0", OF_REDIS, b"FREQ", b"x"], b"-ERR value is not an integer or out of range\r\n"),
        ([b"0", OF_REDIS, b"FREQ", b"256"], b"-ERR Invalid FREQ value, must be >= 0 and <= 255\r\n"),
        ([b"0", OF_REDIS, b"IDLETIME", b"-1"], b"-ERR Invalid IDLETIME value, must be >= 0\r\n"),
        ([b"x", OF_REDIS, b"REPLACE"], b"-ERR value is not an integer or out of range\r\n"),
        ([b"-1", OF_REDIS, b"REPLACE"], b"-ERR Invalid TTL value, must be >= 0\r\n"),
        ([b"0", b"x", b"REPLACE"], b"-ERR DUMP payload version or checksum are wrong\r\n"),
        ([b"0", b"x" * 20, b"REPLACE"], b"-ERR DUMP payload version or checksum are wrong\r\n"),
    ],
)
def test_restore_has_the_options_and_errors_of_redis(apply, words, reply):
    apply(b"SET", b"k", b"v")
    assert apply(b"RESTORE", b"k", *words) == reply


@pytest.mark.parametrize("content", [b"\x00\x01a", b"\x01\x01\x01a"])
@pytest.mark.parametrize(
    ("words", "left_ms"), [([b"0"], -1), ([b"500"], 500), ([b"1500", b"ABSTTL"], 500), ([b"900", b"ABSTTL"], -2)]
)
def test_a_restored_key_expires_after_the_given_time(store, apply, content, words, left_ms):
    store.advance(1000)
    time, *options = words
    assert apply(b"RESTORE", b"k", time, payload(content), *options) == OK
    assert apply(b"PTTL", b"k") == replies.integer(left_ms)


def test_streams_and_missing_keys_have_no_dump(apply):
    apply(b"XADD", b"events", b"*", b"f", b"v")
    assert apply(b"DUMP", b"events") == b"-ERR DUMP does not support streams\r\n"
    assert apply(b"DUMP", b"nothing") == replies.NIL
