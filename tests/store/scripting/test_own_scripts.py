"""A store without a node runs scripts as a leader does."""

from itertools import count

import pytest

from tests.support.script_lab import Leader, encoded
from tests.support.systems import takes_long
from tfraft.store import Store, own_scripts
from tfraft.store.sessions import Sessions

pytestmark = pytest.mark.lua

LIBRARY = "#!lua name=a\nredis.register_function('add', function(keys) return redis.call('INCR', keys[1]) end)"
ENDLESS = encoded("EVAL", "redis.call('SET', 'a', 1) while true do end", 0)
COMMANDS = [
    ("SADD", "members", *range(50)),
    ("EVAL", "redis.call('SET', 'a', math.random(1000)) return redis.call('SPOP', 'members', 3)", 0),
    ("EVAL", "redis.call('INCR', 'n') error('after a write')", 0),
    ("TF.IN", 3, "EVAL", "redis.call('SET', 'a', 'b', 'PX', 5) return redis.call('PUBLISH', 'c', 'd')", 0),
    ("TF.EXEC", 0, encoded("SET", "t", 1), encoded("EVAL", "return redis.call('INCR', 't')", 0), encoded("GET", "t")),
    ("EVAL_RO", "return redis.call('SET', 'a', 1)", 0),
    ("SCRIPT", "LOAD", "return 1"),
    ("FUNCTION", "LOAD", LIBRARY),
    ("FCALL", "add", 1, "n"),
]


@pytest.fixture(autouse=True)
def small_limits(monkeypatch):
    monkeypatch.setattr(own_scripts, "MAX_STEPS", 100)
    monkeypatch.setattr(own_scripts, "MEMORY_BYTES", 8 << 20)


def test_replies_and_state_are_those_of_a_leader():
    store, leader = Store(), Leader()
    leader.scripts.runner.rng = None  # Then its random numbers follow from the state, too.
    assert [store.apply(encoded(*words)) for words in COMMANDS] == [leader.run(*words) for words in COMMANDS]
    assert store.digest() == leader.store.digest()


def test_script_of_a_log_keeps_its_idle_time():
    store = Store()
    script = "redis.call('SET', 'a', 1) return redis.call('OBJECT', 'IDLETIME', 'a')"
    assert store.apply(encoded("EVAL", script, 0)) == b":0\r\n"


@pytest.mark.parametrize(
    ("rest", "reason"),
    [("while true do end", b"it took more than 100 steps"), ("string.rep('x', 2^24)", b"it needs more than 8,388,608")],
)
def test_a_stopped_script_changes_nothing(rest, reason):
    store = Store()
    reply = store.apply(encoded("EVAL", f"redis.call('SET', 'a', 1) {rest}", 0))
    assert reply.startswith(b"-ERR the script was stopped, and has changed nothing: " + reason)
    assert store.digest() == Store().digest()


@pytest.mark.parametrize(("commands", "is_stopped"), [(50, False), (101, True)])
def test_a_command_counts_as_one_step(commands, is_stopped):
    script = "redis.call('INCR', 'n') " * commands
    assert (b"was stopped" in Store().apply(encoded("EVAL", script, 0))) == is_stopped


def test_a_script_is_stopped_by_the_clock_of_the_store_also_after_a_snapshot():
    store = Store(script_clock=count().__next__)
    store.restore(Store().snapshot())
    assert b"was stopped" in store.apply(encoded("EVAL", "for i = 1, 20 do redis.call('INCR', 'n') end", 0))


@takes_long
@pytest.mark.parametrize("version", [0, 3, 4])
def test_a_script_in_a_log_keeps_its_old_outcome_also_after_a_snapshot(version):
    sessions = Sessions(Store())
    sessions.set_version(version)
    sessions.machine.restore(Store().snapshot())
    sessions.machine.apply(ENDLESS)
    assert sessions.query(encoded("GET", "a")) == b"$1\r\n1\r\n"


def test_a_function_in_a_log_is_not_executed():
    reply = Leader().store.apply(encoded("FUNCTION", "LOAD", LIBRARY))
    assert reply == b"-ERR functions run only on a server of a cluster\r\n"
