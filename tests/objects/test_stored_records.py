"""What was stored comes back: hooks judge arguments and changed records, but not what the object has stored."""

import base64
import copy
from collections import defaultdict, deque
from collections.abc import MutableSequence, MutableSet
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, date, datetime
from ipaddress import IPv4Address
from pathlib import Path
from typing import Annotated, Any, Generic, NamedTuple, TypeVar
from zoneinfo import ZoneInfo

import attrs
import msgspec
import pydantic
import pytest
from typing_extensions import TypedDict

from tests.objects.holder import Holder, echoing
from tests.support.systems import TAKES_SECONDS
from tfraft import Replicated, TypeMismatch, command

pytestmark = TAKES_SECONDS

T = TypeVar("T")
today = [0]


@pytest.fixture(autouse=True)
def first_day():
    today[:] = [0]


def let_pass():
    today[:] = [10]


def upcoming(day):
    if day < today[0]:
        raise ValueError(f"day {day} is before {today[0]}")
    return day


class Base(pydantic.BaseModel):
    day: int
    note: str = ""


class After(Base):
    day: Annotated[int, pydantic.AfterValidator(upcoming)]


class Before(Base):
    check = pydantic.field_validator("day", mode="before")(upcoming)


class Plain(Base):
    day: Annotated[int, pydantic.PlainValidator(upcoming)]


class Wrap(Base):
    @pydantic.field_validator("day", mode="wrap")
    @classmethod
    def check(cls, day, handler):
        return upcoming(handler(day))


class ModelBefore(Base):
    @pydantic.model_validator(mode="before")
    @classmethod
    def check(cls, given):
        upcoming(given["day"])
        return given


class ModelAfter(Base):
    @pydantic.model_validator(mode="after")
    def check(self, info):
        upcoming(self.day)
        return self


class ModelWrap(Base):
    @pydantic.model_validator(mode="wrap")
    @classmethod
    def check(cls, given, handler):
        upcoming((model := handler(given)).day)
        return model


class PostInit(Base):
    def model_post_init(self, context):
        upcoming(self.day)


@dataclass
class Data:
    day: int
    note: str = ""

    def __post_init__(self):
        upcoming(self.day)


@attrs.define
class Attrs:
    day: int = attrs.field(validator=lambda _record, _field, day: upcoming(day))
    note: str = ""


class Struct(msgspec.Struct, rename="pascal"):
    day: int
    note: str = ""

    def __post_init__(self):
        upcoming(self.day)


class Array(Struct, array_like=True, tag=True):
    pass


KINDS = [After, Before, Plain, Wrap, ModelBefore, ModelAfter, ModelWrap, PostInit, Data, Attrs, Struct, Array]
each_kind = pytest.mark.parametrize("cls", KINDS)


def expired(cls):
    """An object with a record whose day has passed."""
    one = Holder({"x": dict[str, cls], "y": MutableSequence[cls], "z": cls | None})
    one.assign(x={"a": cls(day=1)})
    let_pass()
    return one


def days(records):
    return [(type(record), record.day, record.note) for record in records]


@each_kind
def test_a_record_that_its_hook_would_now_refuse_can_be_read(cls):
    assert expired(cls).look(lambda self: days(self.x.values())) == [(cls, 1, "")]


@each_kind
@pytest.mark.parametrize("made", [lambda record: record, copy.deepcopy])
def test_a_record_that_its_hook_would_now_refuse_can_be_moved(cls, made):
    if issubclass(cls, Struct) and made is copy.deepcopy:
        made = copy.copy  # A deep copy of a struct runs its hook.
    one = expired(cls)
    one.change(lambda self: self.y.append(made(self.x.pop("a"))))
    one.change(lambda self: setattr(self, "z", self.y.pop()))
    assert one.look(lambda self: (days([self.z]), len(self.x), len(self.y))) == ([(cls, 1, "")], 0, 0)


@each_kind
def test_another_attribute_of_a_record_that_its_hook_would_now_refuse_can_be_changed(cls):
    one = expired(cls)
    one.change(lambda self: setattr(self.x["a"], "note", "late"))
    assert one.look(lambda self: days(self.x.values())) == [(cls, 1, "late")]


@each_kind
def test_a_migration_takes_a_record_that_its_hook_would_now_refuse(cls):
    def migrate(self, old):
        self.all = list(old.take("x", dict[str, cls]).values())

    one = Holder({"all": list[cls]}, older=expired(cls), schema=2, migrate=migrate)
    assert one.look(lambda self: days(self.all)) == [(cls, 1, "")]


@each_kind
def test_a_record_that_its_hook_would_now_refuse_can_be_a_result(cls):
    class Calendar(Replicated, name="Holder"):
        x: dict[str, cls]

        @command
        def purge(self) -> list[cls]:
            return [self.x.pop(name) for name in list(self.x)]

    assert days(Calendar.in_memory(upgrade_from=expired(cls).object).purge.blocking()) == [(cls, 1, "")]


@each_kind
def test_an_argument_is_judged(cls):
    record = cls(day=1)
    let_pass()
    with pytest.raises(TypeMismatch, match="day 1 is before 10"):
        echoing(cls).echo.blocking(record)


@each_kind
def test_a_change_that_a_hook_refuses_is_refused(cls):
    one = Holder({"x": cls})
    one.assign(x=cls(day=1))
    with pytest.raises(TypeMismatch, match="day -1 is before 0"):
        one.change(lambda self: object.__setattr__(self.x, "day", -1) if cls is Attrs else setattr(self.x, "day", -1))


@pytest.mark.parametrize("cls", [After, Before, Wrap])
def test_a_stored_value_does_not_excuse_another_one(cls):
    with pytest.raises(TypeMismatch, match="day 2 is before 10"):
        expired(cls).change(lambda self: setattr(self.x["a"], "day", 2))


@each_kind
def test_a_record_stays_storable_if_its_day_passes_during_the_call(cls):
    one = Holder({"x": cls})
    one.assign(x=cls(day=1))
    one.change(lambda self: (setattr(self.x, "note", "late"), let_pass()))
    assert one.look(lambda self: self.x.note) == "late"


def test_what_an_earlier_call_has_read_excuses_nothing():
    one = expired(After)
    record = one.look(lambda self: self.x["a"])
    with pytest.raises(TypeMismatch, match="day 1 is before 10"):
        one.assign(z=record)


class Booking(pydantic.BaseModel):
    start: pydantic.FutureDatetime
    days: list[pydantic.FutureDate | None] = []
    seats: pydantic.PositiveInt = 1


def past_booking():
    one = Holder({"x": Booking})
    one.run("HSET", "tf-raft:object:Holder", "x", '{"start":"2001-01-01T00:00:00Z","days":["2001-01-02"],"seats":1}')
    return one


def test_a_future_time_that_has_passed_comes_back():
    one = past_booking()
    one.change(lambda self: setattr(self, "x", self.x.model_copy(update={"seats": 2})))
    expected = {"start": datetime(2001, 1, 1, tzinfo=UTC), "days": [date(2001, 1, 2)], "seats": 2}
    assert one.look(lambda self: vars(self.x)) == expected


def test_the_other_constraints_of_a_record_whose_time_has_passed_are_still_checked():
    with pytest.raises(TypeMismatch, match="greater than 0"):
        past_booking().change(lambda self: setattr(self.x, "seats", 0))


# --- Records in other values ---


@dataclass
class Box(Generic[T]):
    item: T


class ModelBox(pydantic.BaseModel, Generic[T]):
    item: T


class Pair(NamedTuple):
    number: int
    record: Data


class Row(TypedDict):
    record: After


class Days(TypedDict):
    days: list[Annotated[int, pydantic.AfterValidator(upcoming)]]


@dataclass
class Chain:
    record: Data
    rest: "Chain | None" = None


@pytest.mark.parametrize(
    ("annotation", "make"),
    [
        (Box[After], lambda: Box(After(day=1))),
        (ModelBox[After], lambda: ModelBox[After](item=After(day=1))),
        (ModelBox[Data], lambda: ModelBox[Data](item=Data(1))),
        (ModelBox[deque[After]], lambda: ModelBox[deque[After]](item=[After(day=1)])),
        (ModelBox[defaultdict[int, list[Data]]], lambda: ModelBox[defaultdict[int, list[Data]]](item={1: [Data(1)]})),
        (pydantic.RootModel[list[After]], lambda: pydantic.RootModel[list[After]]([After(day=1)])),
        (tuple[Pair, Row], lambda: (Pair(1, Data(1)), {"record": After(day=1)})),
        (Annotated[dict[date, tuple[Data, ...]], msgspec.Meta(min_length=1)], lambda: {date.min: (Data(1),)}),
        (ModelBox[Days], lambda: ModelBox[Days](item={"days": [1]})),
        (Chain, lambda: Chain(Data(1), Chain(Data(2)))),
        (Data | After | None, lambda: After(day=1)),
    ],
)
def test_a_record_that_its_hook_would_now_refuse_comes_back_within_another_value(annotation, make):
    one, value = Holder({"x": annotation, "y": list[annotation]}), make()
    one.assign(x=value)
    let_pass()
    one.change(lambda self: self.y.append(self.x))
    assert one.look(lambda self: repr(self.y)) == repr([value])


@dataclass(frozen=True)
class DataKey:
    day: int

    def __post_init__(self):
        upcoming(self.day)


class ModelKey(After, frozen=True):
    pass


@pytest.mark.parametrize("cls", [DataKey, ModelKey])
def test_a_key_that_its_hook_would_now_refuse_can_be_found_and_moved(cls):
    one, key = Holder({"x": MutableSet[cls], "y": set[cls]}), cls(day=1)
    one.assign(x={key})
    let_pass()
    assert one.look(lambda self: key in self.x)
    one.change(lambda self: self.y.add(self.x.pop()))
    assert one.look(lambda self: (len(self.x), self.y)) == (0, {key})


class Various(After, extra="allow", use_enum_values=True):
    at: datetime
    host: IPv4Address = pydantic.Field(alias="hostName")
    path: Path
    url: pydantic.HttpUrl
    data: pydantic.Base64Bytes
    tags: set[str]
    words: list[str]
    anything: Any = None

    @pydantic.field_validator("words", mode="before")
    @classmethod
    def split(cls, text):
        return text.split(",")

    @pydantic.field_serializer("words")
    def join(self, words):
        return ",".join(words)


def test_a_model_that_is_rebuilt_keeps_the_representations_of_its_fields():
    at, data = datetime(2026, 1, 1, tzinfo=ZoneInfo("Europe/Berlin")), base64.b64encode(b"data")
    given = {"hostName": "127.0.0.1", "path": "/a", "url": "https://example.org", "tags": {"a"}, "words": "a,b"}
    one, value = Holder({"x": Various}), Various(day=1, at=at, data=data, more=(1, 2), **given)
    one.assign(x=value)
    let_pass()
    assert one.look(lambda self: (repr(self.x), self.x.model_fields_set)) == (repr(value), value.model_fields_set)


# --- Derived attributes ---


@dataclass
class DerivedData(Data):
    def __post_init__(self):
        self._due = date.fromordinal(upcoming(self.day))


@attrs.define
class DerivedAttrs:
    day: int
    _due: date = date.max

    def __attrs_post_init__(self):
        self._due = date.fromordinal(upcoming(self.day))


class DerivedModel(Base):
    _due: date = date.max

    @pydantic.model_validator(mode="after")
    def derive(self):
        self._due = date.fromordinal(upcoming(self.day))
        return self


class DerivedPath(After):
    _due: Path

    def model_post_init(self, context):
        self._due = Path(str(self.day))


@pytest.mark.parametrize("cls", [DerivedData, DerivedAttrs, DerivedModel, DerivedPath])
def test_a_record_that_its_hook_would_now_refuse_keeps_its_derived_attributes(cls):
    one, value = Holder({"x": list[cls]}), cls(day=1)
    one.assign(x=[value])
    let_pass()
    one.change(lambda self: self.x.insert(0, cls(day=20)))
    assert one.look(lambda self: self.x[1]._due) == value._due


# --- Validators that expect raw input ---


class Comment(pydantic.BaseModel):
    text: str | None = None
    marks: list[pydantic.PositiveInt] = []

    @pydantic.field_validator("text")
    @classmethod
    def stripped(cls, text):
        return text.strip()


WITH_UNSET = [
    (Comment, Comment()),
    (Box[Comment], Box(Comment())),
    (ModelBox[Comment], ModelBox[Comment](item=Comment())),
]


@pytest.mark.parametrize(("annotation", "value"), WITH_UNSET)
def test_a_default_is_not_validated_in_a_field(annotation, value):
    one = Holder({"x": annotation})
    one.assign(x=value)
    assert one.look(lambda self: self.x) == value


@pytest.mark.parametrize(("annotation", "value"), WITH_UNSET)
def test_a_default_is_not_validated_in_an_argument(annotation, value):
    assert echoing(annotation).echo.blocking(value) == value


def test_a_default_that_was_changed_in_place_is_validated():
    one = Holder({"x": Comment})
    one.assign(x=Comment())
    with pytest.raises(TypeMismatch, match="greater than 0"):
        one.change(lambda self: self.x.marks.append(0))


def test_any_exception_of_a_validator_refuses_the_argument_of_another_client():
    with pytest.raises(TypeMismatch, match="has no attribute 'strip'"):
        echoing(Comment).from_json('{"text": null}')


def test_a_model_whose_validator_cannot_take_its_own_result_is_stored():
    cls = ModelBox[Annotated[list[str], pydantic.BeforeValidator(lambda text: text.split(","))]]
    one = Holder({"x": cls})
    one.assign(x=cls(item="a,b"))
    assert one.look(lambda self: self.x.item) == ["a", "b"]


# --- Data of an older class ---


def from_json(annotation, data):
    one = Holder({"x": annotation})
    one.run("HSET", "tf-raft:object:Holder", "x", data)
    let_pass()
    return one.look(lambda self: self.x)


@each_kind
@pytest.mark.parametrize("data", ['{"day": "soon", "Day": "soon"}', '{"note": ""}', '{"day": null}', "[]", "1"])
def test_data_that_do_not_fit_the_types_are_refused(cls, data):
    with pytest.raises(TypeMismatch, match=r"Holder\.x"):
        from_json(cls, data)


def test_a_constraint_of_msgspec_is_a_part_of_the_type():
    with pytest.raises(TypeMismatch, match="length <= 0"):
        from_json(Annotated[list[Data], msgspec.Meta(max_length=0)], '[{"day": 1}]')


class Renamed(After):
    @pydantic.model_validator(mode="before")
    @classmethod
    def rename(cls, given):
        return {"note": given.pop("remark", ""), **given}


@pytest.mark.parametrize("day", [1, 20])
def test_a_validator_converts_the_data_of_an_older_class(day):
    assert from_json(Renamed, f'{{"day": {day}, "remark": "old"}}').note == "old"


# --- Subclasses ---


def by_id(cls):
    cls.__eq__, cls.__hash__ = lambda self, other: self.id == getattr(other, "id", other), lambda self: hash(self.id)
    return cls


def accounts():
    data = by_id(make_dataclass("Account", [("id", int)]))
    yield data, make_dataclass("Gold", [("credit", int, field(default=500))], bases=(data,), eq=False)
    model = by_id(pydantic.create_model("Account", id=(int, ...)))
    yield model, by_id(pydantic.create_model("Gold", credit=(int, 500), __base__=model))
    struct = by_id(msgspec.defstruct("Account", [("id", int)]))
    yield struct, msgspec.defstruct("Gold", [("credit", int, 500)], bases=(struct,))
    defined = by_id(attrs.define(type("Account", (), {"__annotations__": {"id": int}})))
    yield defined, attrs.define(type("Gold", (defined,), {}), eq=False)


@pytest.mark.parametrize(("account", "gold"), [*accounts()])
@pytest.mark.parametrize(
    "place",
    [
        lambda cls, value: Holder({"x": cls}).assign(x=value),
        lambda cls, value: Holder({"x": list[Box[cls]]}).assign(x=[Box(value)]),
        lambda cls, value: Holder({"x": set[cls]}).assign(x={value}),
        lambda cls, value: Holder({"x": dict[cls, int]}).assign(x={value: 1}),
        lambda cls, value: echoing(cls).echo.blocking(value),
        lambda cls, value: echoing(type(value), result=cls).echo.blocking(value),
    ],
)
def test_a_subclass_is_refused_although_it_is_equal(account, gold, place):
    with pytest.raises(TypeMismatch, match=r"a `Gold` would be read back as a `Account`.*`Account \| Gold`"):
        place(account, gold(id=1))


@pytest.mark.parametrize(("account", "gold"), [*accounts()])
def test_a_subclass_is_kept_in_a_union(account, gold):
    one = Holder({"x": list[account | gold]})
    one.assign(x=[gold(id=1), account(id=1)])
    assert one.look(lambda self: [*map(type, self.x)]) == [gold, account]


@pytest.mark.parametrize(("account", "gold"), [*accounts()][:2])
def test_a_subclass_is_refused_within_a_model(account, gold):
    with pytest.raises(TypeMismatch, match="a `Gold` would be read back"):
        Holder({"x": ModelBox[account]}).assign(x=ModelBox[account](item=gold(id=1)))


def test_a_subclass_of_a_named_tuple_is_refused():
    with pytest.raises(TypeMismatch, match="a `Special` would be read back as a `Pair`"):
        Holder({"x": Pair}).assign(x=type("Special", (Pair,), {})(1, Data(1)))


def test_a_generic_model_without_its_argument_is_accepted():
    one = Holder({"x": ModelBox[int]})
    one.assign(x=ModelBox(item=1))
    assert one.look(lambda self: self.x.item) == 1
