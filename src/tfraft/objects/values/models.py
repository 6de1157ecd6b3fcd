"""Rebuilds a stored model of pydantic whose validators refuse it, change it, or choose another member of a union.

Each field is decoded as its type alone. That is not enough if it has a representation of its own, such as Base64. So a
field that would be encoded differently is decoded once more, with the validators that convert its input.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import date, datetime
from functools import lru_cache, partial
from importlib import import_module
from operator import eq
from typing import Annotated, Any, Final, Literal, Union, get_args, get_origin

import msgspec

from tfraft.objects.values.hooks import converted, default_of_field, kept_as_it_is, parts_in, run_hooks
from tfraft.objects.values.records import json_names, model_as_json, model_from_json, set_attribute, set_derived
from tfraft.objects.values.type_parts import is_union, unwrapped

_TIMES: Final[dict[str, type]] = {
    **dict.fromkeys(("FutureDatetime", "PastDatetime"), datetime),
    **dict.fromkeys(("FutureDate", "PastDate"), date),
}
_OF_REPRESENTATION: Final = ("ser_", "val_", "use_enum_values", "coerce_numbers_to_str", "arbitrary_types_allowed")
"""The options of a model that are no constraints."""


@dataclass(frozen=True, slots=True)
class Reading:
    """What is known about the JSON that is being decoded. See `Form`; the `derived` attributes are decoded already."""

    classes: dict[str, list[str]] = field(default_factory=dict)
    derived: Callable[[str], dict[str, Any]] = lambda path: {}
    is_input: bool = False

    def fits(self, value: Any, path: str = "$") -> bool:
        """Whether the records in a value have the classes with which they were stored."""
        labelled = ((self.classes.get(place), part) for place, part in (parts_in(value, path) if self.classes else ()))
        return all(label is None or label[0] == type(part).__name__ for label, part in labelled)

    def set_derived(self, record: Any, path: str) -> None:
        """Give a record the attributes that its hooks had set when it was stored."""
        for name, value in self.derived(path).items():
            set_derived(record, name, value)


Read = Callable[[Any, str, Reading], Any]
"""Returns the value for parsed JSON and its place. Raises ValueError."""


def part_reader(annotation: Any, model: Any) -> Callable[[bytes], Any]:
    """Decodes a part of a model that has no records, without its validators and constraints."""
    return _decoder(_unconstrained(annotation), model)


def _decoder(annotation: Any, model: Any) -> Callable[[bytes], Any]:
    options = {name: value for name, value in model.model_config.items() if name.startswith(_OF_REPRESENTATION)}
    # Within a tuple, since pydantic takes no options for a type that may have its own.
    validate = import_module("pydantic").TypeAdapter(tuple[annotation], config=options).validate_json
    return lambda data: validate(b"[%b]" % data)[0]


def _unconstrained(annotation: Any, outer: tuple[Any, ...] = ()) -> Any:
    if annotation in outer:  # An alias that contains itself.
        return annotation
    inner, _ = unwrapped(annotation)
    origin, arguments = get_origin(inner), get_args(inner)
    if origin is None or origin is Literal or not arguments:
        return _without_time_limit(inner)
    generic: Any = Union if is_union(inner) else origin
    return generic[tuple(_unconstrained(one, (*outer, annotation)) for one in arguments)]


def _without_time_limit(annotation: Any) -> Any:
    is_of_pydantic = getattr(annotation, "__module__", None) == "pydantic.types"
    return _TIMES.get(getattr(annotation, "__name__", ""), annotation) if is_of_pydantic else annotation


@lru_cache(1024)
def _converter(cls: Any, name: str) -> Callable[[bytes], Any]:
    """Decodes a field with those of its validators that may convert input."""
    pydantic, declared = import_module("pydantic"), cls.model_fields[name]
    kinds = {"before": pydantic.BeforeValidator, "wrap": pydantic.WrapValidator, "plain": pydantic.PlainValidator}
    steps = [one for one in declared.metadata if not isinstance(one, pydantic.AfterValidator)]
    own = [one for one in cls.__pydantic_decorators__.field_validators.values() if {name, "*"} & {*one.info.fields}]
    steps += [kinds[one.info.mode](one.func) for one in own if one.info.mode in kinds]
    annotation = _without_time_limit(declared.annotation)
    return _decoder(Annotated[annotation, *steps] if steps else annotation, cls)


def model_reader(cls: Any, readers: dict[str, Read]) -> Read:
    """`readers` decode the fields as their types alone."""
    return partial(_read_model, cls, readers)


def _read_model(cls: Any, readers: dict[str, Read], parsed: Any, path: str, reading: Reading) -> Any:
    data = msgspec.json.encode(parsed)
    if reading.is_input:
        return model_from_json(cls, data)
    try:
        validated = model_from_json(cls, data)
    except Exception as refusal:
        is_as_declared = isinstance(parsed, dict) and parsed.keys() == {*json_names(cls).values()}
        stored = _by_name(cls, parsed if is_as_declared or cls.__pydantic_root_model__ else converted(cls, parsed))
        try:
            return _Rebuilt(cls, readers, stored, path, reading).model(None, set())
        except LookupError:
            raise refusal from None
    names = {*readers, *(validated.__pydantic_extra__ or ())}
    stored = _by_name(cls, parsed)
    if not names.issuperset(stored):
        stored = {name: part for name, part in stored.items() if name in names}
    same = _same_names(validated, stored)
    if len(same) == len(stored) and reading.fits(validated, path):
        return validated
    try:
        return _Rebuilt(cls, readers, stored, path, reading).model(validated, same)
    except LookupError as error:
        raise ValueError(str(error.__cause__ or error)) from None


def _by_name(cls: Any, parsed: Any) -> dict[str, Any]:
    if cls.__pydantic_root_model__:
        return {"root": parsed}
    if not isinstance(parsed, dict):
        return {}
    names = _names_by_alias(cls)
    return {str(names.get(key, key)): part for key, part in parsed.items()} if names else parsed


@lru_cache(1024)
def _names_by_alias(cls: Any) -> dict[Any, Any]:
    return {key: name for name, key in json_names(cls).items() if key != name}


def _same_names(model: Any, stored: dict[str, Any], agree: Callable[[Any, Any], bool] = eq) -> set[str]:
    """The attributes of a model that are encoded as they are stored."""
    try:
        again = _by_name(model.__class__, msgspec.json.decode(model_as_json(model)))
    except Exception:  # A serializer of the user has got a value that it does not expect.
        return set()
    return {name for name in stored if name not in again or agree(stored[name], again[name])}


def _is_similar(stored: Any, again: Any) -> bool:
    """Like `==`, but records may have other attributes by now, and the order of a set differs between processes."""
    if isinstance(stored, dict) and isinstance(again, dict):
        return all(_is_similar(stored[name], again[name]) for name in stored.keys() & again)
    if isinstance(stored, list) and isinstance(again, list) and len(stored) == len(again):
        return all(map(_is_similar, stored, again)) or sorted(map(repr, stored)) == sorted(map(repr, again))
    return bool(stored == again)


@dataclass(frozen=True, slots=True)
class _Rebuilt:
    """One model with the `stored` JSON for each attribute."""

    cls: Any
    readers: dict[str, Read]
    stored: dict[str, Any]
    path: str
    reading: Reading

    def model(self, validated: Any, same: set[str]) -> Any:
        """`validated` is what pydantic has made of it, if anything, in which the attributes `same` are as stored.

        Raises LookupError if the JSON does not fit the types."""
        candidates = {
            name: self._candidates(name, validated, name in same) for name in self.readers if name in self.stored
        }
        fields: dict[str, Any] = {}
        for name in self.readers:
            fields[name] = next(candidates[name]) if name in candidates else self._default(name, validated, fields)
        model = self._new(fields)
        for name in candidates.keys() - _same_names(model, self.stored, _is_similar):
            if not self._choose(model, name, candidates[name]) and validated is None:
                raise LookupError(name)
        kept = {name: getattr(model, name) for name in self.stored if name in fields}
        kept |= model.__pydantic_extra__ or {}
        with kept_as_it_is(kept):
            run_hooks(model)
        for name, value in kept.items():
            set_attribute(model, name, value)
        self.reading.set_derived(model, self.path)
        return model

    def _candidates(self, name: str, validated: Any, is_same: bool) -> Iterator[Any]:
        """The values that a field may have, the likeliest first. Raises LookupError at their end."""
        parsed, path, cause = self.stored[name], f"{self.path}.{name}", None
        if is_same and self.reading.fits(value := getattr(validated, name), path):
            yield value
        try:
            yield self.readers[name](parsed, path, self.reading)
        except Exception as error:
            cause = error
        if validated is not None and self.reading.fits(value := getattr(validated, name), path):
            yield value
        with suppress(Exception):
            if self.reading.fits(value := _converter(self.cls, name)(msgspec.json.encode(parsed)), path):
                yield value
        raise LookupError(name) from cause

    def _choose(self, model: Any, name: str, others: Iterator[Any]) -> bool:
        """Replace a field with one of the `others` that is encoded as it is stored. Returns whether there is one."""
        first = getattr(model, name)
        with suppress(LookupError):
            for value in others:
                set_attribute(model, name, value)
                if name in _same_names(model, self.stored, _is_similar):
                    return True
        set_attribute(model, name, first)
        return False

    def _default(self, name: str, validated: Any, others: dict[str, Any]) -> Any:
        if validated is not None:
            return getattr(validated, name)
        if self.cls.model_fields[name].is_required():
            raise LookupError(name)
        return default_of_field(self.cls.model_fields[name], others)

    def _new(self, fields: dict[str, Any]) -> Any:
        """Like `model_construct`, which would also run `model_post_init`."""
        extra = {name: value for name, value in self.stored.items() if name not in fields}
        policy, model = self.cls.model_config.get("extra"), object.__new__(self.cls)
        if fields and not self.stored:
            raise LookupError
        object.__setattr__(model, "__dict__", fields)
        object.__setattr__(model, "__pydantic_fields_set__", self.stored.keys() - (() if policy == "allow" else extra))
        if not self.cls.__pydantic_root_model__:
            object.__setattr__(model, "__pydantic_extra__", extra if policy == "allow" else None)
            object.__setattr__(model, "__pydantic_private__", None)
        return model
