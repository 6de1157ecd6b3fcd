"""The commands EVAL, EVALSHA and SCRIPT."""

from hashlib import sha1

import pytest

from tfraft.errors import PackageMissing
from tfraft.store import Store, codec, registry
from tfraft.store.codec import encode
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.scripting import runtime, stored
from tfraft.store.sessions import Sessions

pytestmark = pytest.mark.lua

NO_SCRIPT = b"-NOSCRIPT No matching script. Please use EVAL.\r\n"
GET = b"return redis.call('GET', KEYS[1])"


@pytest.fixture
def store(new_store):
    return new_store()


def run(store, *words):
    return store.apply(codec.encode(list(words)))


def sha_of(script):
    return sha1(script).hexdigest().encode()


def exists(store, *scripts):
    return run(store, b"SCRIPT", b"EXISTS", *map(sha_of, scripts))


def test_a_restored_store_runs_the_scripts_of_the_snapshot(store, new_store):
    run(store, b"SCRIPT", b"LOAD", b"return 1")
    restored = new_store()
    restored.restore(list(store.snapshot()))
    assert run(restored, b"EVALSHA", sha_of(b"return 1"), b"0") == b":1\r\n"


def test_a_script_can_be_loaded_twice(store):
    assert [run(store, b"SCRIPT", b"LOAD", GET) for _ in range(2)] == [b"$40\r\n%b\r\n" % sha_of(GET)] * 2


def test_the_script_cache_keeps_recently_used_scripts_and_all_loaded_ones(monkeypatch, store):
    monkeypatch.setattr(stored, "MAX_UNLOADED", 2)
    run(store, b"SCRIPT", b"LOAD", b"return 0")
    for script in (b"return 1", b"return 2", b"return 1", b"return 3"):
        run(store, b"EVAL", script, b"0")
    assert exists(store, b"return 0", b"return 1", b"return 2", b"return 3") == b"*4\r\n:1\r\n:1\r\n:0\r\n:1\r\n"


def test_a_script_that_only_reads_is_a_query_and_is_not_stored(store):
    run(store, b"SET", b"a", b"1")
    words = [b"EVAL_RO", GET, b"1", b"a"]
    assert registry.is_read(words)
    assert store.query(codec.encode(words)) == b"$1\r\n1\r\n"
    assert run(store, b"EVALSHA_RO", sha_of(GET), b"1", b"a") == NO_SCRIPT


def test_a_script_in_another_database_uses_its_keys(store):
    run(store, b"TF.IN", b"1", b"SET", b"a", b"in 1")
    assert run(store, b"TF.IN", b"1", b"EVAL", GET, b"1", b"a") == b"$4\r\nin 1\r\n"


def test_a_script_that_only_reads_names_the_missing_package(store, without_lua):
    assert b"pip install lupa" in store.query(codec.encode([b"EVAL_RO", b"return 1", b"0"]))


def test_a_store_that_runs_its_own_scripts_raises_without_lua(without_lua):
    with pytest.raises(PackageMissing, match="pip install lupa"):
        Store().apply(codec.encode([b"EVAL", b"return 1", b"0"]))


def test_a_server_without_lua_does_not_continue_after_a_script_in_the_log(store, without_lua):
    sessions = Sessions(store)
    with pytest.raises(PackageMissing, match="pip install lupa"):
        sessions.apply(CommandEnvelope(1, codec.encode([b"EVAL", b"return 1", b"0"])).encode())


def test_a_server_whose_interpreter_does_not_start_stops_instead_of_returning_an_error(monkeypatch):
    monkeypatch.setitem(runtime._SOURCES, "sandbox", b"error('a file of another version')")
    runtime._library.cache_clear()
    sessions = Sessions(Store())
    command = CommandEnvelope(1, encode([b"EVAL", b"return 1", b"0"])).encode()
    try:
        with pytest.raises(PackageMissing, match="cannot run on this server"):
            sessions.apply(command)
    finally:
        runtime._library.cache_clear()


def test_script_debug_refuses_an_unknown_mode(store):
    assert run(store, b"SCRIPT", b"DEBUG", b"MAYBE") == b"-ERR Use SCRIPT DEBUG YES/SYNC/NO\r\n"
