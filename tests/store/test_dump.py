"""DUMP and RESTORE. `tests/whole/differential/test_dump.py` copies values from and to a Redis."""

from random import Random
from struct import pack

import pytest

from tests.support.systems import takes_long
from tfraft.store import MAX_VALUE_BYTES, check_limits, codec, replies
from tfraft.store.rdb.blocks import listpack as packed
from tfraft.store.rdb.checksum import checksum
from tfraft.store.store import Store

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
    return block(pack("<IH", 7 + sum(map(len, items)), len(items)) + b"".join(items) + b"\xff")


def ziplist(*items):
    """A ziplist of encoded items, each preceded by the size of the one before."""
    content = b"".join(b"\0" + item for item in items)
    return block(pack("<IIH", 11 + len(content), 0, len(items)) + content + b"\xff")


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
        (b"\x00\xc3\x06\x06\x02abc\x20\x02", [b"GET"], b"abcabc"),
        (b"\x00\xc3\x05\x0f\x00a\xe0\x05\x00", [b"GET"], b"a" * 15),
        (b"\x00\x81" + pack(">Q", 2) + b"ab", [b"GET"], b"ab"),
        (b"\x12\x02\x02" + listpack(*LISTPACK_ITEMS) + b"\x01\x05plain", ALL, [*IN_LISTPACK, b"plain"]),
        (b"\x0a" + ziplist(*ZIPLIST_ITEMS), ALL, IN_ZIPLIST),
        (b"\x0a" + block(pack("<IIH", 18, 10, 1) + b"\xfe\0\0\0\0\x01a\xff"), ALL, [b"a"]),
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
        b"\x00\xc3\x03\x05\x00a\xe0",
        b"\x00\xc3\x02\x80\x00\x80\x00\x01\x00a",
        b"\x14" + block(pack("<IH", 9, 1) + b"\x85ab"),
        b"\x18" + pack("<q", 1 << 60) + b"\x01\x01\x01f\x01v",
        b"\x18" + pack("<q", 5000) + b"\x02" + b"\x01\x01f\x01v" * 2,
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


@pytest.mark.parametrize(("size", "reply"), [(MAX_VALUE_BYTES, OK), (MAX_VALUE_BYTES + 1, BAD_FORMAT)])
def test_the_limit_for_values_applies_to_a_restored_string_and_not_to_its_payload(apply, size, reply):
    words = [b"RESTORE", b"k", b"0", payload(b"\0" + block(bytes(size)))]
    check_limits(words)
    assert apply(*words) == reply


def test_a_missing_key_has_no_dump(apply):
    assert apply(b"DUMP", b"nothing") == replies.NIL


@takes_long
@pytest.mark.parametrize("size", [0, 8192, 8193, 8256, 70_001, 600_000])
def test_the_checksum_of_long_data_is_that_of_the_simple_algorithm(size):
    data, number = Random(size).randbytes(size), 0
    table = [checksum(bytes([byte])) for byte in range(256)]
    for byte in data:
        number = table[(number ^ byte) & 255] ^ number >> 8
    assert checksum(data) == number


A, B = b"\x81a\x02", b"\x81b\x02"
LONG = b"x" * 16_378


@pytest.mark.parametrize("size", [b"\x00\xff\xff", b"\x7f\xff"])
def test_an_item_of_16383_bytes_may_have_its_size_in_two_or_three_bytes(restored, size):
    content = b"\x12\x01\x02" + listpack(b"\xf0" + pack("<I", len(LONG)) + LONG + size, A, B)
    assert restored(content, *ALL) == [LONG, b"a", b"b"]


ACCEPTED_BEFORE_VERSION_4 = {
    "count of a listpack": b"\x14" + block(pack("<IH", 10, 2) + A + b"\xff"),
    "size of a listpack": b"\x14" + block(pack("<IH", 11, 1) + A + b"\xff"),
    "after a listpack": b"\x14" + block(pack("<IH", 13, 1) + A + b"\xff" + B),
    "size of an item": b"\x14" + listpack(b"\x81a\x03"),
    "count of a ziplist": b"\x0a" + block(pack("<IIH", 14, 10, 2) + b"\0\x01a\xff"),
    "size of a ziplist": b"\x0a" + block(pack("<IIH", 15, 10, 1) + b"\0\x01a\xff"),
    "kind of node": b"\x12\x01\x03" + listpack(A),
    "member twice": b"\x02\x02\x01a\x01a",
    "field twice": b"\x10" + listpack(A, A, A, B),
    "score twice": b"\x11" + listpack(A, b"\x01\x01", A, b"\x02\x01"),
}


@pytest.mark.parametrize("name", ACCEPTED_BEFORE_VERSION_4)
@pytest.mark.parametrize(("version", "reply"), [(3, OK), (4, BAD_FORMAT)])
def test_counts_and_sizes_are_checked_from_version_4_on(store, apply, name, version, reply):
    store.version = version
    assert apply(b"RESTORE", b"k", b"0", payload(ACCEPTED_BEFORE_VERSION_4[name])) == reply


def test_old_entries_still_lose_the_items_after_one_of_16383_bytes(store, restored):
    store.version = 3
    content = b"\x12\x01\x02" + listpack(b"\xf0" + pack("<I", len(LONG)) + LONG + b"\0\xff\xff", A, B)
    assert restored(content, *ALL) == [LONG]


# --- Fields that expire ---

FIELD_DEADLINES = [b"HPEXPIRETIME", b"FIELDS", b"3", b"a", b"b", b"c"]
EXPIRING_HASHES = [
    b"\x18" + pack("<q", 5000) + b"\x03" + b"\x01\x01a\x01v" + b"\x00\x01b\x01v" + b"\x0b\x01c\x01v",
    b"\x19" + pack("<q", 5000) + packed([b"a", b"v", 5000, b"b", b"v", 0, b"c", b"v", 5010]),
    b"\x16\x03"
    + b"".join(b"\x01%b\x01v%b" % (name, pack("<q", ms)) for name, ms in ((b"a", 5000), (b"b", -1), (b"c", 5010))),
]


@pytest.mark.parametrize("content", EXPIRING_HASHES)
def test_restored_fields_expire(store, apply, restored, content):
    assert restored(content, *FIELD_DEADLINES) == [5000, -1, 5010]
    store.advance(5000)
    assert replies.parse(apply(b"HKEYS", b"k")) == [b"b", b"c"]


def test_dump_keeps_the_deadlines_of_fields(apply):
    apply(b"RESTORE", b"k", b"0", payload(EXPIRING_HASHES[1]))
    assert replies.parse(apply(b"DUMP", b"k"))[:-8] == EXPIRING_HASHES[0] + b"\x0c\0"


def test_fields_that_have_expired_are_not_restored(store, restored):
    store.advance(5000)
    assert restored(EXPIRING_HASHES[0], b"HKEYS") == [b"b", b"c"]


def test_a_hash_whose_fields_have_all_expired_replaces_a_key_with_nothing(store, apply):
    store.advance(5000)
    apply(b"SET", b"k", b"v")
    assert apply(b"RESTORE", b"k", b"0", payload(b"\x19" + bytes(8) + packed([b"a", b"v", 5000])), b"REPLACE") == OK
    assert apply(b"EXISTS", b"k") == replies.integer(0)


def test_restored_deadlines_of_fields_survive_a_snapshot(store, apply):
    apply(b"RESTORE", b"k", b"0", payload(EXPIRING_HASHES[0]))
    other = Store()
    other.restore(store.snapshot())
    assert other.digest() == store.digest()


# --- Streams ---

HIGHEST = b"%d" % ((1 << 64) - 1)
STREAMS = {
    "empty": [b"XADD k MAXLEN 0 5-5 f v"],
    "several nodes": [b"XADD k %d-%d f v g %d" % (n // 3 + 1, 40_000 * (n % 3), n) for n in range(250)],
    "different fields": [
        b"XADD k 1-9 f v",
        b"XADD k 2-0 g " + b"w" * 100 + b" g " + LONG,
        b"XADD k 3-0 f " + b"x" * 5000,
    ],
    "extreme IDs": [b"XADD k 0-1 f v", b"XADD k 1-%b f v" % HIGHEST, b"XADD k %b-%b f v" % (HIGHEST, HIGHEST)],
    "deleted pending entries": [
        *(b"XADD k %d-0 f v" % n for n in range(1, 6)),
        b"XGROUP CREATE k workers 0",
        b"XGROUP CREATE k late 3",
        b"XREADGROUP GROUP workers ada COUNT 3 STREAMS k >",
        b"XCLAIM k workers bob 0 2-0 RETRYCOUNT 5000000000 TIME 77",
        b"XDEL k 1-0 4-0",
    ],
    "inactive consumer": [b"XGROUP CREATE k workers $ MKSTREAM", b"XGROUP CREATECONSUMER k workers ada"],
}


@pytest.mark.parametrize("name", STREAMS)
def test_a_restored_stream_is_equal_to_the_dumped_one(store, apply, name):
    store.advance(1000)
    for line in STREAMS[name]:
        assert not apply(*line.split()).startswith(b"-")
    assert apply(b"RESTORE", b"copy", b"0", replies.parse(apply(b"DUMP", b"k"))) == OK
    assert apply(b"XINFO", b"STREAM", b"copy", b"FULL", b"COUNT", b"0") == apply(
        b"XINFO", b"STREAM", b"k", b"FULL", b"COUNT", b"0"
    )


ID = pack(">QQ", 1, 0)
NODE = [1, 1, 1, b"f", 0, 2, 0, 0, b"v", 4, 3, 0, 1, b"deleted", 4]
COUNTERS = b"\x01\x00" + b"\x01\x01" + b"\x02"
PENDING = b"\x01" + ID + pack("<q", 7) + b"\x01"
ADA = b"\x03ada" + pack("<q", 7)
GROUP = b"\x01g\x01\x00\x01" + PENDING + b"\x01" + ADA + b"\x01" + ID
NEWER_GROUP = GROUP.replace(ADA, ADA + pack("<q", 7))


def stream(kind=19, node=NODE, size=b"\x01\x01\x01", counters=COUNTERS, groups=(GROUP,), end=b""):
    """A stream with one entry, one deleted entry, and one group."""
    return b"%c\x01\x10" % kind + ID + packed(node) + size + counters + b"%c" % len(groups) + b"".join(groups) + end


@pytest.mark.parametrize(
    "content",
    [
        stream(15, counters=b"", groups=[GROUP.replace(b"\x01\x00\x01", b"\x01\x00", 1)]),
        stream(19),
        stream(21, groups=[NEWER_GROUP]),
        stream(26, groups=[NEWER_GROUP], end=b"\x05\x05\0\0\0"),
        stream(27, groups=[NEWER_GROUP + b"\0"], end=b"\x05\x05\0\0\0"),
    ],
)
def test_streams_of_all_versions_of_redis_are_read(apply, restored, content):
    assert restored(content, b"XRANGE", b"-", b"+") == [[b"1-0", [b"f", b"v"]]]
    assert replies.parse(apply(b"XPENDING", b"k", b"g")) == [1, b"1-0", b"1-0", [[b"ada", b"1"]]]


@pytest.mark.parametrize(
    "content",
    [
        stream(node=NODE[:-1]),
        stream(node=[*NODE, 0]),
        stream(node=[2, 0, *NODE[2:]]),
        stream(node=[*NODE[:-1], 5]),
        stream(node=[2, 0, *NODE[2:10], *NODE[5:10]], size=b"\x02\x01\x01"),
        stream(node=[70, 0, 1, b"f" * 1_000_000, 0, *(item for n in range(70) for item in (3, 0, n, b"", 4))]),
        stream(size=b"\x02\x01\x01"),
        stream(size=b"\x01\x00\x01"),
        stream(counters=COUNTERS[:-1] + b"\0"),
        stream(groups=[GROUP, GROUP]),
        stream(groups=[GROUP.replace(PENDING, b"\0")]),
        stream(groups=[GROUP.removesuffix(b"\x01" + ID) + b"\0"]),
        stream(26, groups=[NEWER_GROUP], end=b"\x05\x05\x01\0\0"),
        stream(27, groups=[NEWER_GROUP + b"\x01"], end=b"\x05\x05\0\0\0"),
    ],
    ids=lambda content: len(content),
)
def test_damaged_streams_and_features_of_redis_8_are_refused(apply, content):
    assert apply(b"RESTORE", b"k", b"0", payload(content)) == BAD_FORMAT


def test_version_3_has_neither_streams_nor_deadlines_of_fields(store, apply):
    apply(b"RESTORE", b"events", b"0", payload(stream()))
    apply(b"RESTORE", b"fields", b"0", payload(EXPIRING_HASHES[0]))
    store.version = 3
    assert apply(b"DUMP", b"events") == b"-ERR DUMP does not support streams\r\n"
    assert replies.parse(apply(b"DUMP", b"fields"))[:2] == b"\x04\x03"
    assert [apply(b"RESTORE", b"k", b"0", payload(each)) for each in (stream(), *EXPIRING_HASHES)] == [BAD_FORMAT] * 4
