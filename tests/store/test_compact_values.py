"""Packed sorted sets and stream entries, and the index of large hashes and sets: less memory and time, same results."""

import gc
import tracemalloc
from collections import Counter
from random import Random

import pytest

from tests.support.systems import takes_long
from tfraft.store import Store, codec, replies
from tfraft.store.state.buckets import free_members
from tfraft.store.types import chunks, member_index, packed_entries, sorted_set_value
from tfraft.store.types.member_index import MemberIndex
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.values import SetValue


def ask(store, text):
    return replies.parse(store.apply(codec.encode(text.encode().split())))


def bytes_for_each(template, count):
    """The memory that the values need, without the keys, the buckets and the change feed."""
    warm_up, store = Store(), Store()
    commands = [template.format(number + 1) for number in range(count)]
    for command in commands:  # The tables of coverage grow when a line first runs, and would count.
        ask(warm_up, command)
    tracemalloc.start()
    try:
        for command in commands:
            ask(store, command)
        gc.collect()  # Also empties Python's free lists.
        traces = tracemalloc.take_snapshot().filter_traces([tracemalloc.Filter(True, "*/store/types/*")])
    finally:
        tracemalloc.stop()
    return sum(trace.size for trace in traces.traces) / count


@takes_long
def test_a_sorted_set_with_one_member_takes_little_memory():
    assert bytes_for_each("ZADD key:{} 1700000000.5 member", 500) < 150


@takes_long
def test_the_entries_of_a_stream_take_little_memory(monkeypatch):
    monkeypatch.setattr(chunks, "MAX_ITEMS", 64)
    assert bytes_for_each("XADD events {}-1 field value", 1280) < 70


@pytest.mark.parametrize("seed", range(3))
def test_a_packed_sorted_set_behaves_like_a_dict(monkeypatch, seed):
    monkeypatch.setattr(sorted_set_value, "MAX_PACKED", 8 if seed else 1000)
    chance, value, model = Random(seed), SortedSetValue(), {}
    for _ in range(400):
        member, score = b"m" * chance.randrange(12), float(chance.randrange(4))
        places = sorted((score, member) for member, score in model.items())
        match chance.randrange(5):
            case 0:
                assert value.remove(member) == (model.pop(member, None) is not None)
            case 1:
                assert value.delete(min(1, len(model)), min(2, len(model))) == places[1:2]
                model = {member: score for score, member in places[:1] + places[2:]}
            case _:
                assert value.put(member, score) == model.get(member)
                model[member] = score
        assert (len(value), dict(value.scores)) == (len(model), model)
        assert list(value.order) == sorted((score, member) for member, score in model.items())
        value = SortedSetValue(model) if chance.random() < 0.1 else value.copy()


@pytest.mark.parametrize("most_bytes", [0, 1000], ids=["too long to pack", "packed"])
@pytest.mark.parametrize(
    "command", ["XRANGE s 6 14", "XREVRANGE s 14 3", "XDEL s 6 12", "XTRIM s MINID 11", "XTRIM s MAXLEN 3"]
)
def test_packing_does_not_change_a_stream(monkeypatch, most_bytes, command):
    def results():
        store = Store()
        for number in range(1, 17):
            ask(store, f"XADD s {number}-0 field {number}")
        return ask(store, command), ask(store, "XADD s 20-0 a b"), ask(store, "XRANGE s - +")

    usual = results()
    monkeypatch.setattr(chunks, "MAX_ITEMS", 4)
    monkeypatch.setattr(packed_entries, "MAX_PACKED_BYTES", most_bytes)
    assert results() == usual


# --- The index ---


@pytest.fixture
def indexed(monkeypatch):
    """A store with the set `s` and the hash `h`, each of which has an index."""
    monkeypatch.setattr(member_index, "INDEXED_FROM", 5)
    store = Store()
    for number in range(10):
        ask(store, f"SADD s m{number}")
        ask(store, f"HSET h m{number} v")
    return store


@pytest.mark.parametrize(
    "command", ["SPOP s", "SPOP s 3", "SRANDMEMBER s -3", "HRANDFIELD h 2", "SSCAN s 0", "HSCAN h 0 COUNT 2"]
)
def test_a_command_does_not_walk_through_a_value_with_an_index(monkeypatch, indexed, command):
    for kind in (b"s", b"h"):
        monkeypatch.setattr(type(indexed._shared.database_0.get(kind)), "__iter__", None)
    assert not isinstance(ask(indexed, command), replies.ErrorReply)


def test_all_members_are_chosen_about_equally_often(indexed):
    counts = Counter(ask(indexed, "SRANDMEMBER s -2000"))
    assert len(counts) == 10
    assert all(140 < count < 260 for count in counts.values())


def test_popping_returns_each_member_once(indexed):
    assert sorted(ask(indexed, "SPOP s") for _ in range(10)) == [b"m%d" % number for number in range(10)]


def test_a_reply_that_would_be_too_long_is_refused(monkeypatch, indexed):
    monkeypatch.setattr(replies, "MAX_TOGETHER_BYTES", 10)
    assert "out of range" in ask(indexed, "SRANDMEMBER s -6").message


def test_before_cluster_version_4_choices_do_not_depend_on_the_index(monkeypatch):
    def popped():
        store = Store()
        store.version = 3
        for number in range(10):
            ask(store, f"SADD s m{number}")
        return [ask(store, "SPOP s") for _ in range(5)]

    usual = popped()
    monkeypatch.setattr(member_index, "INDEXED_FROM", 2)
    assert popped() == usual


def test_a_copy_of_a_set_has_an_index_of_its_own(indexed):
    for command in ("COPY s t", "SREM s m1", "SREM t m2", "SADD s x", "SADD t y"):
        ask(indexed, command)
    assert [sorted(ask(indexed, f"SSCAN {key} 0")[1]) for key in "st"] == [
        sorted(ask(indexed, f"SMEMBERS {key}")) for key in "st"
    ]


def test_an_index_that_has_missed_a_change_is_built_again(monkeypatch):
    monkeypatch.setattr(member_index, "INDEXED_FROM", 1)
    members = SetValue({b"a": None})
    members.indexed()
    members[b"b"] = None
    assert sorted(members.indexed().at([0, 1])) == [b"a", b"b"]


def test_the_index_of_a_removed_value_is_freed_in_steps():
    members = SetValue()
    members.index = MemberIndex()
    assert len(list(free_members(members))) == member_index.PARTS // 16
