"""What scripts return and how they are refused. `tests/whole/differential` compares much more with a real Redis."""

import pytest

from tfraft.store import codec

pytestmark = pytest.mark.lua


@pytest.fixture
def store(new_store):
    store = new_store()
    store.advance(5_250)
    return store


def run(store, *words):
    return store.apply(codec.encode([word.encode() if isinstance(word, str) else word for word in words]))


def text(value):
    return b"$%d\r\n%b\r\n" % (len(value), value)


@pytest.mark.parametrize(
    ("script", "reply"),
    [
        ("return 'a'", text(b"a")),
        ("return 3.9", b":3\r\n"),
        ("return 2^70", b":-9223372036854775808\r\n"),
        ("return true", b":1\r\n"),
        ("return false", b"_\r\n"),
        ("return {ok='fine'}", b"+fine\r\n"),
        ("return {err='My error'}", b"-My error\r\n"),
        ("return redis.call('PING')", b"+PONG\r\n"),
        ("return redis.call('PING', 'x')", text(b"x")),
        ("return redis.call('ECHO', 'x')", text(b"x")),
        ("return redis.call('TIME')", b"*2\r\n" + text(b"5") + text(b"250000")),
        ("redis.call('SELECT', 2); redis.call('SET', 'a', 'b'); return redis.call('DBSIZE')", b":1\r\n"),
        ("return redis.acl_check_cmd('SET', 'a', 'b')", b":1\r\n"),
        ("redis.call('HSET', 'h', 'a', '1'); return redis.call('HGETALL', 'h')", b"*2\r\n" + text(b"a") + text(b"1")),
        (
            "redis.call('HSET', 'h', 'a', '1'); return redis.call('HRANDFIELD', 'h', 5, 'WITHVALUES')",
            b"*2\r\n" + text(b"a") + text(b"1"),
        ),
        ("return struct.pack('>f', 1e300) == struct.pack('>f', math.huge)", b":1\r\n"),
        ("return cjson.encode({1, 2})", text(b"[1,2]")),
        ("#!lua flags=no-writes\nreturn 1", b":1\r\n"),
    ],
)
def test_a_script_returns_what_it_returns_in_redis(store, script, reply):
    assert run(store, "EVAL", script, "0") == reply


@pytest.mark.parametrize(
    ("script", "error"),
    [
        ("#!lua", b"Invalid script shebang"),
        ("#!python\nreturn 1", b"Unexpected engine in script shebang: #!python"),
        ("#!lua x=1\nreturn 1", b"Unknown lua shebang option: x=1"),
        ("#!lua flags=none\nreturn 1", b"Unexpected flag in script shebang: none"),
        ("#!lua flags=no-writes\nreturn redis.call('SET', 'a', 'b')", b"Write commands are not allowed"),
        ("return redis.acl_check_cmd('NONE')", b"Invalid command passed to redis.acl_check_cmd()"),
        ("return redis.acl_check_cmd({})", b"Lua redis lib command arguments must be strings or integers"),
        ("return redis.call('SELECT', 99)", b"DB index is out of range"),
        ("return redis.call('GET', {})", b"arguments must be strings or integers"),
        ("return redis.call('SUBSCRIBE', 'a')", b"not allowed from script"),
        ("return redis.call('PING', 'a', 'b')", b"Wrong number of args"),
        ("return (", b"Error compiling script"),
    ],
)
def test_an_invalid_script_is_refused(store, script, error):
    assert error in run(store, "EVAL", script, "0")


@pytest.mark.parametrize(
    ("words", "reply"),
    [
        (["EVALSHA", "abc", "0"], b"-NOSCRIPT No matching script. Please use EVAL.\r\n"),
        (["EVALSHA", "0" * 40, "0"], b"-NOSCRIPT No matching script. Please use EVAL.\r\n"),
        (["EVAL", "return 1", "x"], b"-ERR value is not an integer or out of range\r\n"),
        (["EVAL", "return 1", "-1"], b"-ERR Number of keys can't be negative\r\n"),
        (["EVAL", "return 1", "2", "a"], b"-ERR Number of keys can't be greater than number of args\r\n"),
        (["EVAL_RO", "#!lua\nreturn 1", "0"], b"-ERR Can not execute a script with write flag using *_ro command.\r\n"),
        (["SCRIPT", "FLUSH", "NOW"], b"-ERR SCRIPT FLUSH only support SYNC|ASYNC option\r\n"),
    ],
)
def test_invalid_arguments_return_the_error_of_redis(store, words, reply):
    assert run(store, *words) == reply


def test_an_invalid_script_is_not_loaded(store):
    assert run(store, "SCRIPT", "LOAD", "return (").startswith(b"-ERR Error compiling script")


def test_the_sha_may_be_in_upper_case(store):
    sha = run(store, "SCRIPT", "LOAD", "return 7").split(b"\r\n")[1]
    assert run(store, "EVALSHA", sha.upper(), "0") == b":7\r\n"
