"""Each command returns the reply of Redis with any number of arguments, any type of key, and unusual arguments."""

from __future__ import annotations

import shlex
from itertools import product

import pytest

from tests.whole.differential.grammar_keys import FAMILIES, GRAMMAR
from tests.whole.differential.lines import RIGHT, odd_lines
from tests.whole.differential.pair import Pair
from tests.whole.differential.real_redis import Command, Connection
from tests.whole.differential.start import NAMES

MOST_ARGUMENTS = 8
KEYS = ["s", "S", "h", "H", "t", "l", "z", "x", "none"]
BLOCKING = {"BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP"}
"""These are compared in test_transactions, where they do not block."""


def words(line: str) -> Command:
    return [word.encode() for word in shlex.split(line)]


@pytest.fixture
def pair(redis: Connection) -> Pair:
    """Redis and our store, with keys of each type."""
    return Pair.furnished(redis)


commands = pytest.mark.parametrize("name", RIGHT)


@commands
def test_a_command_accepts_the_same_numbers_of_arguments_as_redis(pair: Pair, name: str) -> None:
    for word, count in product([b"4102444800000", b"x", b"s"], range(MOST_ARGUMENTS)):
        pair.run([name.encode(), *[word] * count])
    pair.compare_states()


@pytest.mark.slow
@commands
def test_a_command_replies_to_each_type_of_key_as_redis_does(redis: Connection, pair: Pair, name: str) -> None:
    """This includes missing keys. The resulting data must also be equal, and an error changes nothing."""
    for key, other in product(KEYS, KEYS if "{other}" in RIGHT[name] else [""]):
        pair.run(words(RIGHT[name].format(key=key, other=other)))
        if pair.has_changed():
            pair.compare_states()
            pair = Pair.furnished(redis)
    pair.compare_states()


@commands
def test_a_command_with_unusual_arguments_returns_the_reply_of_redis(pair: Pair, name: str) -> None:
    pair.run_each(map(words, odd_lines(name)))
    pair.compare_states()


@pytest.mark.parametrize("line", ["NOPE", "nope a b", f"NOPE {'a' * 200} b", f"{'N' * 200} x", "'a\nb' 'c\r\nd'", "''"])
def test_an_unknown_command_returns_the_error_of_redis(pair: Pair, line: str) -> None:
    pair.run(words(line))


def test_every_command_of_redis_in_these_groups_is_supported(redis: Connection) -> None:
    """This also holds for the listed commands for keys of any type."""
    asked = {name.decode() for table in FAMILIES.values() for name in table}
    docs = {name.text: dict(about.pairs()) for name, about in redis.call([b"COMMAND", b"DOCS"]).pairs()}
    group = next(key for about in docs.values() for key in about if key.text == b"group")
    of_redis = {
        name.decode().upper()
        for name, about in docs.items()
        if about[group].text in (b"string", b"hash", b"set", b"list", b"sorted-set", b"stream", b"geo")
    }
    assert of_redis - BLOCKING <= asked
    assert asked == set(RIGHT)
    assert set(GRAMMAR) - NAMES == set()
