"""Scripts give the same replies as in Redis, and leave the same data. Each line in `scripts/` is one script."""

import shlex
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.whole.differential.pair import Pair, Replicas
from tests.whole.differential.start import COMPARED

SCRIPTS = sorted(Path(__file__).parent.joinpath("scripts").glob("*.txt"))
ARGUMENTS = [b"2", b"key 1", b"key 2", b"first", b"second"]

INCR_IF_EXISTS = b"""
local exists = redis.call('EXISTS', KEYS[1])
if (exists == 1) then return redis.call('INCRBY', KEYS[1], ARGV[1]) else return false end
"""
FIXED_WINDOW = b"""
local current = redis.call("incrby", KEYS[1], ARGV[2])
if tonumber(current) == tonumber(ARGV[2]) then redis.call("expire", KEYS[1], ARGV[1]) end
return current
"""
FLEXIBLE = b"""
redis.call('set', KEYS[1], 0, 'EX', ARGV[2], 'NX')
local consumed = redis.call('incrby', KEYS[1], ARGV[1])
local ttl = redis.call('pttl', KEYS[1])
return {consumed, ttl > 0}
"""
CLEAR = b"for i, name in ipairs(redis.call('KEYS', 'cache:*')) do redis.call('DEL', name); end"
COMPARE_AND_SET = b"""
if redis.call('get', KEYS[1]) == ARGV[2] then
    if #ARGV == 4 then return redis.call('set', KEYS[1], ARGV[1], ARGV[3], ARGV[4]) end
    return redis.call('set', KEYS[1], ARGV[1])
else
    return 0
end
"""
PROGRAMS = {
    "django-redis incr": (INCR_IF_EXISTS, [b"1", b"n", b"5"]),
    "limits, fixed window": (FIXED_WINDOW, [b"1", b"limit", b"60", b"2"]),
    "rate-limiter-flexible": (FLEXIBLE, [b"1", b"points", b"1", b"60"]),
    "fastapi-cache clear": (CLEAR, [b"0"]),
    "aiocache, optimistic lock": (COMPARE_AND_SET, [b"1", b"token", b"new", b"old", b"EX", b"60"]),
}

# Each bar stands for a line end in a script.
COMMANDS = """
    EVAL 'return 1' x
    EVAL 'return 1' 1
    EVAL 'return 1' -1
    EVAL 'return KEYS[10]' 10 a b c d e f g h i j
    EVALSHA x 0
    EVALSHA x x
    EVALSHA 588c09aae54753afd325984e748a4e18801f6735 0
    EVALSHA 588c09aae54753afd325984e748a4e18801f6735 1
    SCRIPT LOAD 'x x'
    SCRIPT LOAD 'return 1'
    SCRIPT LOAD 'return 1'
    EVALSHA E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 0
    SCRIPT EXISTS E0E1F9FABFC9D4800C877A703B823AC0578FF8DB x
    EVAL_RO 'return redis.call("SET", "a", 1)' 0
    EVAL_RO 'return redis.call("GET", "a")' 0
    EVAL '#!lua flags=no-writes|return redis.call("SET", "a", 1)' 0
    EVAL '#!lua flags=no-writes,allow-stale|return redis.call("GET", "a")' 0
    EVAL '#!lua|return redis.nope()' 0
    EVAL_RO '#!lua|return 1' 0
    EVAL_RO '#!lua flags=no-writes|return 1' 0
    EVAL '#!lua' 0
    EVAL '#!lua flags=|return 1' 0
    EVAL '#!python|return 1' 0
    EVAL '#!lua flags=x|return 1' 0
    EVAL '#!lua x=1|return 1' 0
    EVAL '#!|return 1' 0
    SCRIPT KILL
    SCRIPT DEBUG NO
    SCRIPT DEBUG x
    SCRIPT FLUSH x
    SCRIPT FLUSH SYNC SYNC
    SCRIPT FLUSH ASYNC
    SCRIPT EXISTS E0E1F9FABFC9D4800C877A703B823AC0578FF8DB
    SCRIPT EXISTS
    SCRIPT LOAD
    SCRIPT NOPE
    SCRIPT
"""


def numbers_that_lua_has():
    return st.floats(allow_nan=False, width=64) | st.integers(-(2**53), 2**53).map(float)


def as_lua(value):
    """The value as a Lua expression."""
    match value:
        case dict():
            return "{" + ",".join(f"[{as_lua(key)}]={as_lua(member)}" for key, member in value.items()) + "}"
        case list():
            return "{" + ",".join(map(as_lua, value)) + "}"
        case bool() | None:
            return {True: "true", False: "false", None: "nil"}[value]
        case float():
            return f"({value!r})".replace("inf", "1/0")
        case _:
            return '"' + "".join(f"\\{byte:03}" for byte in value) + '"'


SIMPLE = st.none() | st.booleans() | numbers_that_lua_has() | st.binary(max_size=40)
VALUES = st.recursive(
    SIMPLE,
    lambda inner: st.lists(inner, max_size=20) | st.dictionaries(st.binary(max_size=5), inner, max_size=20),
    max_leaves=30,
)


@pytest.fixture(scope="module")
def replicas():
    return Replicas(0)


@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.stem)
def test_a_script_gives_the_reply_of_redis(redis, path):
    ours = Replicas(redis.now_ms())
    for line in path.read_bytes().splitlines():
        for command in ([b"FLUSHALL"], [b"EVAL", line, *ARGUMENTS]):
            theirs = redis.call(command)
            assert ours.run(command) == theirs, line


def test_the_commands_for_scripts_have_the_errors_of_redis(redis, replicas):
    redis.call([b"SCRIPT", b"FLUSH"])
    for line in COMMANDS.strip().splitlines():
        command = [word.encode().replace(b"|", b"\n") for word in shlex.split(line)]
        assert replicas.run(command) == redis.call(command), line


@pytest.mark.parametrize("name", PROGRAMS)
def test_scripts_of_existing_programs_have_the_same_results_as_in_redis(redis, name):
    script, arguments = PROGRAMS[name]
    pair = Pair(redis)
    pair.run_all([[b"SET", b"n", b"1"], [b"SET", b"cache:1", b"x"], [b"SET", b"token", b"old"]])
    for _ in range(3):
        theirs = redis.call([b"EVAL", script, *arguments])
        assert pair.ours.run([b"EVAL", script, *arguments]) == theirs
    assert pair.ours.run([b"KEYS", b"*"]).members
    assert {member.text for member in redis.call([b"KEYS", b"*"]).members} == {
        member.text for member in pair.ours.run([b"KEYS", b"*"]).members
    }


@pytest.mark.parametrize(
    "script", ["return cmsgpack.pack(%s)", "return cjson.encode(%s)", "return {cmsgpack.unpack(cmsgpack.pack(%s))}"]
)
@given(value=VALUES)
@settings(COMPARED)
def test_any_value_is_packed_as_in_redis(redis, replicas, script, value):
    command = [b"EVAL", (script % as_lua(value)).encode(), b"0"]
    assert replicas.run(command) == redis.call(command)
