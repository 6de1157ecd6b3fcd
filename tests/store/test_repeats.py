"""Commands that are refused before the log, as if repeated arguments would multiply the memory that they need."""

import tracemalloc

import pytest

from tests.support.script_lab import Leader, encoded
from tfraft.store import replies
from tfraft.store.repeats import REASON
from tfraft.store.scripting.finding import refusal_in
from tfraft.store.transactions import transaction

REFUSAL = replies.error(REASON)
BUILDERS = [
    lambda times: ["XREAD", "STREAMS", *["s"] * times, *[0] * times],
    lambda times: ["TF.XREADGROUP", "GROUP", "g", "c", "STREAMS", *["s"] * times, *[0] * times],
    lambda times: ["TF.NULLARRAY", "XREAD", "STREAMS", *["s"] * times, *[0] * times],
    lambda times: ["XCLAIM", "s", "g", "c", 0, *["0" * zeros + "1-1" for zeros in range(times)]],
]


@pytest.fixture
def leader():
    leader = Leader()
    leader.run("XADD", "s", "1-1", "f", "value")
    leader.run("XGROUP", "CREATE", "s", "g", 0)
    leader.run("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
    return leader


@pytest.mark.parametrize("build", BUILDERS)
def test_leader_admits_ten_repeats_but_not_eleven(leader, build):
    assert leader.run(*build(10)).count(b"value") == 10
    assert leader.run(*build(11)) == REFUSAL


@pytest.mark.parametrize("build", BUILDERS)
def test_entry_in_the_log_keeps_its_reply(leader, build):
    assert leader.store.apply(encoded(*build(11))).count(b"value") == 11


@pytest.mark.lua
def test_repeats_are_refused_in_queries_and_scripts(leader):
    words = BUILDERS[0](11)
    assert leader.store.query(encoded(*words)) == REFUSAL
    assert leader.store.query(encoded(*transaction([], [encoded(*words)]))) == b"*1\r\n" + REFUSAL
    assert leader.evaluate("return redis.pcall(unpack(ARGV))", *words) == REFUSAL


def test_bitop_converts_a_repeated_value_once(leader):
    leader.run("SET", "k", "a" * 100_000)
    tracemalloc.start()
    leader.run("BITOP", "XOR", "result", *["k"] * 501)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < 5_000_000
    assert leader.run("GET", "result") == leader.run("GET", "k")


@pytest.mark.ci
def test_difference_of_very_many_sets_does_not_overflow_the_stack(leader):
    for number in range(150):
        leader.run("SADD", number, number, "all")
    assert leader.run("SDIFF", *range(300_000)) == b"~1\r\n$1\r\n0\r\n"
    assert leader.run("SINTER", *range(150)) == b"~1\r\n$3\r\nall\r\n"


def test_other_commands_may_repeat_their_keys(leader):
    assert leader.store.query(encoded("EXISTS", *["s"] * 20)) == b":20\r\n"


def test_sort_may_have_a_hundred_patterns(leader):
    leader.run("RPUSH", "list", 1)
    assert leader.run("SORT", "list", *["GET", "#"] * 100, "STORE", "result") == b":100\r\n"
    assert leader.run("SORT", "list", *["GET", "#"] * 101, "STORE", "result") == REFUSAL
    assert leader.store.query(encoded("SORT_RO", "list", *["GET", "#"] * 101)) == REFUSAL


@pytest.mark.lua
def test_idle_time_is_refused_in_queries_scripts_and_before_the_log(leader):
    words = ["object", "IdleTime", "s"]
    in_transaction = transaction([], [encoded(*words)])
    found = [
        leader.store.query(encoded(*words)),
        leader.store.query(encoded(*in_transaction)),
        leader.evaluate("return redis.pcall(unpack(ARGV))", *words),
        leader.run(*words),
        leader.run(*in_transaction),
    ]
    assert [b"-ERR idle times are not tracked" in reply for reply in found] == [True] * 5


def test_idle_time_in_the_log_keeps_its_reply(leader):
    assert leader.store.apply(encoded("OBJECT", "IDLETIME", "s")) == b":0\r\n"


def test_an_unknown_command_is_not_repetitive():
    assert not refusal_in([b"UNKNOWN", *[b"GET"] * 200])
