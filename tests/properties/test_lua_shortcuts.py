"""The shortcuts for JSON and replies give the results of the general functions, which scripts in old logs use."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.script_lab import Leader, encoded
from tests.support.systems import takes_long
from tfraft.store import Store

pytestmark = pytest.mark.lua

ROUND_TRIP = """local value = cjson.decode(ARGV[1])
return {type(value), cjson.encode(value), cmsgpack.pack(value)}"""

texts = st.text('ab /"\\\0\n\x7fé', max_size=3)
values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | texts,
    lambda inner: st.lists(inner, max_size=5) | st.dictionaries(texts, inner, max_size=9),
    max_leaves=15,
)
documents = st.builds(
    json.dumps, values, ensure_ascii=st.booleans(), separators=st.sampled_from([(",", ":"), (", ", ": ")])
)
pieces = st.sampled_from([*'[]{},:" \t\0-.e', "0", "17", "x", "true", "null", "nan", '"a"', '"a":', ""])


@pytest.fixture(scope="module")
def both():
    """Executes a command with and without the shortcuts, and returns the two replies."""
    leader, store = Leader(), Store()
    store.version = store.newest_version  # It now follows a log.
    return lambda *words: (leader.run(*words), store.apply(encoded(*words)))


@given(documents)
def test_json_is_decoded_and_encoded_alike(both, document):
    fast, general = both("EVAL", ROUND_TRIP, 0, document)
    assert fast == general


@given(documents, st.integers(0, 100), st.integers(0, 1), pieces)
def test_damaged_json_gives_the_same_value_or_error(both, document, at, removed, piece):
    at %= len(document) + 1
    fast, general = both("EVAL", ROUND_TRIP, 0, document[:at] + piece + document[at + removed :])
    assert fast == general


@takes_long
@pytest.mark.parametrize(
    "script",
    [
        "return cjson.encode({1, nil, 3})",
        "return cjson.encode({[2] = 'b', [1] = 'a'})",
        "return cjson.encode({1, 2, a = 3})",
        "return cjson.encode({a = 1, [1.5] = 2})",
        "return cjson.encode({[true] = 1})",
        "return cjson.encode({[100] = 1})",
        "return cjson.encode({error})",
        "return cjson.encode({redis, {}, false, cjson.null, 1e100})",
        "return cjson.encode(nil)",
        "return cjson.encode(1, 2)",
        "return cjson.decode('1', 2)",
        "return cjson.decode(12)",
        "return cjson.decode('')",
        "return cjson.decode('false')",
        *(f"return cjson.encode(cjson.decode('{text}'))" for text in ("[1,]", "[ ]", "[[]}", '{"a":}', "[12", "[]]")),
        "return cjson.encode({1 / 3, 2 ^ 53, -1e-7, 0 * -1})",
        "return cjson.encode({[1] = 1, [3] = 2, ['1'] = 3})",
        "local t = {} for i = 1, 2500 do t[i % 1200 .. ('/'):rep(i % 30)] = i end return cjson.encode({t, t})",
        "return tostring(1 / cjson.decode('-0'))",
        "local t = {} t[1] = t return cjson.encode(t)",
        "return cjson.encode(cjson.decode(('['):rep(150) .. (']'):rep(150)))",
        "return cjson.decode(('['):rep(1001) .. (']'):rep(1001))",
        "cjson.decode_max_depth(1) return cjson.decode('[[1]]')",
        "cjson.encode_max_depth(1) return cjson.encode({{1}})",
        "cjson.decode_invalid_numbers(false) return cjson.decode('01')",
        "cjson.encode_number_precision(2) return cjson.encode(1.234)",
        "return cjson.encode_number_precision(20)",
    ],
)
def test_unusual_values_and_settings_give_the_same_result(both, script):
    fast, general = both("EVAL", script, 0)
    assert fast == general


@given(st.lists(st.sampled_from(["", "a", "_\r\n", "$1\r\n", "*1"]), min_size=1, max_size=4))
def test_replies_become_the_same_tables(both, words):
    script = """redis.call('DEL', 'h') redis.call('HSET', 'h', ARGV[1], ARGV[#ARGV])
    return cjson.encode({redis.call('HMGET', 'h', unpack(ARGV)), redis.call('HGETALL', 'h'),
      redis.call('HKEYS', 'none'), redis.call('HSCAN', 'h', 0), redis.call('SMISMEMBER', 'none', 1)})"""
    fast, general = both("EVAL", script, 0, *words)
    assert fast == general
    assert fast.startswith(b"$")
