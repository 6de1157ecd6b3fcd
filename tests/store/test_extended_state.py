"""Snapshots and checksums of everything that version 0.1.0 did not have: lists, sorted sets, streams, other databases
and scripts."""

import msgspec
import pytest

from tfraft.errors import CorruptState
from tfraft.store import Store
from tfraft.store.codec import encode
from tfraft.store.snapshots.fingerprint import Fingerprint
from tfraft.store.state.libraries import Script
from tfraft.store.types.consumer_group import ConsumerGroup
from tfraft.store.types.list_value import ListValue
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.stream_value import StreamValue

MANY = 30_000


def stream_of(many):
    """A stream in which all entries are pending, for two consumers in turn."""
    stream = StreamValue()
    stream.groups[b"group"] = group = ConsumerGroup(0)
    group.consumers = {b"a": 1, b"b": 2}
    for number in range(1, many + 1):
        stream.append(number << 64, b"*2\r\n$1\r\nf\r\n$1\r\nv\r\n")
        group.put((number << 64, (b"a", b"b")[number % 2], 1, 1))
    return stream


def extended(many=MANY):
    """A store with everything that is new, and its first database."""
    store = Store()
    database = store._shared.database_0
    database.create(b"list", ListValue(b"item %d" % number for number in range(many)))
    members = SortedSetValue()
    for number in range(many):
        members.put(b"member %d" % number, number % 7)
    database.create(b"zset", members)
    database.create(b"stream", stream_of(many))
    database.shared.database(3).put(b"key", b"value", 10**15)
    database.shared.scripts[b"sha"] = Script(b"return 1", is_loaded=True)
    return store, database


def fingerprint_of(store):
    fingerprint = Fingerprint()
    for _ in store.fingerprint(fingerprint):
        pass
    return str(fingerprint)


def restored(pieces):
    store = Store()
    store.restore(pieces)
    return store


@pytest.mark.ci
def test_a_snapshot_restores_the_extended_state():
    store, _ = extended()
    copy = restored(store.snapshot())
    assert copy.digest() == store.digest()
    assert fingerprint_of(copy) == fingerprint_of(store)


@pytest.mark.ci
def test_changes_during_a_snapshot_are_not_part_of_it():
    store, database = extended()
    before = store.digest()
    pieces = store.snapshot()
    first = next(pieces)
    items, members = database.for_change(b"list"), database.for_change(b"zset")
    items.items.append_left(b"new")
    items.items.delete(5, 20_000)
    members.put(b"member 5", 100.0)
    members.delete(0, 100)
    stream = database.for_change(b"stream")
    stream.append(1 << 100, b"*0\r\n")
    stream.groups[b"group"].acknowledge(1 << 64)
    stream.groups[b"group"].consumers[b"c"] = 3
    database.shared.database(3).remove(b"key")
    assert restored([first, *pieces]).digest() == before
    assert store.digest() != before


@pytest.mark.ci
def test_removing_a_large_value_during_a_snapshot_does_not_change_it():
    store, database = extended()
    before = store.digest()
    pieces = store.snapshot()
    first = next(pieces)
    assert database.remove(b"list")
    database.put(b"zset", b"a string")
    assert database.remove(b"stream")
    assert restored([first, *pieces]).digest() == before


def test_the_memory_of_a_large_value_is_freed_in_steps():
    store, database = extended()
    freed = []
    store.free_in_steps(freed.append)
    database.remove(b"list")
    database.put(b"zset", b"a string")
    database.remove(b"stream")
    assert [len(list(steps)) > 1 for steps in freed] == [True, True, True]


def test_the_order_of_a_list_is_part_of_the_checksums():
    stores = []
    for items in ([b"a", b"b"], [b"b", b"a"]):
        store = Store()
        store._shared.database_0.create(b"list", ListValue(items))
        stores.append(store)
    assert stores[0].digest() != stores[1].digest()
    assert fingerprint_of(stores[0]) != fingerprint_of(stores[1])


def version_of(store):
    return msgspec.msgpack.decode(next(store.snapshot())[8:])[1]


def test_a_state_without_anything_new_is_stored_as_version_0_1_0_does():
    store = Store()
    store.apply(encode([b"SET", b"key", b"value"]))
    assert (version_of(store), version_of(extended(1)[0])) == (3, 4)


def test_a_state_stays_extended_after_the_new_values_are_gone():
    store, database = extended(1)
    for key in (b"list", b"zset", b"stream"):
        database.remove(key)
    assert version_of(restored(store.snapshot())) == 4


def test_keys_in_all_databases_expire():
    store, database = extended(1)
    assert store.next_deadline_ms() == 10**15
    store.advance(10**15)
    assert (len(database.shared.database(3)), store.next_deadline_ms()) == (0, None)


@pytest.mark.parametrize(
    "damage", [(2, b"\x91\x01"), (2, b"\x90"), (1, b"\x92\x05\x91\xc4\x01a"), (99, b""), (3, b"\x93\x03\xc4\x01g\x90")]
)
def test_an_invalid_part_of_a_value_is_reported_as_damage(damage):
    code, part = damage
    from tfraft.store.snapshots.snapshot import add_rows

    with pytest.raises(CorruptState, match="damaged"):
        add_rows(Store()._shared.database_0, [(b"key", msgspec.msgpack.Ext(code, part), None)])


def test_the_memory_of_a_large_hash_is_freed_in_steps():
    store, freed = Store(), []
    store.free_in_steps(freed.append)
    store.apply(encode([b"HSET", b"hash", *(b"%d" % number for number in range(2 * MANY))]))
    store.apply(encode([b"DEL", b"hash"]))
    assert [len(list(steps)) > 1 for steps in freed] == [True]


def test_the_memory_of_a_list_is_estimated():
    store, _ = extended(10)
    assert store.query(encode([b"MEMORY", b"USAGE", b"list"])).startswith(b":")


@pytest.mark.ci
def test_the_digest_of_too_large_values_is_refused():
    store, _ = extended(60_000)
    assert b"there are more than" in store.query(encode([b"TF.DIGEST", b"list"]))


def test_an_invalid_command_that_may_wait_is_answered_with_its_error():
    assert Store().apply(encode([b"TF.WAIT", b"NONE", b"a", b"b", b"ticket"])).startswith(b"-ERR unknown command")
