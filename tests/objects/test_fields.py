"""Fields behave like Python's own values, and keep only what has their type."""

import heapq
from collections import deque
from collections.abc import Mapping, MutableMapping, MutableSequence, MutableSet, Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from decimal import Decimal
from enum import Enum
from typing import Annotated, Any, ClassVar
from uuid import uuid4
from zoneinfo import ZoneInfo

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.objects.holder import holder
from tfraft import CommandError, Replicated, SettingError, TypeMismatch, command


@dataclass(eq=False)
class Account:
    balance: int = 0
    tags: list[str] = field(default_factory=list)


class Colour(Enum):
    RED = "red"


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (int, 2**80),
        (str, "Zoë\n"),
        (bytes, b"\xff\0"),
        (Decimal, Decimal("0.10")),
        (datetime, datetime(2026, 1, 2, tzinfo=UTC)),
        (Colour, Colour.RED),
        (tuple[int, str], (1, "a")),
        (set[str], {"a", "b"}),
        (dict[int, list[float]], {1: [0.5]}),
        (dict[tuple[str, int], bool], {("a", 1): True}),
        (int | None, None),
        (Any, {"a": [1]}),
    ],
)
def test_a_value_is_read_back_in_a_later_call(annotation, value):
    change, look = holder(annotation)
    change(lambda self: setattr(self, "x", value))
    assert look(lambda self: self.x == value)


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (int, "1"),
        (int, 1.5),
        (int, True),
        (int, None),
        (str, b"text"),
        (str, uuid4()),
        (str, date(2026, 1, 2)),
        (str, "\ud800"),
        (float | None, float("nan")),
        (Decimal, "1"),
        (list[int], [1, "2"]),
        (Account, Account("1")),
        (Account, {"balance": 1}),
        (Any, object()),
        (Any, b"bytes"),
        (Annotated[int, msgspec.Meta(ge=0)], -1),
        (MutableMapping[str, int], {"a": "1"}),
        (MutableMapping[str, int], {1: 1}),
        (MutableMapping[str, int], [1]),
        (MutableSet[int], {"1"}),
    ],
)
def test_a_value_of_another_type_is_refused_with_the_name_of_the_field(annotation, value):
    change, _ = holder(annotation)
    with pytest.raises(TypeMismatch, match=r"Holder\.x"):
        change(lambda self: setattr(self, "x", value))


def test_a_tuple_is_accepted_as_a_sequence():
    change, look = holder(Sequence[int])
    change(lambda self: setattr(self, "x", (1, 2)))
    assert look(lambda self: self.x) == (1, 2)


def test_changes_in_place_are_stored():
    change, look = holder(MutableMapping[str, Account])
    change(lambda self: self.x.setdefault("ada", Account()).tags.append("new"))
    change(lambda self: [setattr(account, "balance", 5) for account in self.x.values()])
    assert look(lambda self: vars(self.x["ada"])) == {"balance": 5, "tags": ["new"]}


def test_a_default_is_not_changed_in_place():
    default = [3]
    change, look = holder(list[int], x=default)
    change(lambda self: heapq.heappush(self.x, 1))
    assert (look(lambda self: self.x), default) == ([1, 3], [3])


def test_a_change_in_place_to_another_type_is_refused():
    change, look = holder(list[int])
    with pytest.raises(TypeMismatch, match=r"Holder.x: Expected `int`, got `str` - at `\$\[0\]`"):
        change(lambda self: self.x.append("1"))
    assert look(lambda self: self.x) == []


@pytest.mark.parametrize("work", [lambda self: self.x.clear(), lambda self: self.x["a"].append(1)])
def test_a_query_that_changes_a_field_is_refused(work):
    change, look = holder(dict[str, list[int]])
    change(lambda self: self.x.update(a=[]))
    with pytest.raises(CommandError, match="make it a @command"):
        look(work)
    assert look(lambda self: self.x.copy()) == {"a": []}


def test_a_field_without_a_value_says_so():
    with pytest.raises(AttributeError, match=r"Holder\.x has no value yet"):
        holder(int)[1](lambda self: self.x)


def test_an_attribute_that_is_not_a_field_is_refused_instead_of_lost():
    with pytest.raises(AttributeError, match="Holder has no field 'y'"):
        holder(int)[0](lambda self: setattr(self, "y", 1))


def test_a_value_beyond_the_limit_of_the_store_is_refused():
    with pytest.raises(CommandError, match=r"Holder\.x: a value may have at most 8,388,608 bytes"):
        holder(str)[0](lambda self: setattr(self, "x", "x" * 2**23))


def test_a_class_variable_is_not_a_field():
    assert holder(ClassVar[int], x=3)[1](lambda self: type(self).x) == 3


@pytest.mark.parametrize(
    ("annotation", "default", "message"),
    [
        (Mapping[str, int], {"x": {"a": 1}}, "Holder.x starts empty"),
        ("Missing", {}, "name 'Missing' is not defined"),
        (list[int] | set[int], {}, "Holder.x has a type that cannot be stored"),
        (deque[int], {}, "Holder.x has a type that cannot be stored"),
        (int, {"x": lambda self: 1}, "Holder.x is the name of a method"),
    ],
)
def test_a_field_that_cannot_be_stored_is_refused(annotation, default, message):
    with pytest.raises(SettingError, match=message):
        holder(annotation, **default)


def extended(self, items):
    self.x += items


SMALL = st.integers(-4, 4)
SLICES = st.builds(slice, st.none() | SMALL, st.none() | SMALL, st.sampled_from([None, 2, -1]))
ITEMS = st.lists(SMALL, max_size=3)
PAIRS = st.dictionaries(SMALL, SMALL, max_size=3)
OPERATIONS = {
    dict: {"__setitem__": (SMALL, SMALL), "__delitem__": (SMALL,), "pop": (SMALL,), "update": (PAIRS,)}
    | {"setdefault": (SMALL, SMALL), "__contains__": (SMALL,), "popitem": (), "clear": (), "__repr__": ()},
    set: {"add": (SMALL,), "discard": (SMALL,), "remove": (SMALL,), "__contains__": (SMALL,), "clear": ()}
    | {"__or__": (st.sets(SMALL),)},
    list: {"append": (SMALL,), "insert": (SMALL, SMALL), "extend": (ITEMS,), "pop": (SMALL,), "clear": ()}
    | {"__getitem__": (SMALL | SLICES,), "__delitem__": (SMALL | SLICES,), "reverse": ()},
}
ANNOTATIONS = {dict: MutableMapping[int, int], set: MutableSet[int], list: MutableSequence[int]}


def outcomes(collection, operations):
    for name, *args in operations:
        try:
            yield getattr(collection, name)(*args)
        except LookupError as error:
            yield type(error)


@pytest.mark.ci
@pytest.mark.parametrize("kind", OPERATIONS)
@settings(max_examples=40)
@given(data=st.data())
def test_a_stored_collection_behaves_like_the_built_in_one(kind, data):
    (change, look), model = holder(ANNOTATIONS[kind]), kind()
    operation = st.one_of(st.tuples(st.just(name), *args) for name, args in OPERATIONS[kind].items())
    for operations in data.draw(st.lists(st.lists(operation, min_size=2, max_size=6), min_size=3, max_size=5)):
        assert change(lambda self: [*outcomes(self.x, operations)]) == [*outcomes(model, operations)]  # noqa: B023
        assert repr(look(lambda self: kind(sorted(self.x) if kind is set else self.x))) == repr(
            kind(sorted(model) if kind is set else model)
        )


def test_a_sequence_can_be_extended_and_assigned_to_in_slices():
    change, look = holder(MutableSequence[int])
    change(lambda self: extended(self, [1, 2, 3]))
    change(lambda self: self.x.__setitem__(slice(0, 2), [9]))
    assert look(lambda self: list(self.x)) == [9, 3]


@pytest.mark.parametrize(
    ("annotation", "old", "new"),
    [(MutableSequence[int], [1, 2], [3]), (dict[str, int], {"a": 1}, {"b": 2}), (MutableSet[int], {1}, {2})],
)
def test_a_collection_that_is_replaced_keeps_its_contents(annotation, old, new):
    def swap(self):
        batch, self.x = self.x, new
        return batch == old, repr(batch)

    change, look = holder(annotation)
    change(lambda self: setattr(self, "x", old))
    assert change(swap) == (True, repr(old))
    assert look(lambda self: self.x == new)


def test_a_collection_may_be_changed_after_it_was_assigned():
    def fill(self):
        self.x = entries = {}
        entries["a"] = 1

    change, look = holder(dict[str, int])
    change(fill)
    assert look(lambda self: self.x == {"a": 1})


def test_two_collections_can_be_swapped():
    class Buffers(Replicated):
        front: MutableSequence[int]
        back: MutableSequence[int]

        @command
        def flip(self, item: int) -> tuple[list[int], list[int]]:
            before = list(self.front), list(self.back)
            self.back.append(item)
            self.front, self.back = self.back, self.front
            return before

    buffers = Buffers.in_memory()
    assert [buffers.flip.blocking(item) for item in (1, 2, 3)] == [([], []), ([1], []), ([2], [1])]


@pytest.mark.parametrize(
    ("annotation", "key", "equal"),
    [
        (Decimal, Decimal("100"), Decimal("100.00")),
        (Decimal, Decimal("0.0"), Decimal("-0")),
        (Decimal, Decimal("1." + "1" * 40), Decimal("1." + "1" * 40 + "0")),
        (datetime, datetime.fromisoformat("2026-01-01T01:00Z"), datetime.fromisoformat("2026-01-01T02:00+01:00")),
        (frozenset[int], frozenset([0, 8]), frozenset([8, 0])),
        (tuple[str, Decimal], ("a", Decimal("1.5")), ("a", Decimal("1.50"))),
    ],
)
def test_equal_keys_are_one_entry(annotation, key, equal):
    change, look = holder(dict[annotation, int])
    change(lambda self: self.x.update({key: 1}))
    change(lambda self: self.x.update({equal: 2}))
    assert look(lambda self: self.x.copy()) == {key: 2}


@dataclass
class Booked:
    seat: int = 1


@dataclass
class Cancelled:
    seat: int = 1


@dataclass
class Ticket:
    state: Booked | Cancelled = field(default_factory=Booked)
    price: float | None = None
    rows: list[list[int]] = field(default_factory=lambda: [[1], []])
    start: datetime = datetime(2030, 1, 1, tzinfo=UTC)


CHANGES_WITH_THE_SAME_JSON = {
    "class": lambda ticket: setattr(ticket, "state", Cancelled()),
    "class in place": lambda ticket: setattr(ticket.state, "__class__", Cancelled),
    "infinity": lambda ticket: setattr(ticket, "price", float("inf")),
    "tuple": lambda ticket: ticket.rows.__setitem__(0, (1,)),
    "zone": lambda ticket: setattr(ticket, "start", ticket.start.astimezone(ZoneInfo("Europe/London"))),
    "attribute": lambda ticket: setattr(ticket, "note", 1),
}


@pytest.mark.parametrize("work", CHANGES_WITH_THE_SAME_JSON.values(), ids=CHANGES_WITH_THE_SAME_JSON)
def test_a_query_that_changes_a_record_but_not_its_json_is_refused(work):
    change, look = holder(dict[str, Ticket])
    change(lambda self: self.x.update(a=Ticket()))
    with pytest.raises((CommandError, TypeMismatch)):
        look(lambda self: work(self.x["a"]))
