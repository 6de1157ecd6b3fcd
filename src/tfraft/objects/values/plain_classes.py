"""Dataclasses and attrs classes. attrs is not imported: its classes are recognized by their members."""

import dataclasses
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from tfraft.objects.values.kind import RecordKind
from tfraft.objects.values.models import is_field_info


def plain_kind(cls: Any) -> RecordKind | None:
    """The kind for a dataclass or an attrs class; None for any other class."""
    if dataclasses.is_dataclass(cls):
        return _Dataclass(cls)
    return _AttrsClass(cls) if hasattr(cls, "__attrs_attrs__") else None


class _Dataclass(RecordKind):
    def __init__(self, cls: Any) -> None:
        fields = dataclasses.fields(cls)
        super().__init__(cls, tuple(field.name for field in fields))
        self.is_frozen = cls.__dataclass_params__.frozen
        self.has_hooks = hasattr(cls, "__post_init__")
        for field in fields:
            if field.default_factory is not dataclasses.MISSING:
                self.factories[field.name] = field.default_factory
            elif is_field_info(field.default):
                self._add_field_info(field.name, field.default)
            elif field.default is not dataclasses.MISSING:
                self.defaults[field.name] = field.default
        if _has_generated_equality(cls):
            self.compared_names = tuple(field.name for field in fields if field.compare)

    def _add_field_info(self, name: str, info: Any) -> None:
        self.needs_defaults = True
        if info.default_factory:
            self.factories[name] = info.default_factory
        elif not info.is_required():
            self.defaults[name] = info.default

    def set_defaults(self, record: Any) -> None:
        """msgspec leaves a missing attribute to the class, and then omits it from the JSON."""
        for field in dataclasses.fields(record):
            if field.init:
                value = getattr(record, field.name)
                self.set_attribute(record, field.name, self._default(field.name) if is_field_info(value) else value)

    def _default(self, name: str) -> Any:
        if name in self.factories:
            return self.factories[name]()
        if name not in self.defaults:
            raise ValueError(f"Object missing required field `{name}`")
        return self.defaults[name]


class _AttrsClass(RecordKind):
    def __init__(self, cls: Any) -> None:
        fields = cls.__attrs_attrs__
        super().__init__(cls, tuple(field.name for field in fields))
        self._validated = [field for field in fields if field.validator]
        self._has_post_init = hasattr(cls, "__attrs_post_init__")
        self.is_frozen = "frozen" in cls.__setattr__.__name__
        self.has_hooks = bool(self._validated) or self._has_post_init
        self.unstored_names = [name for name in self.names if name.startswith("_")]
        for field in fields:
            if hasattr(field.default, "factory"):
                self.factories[field.name] = field.default.factory
            elif repr(field.default) != "NOTHING":
                self.defaults[field.name] = field.default
        if _has_generated_equality(cls) and not any(field.eq_key for field in fields):
            self.compared_names = tuple(field.name for field in fields if field.eq)

    @property
    def may_compute(self) -> bool:
        return self._has_post_init or super().may_compute

    def _new(self) -> Any:
        record = super()._new()
        if hasattr(record, "__attrs_pre_init__"):
            record.__attrs_pre_init__()
        return record

    def hooks_of(self, record: Any) -> Iterator[tuple[Callable[[], object], str]]:
        for field in self._validated:
            yield partial(field.validator, record, field, getattr(record, field.name)), field.name
        if self._has_post_init:
            yield record.__attrs_post_init__, ""


def _has_generated_equality(cls: Any) -> bool:
    code = getattr(cls.__eq__, "__code__", None)
    return code is not None and code.co_filename.startswith("<")  # Generated methods have no file.
