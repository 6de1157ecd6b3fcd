"""Many types, each with values that another type might misread, and the places in which a class can declare them."""

import builtins
from collections.abc import Mapping, MutableSequence, MutableSet, Sequence, Set
from dataclasses import dataclass, make_dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum, IntEnum, StrEnum
from functools import partial
from ipaddress import IPv4Address
from pathlib import PurePosixPath
from types import UnionType
from typing import Any, Literal, NamedTuple, NewType, TypedDict, get_args, get_origin
from uuid import UUID

import attrs
import msgspec
import pydantic


class Colour(StrEnum):
    RED = "red"
    AGENT = "007"
    LETTERS = "abcd"


class Level(IntEnum):
    LOW = 0
    MIDDLE = 1
    HIGH = 7


class Suit(Enum):
    AGENT = "007"
    LETTERS = "abcd"


@dataclass(frozen=True)
class Point:
    x: int = 0


@dataclass(frozen=True)
class Price:
    x: Decimal = Decimal(0)


class Label(TypedDict):
    x: str


class Pair(NamedTuple):
    first: str
    second: Decimal


type Money = Decimal
Code = NewType("Code", str)
LONG = 2**53 + 1
TEXTS = ["007", "7", "abcd", "1.50", "true", "null", "2024-01-02", "2024-01-02T00:00:00", "12:30", "P1D", "A" * 32]
ID = UUID(int=1)
_ARRAYS = (list, tuple, set, frozenset)

TYPES = {
    "str": (str, [*TEXTS, "a//b"]),
    "int": (int, [0, 1, 7, 86400, LONG]),
    "float": (float, [1.0, 0.1, 1e22]),
    "bool": (bool, [True, False]),
    "Decimal": (Decimal, [Decimal("1.10"), Decimal("1234"), Decimal("0.1234567890123456789")]),
    "bytes": (bytes, [b"abcd", b"007"]),
    "bytearray": (bytearray, [bytearray(b"abcd")]),
    "UUID": (UUID, [ID]),
    "datetime": (datetime, [datetime(2024, 1, 2), datetime(2024, 1, 2, 3, 4, tzinfo=UTC)]),
    "date": (date, [date(2024, 1, 2)]),
    "time": (time, [time(12, 30)]),
    "timedelta": (timedelta, [timedelta(days=1), timedelta(seconds=5)]),
    "StrEnum": (Colour, list(Colour)),
    "IntEnum": (Level, list(Level)),
    "Enum": (Suit, list(Suit)),
    "Literal": (Literal["007", "abcd"], ["007", "abcd"]),
    "alias": (Money, [Decimal("1.10")]),
    "NewType": (Code, ["007", "A" * 32]),
    "Path": (PurePosixPath, [PurePosixPath("007")]),
    "IPv4Address": (IPv4Address, [IPv4Address("10.0.0.1")]),
    "None": (None, [None]),
    "int | None": (int | None, [1, LONG, None]),
    "str | None": (str | None, ["007", None]),
    "int | str": (int | str, [7, "007", LONG]),
    "int | float": (int | float, [LONG, 1.5]),
    "UUID | str": (UUID | str, [ID, "007"]),
    "Any": (Any, ["007", "abcd", 1, LONG, 1.5, True, [2, 1, 1], ["007"], {"x": "007"}, {"07": 1}]),
    "Any | None": (Any | None, ["007", None]),
    "list": (list, [["007", 1, 1]]),
    "list[int]": (list[int], [[2, 1, 1], [LONG], []]),
    "list[float]": (list[float], [[0.5]]),
    "list[str]": (list[str], [["007", "7"], ["abcd", "1.50"]]),
    "list[Decimal]": (list[Decimal], [[Decimal("1.10")]]),
    "list[Any] | Decimal": (list[Any] | Decimal, [["007"], Decimal("1.10")]),
    "list[Decimal] | Decimal": (list[Decimal] | Decimal, [[Decimal("1.10")]]),
    "list[int] | str": (list[int] | str, [[7], "007"]),
    "list[str] | int": (list[str] | int, [["007"], 7]),
    "Sequence[str]": (Sequence[str], [["007"]]),
    "tuple[int, ...]": (tuple[int, ...], [(2, 1, 1)]),
    "tuple[int, int]": (tuple[int, int], [(1, 1), (1, LONG)]),
    "tuple[str, str]": (tuple[str, str], [("007", "007")]),
    "tuple[Decimal, str]": (tuple[Decimal, str], [(Decimal("1.10"), "007")]),
    "NamedTuple": (Pair, [Pair("007", Decimal("1.10"))]),
    "set[int]": (set[int], [{1, 2}]),
    "set[str]": (set[str], [{"007", "7"}]),
    "frozenset[int]": (frozenset[int], [frozenset({1, 2})]),
    "list[frozenset[int]]": (list[frozenset[int]], [[frozenset({1}), frozenset({1})]]),
    "set[tuple[int, ...]]": (set[tuple[int, ...]], [{(1, 1)}]),
    "dict": (dict, [{"07": "007"}]),
    "dict[str, int]": (dict[str, int], [{"7": 1, "07": 2}, {"x": 1}]),
    "dict[int, int]": (dict[int, int], [{7: 1}]),
    "dict[str, str]": (dict[str, str], [{"x": "007"}, {"A" * 32: "a"}]),
    "dict[UUID, str]": (dict[UUID, str], [{ID: "007"}]),
    "dict[str, Any]": (dict[str, Any], [{"x": "007"}]),
    "Mapping[str, Decimal]": (Mapping[str, Decimal], [{"x": Decimal("1.10")}]),
    "dict[str, dict[int, int]]": (dict[str, dict[int, int]], [{"7": {1: 1}}]),
    "dict[int, dict[str, int]]": (dict[int, dict[str, int]], [{7: {"1": 1}}]),
    "Point": (Point, [Point(3), Point(LONG)]),
    "Price": (Price, [Price(Decimal("1.10"))]),
    "Point | dict[str, int]": (Point | dict[str, int], [Point(3)]),
    "TypedDict": (Label, [{"x": "007"}]),
    "RootModel[UUID]": (pydantic.RootModel[UUID], [pydantic.RootModel[UUID](ID)]),
}
if frozendict := getattr(builtins, "frozendict", None):  # Since Python 3.15.
    TYPES["frozendict[str, Decimal]"] = frozendict[str, Decimal], [frozendict(x=Decimal("1.10"))]


def _in_record(make):
    def position(annotation):
        cls = make(annotation)
        return cls, lambda value: cls(v=value), lambda record: record["v"] if type(record) is dict else record.v

    return position


def _without_view(value):
    return value if type(value) is value.__class__ else value.copy()


def _found_key(collection):
    (key,) = collection
    return key if key in collection else LookupError(key)


POSITIONS = {
    "field": lambda annotation: (annotation, lambda value: value, _without_view),
    "value": lambda annotation: (dict[str, annotation], lambda value: {"k": value}, lambda x: x["k"]),
    "item": lambda annotation: (MutableSequence[annotation], lambda value: [value], lambda x: x[0]),
    "key": lambda annotation: (dict[annotation, int], lambda value: {value: 1}, _found_key),
    "member": lambda annotation: (MutableSet[annotation], lambda value: {value}, _found_key),
    "inner key": lambda annotation: (dict[annotation, int] | None, lambda value: {value: 1}, _found_key),
    "inner member": lambda annotation: (frozenset[annotation], lambda value: frozenset([value]), _found_key),
    "dataclass": _in_record(lambda annotation: make_dataclass("Item", [("v", annotation)])),
    "attrs": _in_record(lambda annotation: attrs.define(type("Item", (), {"__annotations__": {"v": annotation}}))),
    "struct": _in_record(lambda annotation: msgspec.defstruct("Item", [("v", annotation)])),
    "TypedDict": _in_record(lambda annotation: TypedDict("Item", {"v": annotation})),
    "model": _in_record(lambda annotation: pydantic.create_model("Item", v=(annotation, ...))),
}
"""For a type, each gives the type of a field, and functions that put a value into such a field and get it back."""


def is_faithful(stored, read, annotation, *, makes_lists=False):
    """Whether `read`, of the type `annotation`, says what `stored` has said.

    Only a declared type may give a value another class. With `makes_lists`, `Any` may also turn arrays into lists."""
    members = get_args(annotation) if isinstance(annotation, UnionType) else [annotation]
    if stored == read:
        return True
    if Any in members and not (makes_lists and isinstance(stored, _ARRAYS)):
        return False
    # The types of keys and items. Those of records and positions are known not to be `Any`.
    generic = next((member for member in members if (get_origin(member) or member) in (list, dict, Any)), object)
    parts = (get_args(generic) or (Any,)) if generic is not object else (object,)
    are_faithful = partial(_are_faithful, makes_lists=makes_lists)
    old, new = _contents_of(stored), _contents_of(read)
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        return are_faithful(old, new, parts[0]) and are_faithful(old.values(), new.values(), parts[-1])
    if isinstance(old, Set) and isinstance(new, _ARRAYS):
        return are_faithful(sorted(old, key=str), sorted(new, key=str), parts[0])
    if isinstance(old, list | tuple) and isinstance(new, list | tuple):
        return are_faithful(old, new, parts[0])
    if isinstance(old, float) and isinstance(new, Decimal):
        return repr(old) == repr(float(new))
    is_text = isinstance(new, str) and not isinstance(old, bytes | bytearray)
    return old == new or (is_text and _text_of(old) == new)


def _are_faithful(stored, read, annotation, **options):
    pairs = zip(stored, read, strict=True)
    return len(stored) == len(read) and all(is_faithful(old, new, annotation, **options) for old, new in pairs)


def _contents_of(value):
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, pydantic.RootModel):
        return value.root
    return vars(value) if isinstance(value, Point | Price) else value


def _text_of(value):
    if isinstance(value, timedelta):
        return msgspec.to_builtins(value)
    return value.isoformat().replace("+00:00", "Z") if isinstance(value, date | time) else str(value)
