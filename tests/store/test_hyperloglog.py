"""HyperLogLogs. The estimates and values are those of Redis 7.0.15."""

import pytest

from tests.store.test_work import calls_of
from tfraft.store import codec, replies
from tfraft.store.types.hyperloglog import MAX_SPARSE_BYTES, estimate, registers_of, value_of, with_elements

HEADER = b"HYLL\1" + bytes(10) + b"\x80"
NOT_VALID = b"-WRONGTYPE Key is not a valid HyperLogLog string value.\r\n"
DAMAGED = b"-INVALIDOBJ Corrupted HLL object detected\r\n"


def elements(count, first=0):
    return [b"element %d" % number for number in range(first, first + count)]


@pytest.fixture
def apply(store):
    """Apply a command, given as its words."""
    return lambda *words: store.apply(codec.encode(list(words)))


def test_a_small_value_has_the_same_bytes_as_in_redis(apply):
    assert apply(b"PFADD", b"h", b"a", b"b", b"c") == replies.integer(1)
    assert apply(b"GET", b"h") == replies.bulk(HEADER + b"`\xf3\x80P\xb1\x84K\xfb\x80BZ")


@pytest.mark.parametrize(("count", "estimated"), [(0, 0), (10, 10), (1_000, 1_003), (20_000, 19_988)])
def test_the_estimate_is_that_of_redis(apply, count, estimated):
    apply(b"PFADD", b"h", *elements(count))
    assert apply(b"PFCOUNT", b"h") == replies.integer(estimated)


@pytest.mark.parametrize("count", [10, 5_000])
def test_adding_the_same_elements_again_changes_nothing(store, apply, count):
    apply(b"PFADD", b"h", *elements(count))
    digest = store.digest()
    assert apply(b"PFADD", b"h", *elements(count)) == replies.integer(0)
    assert store.digest() == digest


def test_adding_to_a_new_key_creates_it_even_without_elements(apply):
    assert [apply(b"PFADD", b"h"), apply(b"PFADD", b"h")] == [replies.integer(1), replies.integer(0)]


def test_adding_elements_one_by_one_gives_the_same_value_as_all_at_once(apply):
    for element in elements(1_500):
        apply(b"PFADD", b"one by one", element)
    apply(b"PFADD", b"at once", *elements(1_500))
    assert apply(b"GET", b"one by one") == apply(b"GET", b"at once")


@pytest.mark.parametrize("count", [10, 5_000])
def test_a_union_counts_each_element_once(apply, count):
    apply(b"PFADD", b"a", *elements(count))
    apply(b"PFADD", b"b", *elements(count, count // 2))
    apply(b"PFADD", b"both", *elements(count + count // 2))
    expected = apply(b"PFCOUNT", b"both")
    assert apply(b"PFCOUNT", b"a", b"b", b"nothing") == expected
    assert apply(b"PFMERGE", b"a", b"b") == replies.OK
    assert apply(b"PFCOUNT", b"a") == expected


def test_a_new_deadline_stays_after_a_change(apply):
    apply(b"PFADD", b"h", b"a")
    apply(b"EXPIRE", b"h", b"100")
    apply(b"PFADD", b"h", b"b")
    apply(b"PFMERGE", b"h")
    assert apply(b"TTL", b"h") == replies.integer(100)


@pytest.mark.parametrize("words", [[b"PFADD", b"k", b"a"], [b"PFCOUNT", b"k"], [b"PFMERGE", b"to", b"k"]])
@pytest.mark.parametrize(
    ("value", "reply"),
    [
        (b"x", NOT_VALID),
        (b"HYLL\0" + bytes(100), NOT_VALID),
        (b"HYLL\2" + bytes(100), NOT_VALID),
        (HEADER, DAMAGED),
        (HEADER + b"\x7f\xff\x00", DAMAGED),
        (HEADER + b"\x7f", DAMAGED),
    ],
)
def test_other_strings_are_refused(apply, words, value, reply):
    apply(b"SET", b"k", value)
    assert apply(*words) == reply


@pytest.mark.parametrize("words", [[b"PFADD", b"k", b"a"], [b"PFCOUNT", b"k"], [b"PFMERGE", b"to", b"k"]])
def test_other_types_are_refused(apply, words):
    apply(b"SADD", b"k", b"member")
    assert apply(*words) == replies.WRONGTYPE


def test_both_formats_contain_the_same_registers():
    sparse = with_elements(HEADER + b"\x7f\xff", elements(200))
    registers = registers_of(sparse)
    dense = value_of(registers, is_dense=True)
    assert (len(sparse) < MAX_SPARSE_BYTES, len(dense)) == (True, 12_304)
    assert registers_of(dense) == registers


def test_numbers_over_32_need_the_dense_format():
    registers = bytes(16_383) + b"\x21"
    assert registers_of(value_of(registers, is_dense=False)) == registers
    assert len(value_of(registers, is_dense=False)) == 12_304


@pytest.mark.parametrize(
    ("registers", "estimated"),
    [(b"\x3f" * 16_384, -(1 << 63)), (b"\x33" * 16_384, -(1 << 63)), (b"\x33" * 8_192 + b"\1" * 8_192, 47_274)],
)
def test_the_highest_numbers_have_the_estimates_of_redis(registers, estimated):
    assert estimate(registers) == estimated


def test_elements_of_eight_bytes_have_the_hash_of_redis(apply):
    apply(b"PFADD", b"h", b"12345678", b"abcdefgh")
    assert apply(b"GET", b"h") == replies.bulk(HEADER + b"Ef\x80c\xea\x88V\xab")


def test_merging_large_values_does_not_encode_all_registers_in_the_sparse_format(apply):
    apply(b"PFADD", b"h", *elements(10_000))
    assert calls_of(lambda: apply(b"PFMERGE", b"total", b"h")) < 5 * MAX_SPARSE_BYTES
