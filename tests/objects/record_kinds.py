"""All kinds of records, types for their attributes, and a description of values that does not depend on tf-raft."""

import dataclasses
from collections.abc import Mapping
from datetime import datetime, time
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple, NotRequired, TypedDict
from zoneinfo import ZoneInfo

import attrs
import msgspec
import pydantic
from pydantic.alias_generators import to_camel


def member(name, *more):
    return dataclasses.make_dataclass(name, [("by", str), *more], frozen=True)


MEMBERS = ("Confirmed", "Cancelled", "Waiting", "Noted")
Confirmed = member("Confirmed")
Cancelled = member("Cancelled")
Waiting = member("Waiting")
Slot = dataclasses.make_dataclass("Slot", [("start", datetime)], frozen=True)
Colour = Enum("Colour", {"RED": "red", "BLUE": "blue", "GREY": "grey"})
type Moment = datetime
type Prices = dict[str, Decimal]

# The first two have the same offset in February, so only their names tell them apart.
ROME = datetime(2027, 2, 1, 9, tzinfo=ZoneInfo("Europe/Rome"))
LAGOS = datetime(2027, 2, 1, 9, tzinfo=ZoneInfo("Africa/Lagos"))
TOKYO = datetime(2027, 2, 1, 9, tzinfo=ZoneInfo("Asia/Tokyo"))


class Content(NamedTuple):
    """The type of an attribute, two values to store, and a default."""

    annotation: Any
    first: Any
    second: Any
    default: Any


CONTENTS = {
    "int": Content(int, 500, 7, 0),
    "Decimal": Content(Decimal, Decimal("1.10"), Decimal(7), Decimal(0)),
    "bytes": Content(bytes, b"abcd", b"YWJj", b""),
    "enum": Content(Colour, Colour.RED, Colour.BLUE, Colour.GREY),
    "zoned time": Content(datetime, ROME, LAGOS, TOKYO),
    "alias of a time": Content(Moment, ROME, LAGOS, TOKYO),
    "alias of a dict": Content(Prices, {"a": Decimal("1.10")}, {"b": Decimal(2)}, {}),
    "list of times": Content(list[datetime], [ROME, TOKYO], [LAGOS], []),
    "union": Content(Confirmed | Cancelled, Cancelled("ada"), Confirmed("bob"), Confirmed("nobody")),
    "list of a union": Content(list[Confirmed | Cancelled], [Cancelled("a"), Confirmed("c")], [Cancelled("b")], []),
    "set": Content(frozenset[int], frozenset({1, 2}), frozenset({3}), frozenset()),
    "set of records": Content(
        frozenset[Slot], frozenset({Slot(ROME), Slot(TOKYO)}), frozenset({Slot(LAGOS)}), frozenset()
    ),
}
A, B, C = "first_one", "second_one", "third_one"
NAMES = (A, B)


# --- Kinds. Each takes {name: (type, default)}, and returns an annotation and a function that makes a value. ---


def _with_factories(fields, field):
    return [(name, own, field(default_factory=lambda value=default: value)) for name, (own, default) in fields.items()]


def _types_of(fields):
    return {name: annotation for name, (annotation, _) in fields.items()}


def dataclass_of(fields, name="Booking"):
    cls = dataclasses.make_dataclass(name, _with_factories(fields, dataclasses.field))
    return cls, cls


def _attrs(fields):
    body = {name: attrs.field(factory=lambda value=default: value) for name, (_, default) in fields.items()}
    cls = attrs.define(type("Booking", (), body | {"__annotations__": _types_of(fields)}))
    return cls, cls


def _model(**config):
    def kind(fields):
        cls = pydantic.create_model("Booking", __config__=pydantic.ConfigDict(**config), **fields)
        return cls, cls

    return kind


def _struct(**options):
    def kind(fields):
        cls = msgspec.defstruct("Booking", _with_factories(fields, msgspec.field), **options)
        return cls, cls

    return kind


def _named_tuple(fields):
    cls = NamedTuple("Booking", list(_types_of(fields).items()))
    cls._field_defaults = {name: default for name, (_, default) in fields.items()}
    cls.__new__.__defaults__ = tuple(cls._field_defaults.values())
    return cls, cls


def _typed_dict(fields):
    return TypedDict("Booking", {name: NotRequired[own] for name, own in _types_of(fields).items()}), dict


def _dict(fields):
    return dict[str, _types_of(fields)[A]], dict


def _list(fields):
    return list[_types_of(fields)[A]], lambda **values: list(values.values())


def _tuple(fields):
    return tuple[*_types_of(fields).values()], lambda **values: tuple(values.values())


def _root(inner):
    def kind(fields):
        annotation, make = inner(fields)
        cls = pydantic.RootModel[annotation]
        return cls, lambda **values: cls(make(**values))

    return kind


WITH_NAMES = {
    "dataclass": dataclass_of,
    "attrs": _attrs,
    "model": _model(),
    "camel model": _model(alias_generator=to_camel, populate_by_name=True),
    "struct": _struct(),
    "camel struct": _struct(rename="camel"),
    "struct with swapped keys": _struct(rename={A: B, B: A}),
    "tagged struct": _struct(tag=True),
    "array struct": _struct(array_like=True),
    "tagged array struct": _struct(array_like=True, tag=7),
    "TypedDict": _typed_dict,
    "NamedTuple": _named_tuple,
    "root of a dataclass": _root(dataclass_of),
}
KINDS = WITH_NAMES | {
    "dict": _dict,
    "list": _list,
    "tuple": _tuple,
    "root of a dict": _root(_dict),
    "root of a list": _root(_list),
}


def attributes_of(value):
    """The attributes of a value of any of the `KINDS`, by name."""
    if isinstance(value, pydantic.RootModel):
        return attributes_of(value.root)
    if isinstance(value, Mapping | pydantic.BaseModel):
        return dict(value)
    if hasattr(value, "_asdict"):
        return value._asdict()
    if isinstance(value, list | tuple):
        return dict(zip(NAMES, value, strict=False))
    names = getattr(value, "__struct_fields__", None) or getattr(value, "__match_args__", None) or vars(value)
    return {name: getattr(value, name) for name in names}


def facts(value):
    """What must survive a deploy: the class of a member of a union, the zone of a time, and each other type."""
    if isinstance(value, datetime | time):
        return f"{value.isoformat()} {getattr(value.tzinfo, 'key', 'without a zone')}"
    if isinstance(value, Mapping):
        return {key: facts(part) for key, part in value.items()}
    if isinstance(value, list | tuple):
        return [facts(part) for part in value]
    if isinstance(value, set | frozenset):
        return "set", sorted(repr(facts(part)) for part in value)
    if type(value).__name__ in MEMBERS:
        return type(value).__name__, value.by
    if type(value) is Slot:
        return facts(value.start)
    return repr(value)
