"""A transaction that only reads needs log time to advance only if one of its commands does."""

import pytest

from tfraft.store import codec
from tfraft.store.commands.fenced_locks import FENCE
from tfraft.store.transactions import transaction
from tfraft.version import SCRIPT_EFFECTS_SINCE

START_MS = 1000
DEADLINE_MS = 2000
EXPIRING = ["PEXPIREAT k 2000", "TF.IN 1 PEXPIREAT k 2000", "HPEXPIREAT h 2000 FIELDS 1 f", "PEXPIREAT s 2000"]
READS = [
    "GET k",
    "mget lasting k",
    "PTTL k",
    "TF.IN 1 GET k",
    "TF.IN 1 PTTL k",
    "TF.IN 1 DBSIZE",
    "TF.NULLARRAY GET k",
    "HGETALL h",
    "HPTTL h FIELDS 1 f",
    "SCAN 0",
    "SORT_RO names BY nosort GET *",
    "XPENDING s g",
    "XPENDING s g - + 1",
    "XINFO CONSUMERS s g",
]


def query(*lines, watched=()):
    return codec.encode(transaction(watched, [codec.encode(line.encode().split()) for line in lines]))


@pytest.fixture(autouse=True)
def keys(store, run):
    store.advance(START_MS)
    run("MSET k v lasting v")
    run("HSET h f v lasting v")
    run("RPUSH names k")
    run("XADD s 1 f v")
    run("XGROUP CREATE s g 0")
    run("XREADGROUP GROUP g c STREAMS s >")


@pytest.fixture(params=EXPIRING)
def deadline(request, run):
    run("TF.IN 1 SET k v")
    assert run(request.param).endswith(b":1\r\n")


@pytest.mark.parametrize("now_ms", [DEADLINE_MS - 1, DEADLINE_MS])
def test_a_reply_without_a_log_entry_is_the_same_as_after_one(store, deadline, now_ms):
    replies = {line: store.query_at(query("GET lasting", line), now_ms) for line in READS}
    answered = {line: reply for line, reply in replies.items() if reply is not None}
    store.advance(now_ms)
    assert answered == {line: store.query(query("GET lasting", line)) for line in answered}


def test_keys_that_expire_later_need_no_time(store, deadline):
    assert store.query_at(query("GET k", "TF.IN 1 GET k", "HGETALL h", "SCAN 0"), DEADLINE_MS - 1) is not None


def test_other_keys_that_have_expired_need_no_time(store, deadline):
    assert store.query_at(query("GET lasting", "TTL lasting"), DEADLINE_MS) == b"*2\r\n$1\r\nv\r\n:-1\r\n"


def test_idle_times_need_the_time_even_if_nothing_expires(store):
    assert store.query_at(query("GET lasting", "XPENDING s g - + 1"), START_MS + 1) is None


def test_a_summary_of_pending_entries_needs_no_time(store):
    assert store.query_at(query("GET lasting", "XPENDING s g"), START_MS + 1) is not None


@pytest.mark.parametrize("version", [1, FENCE + b"1"])
def test_a_watched_key_or_fence_needs_the_time(store, deadline, version):
    assert store.query_at(query("GET lasting", watched=[(b"k", version)]), DEADLINE_MS) is None


@pytest.mark.parametrize("part", [b"\xc1", codec.encode([]), query("GET k")])
def test_a_malformed_transaction_gets_its_error_at_once(store, deadline, part):
    assert store.query_at(codec.encode(transaction([], [part])), DEADLINE_MS).startswith(b"-ERR")


@pytest.mark.parametrize(("version", "needs_time"), [(SCRIPT_EFFECTS_SINCE - 1, True), (SCRIPT_EFFECTS_SINCE, False)])
def test_a_script_needs_no_time_before_a_deadline_if_the_node_checks_its_calls(store, deadline, version, needs_time):
    store.version = version
    store.query_script = lambda query, now_ms: b"+RAN\r\n"
    assert store.needs_time(query("EVAL_RO return 0"), DEADLINE_MS - 1) is needs_time
