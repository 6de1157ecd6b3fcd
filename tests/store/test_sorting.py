"""SORT and SORT_RO."""

import pytest

from tests.support.script_lab import Leader, encoded
from tfraft.store import Store, replies
from tfraft.store.codec import encode

BEFORE = (
    "RPUSH l 3 1 20",
    "SADD set 3 1 20",
    "ZADD z 1 3 2 1 3 20",
    "MSET w_1 5 w_3 1 v_1 one v_3 three s text",
    "HSET h_1 f 2",
    "HSET h_3 f 3",
)


@pytest.fixture
def ask(run):
    """Run a command, and return its reply as a Python value."""
    for line in BEFORE:
        run(line)

    def ask(line):
        reply = replies.parse(run(line))
        return getattr(reply, "message", reply)

    return ask


@pytest.mark.parametrize(
    ("arguments", "found"),
    [
        ("l", "1 3 20"),
        ("set", "1 3 20"),
        ("z", "1 3 20"),
        ("none", ""),
        ("l DESC", "20 3 1"),
        ("l ALPHA", "1 20 3"),
        ("l ALPHA DESC", "3 20 1"),
        ("l LIMIT 1 1", "3"),
        ("l LIMIT 1 -1", "3 20"),
        ("l LIMIT -5 2", "1 3"),
        ("l BY w_*", "20 3 1"),
        ("l BY w_* ALPHA", "20 3 1"),
        ("l BY h_*->f", "20 1 3"),
        ("l BY s*", "1 20 3"),
        ("l BY nosort", "3 1 20"),
        ("l BY nosort DESC", "20 1 3"),
        ("set BY nosort DESC", "3 1 20"),
        ("z BY nosort", "3 1 20"),
        ("z BY nosort DESC", "20 1 3"),
    ],
)
@pytest.mark.parametrize("name", ["SORT", "SORT_RO"])
def test_sort_returns_members_in_order(ask, name, arguments, found):
    assert ask(f"{name} {arguments}") == found.encode().split()


def test_the_get_option_returns_members_keys_and_fields(ask):
    found = ask("SORT l GET # GET v_* GET h_*->f GET constant GET s*->f")
    assert found == [b"1", b"one", b"2", None, None, b"3", b"three", b"3", None, None, b"20", None, None, None, None]


@pytest.mark.parametrize(
    ("arguments", "stored"),
    [("l", [b"1", b"3", b"20"]), ("l GET v_*", [b"one", b"three", b""]), ("set BY x", [b"1", b"20", b"3"])],
)
def test_the_store_option_replaces_a_key_with_the_result(ask, arguments, stored):
    assert ask(f"SORT {arguments} STORE s") == len(stored)
    assert ask("LRANGE s 0 -1") == stored


def test_an_empty_result_removes_the_destination(ask):
    assert (ask("SORT none STORE s"), ask("EXISTS s")) == (0, 0)


@pytest.mark.parametrize(
    ("command", "error"),
    [
        ("SORT s", "Operation against a key holding the wrong kind of value"),
        ("SORT l BY v_*", "One or more scores can't be converted into double"),
        ("SORT l LIMIT 1 x", "value is not an integer or out of range"),
        ("SORT l LIMIT 1", "syntax error"),
        ("SORT l OTHER 1", "syntax error"),
        ("SORT_RO l STORE s", "syntax error"),
    ],
)
def test_invalid_arguments_are_refused(ask, command, error):
    assert ask(command) == error


def test_empty_weights_are_0_and_leading_spaces_are_ignored(store: Store):
    store.apply(encode([b"RPUSH", b"w", b"1", b"", b" -1", b"0x2"]))
    assert replies.parse(store.query(encode([b"SORT_RO", b"w"]))) == [b" -1", b"", b"1", b"0x2"]


def test_a_sort_by_other_keys_needs_the_current_time_for_their_deadlines(store: Store, run):
    store.advance(1000)
    run("PSETEX w_1 10 5")
    assert store.needs_time(encode([b"SORT_RO", b"l", b"BY", b"w_*"]), 2000)


@pytest.mark.lua
@pytest.mark.parametrize("name", ["SORT", "SORT_RO"])
@pytest.mark.parametrize(("version", "found"), [(3, [b"3", b"1", b"20"]), (4, [b"1", b"20", b"3"])])
def test_script_gets_a_set_in_order_without_weights(name, version, found):
    leader = Leader()
    leader.store.version = version
    leader.apply(encoded("SADD", "set", 3, 1, 20))
    reply = leader.apply(encoded("EVAL", f"return redis.call('{name}', 'set', 'BY', 'nosort')", 0))
    assert replies.parse(reply) == found
