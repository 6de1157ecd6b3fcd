"""A query may call scripts with EVAL, EVALSHA and FCALL if they cannot write."""

import pytest

from tests.support.script_lab import Leader, encoded
from tfraft.client.sending.reading_scripts import is_refused_write
from tfraft.store.reading_scripts import cannot_write
from tfraft.store.scripting.stored import MAX_UNLOADED, sha_of

GET = b"return redis.call('GET', 'a')"
DEL = b"return redis.call('DEL', 'a')"
LIBRARY = """#!lua name=a
redis.register_function{function_name='get', flags={'no-writes'}, callback=function() return redis.call('GET', 'a') end}
redis.register_function('del', function() return redis.call('DEL', 'a') end)"""


@pytest.fixture
def store():
    leader = Leader()
    for words in (("SET", "a", 1), ("SCRIPT", "LOAD", GET), ("SCRIPT", "LOAD", DEL), ("FUNCTION", "LOAD", LIBRARY)):
        leader.run(*words)
    return leader.store


@pytest.mark.lua
@pytest.mark.parametrize("call", [("eval", GET), ("EVALSHA", sha_of(GET).upper()), ("FCALL", "GET")])
def test_a_query_may_call_a_script_that_cannot_write(store, call):
    assert store.query(encoded(*call, 0)) == b"$1\r\n1\r\n"


@pytest.mark.lua
@pytest.mark.parametrize("call", [("EVAL", DEL), ("EVALSHA", sha_of(DEL)), ("FCALL", "del"), ("EVAL", "return 'new'")])
def test_a_query_is_refused_if_its_script_may_write_or_has_to_be_stored(store, call):
    assert is_refused_write(store.query(encoded(*call, 0)))


@pytest.mark.parametrize("call", [("EVALSHA", "0" * 40), ("FCALL", "other")])
def test_a_query_with_an_unknown_script_gets_the_error_of_a_write(store, call):
    assert store.query(encoded(*call, 0)) == Leader().run(*call, 0)


@pytest.mark.lua
def test_a_transaction_is_a_query_if_its_scripts_cannot_write(store):
    calls = encoded("EVAL", GET, 0), encoded("TF.IN", 2, "FCALL", "get", 0)
    assert store.query(encoded("TF.EXEC", 0, *calls)) == b"*2\r\n$1\r\n1\r\n_\r\n"


def test_a_transaction_with_a_write_is_no_query(store):
    assert is_refused_write(store.query(encoded("TF.EXEC", 0, encoded("EVAL", GET, 0), encoded("DEL", "a"))))


@pytest.mark.parametrize(("words", "may_write"), [([b"FCALL", b"get", b"0"], False), ([b"SET", b"a", b"1"], True)])
def test_the_store_tells_a_sender_whether_to_try_a_query(store, words, may_write):
    assert store.may_write(words) is may_write


def test_before_version_3_no_call_is_a_query(store):
    store.version = 2
    assert is_refused_write(store.query(encoded("EVAL", GET, 0)))


def test_more_scripts_can_be_examined_than_are_remembered():
    assert all(cannot_write(b"return %d" % number) for number in range(2 * MAX_UNLOADED + 1))


@pytest.mark.parametrize(
    "script",
    [
        "return 1",
        "return redis.call('GET', KEYS[1])",
        'return {redis.pcall ( "hlen", KEYS[1]), redis.call("time")}',
        "redis.log(redis.LOG_NOTICE, 'x') return redis.status_reply(redis.sha1hex(''))",
        "#!lua flags=no-writes\nreturn redis.call(ARGV[1])",
        "local rcall = redis.call;\nreturn {rcall('LLEN', 'a'), rcall('ZCARD', 'b')}",
    ],
)
def test_a_script_that_names_only_reads_cannot_write(script):
    assert cannot_write(script.encode())


@pytest.mark.parametrize(
    "script",
    [
        'if redis.call("get", "a") then redis.call("del", "a") end',
        "return redis.call(ARGV[1])",
        "return redis.call('GET' .. 'DEL', 'a')",
        "return redis.call('PUBLISH', 'a', 'b')",
        "return redis.call('SORT', 'a', ARGV[1], 'b')",
        "local call = redis.call return call('DEL', 'a')",
        "local call = redis.call local other = call return other('DEL', 'a')",
        "local removed = redis.call\n('DEL', 'a')",
        "local done = redis.call'FLUSHALL'",
        "local done = redis.call[[FLUSHALL]]",
        "local done = redis.call --\n('FLUSHALL')",
        "return redis['call']('DEL', 'a')",
        "return _G['red' .. 'is'].call('DEL', 'a')",
        "return loadstring(ARGV[1])()",
        "#!lua\nreturn 1",
        "#!python\nreturn 1",
    ],
)
def test_any_other_script_may_write(script):
    assert not cannot_write(script.encode())


@pytest.mark.parametrize(
    ("script", "is_read"),
    [
        ("return server.call('GET', 'a')", True),
        ("local call = server.call; return call('GET', 'a')", True),
        ("return cjson.decode(redis.call('GET', 'server:1')).server", True),
        ("local server = redis.call('GET', 'server.name') return {server=server} -- the server", True),
        ("return server.call('DEL', 'a')", False),
        ("return redis.call('GET', 'a') and server.pcall('DEL', 'a')", False),
        ("local other = server; return other.call('DEL', 'a')", False),
        ("return 'a'..server['call']('INCR', 'a')", False),
    ],
)
def test_server_counts_as_another_name_for_redis(script, is_read):
    assert cannot_write(script.encode()) is is_read
