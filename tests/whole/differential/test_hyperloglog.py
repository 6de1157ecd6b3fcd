"""HyperLogLogs have the same estimates as in Redis, and their values can be copied in both directions."""

import pytest

from tests.whole.differential.pair import Pair

SIZES = [1, 10, 100, 1_000, 5_000, 20_000]


def elements(first, count):
    return [b"element %d" % number for number in range(first, first + count)]


@pytest.fixture
def pair(redis):
    return Pair(redis)


def test_estimates_and_changes_are_those_of_redis(pair):
    for count in SIZES:
        for first in (0, count // 2, 10**6):
            pair.run([b"PFADD", b"h", *elements(first, count)])
            pair.run([b"PFCOUNT", b"h"])
    for element in elements(15_000, 300):
        pair.run([b"PFADD", b"h", element])


def test_long_elements_have_the_same_hash_as_in_redis(pair):
    for length in range(20):
        pair.run([b"PFADD", b"h", b"\xff" * length])
    pair.run([b"PFADD", b"h", bytes(range(256)) * 4000])
    pair.run([b"PFCOUNT", b"h"])


@pytest.mark.parametrize("count", SIZES)
def test_unions_are_those_of_redis(pair, count):
    for key, first in ((b"a", 0), (b"b", count // 2), (b"c", 10**6)):
        pair.run([b"PFADD", key, *elements(first, count)])
    pair.run([b"PFCOUNT", b"a", b"b", b"c", b"none"])
    pair.run([b"PFMERGE", b"to", b"a", b"b"])
    pair.run([b"PFMERGE", b"to", b"c"])
    pair.run([b"PFCOUNT", b"to"])


@pytest.mark.parametrize("count", SIZES)
def test_values_can_be_copied_from_and_to_redis(pair, count):
    adding = [b"PFADD", b"h", *elements(0, count)]
    theirs, ours = pair.redis.call_all([adding, [b"GET", b"h"]])[1].text, pair.ours.run(adding)
    ours = pair.ours.run([b"GET", b"h"]).text
    for value in (theirs, ours):
        pair.run([b"SET", b"copy", value])
        pair.run([b"PFCOUNT", b"copy"])
        pair.run([b"PFADD", b"copy", *elements(10**6, count)])
        pair.run([b"PFCOUNT", b"copy"])
