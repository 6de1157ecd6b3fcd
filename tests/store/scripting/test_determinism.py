"""A script gives the same reply and the same data on every server, whatever the server has run before."""

import pytest

from tests.support.systems import takes_long
from tfraft.store import Store, codec

pytestmark = pytest.mark.lua

HISTORY = [
    "local t = {} for i = 1, 1000 do t['key' .. i] = {i} end return #t",
    "cjson.encode_number_precision(3) cjson.encode_sparse_array(true) return cjson.encode(1 / 3)",
    "math.randomseed(5) return tostring(math.random())",
    "redis.setresp(3) return tostring({})",
    "return string.rep('x', 5000000):len()",
    "error('a')",
    "local s = 'x' while true do s = s .. s end",
    "while true do end",
]
DEPENDENT = [
    "return {tostring({}), tostring(redis.call), tostring(coroutine.create(function() end))}",
    "return tostring(math.random()) .. math.random(100)",
    "return cjson.encode(1 / 3)",
    "return collectgarbage('count')",
    "return redis.call('TIME')",
    "return redis.call('SPOP', 'members')",
    """local t = {} for i = 1, 60 do t['k' .. i] = i end for i = 1, 60, 2 do t['k' .. i] = nil end
    for i = 1, 90, 3 do t['k' .. i] = 1 end local keys = {} for key in pairs(t) do keys[#keys + 1] = key end
    redis.call('SET', 'order', table.concat(keys)) return keys""",
    "return {1, {false, true}}",
    "return tostring(os.clock())",
    "local t = {} for i = 1, 9 do t[{}] = i end return cmsgpack.pack(t)",
    """local t = setmetatable({}, {__mode = 'v'}) collectgarbage() for i = 1, 9000 do t[i] = {} end
    local left = 0 for _ in pairs(t) do left = left + 1 end return left""",
]


def evaluated(store, script, command=b"EVAL"):
    words = [command, script.encode(), b"0"]
    return store.query(codec.encode(words)) if command == b"EVAL_RO" else store.apply(codec.encode(words))


@pytest.fixture(scope="module", params=["current", "retired"])
def stores(request):
    """Two servers with the same log. The first one has also answered queries, which the other has not seen."""
    stores = Store(), Store()
    for store in stores:
        if request.param == "retired":
            store.version = store.newest_version
        store.advance(1_000)
        store.apply(codec.encode([b"SADD", b"members", *(b"%d" % number for number in range(100))]))
    for script in HISTORY:
        evaluated(stores[0], script, b"EVAL_RO")
    return stores


@pytest.mark.parametrize("script", DEPENDENT)
def test_the_result_does_not_depend_on_earlier_queries(stores, script):
    first, other = stores
    for _ in range(2):
        assert evaluated(first, script) == evaluated(other, script)
    assert first.digest() == other.digest()


@takes_long
def test_a_script_that_needs_a_new_interpreter_executes_its_commands_once(stores):
    first, other = stores
    script = "local s = 'x' for i = 1, 25 do redis.call('INCR', 'n') s = s .. s end return redis.call('GET', 'n')"
    evaluated(
        first, "return string.rep('x', 3000000):len()", b"EVAL_RO"
    )  # This interpreter has less memory left than the other.
    assert evaluated(first, script) == evaluated(other, script) == b"$2\r\n25\r\n"
    assert first.digest() == other.digest()


def test_a_restarted_script_keeps_its_selected_database_and_protocol(stores):
    script = """redis.setresp(3) redis.call('SELECT', 1) redis.call('SET', 'a', math.random())
    local s = 'x' for i = 1, 25 do s = s .. s end redis.call('SET', 'b', 1) return redis.call('KEYS', '*')"""
    for store in stores:
        assert evaluated(store, script) == b"*2\r\n$1\r\na\r\n$1\r\nb\r\n"
    assert stores[0].digest() == stores[1].digest()


def test_a_table_whose_order_depends_on_addresses_cannot_be_traversed(any_store):
    for script in ("for k in pairs({[{}] = 1, a = 2}) do end", "return next({[error] = 1})"):
        assert b"has no order that is the same on all servers" in evaluated(any_store, script)
