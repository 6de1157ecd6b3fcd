"""The commands behind the locks of the Python client: the queue, the tokens, and fenced transactions."""

from random import Random

import pytest

from tfraft.store import Store, codec, replies
from tfraft.store.commands.fenced_locks import Ownership, owner_of
from tfraft.store.growth import adds_data
from tfraft.store.transactions import transaction

LOST = b"-LEASELOST nothing was executed: the lease has ended\r\n"


@pytest.fixture
def store():
    return Store()


def run(store, line):
    return replies.parse(store.apply(codec.encode(line.encode().split())))


def acquire(store, name, ttl_ms=100):
    return run(store, f"TF.ACQUIRE lock {name} {ttl_ms} {name}")[0]


def owner(store):
    return owner_of(store.first_database, b"lock")


def fenced(token):
    return codec.encode(transaction([(b"lock", b"#%d" % token)], [codec.encode([b"INCR", b"n"])]))


def test_contenders_own_the_lock_in_the_order_of_their_arrival(store):
    tokens = {name: acquire(store, name) for name in "cab"}
    for name, token in tokens.items():
        assert owner(store) == Ownership(token, name.encode())
        run(store, f"HDEL lock {name}")
    assert owner(store) == Ownership()


def test_renewal_keeps_the_place_and_postpones_the_expiry(store):
    first, second = acquire(store, "a"), acquire(store, "b", 1000)
    store.advance(99)
    assert run(store, "TF.RENEW lock a 100") == first
    store.advance(198)
    assert owner(store).token == first
    store.advance(199)
    assert (owner(store).token, run(store, "TF.RENEW lock a 100")) == (second, None)


@pytest.mark.parametrize("line", ["FLUSHALL", "DEL lock", "SWAPDB 0 1", "RENAME lock other"])
def test_tokens_grow_after_the_lock_was_removed(store, line):
    token = acquire(store, "a")
    run(store, line)
    assert acquire(store, "b") > token


def test_tokens_grow_after_an_older_state_was_restored(store):
    backup = list(store.snapshot())
    tokens = [acquire(store, number) for number in range(100)]
    store.restore(backup)
    store.advance(1)
    assert acquire(store, "b") > max(tokens)


def test_snapshot_keeps_the_queue(store):
    tokens = [acquire(store, name, ttl_ms) for name, ttl_ms in (("b", 10), ("a", 20))]
    restored = Store()
    restored.restore(store.snapshot())
    restored.advance(10)
    assert owner(restored).token == tokens[1]


def test_only_the_owner_can_fence_a_transaction(store):
    assert store.apply(fenced(0)) == LOST
    first, second = acquire(store, "a"), acquire(store, "b", 1000)
    assert [store.apply(fenced(first)), store.apply(fenced(second))] == [b"*1\r\n:1\r\n", LOST]
    store.advance(100)
    assert [store.apply(fenced(first)), store.apply(fenced(second))] == [LOST, b"*1\r\n:2\r\n"]


def test_owner_is_the_lowest_entry_whatever_has_changed_the_hash(store):
    lines = (
        ["TF.ACQUIRE lock {} 20 v"] * 3 + ["TF.RENEW lock {} 20"] * 3 + ["HDEL lock {}", "HPERSIST lock FIELDS 1 {}"]
    )
    lines += [f"HSET lock {{}} {7:020}", f"HSETEX lock KEEPTTL FIELDS 1 {{}} {5:020}"]
    random = Random(0)
    for time_ms in range(1, 1000):
        store.advance(time_ms)
        run(store, random.choice(lines).format(random.choice("abcdef")))
        assert owner(store).token == int(min(run(store, "HVALS lock"), default=b"0")[:20])


def test_joining_and_renewing_do_not_search_the_queue(store, monkeypatch):
    first, _ = acquire(store, "a"), acquire(store, "b")
    monkeypatch.setattr(type(store.first_database.get(b"lock")), "values", None)
    acquire(store, "c")
    assert [run(store, f"TF.RENEW lock {name} 100") for name in "abc"] == [first] * 3


def test_fence_needs_cluster_version_4(store):
    assert store.version_needed(fenced(1)) == (4, "TF.EXEC")
    store.version = 3
    assert store.apply(fenced(1)) == replies.NIL


@pytest.mark.parametrize("line", ["SET lock 1", "HSET lock a text", "RPUSH lock 1"])
def test_key_with_other_contents_has_no_owner(store, line):
    run(store, line)
    assert owner(store) == Ownership()


@pytest.mark.parametrize("duration", ["0", "-1", "soon"])
def test_invalid_time_to_live_changes_nothing(store, duration):
    assert run(store, f"TF.ACQUIRE lock a {duration} v").code == "ERR"
    assert run(store, "EXISTS lock") == 0


def test_full_server_accepts_renewals_and_releases_but_no_new_contenders():
    lines = b"TF.RENEW lock a 100", b"HDEL lock a", b"TF.ACQUIRE lock a 100 v"
    assert [adds_data(codec.encode(line.split())) for line in lines] == [False, False, True]
