"""Libraries are loaded, listed, called and copied with the replies of Redis."""

import pytest

from tests.whole.differential.pair import Pair

COUNTER = b"""#!lua name=counter
local calls = 0
local function add(keys, args) calls = calls + 1 return {calls, redis.call('INCRBY', keys[1], args[1])} end
redis.register_function('add', add)"""
READER = b"""#!LUA name=reader
redis.register_function{function_name='Read', description='Reads.', flags={'allow-stale', 'NO-WRITES'},
    callback=function(keys, args)
        return redis.call(args[1], keys[1])
    end}"""

FIRST_LINES = [
    *(b"", b"#!lua", b"#!\n", b"#!lua\n", b"#!lua name=\n", b"#!lua name=a-b\n", b"#!lua name=a name=b\n"),
    *(b"#!lua name=a x=1\n", b"#!python name=a\n", b"#! name=a\n", b'#!lua name="a"\r\n', b"#!lua  NAME=a\n"),
]
CODE = """
    x x
    return 1
    error('no')
    error({err='no'})
    x = 1
    redis.x = 1
    redis = 1
    return math.random()
    redis.call('PING')
    redis.setresp(3)
    redis.log(redis.LOG_NOTICE, redis.REDIS_VERSION_NUM) redis.register_function('f', function() end)
    redis.register_function()
    redis.register_function('f')
    redis.register_function('f', 1)
    redis.register_function({}, function() end)
    redis.register_function(1, function() end)
    redis.register_function('f', function() end, 3)
    redis.register_function('a b', function() end)
    redis.register_function('f', function() end) redis.register_function('f', function() end)
    redis.register_function{}
    redis.register_function{function_name='f'}
    redis.register_function{function_name={}}
    redis.register_function{description={}}
    redis.register_function{callback=1}
    redis.register_function{flags=1}
    redis.register_function{flags={'x'}}
    redis.register_function{flags={{}}}
    redis.register_function{x=1}
    redis.register_function{[true]=1}
    redis.register_function('f', function(keys, args) return {keys, args, cjson.encode{1}, math.floor(1.5)} end)
    redis.register_function('f', function() return KEYS end)
    redis.register_function('f', function() x = 1 end)
    redis.register_function('f', function() error('no') end)
    redis.register_function('f', function() return redis.call('NOPE') end)
    redis.register_function('f', function() return redis.pcall('FCALL', 'f', 0) end)
    redis.register_function('f', function() redis.register_function('g', function() end) end)
    local r = redis r.register_function('f', function() r.register_function('g', function() end) end)
    local r = redis r.register_function('f', function() r.call('PING') end)
    local function n(i) if i == 0 then return 0 end return n(i - 1) end redis.register_function('f', function() return n(1e5) end)
"""  # noqa: E501
CALLS = """
    FCALL add 1 n 5 | FCALL ADD 1 n 2 | FCALL add 1 n x | FCALL_RO add 1 n 1 | FCALL nope 0 | FCALL add x | FCALL add -1
    FCALL add 2 n | FCALL read 1 n GET | FCALL_RO read 1 n GET | FCALL read 1 n DEL | FUNCTION STATS
    FUNCTION LIST LIBRARYNAME R* | FUNCTION LIST withcode LIBRARYNAME c* | FUNCTION LIST LIBRARYNAME | FUNCTION LIST x
    FUNCTION LIST WITHCODE WITHCODE | FUNCTION LOAD x y | FUNCTION KILL | FUNCTION DELETE nope | FUNCTION DELETE Reader
    FUNCTION RESTORE x | FUNCTION RESTORE x y | FUNCTION RESTORE x y z | FUNCTION FLUSH x | FUNCTION FLUSH SYNC SYNC
    FLUSHALL | SCRIPT FLUSH | FUNCTION DELETE reader | FCALL read 1 n GET | FCALL add 1 n 1 | FUNCTION FLUSH ASYNC
    FUNCTION LIST | FUNCTION STATS
"""


@pytest.fixture
def pair(redis):
    redis.call([b"FUNCTION", b"FLUSH"])
    yield Pair(redis)
    redis.call([b"FUNCTION", b"FLUSH"])


def load(pair, *words):
    pair.run([b"FUNCTION", b"LOAD", *words])


def test_the_first_line_of_a_library_is_checked_as_in_redis(pair):
    for line in FIRST_LINES:
        load(pair, b"REPLACE", line + b"redis.register_function('f', function() end)")


def test_the_code_of_a_library_and_its_functions_run_as_in_redis(pair):
    for line in CODE.strip().splitlines():
        load(pair, b"REPLACE", b"#!lua name=a\n" + line.encode())
        pair.run_each([[b"FCALL", b"f", b"1", b"key", b"argument"], [b"FUNCTION", b"LIST"]])
        pair.run([b"EVAL", b"return {type(math), KEYS[1]}", b"1", b"key"])


def test_the_commands_for_functions_have_the_replies_of_redis(pair):
    for code in (COUNTER, READER, COUNTER, COUNTER.replace(b"=counter", b"=other")):
        load(pair, code)
    pair.run_all(line.encode().split() for line in CALLS.strip().replace("\n", "|").split("|"))


@pytest.mark.parametrize("policy", [[], [b"APPEND"], [b"replace"], [b"FLUSH"]])
@pytest.mark.parametrize("source", ["redis", "ours"])
def test_libraries_are_copied_from_and_to_redis(pair, source, policy):
    load(pair, COUNTER)
    payload = (pair.redis.call if source == "redis" else pair.ours.run)([b"FUNCTION", b"DUMP"]).text
    load(pair, READER)
    for _ in range(2):
        pair.run([b"FUNCTION", b"RESTORE", payload, *policy])
        pair.run_all(line.split() for line in (b"FUNCTION STATS", b"FCALL add 1 n 1", b"FUNCTION DELETE counter"))
