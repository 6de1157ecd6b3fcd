"""BITFIELD: numbers of any width in the bits of a string."""

from collections.abc import Callable

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tfraft.store import Store, codec
from tfraft.store.commands.bitmaps import Field

Run = Callable[[str], bytes]

BAD_TYPE = b"-ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.\r\n"
BAD_OFFSET = b"-ERR bit offset is not an integer or out of range\r\n"
NOT_AN_INTEGER = b"-ERR value is not an integer or out of range\r\n"
SYNTAX_ERROR = b"-ERR syntax error\r\n"
WRONGTYPE = b"-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"


@given(
    data=st.binary(max_size=20),
    offset=st.integers(0, 90),
    width=st.integers(1, 64),
    is_signed=st.booleans(),
    number=st.integers(-(1 << 70), 1 << 70),
)
def test_writing_a_field_changes_only_its_bits(
    data: bytes, offset: int, width: int, is_signed: bool, number: int
) -> None:
    """The expected value is computed with a string of the digits 0 and 1."""
    padded = data.ljust((offset + width + 7) // 8, b"\0")
    field = Field(offset, width, is_signed)
    digits = "".join(f"{byte:08b}" for byte in padded)
    fitted = field.fitted(number, b"WRAP")
    assert fitted is not None
    assert (fitted - number) % (1 << width) == 0

    padded = field.written(padded, fitted)

    assert field.read(padded) == fitted
    written = f"{fitted % (1 << width):0{width}b}"
    assert "".join(f"{byte:08b}" for byte in padded) == digits[:offset] + written + digits[offset + width :]


@pytest.mark.parametrize(
    ("words", "reply"),
    [
        ("GET u8 0 GET i8 #1 GET u4 44", b"*3\r\n:97\r\n:-1\r\n:0\r\n"),
        ("SET u8 0 98 GET u8 0", b"*2\r\n:97\r\n:98\r\n"),
        ("INCRBY u8 8 1 OVERFLOW SAT INCRBY u8 8 -1 SET i8 8 200 INCRBY i8 8 1", b"*4\r\n:0\r\n:0\r\n:0\r\n:127\r\n"),
        ("OVERFLOW FAIL INCRBY u8 8 1 GET u8 8", b"*2\r\n_\r\n:255\r\n"),
        ("OVERFLOW SAT SET u8 0 -1 GET u8 0", b"*2\r\n:97\r\n:255\r\n"),
        ("", b"*0\r\n"),
        ("GET u8", SYNTAX_ERROR),
        ("PUT u8 0", SYNTAX_ERROR),
        ("OVERFLOW", SYNTAX_ERROR),
        ("OVERFLOW NOPE", b"-ERR Invalid OVERFLOW type specified\r\n"),
        ("GET u64 0", BAD_TYPE),
        ("GET x8 0", BAD_TYPE),
        ("GET i 0", BAD_TYPE),
        ("GET u8 -1", BAD_OFFSET),
        ("GET u8 #x", BAD_OFFSET),
        ("GET u8 67108857", BAD_OFFSET),
        ("SET u8 0 x", NOT_AN_INTEGER),
    ],
)
def test_bitfield_returns_its_results_in_order_as_in_redis(run: Run, words: str, reply: bytes) -> None:
    run("SETRANGE text 0 a")
    run("SETBIT text 15 1")
    run("BITFIELD text SET i8 #1 -1")
    assert run(f"BITFIELD text {words}") == reply


def test_an_error_or_an_overflow_changes_nothing(store: Store, run: Run) -> None:
    run("SET text a")
    run("HSET user name Ada")
    versions = codec.encode([b"TF.VERSIONS", b"text"])
    before = store.query(versions)
    assert run("BITFIELD text SET u8 0 1 SET u8 0 x") == NOT_AN_INTEGER
    assert run("BITFIELD text OVERFLOW FAIL SET u4 0 16") == b"*1\r\n_\r\n"
    assert run("BITFIELD user SET u8 0 1") == run("BITFIELD_RO user GET u8 0") == WRONGTYPE
    assert store.query(versions) == before


def test_bitfield_without_writes_is_a_query(store: Store, run: Run) -> None:
    run("SET text a")
    for line in ("BITFIELD text GET u8 0", "BITFIELD_RO text GET u8 0"):
        assert store.query(codec.encode([word.encode() for word in line.split()])) == b"*1\r\n:97\r\n"
    assert b"writes" in store.query(codec.encode([b"BITFIELD", b"text", b"SET", b"u8", b"0", b"1"]))
    assert run("BITFIELD_RO text SET u8 0 1") == b"-ERR BITFIELD_RO only supports the GET subcommand\r\n"
    assert run("BITFIELD_RO text GET x 1") == BAD_TYPE
