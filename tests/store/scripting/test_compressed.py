"""The compressed effects of scripts need little memory, and only a leader can put them into the log."""

import tracemalloc
import zlib

import pytest

from tests.support.script_lab import Leader, encoded
from tests.support.systems import takes_long
from tfraft.store import Store, codec, replies
from tfraft.store.scripting import compressed
from tfraft.support.batch_format import join_commands

pytestmark = pytest.mark.lua

INVALID = b"-ERR the effects of a script must be commands\r\n"
SET = encoded("SET", "k", "v" * 300)


@pytest.fixture(autouse=True)
def small_limit(monkeypatch):
    monkeypatch.setattr(compressed, "AT_ONCE_BYTES", 100)


def effects(word, count=0, reply=replies.OK):
    return encoded("TF.EFFECTS", "sha", replies.OK, zlib.crc32(reply * count), word)


def applied_with_peak(command):
    store = Store()
    tracemalloc.start()
    try:
        return store.apply(command), tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@takes_long
@pytest.mark.parametrize(("count", "size"), [(1, 300), (15, 1), (16, 300), (2, 70_000), (66_000, 0)])
def test_long_effects_are_read_as_they_were_written(count, size):
    commands = [[b"SET", b"%d" % number, b"v" * size] for number in range(count)]
    assert list(compressed.commands_in(compressed.compress([*map(codec.encode, commands)]))) == commands


@pytest.mark.ci
def test_long_effects_are_executed_one_at_a_time():
    reply, peak = applied_with_peak(
        effects(compressed.compress([encoded("SET", "k" * 50_000, "v", "XX", "GET")] * 999), 999, replies.NIL)
    )
    assert reply == replies.OK
    assert peak < 5_000_000


def test_garbage_is_refused_before_it_is_expanded():
    reply, peak = applied_with_peak(effects(zlib.compress(bytes(50_000_000), level=1)))
    assert reply == INVALID
    assert peak < 5_000_000


@pytest.mark.parametrize(
    "word",
    [
        zlib.compress(codec.encode([SET, b"no command"])),
        zlib.compress(codec.encode([SET, encoded()])),
        zlib.compress(codec.encode([SET, SET])[:-1]),
        zlib.compress(codec.encode([SET]) + b"more"),
        zlib.compress(codec.encode([]) + bytes(200)),
        zlib.compress(codec.encode([SET]))[:-1],
    ],
)
def test_long_effects_with_a_flaw_change_nothing(word):
    store = Store()
    assert (store.apply(effects(word, 1)), store.digest()) == (INVALID, Store().digest())


def test_end_of_the_compressed_data_may_be_in_a_later_piece(monkeypatch):
    monkeypatch.setattr(compressed, "_PIECE_BYTES", 1)
    assert Store().apply(effects(compressed.compress([SET]), 1)) == replies.OK


@pytest.mark.parametrize("wrap", [lambda command: command, lambda command: join_commands([command])])
def test_leader_refuses_effects_in_a_request(wrap):
    leader = Leader()
    assert b"a script cannot be part of this command" in leader.apply(wrap(effects(SET, 1)))
    assert b"TF.EFFECTS" not in leader.log[0]
