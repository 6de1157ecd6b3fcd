"""The cost of a call grows with its work, not with the square of it, nor with the size of its fields."""

import gc
import sys
from collections import Counter, OrderedDict, UserDict
from collections.abc import MutableSequence, MutableSet
from itertools import count

import pytest
from pydantic import BaseModel, field_validator

from tests.objects.holder import Holder
from tests.support.bank import Bank
from tests.support.script_lab import Leader, encoded
from tfraft import command
from tfraft.store.draft import OVERLAID_FROM
from tfraft.store.transactions import transaction


class Counted(bytes):
    """A name in a hash. Counts how often code in C looks it up."""

    lookups = count()

    def __hash__(self):
        next(self.lookups)
        return super().__hash__()


def steps_of(annotation, size, operation, times, stored_value="null", **default):
    """The number of function calls and lookups for `times` operations on a field with `size` entries."""
    # The first `isinstance` with an abstract class visits all its subclasses, of which other tests may have many.
    count_steps(annotation, 10, operation, 5, stored_value, default)
    return count_steps(annotation, size, operation, times, stored_value, default)


def count_steps(annotation, size, operation, times, stored_value, default):
    one, calls = Holder({"x": annotation}, **default), count()
    words = [word for number in range(size) for word in (str(number), stored_value)]
    one.run("HSET", "tf-raft:object:Holder:x", *words)
    stored = one.database.get(b"tf-raft:object:Holder:x")
    entries = {Counted(name): value for name, value in stored.items()}
    stored.clear()
    stored.update(entries)
    Counted.lookups, profiler = calls, sys.getprofile()
    gc.disable()  # It would run the finalizers of earlier tests.
    sys.setprofile(lambda *event: next(calls))
    try:
        one.change(lambda self: [operation(self.x) for _ in range(times)])
    finally:
        sys.setprofile(profiler)
        gc.enable()
    return next(calls)


AT_AN_END = [
    (dict[int, None], lambda queue: queue.pop(next(iter(queue)))),
    (dict[int, None], lambda queue: queue.pop(next(iter(queue.items()))[0])),
    (dict[int, None], lambda stack: stack.popitem()),
    (MutableSet[int], lambda members: members.pop()),
    (MutableSequence[None], lambda stack: stack.pop()),
]


@pytest.mark.parametrize(
    ("annotation", "operation"),
    [*AT_AN_END, *((MutableSequence[None], one) for one in (lambda x: x.pop(0), lambda x: x.insert(0, None)))],
)
def test_four_times_as_many_operations_take_four_times_as_many_steps(annotation, operation):
    assert steps_of(annotation, 400, operation, 400) < 5 * steps_of(annotation, 100, operation, 100)


@pytest.mark.parametrize(("annotation", "operation"), AT_AN_END)
def test_an_operation_at_an_end_takes_no_longer_in_a_large_field(annotation, operation):
    assert steps_of(annotation, 2000, operation, 5) < 1.5 * steps_of(annotation, 10, operation, 5)


@pytest.mark.parametrize(
    ("default", "operation"),
    [
        (Counter(), lambda counts: counts.update([3])),
        (Counter(), lambda counts: counts.subtract({3: 1})),
        (OrderedDict(), lambda cache: cache.move_to_end(next(iter(cache)))),
    ],
)
def test_counting_and_moving_take_no_longer_in_a_large_field(default, operation):
    large, small = (steps_of(dict[int, int], size, operation, 5, "1", x=default) for size in (2000, 10))
    assert large < 1.5 * small


@pytest.mark.parametrize(
    ("plain", "operation"),
    [
        (Counter(a=1, b=2), lambda counts: (counts.update("cac", a=5), counts.update(counts))),
        (Counter(a=1, b=2), lambda counts: (counts.subtract("cac", b=5), counts.subtract({"d": 1}))),
        (OrderedDict(a=1, b=2, c=3), lambda cache: [*map(cache.move_to_end, "aab"), cache.move_to_end("a", False)]),
    ],
)
def test_counting_and_moving_have_the_results_of_python(plain, operation):
    one, expected = Holder({"x": dict[str, int]}), plain.copy()
    one.assign(x=plain)
    one.change(lambda self: operation(self.x))
    operation(expected)
    assert one.look(lambda self: [*self.x.items()]) == [*expected.items()]


@pytest.mark.parametrize(
    ("annotation", "operation"),
    [
        (dict[int, None], lambda jobs: jobs != {}),
        (dict[int, None], lambda jobs: jobs in (None, {1: None})),
        (MutableSet[int], lambda members: members.issuperset([1])),
        (MutableSet[int], lambda members: members.issubset([1])),
        (MutableSet[int], lambda members: members.intersection([1, -1])),
    ],
)
def test_a_comparison_with_a_small_collection_takes_no_longer_in_a_large_field(annotation, operation):
    assert steps_of(annotation, 2000, operation, 5) < 1.5 * steps_of(annotation, 10, operation, 5)


@pytest.mark.parametrize("plain", [{"a": 1, "b": 0}, Counter(a=1, b=0), OrderedDict(a=1, b=0)])
def test_comparing_a_mapping_has_the_results_of_python(plain):
    others = [None, {}, {"a": 1}, {"b": 0, "a": 1}, Counter(a=1), OrderedDict(b=0, a=1), UserDict(a=1, b=0)]
    one = Holder({"x": dict[str, int]})
    one.assign(x=plain)
    assert one.look(lambda self: [self.x == other for other in others]) == [plain == other for other in others]


@pytest.mark.parametrize("other", [[], [1, 1], [1, 4], [1.0], ["a", 2], [1, 2, 3], [1, 2, 3, None]])
def test_comparing_a_set_has_the_results_of_python(other):
    def results(x):
        return x.issuperset(iter(other)), x.issubset(iter(other)), x.intersection(iter(other), [1, 3]), x.intersection()

    one = Holder({"x": MutableSet[int]})
    one.assign(x={1, 2, 3})
    assert one.look(lambda self: results(self.x)) == results({1, 2, 3})


class Stack(Bank, name="Bank"):
    @command
    def pop(self) -> str:
        return self.accounts.popitem()[0]


def test_the_last_entry_of_a_large_field_is_found_after_earlier_calls_on_the_same_draft():
    leader = Leader()
    leader.scripts.methods.load(Stack)
    leader.run("HSET", "tf-raft:object:Bank:accounts", *(word for name in range(OVERLAID_FROM) for word in (name, 1)))
    pop, add = ("EVALMETHOD", "Bank", "pop", "{}"), ("HSET", "tf-raft:object:Bank:accounts", "new", 1)
    reply = leader.apply(encoded(*transaction([], [encoded(*words) for words in (pop, add, pop, pop)])))
    assert reply.split(b'"')[1::2] == [b"999", b"new", b"998"]


def test_a_query_validates_each_record_once():
    validated = []

    class Booking(BaseModel):
        room: int

        @field_validator("room")
        @classmethod
        def note(cls, room):
            validated.append(room)
            return room

    one = Holder({"x": dict[str, Booking]})
    one.assign(x={"a": Booking(room=1), "b": Booking(room=2)})
    validated.clear()
    assert one.look(lambda self: sum(booking.room for booking in self.x.values())) == 3
    assert sorted(validated) == [1, 2]
