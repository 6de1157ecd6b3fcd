"""Scripts that are in the log itself, as in cluster version 2, cannot crash Lua with a range for `unpack`."""

import pytest

from tfraft.store import Store, codec

pytestmark = pytest.mark.lua


@pytest.fixture
def apply():
    store = Store()
    store.version = 2
    return lambda *words: store.apply(codec.encode([word.encode() for word in words]))


@pytest.mark.parametrize(
    "call",
    [
        "unpack({}, 0, 2^31 - 1)",
        "unpack({}, ARGV[1], -1)",
        "unpack({}, 2^31, 2^32 + 5)",
        "unpack({ 1 }, -2^31 + 1)",
        "pcall(unpack, {}, -2^31, 2^31 - 1)",
        "_G['un' .. 'pack']({}, 0, 2^31 - 1)",
    ],
)
def test_script_with_an_overflowing_range_is_refused_without_any_effect(apply, call):
    reply = apply("EVAL", f"redis.call('SET', 'k', 1) return {call}", "0", "-2147483648")
    assert (reply, apply("EXISTS", "k")) == (b"-ERR too many results to unpack\r\n", b":0\r\n")


def test_script_with_another_range_is_executed_once(apply):
    assert apply("EVAL", "return redis.call('RPUSH', 'k', unpack(ARGV, 2, 3))", "0", "a", "b", "c") == b":2\r\n"
