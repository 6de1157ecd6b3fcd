"""Commands that wait for items, and the TF.WAIT in which logs of cluster version 2 have them."""

import pytest

from tfraft.store import codec, replies
from tfraft.store.command import Wait
from tfraft.store.commands.waiting import parse_timeout
from tfraft.store.registry import COMMANDS
from tfraft.store.state.waiters import LATER

A1 = "server-a1"


def wait(run, keys, *tickets):
    for ticket in tickets:
        assert run(f"TF.WAIT BLPOP {keys} 0 {ticket}") == replies.NIL


@pytest.mark.parametrize(
    ("command", "reply"),
    [
        ("BLPOP none l 0", [b"l", b"a"]),
        ("BRPOP none l 0", [b"l", b"c"]),
        ("BLMOVE l m LEFT RIGHT 0", b"a"),
        ("BRPOPLPUSH l m 0", b"c"),
        ("BLMPOP 0 2 none l LEFT COUNT 2", [b"l", [b"a", b"b"]]),
        ("BZPOPMIN none z 0", [b"z", b"a", 1.0]),
        ("BZPOPMAX none z 0", [b"z", b"c", 3.0]),
        ("BZMPOP 0 2 none z MIN COUNT 2", [b"z", [[b"a", 1.0], [b"b", 2.0]]]),
    ],
)
def test_a_blocking_command_pops_available_items(run, command, reply):
    run("RPUSH l a b c")
    run("ZADD z 1 a 2 b 3 c")
    assert replies.parse(run(command)) == reply


@pytest.mark.parametrize(
    "command",
    [
        "BLPOP l 0",
        "BRPOP l 0",
        "BLMPOP 0 1 l LEFT COUNT 2",
        "BLMPOP 0 1 l RIGHT COUNT 2",
        "BZPOPMIN z 0",
        "BZMPOP 0 1 z MAX COUNT 2",
    ],
)
def test_a_blocking_pop_can_be_undone(run, command):
    run("RPUSH l a b c")
    run("ZADD z 0.1 a 2 b inf c")
    before = run("LRANGE l 0 -1"), run("ZRANGE z 0 -1 WITHSCORES")
    run(f"TF.WAIT {command} {A1}")
    run(f"TF.RETURN {A1}")
    assert (run("LRANGE l 0 -1"), run("ZRANGE z 0 -1 WITHSCORES")) == before


@pytest.mark.parametrize(
    "command",
    [
        "BLPOP none 0",
        "BRPOP none 1.5",
        "BLMOVE none s LEFT LEFT 0",
        "BRPOPLPUSH none s 0",
        "BLMPOP 0 1 none LEFT",
        "BZPOPMIN none 0",
        "BZMPOP 0 1 none MIN",
    ],
)
def test_a_blocking_command_returns_nil_if_there_are_no_items(run, command):
    run("SET s text")
    assert run(command) == replies.NIL


@pytest.mark.parametrize(
    ("command", "error"),
    [
        ("BLPOP s 0", replies.WRONGTYPE),
        ("BLPOP l x", b"-ERR timeout is not a float or out of range\r\n"),
        ("BLMOVE l l UP LEFT 0", replies.SYNTAX_ERROR),
        ("BLMOVE l l LEFT UP 0", replies.SYNTAX_ERROR),
        ("BLMOVE l l LEFT LEFT -1", b"-ERR timeout is negative\r\n"),
        ("BRPOPLPUSH l l x", b"-ERR timeout is not a float or out of range\r\n"),
        ("BLMPOP 0 0 l LEFT", b"-ERR numkeys should be greater than 0\r\n"),
        ("BLMPOP x 1 l LEFT", b"-ERR timeout is not a float or out of range\r\n"),
        ("BZPOPMIN s 0", replies.WRONGTYPE),
        ("BZPOPMIN z x", b"-ERR timeout is not a float or out of range\r\n"),
        ("BZMPOP x 1 z MIN", b"-ERR timeout is not a float or out of range\r\n"),
        ("BZMPOP x 1 z UP", replies.SYNTAX_ERROR),
    ],
)
def test_invalid_arguments_are_refused(run, command, error):
    run("SET s text")
    assert run(command) == error
    assert run(f"TF.WAIT {command} {A1}") == error


@pytest.mark.parametrize(
    ("seconds", "milliseconds"),
    [("0", 0), ("1", 1000), ("1.5", 1500), ("0.0001", 1), ("1e-400", 1), ("0x10", 16_000)],
)
def test_a_timeout_is_rounded_up_to_milliseconds(seconds, milliseconds):
    assert parse_timeout(seconds.encode()) == milliseconds


@pytest.mark.parametrize("seconds", ["-1", "-inf"])
def test_a_negative_timeout_is_refused(run, seconds):
    assert run(f"BLPOP list {seconds}") == b"-ERR timeout is negative\r\n"


@pytest.mark.parametrize(
    ("command", "wait_for"),
    [
        ("BLPOP a b 1", Wait([b"a", b"b"], 1000, b"list")),
        ("BLMOVE a b LEFT LEFT 1", Wait([b"a"], 1000, b"list")),
        ("BRPOPLPUSH a b 0", Wait([b"a"], 0, b"list")),
        ("BLMPOP 1 2 a b LEFT COUNT 3", Wait([b"a", b"b"], 1000, b"list")),
        ("BZPOPMIN a b 1", Wait([b"a", b"b"], 1000, b"zset")),
        ("BZMPOP 1 2 a b MIN", Wait([b"a", b"b"], 1000, b"zset")),
    ],
)
def test_a_client_waits_for_the_keys_from_which_it_pops(command, wait_for):
    words = command.encode().split()
    assert COMMANDS[words[0]].wait(words) == wait_for


@pytest.fixture
def stream(run):
    """Stream x with an entry that group g has read."""
    run("XADD x 1 a 1")
    run("XGROUP CREATE x g $")


@pytest.mark.parametrize("command", ["XREAD", "TF.XREAD"])
def test_the_last_ids_are_those_of_the_first_attempt(run, stream, command):
    reply = run(f"TF.WAIT {command} BLOCK 0 STREAMS x none y $ $ 5 {A1}")
    assert codec.decode(reply.removeprefix(LATER))[-3:] == [b"1-0", b"0-0", b"5"]


def test_without_block_a_client_of_a_stream_gets_nil(run, stream):
    assert run(f"TF.WAIT XREADGROUP GROUP g c STREAMS x > {A1}") == replies.NIL


def test_a_restored_state_wakes_all_clients(store):
    woken = []
    store.wait_listener.on_woken = woken.append
    store.restore(list(store.snapshot()))
    assert woken == [None]


def test_a_push_does_not_serve_the_client_of_an_old_entry(run):
    wait(run, "l", A1)
    assert [run("RPUSH l a"), run("LLEN l")] == [b":1\r\n"] * 2


def test_waiting_clients_are_not_part_of_the_state(store, run):
    run("SET s text")
    before = store.digest()
    wait(run, "l", A1)
    assert store.digest() == before


def test_an_invalid_blocking_command_returns_its_error(store):
    assert store.apply(codec.encode([b"TF.WAIT", b"BLMOVE", b"l", b"0", b"ticket"])).startswith(b"-ERR wrong number")


def test_a_command_that_cannot_block_returns_its_reply(run):
    assert run(f"TF.WAIT LPOP l 2 {A1}") == replies.NIL


@pytest.mark.lua
def test_scripts_do_not_wait(run):
    assert run("""EVAL "return redis.call('BLMPOP', 0, 1, 'l', 'LEFT')" 0""") == replies.NIL


def test_a_read_of_streams_with_invalid_arguments_does_not_wait():
    assert COMMANDS[b"XREAD"].wait(b"XREAD BLOCK 0 STREAMS x".split()) is None
