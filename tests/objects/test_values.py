"""Fields, arguments and results keep what was put in, or refuse it."""

import operator
import threading
from collections import ChainMap, Counter, OrderedDict, UserString, defaultdict, deque
from collections.abc import Iterable, MutableSequence, MutableSet
from dataclasses import asdict, astuple, dataclass, field
from datetime import UTC, datetime, time, timedelta, timezone, tzinfo
from decimal import Decimal
from enum import Enum, EnumType
from functools import cached_property
from types import MappingProxyType
from typing import Any, TypedDict
from zoneinfo import ZoneInfo

import attrs
import msgspec
import pydantic
import pytest

from tests.objects.holder import Holder, holder
from tfraft import CommandError, Replicated, TypeMismatch, command, query
from tfraft.objects.values.codec import ValueCodec

BERLIN = ZoneInfo("Europe/Berlin")
NINE = datetime(2026, 3, 28, 9, tzinfo=BERLIN)


class Row(TypedDict):
    name: str


@dataclass
class Job:
    at: datetime

    @cached_property
    def hour(self):
        return self.at.hour


@attrs.frozen
class Meeting:
    at: datetime


class Seasonal(tzinfo):
    def utcoffset(self, moment):
        return moment and timedelta(hours=moment.month // 6)


class Status(str, Enum, metaclass=type("ChoicesType", (EnumType,), {})):  # noqa: UP042 -- like Django's TextChoices
    PAID = "paid"


class Text(str):
    pass


def ordered_backwards():
    entries = OrderedDict(a=1, b=2)
    entries.move_to_end("a")
    return entries


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (datetime, NINE),
        (datetime, datetime(2026, 10, 25, 2, 30, tzinfo=BERLIN, fold=1)),
        (datetime, datetime(2026, 10, 25, 2, 30, fold=1)),
        (datetime, datetime(2026, 1, 1, tzinfo=timezone(timedelta(hours=1), "CET"))),
        (time, time(9, tzinfo=BERLIN)),
        (set[datetime], {NINE}),
        (list[dict[datetime, Job]], [{NINE: Job(NINE)}]),
        (Meeting, Meeting(NINE)),
        (Iterable[Job], [Job(NINE)]),
        (Status, Status.PAID),
        (dict[Status, Status], {Status.PAID: Status.PAID}),
        (dict[datetime, int], {NINE: 1}),
        (dict[Decimal, int], {Decimal("1.50"): 1}),
        (Any, {"a": (1, {2}), "b": deque([3], maxlen=2)}),
        (bytes, bytearray(b"a")),
        (list[dict[str, int]], [ordered_backwards()]),
        (dict[str, int], ordered_backwards()),
        (dict[str, int], Counter("aab")),
        (dict[str, list[int]], defaultdict(list)),
    ],
)
def test_a_value_is_read_back_exactly(annotation, value):
    one = Holder({"x": annotation})
    one.assign(x=value)
    assert one.look(lambda self: repr(self.x)) == repr(value)


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (deque[datetime], deque([NINE], maxlen=2)),
        (deque[int], [1]),
        (Counter[datetime], Counter([NINE])),
        (OrderedDict[str, datetime], OrderedDict(a=NINE)),
        (defaultdict[str, list[datetime]], defaultdict(list, a=[NINE])),
        (defaultdict[str, float], defaultdict(int)),
    ],
)
def test_a_collection_in_a_model_is_read_back_exactly(annotation, value):
    model = pydantic.create_model("Model", items=(annotation, ...))
    one = Holder({"x": model})
    one.assign(x=model.model_construct(items=value))
    assert one.look(lambda self: repr(self.x.items)) == repr(value)


class Limits(pydantic.BaseModel):
    by_user: defaultdict[str, int]


@pytest.mark.parametrize(
    ("annotation", "default", "make"),
    [
        (Limits, {}, lambda limits: Limits.model_construct(by_user=limits)),
        (dict[str, int], {"x": defaultdict(lambda: 0)}, lambda limits: limits),
    ],
)
def test_a_defaultdict_is_refused_if_it_would_get_a_factory_with_another_result(annotation, default, make):
    one = Holder({"x": annotation}, **default)
    one.assign(x=make(defaultdict(lambda: 0)))
    with pytest.raises(TypeMismatch, match="would give 0 instead of 100"):
        one.assign(x=make(defaultdict(lambda: 100)))


def with_extra(record):
    record.note = "lost"
    return record


@pytest.mark.parametrize(
    ("annotation", "value", "message"),
    [
        (Row, {"name": "a", "age": 1}, "would be read back as {'name': 'a'}"),
        (Job, with_extra(Job(NINE)), "Job has no field 'note'"),
        (datetime, datetime(2026, 1, 1, tzinfo=Seasonal()), "use zoneinfo.ZoneInfo"),
        (list[str], type("Names", (list,), {})(), "`Names` would be read back as a `list`"),
        (list[dict[tuple[int, int], int]], [{(1, 2): 3}], "use a list of pairs"),
        (list[dict[str | None, int]], [{None: 3}], "use a list of pairs"),
        (MutableSequence[int], deque(maxlen=3), "Expected `list`, got `deque`"),
        (dict[Job, int], type("Pairs", (dict,), {})(), "Expected `dict`, got `Pairs`"),
    ],
)
def test_a_value_that_would_lose_something_is_refused(annotation, value, message):
    with pytest.raises(TypeMismatch, match=message):
        Holder({"x": annotation}).assign(x=value)


@pytest.mark.parametrize(
    ("annotation", "view", "expected"),
    [
        (set[str], lambda entries: entries.keys(), {"a", "b"}),
        (list[str], lambda entries: entries.keys(), ["a", "b"]),
        (list[int], lambda entries: entries.values(), [1, 2]),
        (list[tuple[str, int]], lambda entries: entries.items(), [("a", 1), ("b", 2)]),
        (dict[str, int] | None, MappingProxyType, {"a": 1, "b": 2}),
        (dict[str, int] | None, ChainMap, {"a": 1, "b": 2}),
        (list[int], lambda entries: range(2), [0, 1]),
    ],
)
@pytest.mark.parametrize("source", [lambda self: self.d, lambda self: {}])
def test_a_view_is_stored_with_the_contents_that_it_has_at_the_end_of_the_call(annotation, view, expected, source):
    def assign(self):
        self.x = view(entries := source(self))
        entries.update(a=1, b=2)

    one = Holder({"x": annotation, "d": dict[str, int]})
    one.change(assign)
    assert one.look(lambda self: self.x) == expected


def test_the_records_in_a_view_are_stored_in_two_places():
    one = Holder({"x": list[Job], "d": dict[str, Job]})
    one.change(lambda self: (self.d.update(a=Job(NINE)), setattr(self, "x", self.d.values())))
    with pytest.raises(CommandError, match="the same object in another place"):
        one.change(lambda self: setattr(self.d["a"], "at", NINE + timedelta(1)))


@dataclass
class Report:
    data: Any


@pytest.mark.parametrize("convert", [asdict, astuple, lambda report: type(report.data)(report.data)])
@pytest.mark.parametrize(
    ("annotation", "value"), [(dict[str, int], {"a": 1}), (MutableSequence[int], [1]), (MutableSet[int], {1})]
)
def test_generic_code_can_copy_a_field_that_is_stored_entry_by_entry(convert, annotation, value):
    one = Holder({"x": annotation})
    one.assign(x=value)
    assert one.look(lambda self: repr(convert(Report(self.x)))) == repr(convert(Report(value)))


@pytest.mark.parametrize("cls", [Text, UserString])
def test_text_of_another_class_is_stored_as_text(cls):
    one = Holder({"x": Any})
    one.assign(x=cls("safe"))
    assert one.look(lambda self: self.x) == "safe"


@dataclass
class Tree:
    children: "list[Tree]"

    def __post_init__(self):
        self.lock, self.size = threading.Lock(), len(self.children)
        for child in self.children:
            child.parent = self


def test_attributes_that_a_record_builds_itself_are_accepted_while_they_would_come_back():
    one = Holder({"x": Tree})
    one.assign(x=Tree([Tree([])]))
    assert one.look(lambda self: self.x.children[0].parent is self.x)
    with pytest.raises(TypeMismatch, match="Tree has no field 'size'"):
        one.change(lambda self: self.x.children.clear())


def test_a_cached_property_of_a_record_is_no_change():
    one = Holder({"x": Job})
    one.assign(x=Job(NINE))
    assert one.look(lambda self: self.x.hour) == 9


def test_a_change_of_the_zone_alone_is_stored():
    one = Holder({"x": Job})
    one.assign(x=Job(NINE))
    one.change(lambda self: setattr(self.x, "at", self.x.at.astimezone(ZoneInfo("Europe/Paris"))))
    assert one.look(lambda self: self.x.at.tzinfo.key) == "Europe/Paris"


def test_a_value_with_a_zone_is_stored_as_plain_json_and_its_note_ends_with_it():
    one = Holder({"x": dict[str, datetime]})
    one.assign(x={"a": NINE})
    assert one.run("HGET", "tf-raft:object:Holder:x", "a").endswith(b'"2026-03-28T09:00:00+01:00"\r\n')
    one.change(lambda self: self.x.pop("a"))
    assert one.keys() == ["Holder"]


def test_the_note_of_a_value_that_other_code_has_replaced_is_ignored():
    one = Holder({"x": datetime})
    one.assign(x=NINE)
    one.run("HSET", "tf-raft:object:Holder", "x", '"2026-03-28T09:00:00Z"')
    assert one.look(lambda self: self.x) == datetime(2026, 3, 28, 9, tzinfo=UTC)


# --- Keys ---


@dataclass(frozen=True)
class Price:
    amount: Decimal
    tags: frozenset[int] = frozenset()
    label: str = field(default="", compare=False)


class Point(msgspec.Struct, frozen=True):
    x: float


@dataclass(frozen=True)
class Name:
    text: str

    def __eq__(self, other):
        return self.text.lower() == other.text.lower()

    def __hash__(self):
        return hash(self.text.lower())


@pytest.mark.parametrize(
    ("annotation", "key", "equal"),
    [
        (Price, Price(Decimal("1.50")), Price(Decimal("1.500"))),
        (Price, Price(Decimal(1), frozenset([0, 8])), Price(Decimal(1), frozenset([8, 0]), "other")),
        (Meeting, Meeting(NINE), Meeting(NINE.astimezone(UTC))),
        (Point, Point(-0.0), Point(0)),
        (Name, Name("Ada"), Name("ADA")),
        (float, -0.0, 0),
        (Any, 1.0, True),
        (Any, (1.0, "a"), (1, "a")),
        (time, time(9, tzinfo=UTC), time(10, tzinfo=timezone(timedelta(hours=1)))),
    ],
)
def test_equal_keys_are_one_entry_that_has_the_first_key(annotation, key, equal):
    one = Holder({"x": dict[annotation, int]})
    one.change(lambda self: self.x.update({key: 1}))
    one.change(lambda self: self.x.update({equal: 2}))
    assert one.look(lambda self: repr(self.x)) == repr({key: 2})


AROUND_CHANGES = [
    *(datetime(2026, 10, 25, 2, 30, tzinfo=zone, fold=fold) for zone in (BERLIN, ZoneInfo("CET")) for fold in (0, 1)),
    *(datetime(2026, 10, 25, hour, 30, tzinfo=timezone(timedelta(hours=1))) for hour in (1, 2)),
    datetime(2026, 3, 29, 1, 30, tzinfo=UTC),
    *(datetime(2026, 3, 29, hour, 30, tzinfo=BERLIN, fold=fold) for hour in (1, 2, 3) for fold in (0, 1)),
]


@pytest.mark.parametrize(
    ("annotation", "key_with"),
    [
        (datetime, lambda at: at),
        (tuple[int, datetime], lambda at: (1, at)),
        (Meeting, Meeting),
    ],
)
@pytest.mark.parametrize("order", [iter, reversed])
def test_times_around_a_change_of_the_clocks_are_the_same_keys_as_in_python(annotation, key_with, order):
    one, plain = Holder({"x": dict[annotation, int]}), {}
    for number, key in enumerate(map(key_with, order(AROUND_CHANGES))):
        plain[key] = number
        one.change(lambda self: self.x.update({key: number}))  # noqa: B023
    assert one.look(lambda self: repr(self.x)) == repr(plain)


def test_a_repeated_time_that_was_stored_without_its_zone_is_found():
    one = Holder({"x": dict[datetime, int]})
    one.run("HSET", "tf-raft:object:Holder:x", '"2026-10-25T00:30:00Z"', "1", '"2026-10-25T01:30:00Z"', "2")
    one.change(lambda self: self.x.update({NINE: 3}))
    assert one.look(lambda self: [self.x[at] for at in AROUND_CHANGES[:2]]) == [1, 2]


@pytest.mark.parametrize("key", [[1], dataclass(eq=False)(type("Unique", (), {}))()])
def test_a_key_without_a_hash_of_its_value_is_refused(key):
    with pytest.raises(TypeMismatch, match="must be hashable by its value"):
        Holder({"x": dict[type(key), int]}).change(lambda self: self.x.setdefault(key, 1))


def test_a_key_that_was_stored_without_an_index_is_found_by_an_equal_one():
    one = Holder({"x": MutableSet[Price]})
    one.run("HSET", "tf-raft:object:Holder:x", '{"amount":"1.50","tags":[],"label":""}', "null")
    assert one.look(lambda self: Price(Decimal("1.500")) in self.x)


# --- Arguments and results ---


class Line(pydantic.BaseModel):
    article: str = pydantic.Field(alias="articleId")
    count: int = pydantic.Field(1, ge=1)
    due: datetime | None = None


class Shop(Replicated):
    lines: dict[str, Line]
    last: Line | None = None

    @command
    def add(self, line: Line) -> list[Line]:
        self.lines[line.article], self.last = line, line.model_copy()
        return list(self.lines.values())

    @command
    def patch(self, change: Line) -> Line:
        for name, value in change.model_dump(exclude_unset=True).items():
            setattr(self.lines[change.article], name, value)
        return self.lines[change.article]

    @command
    def take(self, article: str) -> None:
        self.lines[article].count -= 1

    @query
    def next_day(self, at: datetime) -> datetime:
        return at + timedelta(days=1)

    @query
    def types(self, declared: list[int], left_open) -> list[str]:
        return type(declared).__name__, type(left_open).__name__


def test_an_argument_and_a_result_keep_their_zone():
    assert repr(Shop.in_memory().next_day.blocking(NINE)) == repr(datetime(2026, 3, 29, 9, tzinfo=BERLIN))


def test_arguments_and_results_become_their_declared_types_and_otherwise_keep_theirs():
    assert Shop.in_memory().types.blocking((1,), (1,)) == ["list", "tuple"]


def test_a_caller_without_forms_gets_plain_json():
    words = [b"EVALMETHOD", b"Shop", b"add", b'{"line": {"article": "a"}}']
    assert Shop.in_memory()._backing.channel.execute(words) == b'[{"article":"a","count":1,"due":null}]'


def test_a_pydantic_model_is_a_field_an_argument_and_a_result():
    line = Line(articleId="a", due=NINE)
    assert repr(Shop.in_memory().add.blocking(line)) == repr([line])


def test_a_pydantic_model_keeps_which_fields_were_set():
    shop = Shop.in_memory()
    shop.add.blocking(Line(articleId="a", count=3))
    assert shop.patch.blocking(Line(articleId="a", due=NINE)) == Line(articleId="a", count=3, due=NINE)


def test_a_change_that_a_pydantic_model_does_not_allow_is_refused():
    shop = Shop.in_memory()
    shop.add.blocking(Line(articleId="a"))
    with pytest.raises(TypeMismatch, match=r"(?s)Shop\.lines: .*greater than or equal to 1"):
        shop.take.blocking("a")


class Batch(pydantic.BaseModel):
    items: list[int] = []


def test_a_field_that_is_stored_entry_by_entry_can_be_moved_into_a_pydantic_model():
    def close_batch(self):
        self.last.items, self.items = self.items, []

    one = Holder({"items": MutableSequence[int], "last": Batch}, last=Batch())
    one.assign(items=[1, 2])
    one.change(close_batch)
    assert one.look(lambda self: (self.last.items, list(self.items))) == ([1, 2], [])


@pytest.mark.parametrize("name", ["add", "sub", "and_", "iadd", "isub", "iand", "ior", "lt", "le", "gt", "ge"])
def test_a_counter_in_a_field_has_its_operators(name):
    function, plain, other = getattr(operator, name), Counter(a=3, b=1), Counter(b=2, c=1, a=1)
    change, look = holder(dict[str, int])
    change(lambda self: setattr(self, "x", plain.copy()))
    assert change(lambda self: repr((function(self.x, other), +self.x, -self.x))) == repr(
        (function(plain, other), +plain, -plain)
    )
    assert look(lambda self: list(self.x.items())) == list(plain.items())


class Secrets(pydantic.BaseModel):
    token: pydantic.SecretStr | None = None
    level: float = 0.0


@pytest.mark.parametrize(
    ("annotation", "value", "remedy"),
    [
        (float, float("nan"), "JSON cannot represent nan: use None"),
        (dict[str, list[float]], {"a": [1.0, float("inf")]}, "JSON cannot represent inf: use None"),
        (Secrets, Secrets(level=float("nan")), "JSON cannot represent nan: use None"),
        (Secrets, Secrets(token="s3cret"), "pass its get_secret_value"),
    ],
)
def test_error_for_a_value_that_json_would_hide_says_what_to_change(annotation, value, remedy):
    with pytest.raises(TypeMismatch, match=remedy):
        ValueCodec("x", annotation).encode(value)
