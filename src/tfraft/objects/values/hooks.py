"""The hooks of records: validators, constraints and `__post_init__`. They judge what comes in, not what was stored.

A plain object runs them once, but we rebuild a record whenever it is read. They run again then, for the attributes
that they derive, but can neither refuse the record nor replace its stored values.

A value that a method has built or changed is judged, unless the *complaint* of a hook also applies to something that
the call has read. So a booking whose start has passed can get a note, or move to another field, but cannot get another
start in the past.
"""

import dataclasses
import inspect
from collections import deque
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping
from contextlib import contextmanager, suppress
from enum import Enum
from functools import lru_cache, partial
from traceback import walk_tb
from types import SimpleNamespace
from typing import Any, Final, Literal, get_origin

import msgspec

from tfraft.objects.values.forms import ATOMS
from tfraft.objects.values.records import (
    declared_names,
    fields_of,
    is_model,
    model_as_json,
    model_from_json,
    set_attribute,
)

Complaints = dict[Hashable, Exception]
"""What the hooks have raised, by a key that is the same for the same rule and the same refused value."""

_INFO: Final = SimpleNamespace(context=None, config=None, mode="json", data=None, field_name=None)


@lru_cache(1024)
def has_hooks(cls: Any) -> bool:
    """Whether code of the user, or a rule of its class, may refuse a record when it is decoded."""
    has_validators = any(field.validator for field in getattr(cls, "__attrs_attrs__", ()))
    has_validators |= getattr(getattr(cls, "__struct_config__", None), "forbid_unknown_fields", False)
    return is_model(cls) or has_validators or hasattr(cls, "__post_init__") or hasattr(cls, "__attrs_post_init__")


def may_derive(cls: Any) -> bool:
    """Whether hooks may give a record of this class attributes that its JSON does not have."""
    if is_model(cls):
        return bool(
            cls.__pydantic_post_init__ or cls.__pydantic_custom_init__ or _model_validators(cls, "after", "wrap")
        )
    return has_hooks(cls)


def may_compute(cls: Any) -> bool:
    """Whether code of the user may supply an attribute that the JSON of a record lacks."""
    if is_model(cls):
        factories = [field.default_factory for field in cls.model_fields.values()]
        has_hook = may_derive(cls) or bool(_model_validators(cls, "before"))
    else:
        if dataclasses.is_dataclass(cls):
            factories = [field.default_factory for field in dataclasses.fields(cls)]
        elif hasattr(cls, "__attrs_attrs__"):
            factories = [getattr(field.default, "factory", None) for field in cls.__attrs_attrs__]
        else:
            factories = [field.default_factory for field in msgspec.structs.fields(cls)]
        has_hook = hasattr(cls, "__post_init__") or hasattr(cls, "__attrs_post_init__")
    return has_hook or any(callable(one) and one not in (list, dict, set, tuple, frozenset) for one in factories)


def parts_in(value: Any, path: str = "$") -> Iterator[tuple[str, Any]]:
    """A value and all that is in it, except atoms and keys, each with its place in the JSON."""
    yield path, value
    if declared_names(value.__class__) is not None:
        for name, part in fields_of(value).items():
            if type(part) not in ATOMS:
                yield from parts_in(part, f"{path}.{name}")
    elif (
        isinstance(value, Collection)
        and not isinstance(value, Enum | bytes | bytearray)
        and not hasattr(value, "casefold")
    ):
        items = value.values() if isinstance(value, Mapping) else value
        if issubclass(type(value), dict):
            items = dict.values(value)  # type: ignore[arg-type]  # msgspec ignores the order of an OrderedDict.
        for place, part in enumerate(items):
            if type(part) not in ATOMS:
                yield from parts_in(part, f"{path}[{place}]")


# --- Running hooks ---


def hooks_of(record: Any) -> Iterator[tuple[Callable[[], object], str]]:
    """What runs when a record has got its fields; each with the name of the field that it checks, if any."""
    cls = record.__class__
    if is_model(cls):
        if cls.__pydantic_post_init__:
            yield partial(record.model_post_init, None), ""
        for mode, function in _model_validators(cls, "after", "wrap"):
            arguments = (record,) if mode == "after" else (dict(fields_of(record)), lambda *_: record)
            yield partial(_call_validator, function, *arguments), ""
        return
    for field in getattr(cls, "__attrs_attrs__", ()):
        if field.validator:
            yield partial(field.validator, record, field, getattr(record, field.name)), field.name
    if hook := getattr(record, "__post_init__", None) or getattr(record, "__attrs_post_init__", None):
        yield hook, ""


def run_hooks(record: Any, *, may_raise: bool = False) -> bool:
    """Run them all, and return whether none has raised."""
    have_passed = True
    for hook, _ in hooks_of(record):
        try:
            hook()
        except Exception:
            if may_raise:
                raise
            have_passed = False
    return have_passed


def converted(cls: Any, parsed: Any) -> Any:
    """What the model validators of the mode "before" make of JSON, such as that of an older class."""
    for _, function in reversed(_model_validators(cls, "before")):
        with suppress(Exception):
            parsed = _call_validator(function, parsed)
    return parsed


def _model_validators(cls: Any, *modes: str) -> list[tuple[str, Any]]:
    declared = cls.__pydantic_decorators__.model_validators.values()
    return [(one.info.mode, one.func) for one in declared if one.info.mode in modes]


def _call_validator(function: Callable[..., Any], *arguments: Any) -> Any:
    return function(*arguments, _INFO) if _required_count(function) > len(arguments) else function(*arguments)


@lru_cache(1024)
def _required_count(function: Callable[..., Any]) -> int:
    return sum(one.default is one.empty for one in inspect.signature(function).parameters.values())


@contextmanager
def kept_as_it_is(values: dict[str, Any]) -> Iterator[list[Any]]:
    """Undo what the block changes within these values. Afterwards, the list has the objects that were changed."""
    parts = [part for _, part in parts_in(values)][1:]
    before = [*map(direct_parts_of, parts)]
    changed: list[Any] = []
    yield changed
    for part, contents in zip(parts, before, strict=True):
        if [*map(id, direct_parts_of(part))] != [*map(id, contents)]:
            changed.append(part)
            put_back(part, contents)


def direct_parts_of(part: Any) -> list[Any]:
    """What is in a record or a mutable collection; keys and names come before all values."""
    if declared_names(part.__class__) is not None:
        part = fields_of(part)
    if isinstance(part, dict):
        return [*part, *part.values()]
    return [*part] if isinstance(part, list | set | deque | bytearray) else []


def pairs_in(contents: list[Any]) -> Iterator[tuple[Any, Any]]:
    """The items in the `direct_parts_of` a record or a mapping."""
    return zip(contents, contents[len(contents) // 2 :], strict=False)


def put_back(part: Any, contents: list[Any]) -> None:
    """Give an object the `direct_parts_of` it from earlier."""
    pairs = pairs_in(contents)
    if declared_names(part.__class__) is not None:
        for name, value in pairs:
            set_attribute(part, name, value)
        return
    part.clear()
    if isinstance(part, dict):
        for key, value in pairs:
            part[key] = value
    else:
        (part.update if isinstance(part, set) else part.extend)(contents)


# --- Judging ---


def complaints_about(value: Any, *, is_input: bool = False) -> Complaints:
    """What the hooks of the records in a value have against them. This spoils the value, so pass a copy."""
    records = [part for _, part in parts_in(value) if declared_names(part.__class__) is not None]
    models = [record for record in records if is_model(record.__class__)]
    complaints: Complaints = {}
    for model in models:
        _mark_as_set(model)
    for model in models:
        try:
            model_from_json(model.__class__, model_as_json(model, exclude_unset=True))
        except Exception as error:
            # A validator that expects raw input, as in `text.split(",")`, does not apply to its own result.
            if is_input or not isinstance(error, AttributeError | TypeError):
                complaints |= dict.fromkeys(_keys_of(error), error)
    for record in records:
        for hook, name in () if is_model(record.__class__) else hooks_of(record):
            try:
                hook()
            except Exception as error:
                complaints[_rule_of(error), name, _if_single(getattr(record, name, None))] = error
    return complaints


def _mark_as_set(model: Any) -> None:
    """pydantic does not validate a default, but it may have changed in place. A literal may be a discriminator."""
    for name, field in model.__class__.model_fields.items():
        if name not in model.model_fields_set:
            default = default_of_field(field, vars(model))
            if get_origin(field.annotation) is Literal or repr(default) != repr(getattr(model, name)):
                model.model_fields_set.add(name)


def default_of_field(field: Any, others: dict[str, Any]) -> Any:
    """The default of a field of a model. Its factory may depend on the `others`."""
    takes_others = getattr(field, "default_factory_takes_validated_data", False)
    return field.default_factory(others) if takes_others else field.get_default(call_default_factory=True)


def _keys_of(error: Any) -> list[Hashable]:
    if not hasattr(error, "error_count"):
        return [_rule_of(error)]
    causes = [(one, one.get("ctx", {}).get("error")) for one in error.errors(include_url=False)]
    return [(one["type"], _rule_of(cause), _if_single(one["input"])) for one, cause in causes]


def _rule_of(error: object) -> Hashable:
    """Where an exception was raised. Its text would not do, since that may contain the time."""
    frames = walk_tb(getattr(error, "__traceback__", None))
    return type(error), *((frame.f_code, line) for frame, line in frames)


def _if_single(value: Any) -> str:
    """A record or a collection may have changed in a part that has nothing to do with the complaint."""
    return "" if isinstance(value, list | dict | set | tuple) or declared_names(value.__class__) else repr(value)


class Originals:
    """The values with hooks that one call has read. They are judged only if there are complaints to excuse."""

    def __init__(self) -> None:
        self._readers: deque[Callable[[], Any]] = deque()
        self._excused: set[Hashable] = set()

    def add(self, read_again: Callable[[], Any]) -> None:
        """Note a value, by a function that returns a new copy of it."""
        self._readers.append(read_again)

    def clear(self) -> None:
        """Forget all values."""
        self._readers.clear()
        self._excused.clear()

    def check(self, complaints: Complaints) -> None:
        """Raise a complaint that applies to none of the values."""
        # A migration stores values in the order in which it has read them, so each search goes on where the last ended.
        for _ in range(len(self._readers)):
            if self._excused.issuperset(complaints):
                return
            self._excused.update(complaints_about(self._readers[0]()))
            self._readers.rotate(-1)
        for key, error in complaints.items():
            if key not in self._excused:
                raise error
