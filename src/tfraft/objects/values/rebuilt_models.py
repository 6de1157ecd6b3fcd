"""Rebuilds a stored model of pydantic whose validators refuse it, change it, or choose another member of a union.

Each field is decoded by its type alone, without validators. That is not enough if the field has a representation of its
own, such as Base64. So a field that would be encoded differently is decoded once more, with the validators that convert
its input.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from operator import eq
from typing import Any

import msgspec

from tfraft.objects.values.hooks import kept_as_it_is
from tfraft.objects.values.kind import RecordKind
from tfraft.objects.values.models import Model
from tfraft.objects.values.records import parts_in


@dataclass(frozen=True, slots=True)
class Reading:
    """What is known about the JSON that is being decoded. See `Form`; the `derived` attributes are decoded already."""

    classes: dict[str, list[str]] = field(default_factory=dict)
    derived: Callable[[str], dict[str, Any]] = lambda path: {}
    is_input: bool = False

    def fits(self, value: Any, path: str = "$") -> bool:
        """Whether the records in a value have the classes with which they were stored."""
        if not self.classes:
            return True
        for part_path, part in parts_in(value, path):
            label = self.classes.get(part_path)
            if label is not None and label[0] != type(part).__name__:
                return False
        return True

    def set_derived(self, kind: RecordKind, record: Any, path: str) -> None:
        """Give a record the attributes that its hooks had set when it was stored."""
        for label, value in self.derived(path).items():
            kind.set_derived(record, label, value)


Read = Callable[[Any, str, Reading], Any]
"""Returns the value for parsed JSON and its path. Raises ValueError."""


def read_model(kind: Model, readers: dict[str, Read], parsed: Any, path: str, reading: Reading) -> Any:
    """Decode a model as it was stored. `readers` decode its fields by their types alone, without validators."""
    data = msgspec.json.encode(parsed)
    if reading.is_input:
        return kind.from_json(data)
    try:
        validated = kind.from_json(data)
    except Exception as refusal:
        is_as_declared = isinstance(parsed, dict) and parsed.keys() == set(kind.names)
        stored = _by_name(kind, parsed if is_as_declared or kind.is_root else kind.converted(parsed))
        try:
            return _ModelBuilder(kind, readers, stored, path, reading).model(None, set())
        except LookupError:
            raise refusal from None
    names = kind.fields_of(validated)
    stored = {name: part for name, part in _by_name(kind, parsed).items() if name in names}
    same = _unchanged_names(kind, validated, stored)
    if len(same) == len(stored) and reading.fits(validated, path):
        return validated
    try:
        return _ModelBuilder(kind, readers, stored, path, reading).model(validated, same)
    except LookupError as error:
        raise ValueError(str(error.__cause__ or error)) from None


def _by_name(kind: Model, parsed: Any) -> dict[str, Any]:
    if kind.is_root:
        return {"root": parsed}
    return parsed if isinstance(parsed, dict) else {}


def _unchanged_names(
    kind: Model, model: Any, stored: dict[str, Any], agree: Callable[[Any, Any], bool] = eq
) -> set[str]:
    """The attributes of `model` whose JSON agrees with the `stored` JSON."""
    try:
        again = _by_name(kind, msgspec.json.decode(kind.as_json(model)))
    except Exception:  # A serializer of the user has got a value that it does not expect.
        return set()
    return {name for name in stored if name not in again or agree(stored[name], again[name])}


def _is_similar(stored: Any, again: Any) -> bool:
    """Like `==`, but records may have other attributes by now, and the order of a set differs between processes."""
    if isinstance(stored, dict) and isinstance(again, dict):
        return all(_is_similar(stored[name], again[name]) for name in stored.keys() & again)
    if isinstance(stored, list) and isinstance(again, list) and len(stored) == len(again):
        if all(map(_is_similar, stored, again)):
            return True
        return sorted(map(repr, stored)) == sorted(map(repr, again))
    return bool(stored == again)


@dataclass(frozen=True, slots=True)
class _ModelBuilder:
    """Rebuilds one model. `stored` has the parsed JSON of each attribute."""

    kind: Model
    readers: dict[str, Read]
    stored: dict[str, Any]
    path: str
    reading: Reading

    def model(self, validated: Any, same: set[str]) -> Any:
        """Build the model. `validated` is pydantic's result, or None if pydantic has refused the JSON. `same` are the
        attributes of that result that are as they were stored.

        Raises LookupError if the JSON does not fit the types."""
        # The iterators are lazy: a later candidate runs code of the user, and `_choose` goes on where `next` stopped.
        candidates = {
            name: self._candidates(name, validated, name in same) for name in self.readers if name in self.stored
        }
        fields: dict[str, Any] = {}
        for name in self.readers:
            if name in candidates:
                fields[name] = next(candidates[name])  # Raises LookupError if no value has the field's type.
            elif validated is None:
                fields[name] = self.kind.default_of(name, fields)  # Raises LookupError if the field is required.
            else:  # The field is not stored, and pydantic has supplied its default.
                fields[name] = getattr(validated, name)
        if fields and not self.stored:  # JSON without any attribute, such as a number, is no model of defaults.
            raise LookupError
        model = self.kind.construct(fields, self.stored)
        # A field that would be stored differently needs another candidate. If there is none, but pydantic has accepted
        # the JSON, the first one stays: a serializer of the user need not give the same JSON twice.
        for name in candidates.keys() - _unchanged_names(self.kind, model, self.stored, _is_similar):
            if not self._choose(model, name, candidates[name]) and validated is None:
                raise LookupError(name)
        # The hooks run to set the attributes that they derive. They must not replace a stored one (see `hooks.py`).
        kept = {name: value for name, value in self.kind.fields_of(model).items() if name in self.stored}
        with kept_as_it_is(kept):
            self.kind.run_hooks(model)
        for name, value in kept.items():
            self.kind.set_attribute(model, name, value)
        self.reading.set_derived(self.kind, model, self.path)
        return model

    def _candidates(self, name: str, validated: Any, is_same: bool) -> Iterator[Any]:
        """The values that a field may have, the likeliest first. Raises LookupError after the last one."""
        parsed = self.stored[name]
        path = f"{self.path}.{self.kind.label(name)}"
        cause = None
        if is_same:
            value = getattr(validated, name)
            if self.reading.fits(value, path):
                yield value
        try:
            yield self.readers[name](parsed, path, self.reading)
        except Exception as error:
            cause = error
        if validated is not None:
            value = getattr(validated, name)
            if self.reading.fits(value, path):
                yield value
        with suppress(Exception):
            convert = self.kind.converter(name)
            value = convert(msgspec.json.encode(parsed))
            if self.reading.fits(value, path):
                yield value
        raise LookupError(name) from cause

    def _choose(self, model: Any, name: str, others: Iterator[Any]) -> bool:
        """Replace a field with one of the `others` that is encoded as it is stored. Returns whether there is one."""
        first = getattr(model, name)
        with suppress(LookupError):
            for value in others:
                self.kind.set_attribute(model, name, value)
                if name in _unchanged_names(self.kind, model, self.stored, _is_similar):
                    return True
        self.kind.set_attribute(model, name, first)
        return False
