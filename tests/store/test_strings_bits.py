"""SETBIT, GETBIT, BITCOUNT, BITPOS and BITOP: the bits of a string, from the highest of its first byte on."""

import tracemalloc
from collections.abc import Callable

import pytest

from tfraft.store import Store, codec

Run = Callable[[str], bytes]

NOT_AN_INTEGER = b"-ERR value is not an integer or out of range\r\n"
SYNTAX_ERROR = b"-ERR syntax error\r\n"
WRONGTYPE = b"-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"


def test_setbit_sets_a_bit_and_extends_the_string_if_necessary(store: Store, run: Run) -> None:
    assert [run(line) for line in ("SETBIT k 1 1", "SETBIT k 15 0", "SETBIT k 1 0", "SETBIT k 1 1")] == [
        b":0\r\n",
        b":0\r\n",
        b":1\r\n",
        b":0\r\n",
    ]
    assert run("GET k") == b"$2\r\n@\x00\r\n"
    assert run("GETBIT k 1") == b":1\r\n"
    assert run("GETBIT k 99") == run("GETBIT none 0") == b":0\r\n"
    versions = codec.encode([b"TF.VERSIONS", b"k"])
    before = store.query(versions)
    run("SETBIT k 1 1")
    assert store.query(versions) == before, "the version does not change without a change of the value"


@pytest.mark.parametrize(
    ("words", "reply"),
    [
        ("BITCOUNT text", b":26\r\n"),
        ("BITCOUNT text 0 0", b":4\r\n"),
        ("BITCOUNT text 1 1 BYTE", b":6\r\n"),
        ("BITCOUNT text 5 30 BIT", b":17\r\n"),
        ("BITCOUNT text -1 -2", b":0\r\n"),
        ("BITCOUNT none", b":0\r\n"),
        ("BITCOUNT text 0", SYNTAX_ERROR),
        ("BITCOUNT text x 0", NOT_AN_INTEGER),
        ("BITCOUNT text 0 0 x", SYNTAX_ERROR),
        ("BITCOUNT user", WRONGTYPE),
        ("BITPOS text 1", b":1\r\n"),
        ("BITPOS text 0 1", b":8\r\n"),
        ("BITPOS text 1 3 3 BIT", b":-1\r\n"),
        ("BITPOS text 1 9", b":-1\r\n"),
        ("BITPOS none 0", b":0\r\n"),
        ("BITPOS none 1", b":-1\r\n"),
        ("BITPOS ones 0", b":8\r\n"),
        ("BITPOS ones 0 0 -1", b":-1\r\n"),
        ("BITPOS text x", NOT_AN_INTEGER),
        ("BITPOS text 2", b"-ERR The bit argument must be 1 or 0.\r\n"),
        ("BITPOS text 1 x", NOT_AN_INTEGER),
        ("BITPOS text 1 0 x", NOT_AN_INTEGER),
        ("BITPOS text 1 0 0 x", SYNTAX_ERROR),
        ("BITPOS text 1 0 0 BIT x", SYNTAX_ERROR),
        ("BITPOS user 1", WRONGTYPE),
        ("SETBIT text -1 1", b"-ERR bit offset is not an integer or out of range\r\n"),
        ("SETBIT text 67108864 1", b"-ERR bit offset is not an integer or out of range\r\n"),
        ("SETBIT text 0 2", b"-ERR bit is not an integer or out of range\r\n"),
        ("SETBIT user 0 1", WRONGTYPE),
        ("GETBIT text x", b"-ERR bit offset is not an integer or out of range\r\n"),
        ("GETBIT user 0", WRONGTYPE),
        ("BITOP NOPE to text", SYNTAX_ERROR),
        ("BITOP NOT to text ones", b"-ERR BITOP NOT must be called with a single source key.\r\n"),
        ("BITOP AND to text user", WRONGTYPE),
        ("BITOP DIFF to text", b"-ERR BITOP DIFF must be called with at least two source keys.\r\n"),
    ],
)
def test_bit_commands_reply_as_in_redis(run: Run, words: str, reply: bytes) -> None:
    run("SET text foobar")
    run("SETBIT zeros 7 0")
    run("BITOP NOT ones zeros")
    run("HSET user name Ada")
    assert run(words) == reply


@pytest.mark.parametrize(
    ("operation", "result"),
    [
        ("AND", b"` \x00"),
        ("or", b"gsc"),
        ("XOR", b"\x07Sc"),
        ("NOT", b"\x9e\x9d\x9c"),
        ("DIFF", b"\x01Bc"),
        ("DIFF1", b"\x06\x11\x00"),
        ("ANDOR", b"` \x00"),
        ("one", b"\x07Sc"),
    ],
)
def test_bitop_combines_strings_and_pads_the_shorter_with_zeros(run: Run, operation: str, result: bytes) -> None:
    run("SET a abc")
    run("SET b f1")
    assert run(f"BITOP {operation} to a {'' if operation == 'NOT' else 'b'}") == b":3\r\n"
    assert run("GET to") == b"$3\r\n%b\r\n" % result
    assert run("BITOP AND to none nobody") == b":0\r\n"
    assert run("EXISTS to") == b":0\r\n"


@pytest.mark.parametrize(("operation", "bits"), [("DIFF", "1"), ("DIFF1", "234"), ("ANDOR", "056"), ("ONE", "124")])
def test_bitop_combines_three_strings(run, operation, bits):
    for key, places in (("a", "0156"), ("b", "0235"), ("c", "3460")):
        for place in places:
            run(f"SETBIT {key} {place} 1")
    run(f"BITOP {operation} to a b c")
    assert "".join(str(place) for place in range(8) if run(f"GETBIT to {place}") == b":1\r\n") == bits


def test_bitcount_counts_a_negative_start_from_the_end(run: Run) -> None:
    run("SET k abc")
    assert run("BITCOUNT k -1 2") == b":4\r\n"
    assert run("BITCOUNT k -9 0") == b":3\r\n"


@pytest.mark.parametrize("position", [3, 32_767, 32_768, 32_770, 32_771, 99_999])
def test_bitpos_finds_a_bit_in_any_part_of_a_long_string(run, position):
    run("SETBIT b 100000 0")
    run(f"SETBIT b {position} 1")
    run("BITOP NOT inverse b")
    assert run("BITPOS b 1") == run("BITPOS inverse 0 3 -1 BIT") == b":%d\r\n" % position


def test_bitpos_reads_no_further_than_to_the_part_with_the_bit(run):
    run("SETBIT b 31999999 0")
    run("SETBIT b 0 1")
    tracemalloc.start()
    try:
        run("BITPOS b 1")
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 1_000_000
