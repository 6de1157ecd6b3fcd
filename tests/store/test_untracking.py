"""The work of the garbage collector does not grow with the data."""

import gc
import tracemalloc
from collections import Counter

import pytest

from tests.support.systems import takes_long
from tfraft.store import Store, codec
from tfraft.store.types.untracking import _function_in, untracked

LONG = "x" * 9000
KINDS = {
    "hash": ["HSET {key} f{n} v"],
    "expiring hash": ["HSET {key} f{n} v", "HEXPIRE {key} 1000 FIELDS 1 f{n}"],
    "set": ["SADD {key} m{n}"],
    "list": ["RPUSH {key} a{n} b", "LPUSH {key} c", "LREM {key} 1 c"],
    "sorted set": ["ZADD {key} {n} m{n}"],
    "stream": ["XADD {key} * f v"],
    "group": ["XADD {key} * f v", "XGROUP CREATE {key} g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS {key} >"],
}
SMALL = KINDS | {"unpacked sorted set": ["ZADD {key} 1 " + LONG], "string": ["SET {key} v EX 1000"]}


def fill(store, commands, keys):
    for number, key in enumerate(keys):
        for command in commands:
            store.apply(codec.encode(command.format(key=key, n=number).encode().split()))
    return store


def tracked_in(store):
    """The number of references that the collector follows in the keys and values, by the type of their holders."""
    gc.collect(0)  # Tuples are untracked when they survive their first collection.
    buckets = store._shared.database_0._buckets
    waiting, seen, found = [bucket.values for bucket in buckets if bucket.values], set(), Counter()
    while waiting:
        holder = waiting.pop()
        if id(holder) not in seen and not isinstance(holder, type):
            seen.add(id(holder))
            waiting += (referents := gc.get_referents(holder))
            found[type(holder).__name__] += len(referents) * gc.is_tracked(holder)
    return +found


def restored(store, commands, keys):
    other = Store()
    other.restore(store.snapshot())
    return other


def changed_during_a_snapshot(store, commands, keys):
    pieces = store.snapshot()
    next(pieces)
    return fill(store, commands, keys[:50])


def copied_and_dumped(store, commands, keys):
    for key in set(keys):
        payload = store.query(codec.encode([b"DUMP", key.encode()])).partition(b"\n")[2][:-2]
        assert store.apply(codec.encode([b"RESTORE", key.encode() + b"r", b"0", payload])) == b"+OK\r\n"
    return fill(store, ["COPY {key} {key}c"], set(keys))


HISTORIES = [lambda store, commands, keys: store, restored, changed_during_a_snapshot, copied_and_dumped]


@takes_long
@pytest.mark.parametrize("kind", SMALL)
def test_collector_sees_nothing_of_small_values(kind):
    keys = [f"k{number}" for number in range(20)]
    for history in HISTORIES:
        assert tracked_in(history(fill(Store(), SMALL[kind], keys), SMALL[kind], keys)) == {}


@pytest.mark.ci
@pytest.mark.parametrize("kind", KINDS)
def test_collector_sees_hardly_anything_of_a_large_value(kind):
    keys = ["k"] * (10_100 if kind in ("hash", "sorted set") else 2_100)  # Enough for an index, or several chunks.
    store = fill(Store(), KINDS[kind], keys)
    for history in HISTORIES:
        assert tracked_in(history(store, KINDS[kind], keys)).total() < 50


@takes_long
@pytest.mark.parametrize("kind", SMALL)
def test_deleted_values_are_freed(kind):
    store, keys = Store(), ["k"] * 300
    commands = [*SMALL[kind], "APPEND {key}x x", "DEL {key} {key}x"]
    fill(store, commands, keys)
    tracemalloc.start()
    try:
        fill(store, commands, keys)
        filters = [tracemalloc.Filter(True, "*/store/types/*"), tracemalloc.Filter(True, "*/store/commands/*")]
        left = tracemalloc.take_snapshot().filter_traces(filters).statistics("filename")
    finally:
        tracemalloc.stop()
    assert sum(line.count for line in left) < len(keys)


def test_objects_stay_tracked_if_python_lacks_the_function():
    items = []
    _function_in(None)(items)
    assert gc.is_tracked(items)


def test_objects_that_the_collector_never_tracks_are_left_alone():
    assert untracked(b"text") == b"text"
