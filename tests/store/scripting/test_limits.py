"""Scripts that take too long or need too much memory are stopped, and cannot prevent it."""

import re
from dataclasses import replace

import pytest

from tfraft.store import COMMANDS, Store, codec, own_scripts
from tfraft.store.compat import scripts as interpreter
from tfraft.store.scripting.calls import _usual_calls

pytestmark = pytest.mark.lua

TOO_LONG = b"the script was stopped: it may execute up to 20000000 instructions and 200000 commands"
TOO_LARGE = b"the script was stopped after it had allocated 128 MiB"


@pytest.fixture
def store():
    """A store that replays an old log."""
    store = Store()
    store.version = store.newest_version
    return store


def evaluated(store, script, *arguments, keys=0):
    return store.apply(codec.encode([b"EVAL", script.encode(), b"%d" % keys, *arguments]))


@pytest.mark.ci
@pytest.mark.parametrize(
    "script",
    [
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "local function f() while true do end end while true do xpcall(f, f) end",
        "while true do coroutine.wrap(function() end)() end",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "while true do redis.pcall('PING') end",
        "local t = {} for i = 1, 100000 do t[i] = i end while #t > 0 do table.remove(t, 1) end",
        "local t = {} for i = 1, 100000 do table.insert(t, 1, i) end",
    ],
)
def test_an_endless_script_is_stopped(monkeypatch, any_store, script):
    monkeypatch.setattr(own_scripts, "MAX_TIME_S", 0.2)
    assert re.search(TOO_LONG + b"|it took more than 200,000 steps", evaluated(any_store, script))


@pytest.mark.ci
@pytest.mark.parametrize(
    "script",
    [
        "local s = 'x' while true do s = s .. s end",
        "local s = 'x' while true do pcall(function() s = s .. s end) end",
        "local s = 'x' while true do coroutine.resume(coroutine.create(function() s = s .. s end)) end",
        "return string.rep('x', 200000000)",
        "redis.call('SET', 'a', string.rep('x', 8000000)) while true do redis.pcall('GET', 'a') end",
    ],
)
def test_an_old_script_that_allocates_too_much_is_stopped(store, script):
    assert TOO_LARGE in evaluated(store, script)


def test_a_stopped_script_of_an_old_log_keeps_its_writes(store):
    evaluated(store, "redis.call('SET', 'a', 1) while true do end")
    assert store.query(codec.encode([b"GET", b"a"])) == b"$1\r\n1\r\n"


def test_a_script_that_is_too_large_to_be_compiled_is_refused(monkeypatch, store):
    monkeypatch.setattr(interpreter, "MEMORY_BYTES", 4 << 20)
    monkeypatch.setattr(interpreter, "_KEPT_MEMORY_BYTES", 1 << 20)
    assert TOO_LARGE in evaluated(store, "return {" + "1," * 500_000 + "}")


def test_a_script_that_is_too_large_to_be_kept_runs(monkeypatch, store):
    monkeypatch.setattr(interpreter, "_KEPT_MEMORY_BYTES", 1 << 20)
    assert evaluated(store, "return #{" + "1," * 30_000 + "}") == b":30000\r\n"
    assert evaluated(store, "return " + " " * 700_000 + "+") == (
        b"-ERR Error compiling script (new function): user_script:1: unexpected symbol near '+'\r\n"
    )


def test_compiled_scripts_are_forgotten_if_they_need_much_memory(store):
    for letter in "abc":
        assert evaluated(store, f"return #'{letter * 2_000_000}'") == b":2000000\r\n"
    assert len(interpreter.interpreter_of(store._shared).scripts) < 3


def test_many_arguments_are_passed(any_store):
    words = [b"%d" % number for number in range(20_000)]
    assert evaluated(any_store, "return {#KEYS, #ARGV, KEYS[9], ARGV[9]}", *words, keys=15_000) == (
        b"*4\r\n:15000\r\n:5000\r\n$1\r\n8\r\n$5\r\n15008\r\n"
    )
    assert evaluated(any_store, "return redis.call('DEL', unpack(ARGV))", *words[:7000]) == b":0\r\n"


def test_an_exception_in_a_command_ends_the_script(monkeypatch, any_store):
    def fail(database, args):
        raise ZeroDivisionError

    evaluated(any_store, "return 1")
    monkeypatch.setitem(_usual_calls(any_store.version), b"DBSIZE", replace(COMMANDS[b"DBSIZE"], handler=fail))
    with pytest.raises(ZeroDivisionError):
        evaluated(any_store, "redis.pcall('DBSIZE') return 1")
    assert evaluated(any_store, "return 1") == b":1\r\n"
