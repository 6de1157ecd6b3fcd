"""`@record`: the decorator for all value types in this project.

A record is a dataclass with slots. Its fields are read-only for the type checker, but not at run time, because creating
an instance of a frozen dataclass takes three times as long.
"""

from collections.abc import Callable
from dataclasses import MISSING, dataclass, fields
from operator import attrgetter
from typing import Any, cast, dataclass_transform

import msgspec

_State = tuple[dict[str, Any] | None, dict[str, Any]]
"""What Python pickles of an object with slots: its `__dict__`, and its slots."""


@dataclass_transform(frozen_default=True)
def record[T](cls: type[T]) -> type[T]:
    """Make `cls` a value type, with slots, and with equality, hash and `repr` based on its fields."""
    value: Any = dataclass(slots=True, eq=False, repr=False)(cls)
    # `dataclass` would generate these three methods by compiling source text. That would slow down the start of a
    # server, which has more than a hundred records.
    equals, hash_of = _equality([field.name for field in fields(value) if field.compare])
    value.__eq__ = equals
    value.__hash__ = hash_of
    if "__repr__" not in vars(cls):
        value.__repr__ = _representation([field.name for field in fields(value) if field.repr])
    made: type[T] = value
    return made


class KeepsDefaults:
    """A base for records whose code tells a default from an equal value of the user by `is`. Pickling keeps that."""

    __slots__ = ()

    def __getstate__(self) -> object:
        attributes, slots = cast(_State, super().__getstate__())
        defaults = _defaults_of(self)
        chosen = {name: value for name, value in slots.items() if value is not defaults.get(name, MISSING)}
        return attributes, chosen

    def __setstate__(self, state: _State) -> None:
        attributes, slots = state
        for name, value in (_defaults_of(self) | slots | (attributes or {})).items():
            setattr(self, name, value)


def _defaults_of(instance: Any) -> dict[str, Any]:
    return {field.name: field.default for field in fields(instance) if field.default is not MISSING}


def prepare_decoding[T](cls: type[T]) -> type[T]:
    """Make msgspec inspect a type at import time, before it is first decoded.

    If two threads trigger the inspection at the same time, the process crashes with a segmentation fault."""
    msgspec.json.Decoder(cls)
    return cls


def _equality(names: list[str]) -> tuple[Callable[[Any, object], bool], Callable[[Any], int]]:
    """The `__eq__` and `__hash__` methods for a type with these fields."""
    values_of: Callable[[Any], object] = attrgetter(*names) if names else lambda _: ()

    def __eq__(self: Any, other: object) -> bool:
        return values_of(self) == values_of(other) if other.__class__ is self.__class__ else NotImplemented

    def __hash__(self: Any) -> int:
        return hash(values_of(self))

    return __eq__, __hash__


def _representation(names: list[str]) -> Callable[[Any], str]:
    """The `__repr__` method for a type with these fields. The caller leaves out fields with `repr=False`, such as
    secrets."""

    def __repr__(self: Any) -> str:
        values = ", ".join(f"{name}={getattr(self, name)!r}" for name in names)
        return f"{self.__class__.__qualname__}({values})"

    return __repr__
