"""Any sequence of commands has the same replies and the same final state as in Redis."""

from __future__ import annotations

from itertools import chain

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.whole.differential.grammar_keys import FAMILIES, GRAMMAR, command
from tests.whole.differential.pair import Pair
from tests.whole.differential.real_redis import Command, Connection
from tests.whole.differential.start import COMPARED, FURNISHED, NAMES

pytestmark = pytest.mark.slow


def sequences(names: list[bytes]) -> st.SearchStrategy[list[Command]]:
    """Sequences of these commands; half of them start with existing keys."""
    known = [name for name in names if name in NAMES]
    few = st.lists(st.sampled_from(known).flatmap(command), max_size=10)
    # Several lists are joined, as a single one has five elements on average, and cannot shrink below its minimum.
    steps = st.tuples(few, few, few, few).map(lambda parts: list(chain.from_iterable(parts)))
    return st.tuples(st.sampled_from([[], FURNISHED]), steps).map(lambda parts: [*parts[0], *parts[1]])


ALL = sequences([*GRAMMAR])
# In sequences of one group, commands affect each other more often. Those for any type of key need existing values.
OF_FAMILY = {family: sequences([*table, *table, b"SET", b"HSET", b"SADD"]) for family, table in FAMILIES.items()}


@given(commands=ALL)
@settings(COMPARED, max_examples=150)
def test_any_sequence_of_commands_has_the_replies_of_redis(redis: Connection, commands: list[Command]) -> None:
    Pair(redis).run_all(commands)


@pytest.mark.parametrize("family", FAMILIES)
def test_any_sequence_of_commands_in_one_group_has_the_replies_of_redis(redis: Connection, family: str) -> None:
    @given(commands=OF_FAMILY[family])
    @settings(COMPARED, max_examples=60)
    def check(commands: list[Command]) -> None:
        Pair(redis).run_all(commands)

    check()


@pytest.mark.campaign(extends=test_any_sequence_of_commands_has_the_replies_of_redis)
@given(commands=ALL)
@settings(COMPARED, max_examples=20_000, derandomize=False)
def test_thousands_of_sequences_of_commands_have_the_replies_of_redis(
    redis: Connection, commands: list[Command]
) -> None:
    Pair(redis).run_all(commands)
