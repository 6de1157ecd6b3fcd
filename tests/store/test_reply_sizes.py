"""Replies have a maximum size, however short the command is."""

import re
from random import Random

import pytest

from tests.properties.test_replicas import READS, WAITING, WRITES, words_of
from tests.support.script_lab import encoded
from tests.support.systems import takes_long
from tfraft.store import MAX_VALUE_BYTES, Store, codec
from tfraft.store.replies import MAX_TOGETHER_BYTES, TOO_LARGE
from tfraft.store.reply_sizes import ANY_NUMBER, IN_TRANSACTION, sizes_of_keys, values_in_reply_to, values_returned
from tfraft.store.transactions import is_transaction, may_have_transaction, transaction
from tfraft.support.batch_format import join_commands

FITTING = MAX_TOGETHER_BYTES // MAX_VALUE_BYTES


@pytest.fixture
def full(store: Store) -> Store:
    """A store with a string and a field of the largest size."""
    value = bytes(MAX_VALUE_BYTES)
    store.apply(codec.encode([b"SET", b"k", value]))
    store.apply(codec.encode([b"HSET", b"h", b"f", value]))
    return store


@pytest.mark.ci
@pytest.mark.parametrize(("start", "name"), [([b"MGET"], b"k"), ([b"HMGET", b"h"], b"f")])
def test_repeated_keys_and_fields_are_returned_up_to_the_maximum_reply_size(
    full: Store, start: list[bytes], name: bytes
) -> None:
    reply = full.query(codec.encode([*start, *[name] * FITTING]))
    assert reply.startswith(b"*%d\r\n$%d\r\n" % (FITTING, MAX_VALUE_BYTES))
    assert full.query(codec.encode([*start, *[name] * 1_000_000])) == TOO_LARGE


@takes_long
def test_a_transaction_is_executed_completely_even_if_its_replies_are_too_large(full: Store) -> None:
    """An error replaces each reply that does not fit; later short replies may still fit."""
    commands = [codec.encode([b"GET", b"k"])] * 100 + [codec.encode([b"SET", b"last", b"1"])]
    reply = full.apply(codec.encode(transaction([], commands)))
    assert len(reply) < MAX_TOGETHER_BYTES + 101 * len(TOO_LARGE)
    assert reply.startswith(b"*101\r\n$")
    assert reply.endswith(TOO_LARGE + b"+OK\r\n")
    assert full.query(codec.encode([b"GET", b"last"])) == b"$1\r\n1\r\n"


def multi(*lines):
    return codec.encode(transaction([(b"watched", 0)], [encoded(*line.split()) for line in lines]))


def test_no_reply_has_more_values_than_predicted(store):
    chance = Random(1)
    for _ in range(5000):
        command = codec.encode(words := words_of(chance, chance.choice(WRITES + READS + WAITING)))
        assert len(re.findall(rb"\nm\d+\r", store.apply(command))) <= values_in_reply_to(command), words


def test_a_transaction_has_room_for_fewer_values_than_its_highest_count():
    assert IN_TRANSACTION == FITTING


@pytest.mark.parametrize(
    ("line", "count"),
    [
        ("SET k v", 0),
        ("SET k v EX 1", 0),
        ("set k v nx get", 1),
        ("LPOP 7", 1),
        ("TF.IN 1 TF.ZPOPMIN k 5", 5),
        ("BLMPOP 0 1 k LEFT COUNT 3", 3),
        ("XREADGROUP GROUP g c COUNT 3 BLOCK 0 STREAMS s >", 6),
        ("XREADGROUP GROUP g c COUNT 0 STREAMS s >", ANY_NUMBER),
        ("XREADGROUP GROUP g c COUNT 3 STREAMS s t > >", ANY_NUMBER),
        ("TF.NULLARRAY " * 9 + "LLEN k", ANY_NUMBER),
        ("llen k", 0),
        ("LPOP", 0),
    ],
)
def test_values_of_a_command(line, count):
    assert values_returned(line.encode().split()) == count


def test_values_of_a_transaction_add_up_to_its_limit():
    counts = map(values_in_reply_to, [multi("GET a", "", "INCR a", "LPOP q 2"), multi("HGETALL h")])
    assert [*counts] == [3, IN_TRANSACTION]


def test_sizes_of_keys_are_exact_for_strings_and_unknown_for_long_lists(store):
    store.apply(multi("SET a 123", "TF.IN 1 SET a 12345", "RPUSH q" + " x" * 200))
    lines = "MGET a b", "TF.IN 1 TF.NULLARRAY GET a", "TF.IN 2 GET a", "", "GET", "LPOP q", "KEYS *"
    lines += "SET a 1", "LLEN q"
    assert [*sizes_of_keys(store.first_database, multi(*lines))] == [3, 0, 5, ANY_NUMBER, ANY_NUMBER]


def test_transactions_are_recognized():
    commands = multi("GET a"), join_commands([multi("GET a")]), b"TF.EXEC, torn", encoded("GET", "a")
    assert [(is_transaction(one), may_have_transaction(one)) for one in commands] == [(1, 1), (0, 1), (0, 1), (0, 0)]


@pytest.mark.parametrize(
    ("call", "returns_values"),
    [
        ("sort k STORE d", False),
        ("GEORADIUS k 0 0 1 m STORE d", False),
        ("SORT k", True),
        ("SORT k GET store ALPHA", True),
    ],
)
def test_command_that_stores_its_result_returns_no_values(call, returns_values):
    assert (values_returned(call.encode().split()) > 0) == returns_values
