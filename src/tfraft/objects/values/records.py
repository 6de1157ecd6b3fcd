"""Records: dataclasses, attrs classes, msgspec structs and pydantic models, seen as their attributes.

Neither attrs nor pydantic is imported. Their classes are recognized by their members.
"""

import dataclasses
import inspect
from collections.abc import Callable, Collection, MappingView
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any, Final, get_type_hints

import msgspec

_MISSING: Final = object()


@lru_cache(1024)
def is_model(cls: Any) -> bool:
    """Whether this is a model class of pydantic 2."""
    return hasattr(cls, "__pydantic_validator__") and hasattr(cls, "model_validate_json")


def model_as_json(model: Any, *, exclude_unset: bool = False) -> bytes:
    """The JSON of a model, from which `model_from_json` builds it again."""
    dump = _dumper_of(model.__class__)
    return dump(model, exclude_unset=True) if exclude_unset else dump(model)


@lru_cache(1024)
def _dumper_of(cls: Any) -> Callable[..., bytes]:
    options: dict[str, Any] = (
        {"by_alias": False, "fallback": _without_view} if _reads_names(cls) else {"by_alias": True}
    )
    options |= {"round_trip": True, "warnings": False}
    if _is_inherited(cls.model_dump_json) and cls.__pydantic_complete__:  # Without its wrapper, it takes half as long.
        return partial(cls.__pydantic_serializer__.to_json, **options)
    return lambda model, **more: model.model_dump_json(**options, **more).encode()


def _is_inherited(method: Any) -> bool:
    return bool(method.__module__ == "pydantic.main")


def _without_view(value: Any) -> Any:
    if isinstance(value, MappingView):
        return list(value)  # type: ignore[call-overload]
    if type(value) is value.__class__:
        raise TypeError(f"Cannot store a `{type(value).__name__}`")
    return value.copy()


def model_from_json(cls: Any, data: bytes) -> Any:
    """A validated model. Raises ValueError."""
    if _reads_names(cls):
        return cls.model_validate_json(data, by_alias=False, by_name=True)
    return cls.model_validate_json(data)


@lru_cache(1024)
def _reads_names(cls: Any) -> bool:
    """Before version 2.11, pydantic finds a field only by its alias, and has no `fallback`."""
    return "by_name" in inspect.signature(cls.model_validate_json).parameters


@lru_cache(1024)
def declared_names(cls: Any) -> tuple[str, ...] | None:
    """The names of the fields of a record class; None for any other class."""
    if is_model(cls):
        return tuple(cls.model_fields)
    if dataclasses.is_dataclass(cls):
        return tuple(field.name for field in dataclasses.fields(cls))
    if hasattr(cls, "__attrs_attrs__"):
        return tuple(field.name for field in cls.__attrs_attrs__)
    return getattr(cls, "__struct_fields__", None)


@lru_cache(1024)
def json_names(cls: Any) -> dict[str, str]:
    """The names that the fields of a record class have in its JSON."""
    names = declared_names(cls) or ()
    if is_model(cls) and not _reads_names(cls):
        return {name: field.serialization_alias or name for name, field in cls.model_fields.items()}
    return dict(zip(names, getattr(cls, "__struct_encode_fields__", names), strict=True))


def is_same_class(record: Any, other: Any) -> bool:
    """For pydantic, a `Box` and a `Box[int]` are the same."""
    origins = (getattr(one.__class__, "__pydantic_generic_metadata__", {}).get("origin") for one in (record, other))
    return type(record) is type(other) or (next(origins) or type(record)) is (next(origins) or type(other))


@lru_cache(1024)
def annotations_of(cls: Any) -> dict[str, Any]:
    """The types of the fields of a record class; none if they cannot be resolved."""
    if is_model(cls):
        return {name: field.annotation for name, field in cls.model_fields.items()}
    with suppress(NameError, TypeError):
        hints = get_type_hints(cls)
        return {name: hints.get(name, Any) for name in declared_names(cls) or ()}
    return {}


def fields_of(record: Any) -> dict[str, Any]:
    """What JSON has of a record. Do not change the result."""
    names, own = declared_names(record.__class__) or (), getattr(record, "__dict__", {})
    fields = own if tuple(own) == names else {name: getattr(record, name, _MISSING) for name in names}
    extra = getattr(record, "__pydantic_extra__", None) if is_model(record.__class__) else None
    return fields | extra if extra else fields


@lru_cache(1024)
def reader_of(cls: Any) -> Callable[[Any], Collection[Any] | None] | None:
    """A fast function for the values of a record, which returns None if there is more to it than its fields. None for a
    class that is no record."""
    names = declared_names(cls)
    if names is None:
        return None
    if is_model(cls):
        return lambda one: None if one.__pydantic_extra__ or one.__pydantic_private__ else _values_in(vars(one), names)
    if cls.__dictoffset__:
        return lambda one: one.__dict__.values() if tuple(one.__dict__) == names else None
    return lambda one: [getattr(one, name, _MISSING) for name in names]


def _values_in(attributes: dict[str, Any], names: tuple[str, ...]) -> Collection[Any] | None:
    return attributes.values() if tuple(attributes) == names else None


def other_attributes_of(record: Any) -> dict[str, Any]:
    """Whatever else was assigned to a record, as by its `__post_init__`, without cached properties."""
    cls = record.__class__
    names, own = declared_names(cls) or (), getattr(record, "__dict__", {})
    others = (name for name in own if name not in names and not name.endswith("__") and not is_cached(cls, name))
    private = record.__pydantic_private__ if hasattr(cls, "__pydantic_private__") else None
    return {name: own[name] for name in others} | (private or {})


def derived_of(record: Any) -> dict[str, Any]:
    """The attributes of a record that its JSON does not have."""
    values_of, unstored = reader_of(record.__class__), _unstored_names(record.__class__)
    if values_of and not unstored and values_of(record) is not None:
        return {}
    return other_attributes_of(record) | {name: getattr(record, name, None) for name in unstored}


@lru_cache(1024)
def _unstored_names(cls: Any) -> list[str]:
    if is_model(cls):
        return [name for name, field in cls.model_fields.items() if field.exclude]
    return [field.name for field in getattr(cls, "__attrs_attrs__", ()) if field.name.startswith("_")]


def set_derived(record: Any, name: str, value: Any) -> None:
    """Assign one of `derived_of`, unless the class no longer has a place for it."""
    cls = record.__class__
    if name in getattr(cls, "__private_attributes__", ()):
        record.__pydantic_private__[name] = value
    elif name in _unstored_names(cls):
        set_attribute(record, name, value)
    elif hasattr(record, "__dict__") and name not in (declared_names(cls) or ()):
        vars(record)[name] = value


def is_cached(cls: type, name: str) -> bool:
    """Whether an entry with this name in the `__dict__` of an instance is the result of a cached property."""
    member = inspect.getattr_static(cls, name, None)
    return hasattr(member, "__get__") and not hasattr(member, "__set__") and not inspect.isfunction(member)


def set_attribute(record: Any, name: str, value: Any) -> None:
    """Replace one of `fields_of`, also in a frozen record, and without validation."""
    if name not in (declared_names(record.__class__) or ()):
        record.__pydantic_extra__[name] = value
    elif isinstance(record, msgspec.Struct):
        msgspec.structs.force_setattr(record, name, value)
    else:
        object.__setattr__(record, name, value)


@lru_cache(1024)
def is_frozen(cls: Any) -> bool:
    """Whether a record class forbids assignments."""
    options = getattr(cls, "__dataclass_params__", None) or getattr(cls, "__struct_config__", None)
    if options is not None:
        return bool(options.frozen)
    return bool(cls.model_config.get("frozen")) if is_model(cls) else "frozen" in cls.__setattr__.__name__


@lru_cache(1024)
def compared_names(cls: Any) -> tuple[str, ...] | None:
    """The fields that decide whether two records are equal; None if the class has an `__eq__` of its own."""
    code = getattr(cls.__eq__, "__code__", None)
    if code is None or is_model(cls):
        is_inherited = cls.__eq__.__qualname__.partition(".")[0] in ("_StructMixin", "Struct", "BaseModel")
        return declared_names(cls) if is_inherited else None
    if not code.co_filename.startswith("<"):  # Generated methods have no file.
        return None
    if dataclasses.is_dataclass(cls):
        return tuple(field.name for field in dataclasses.fields(cls) if field.compare)
    fields = getattr(cls, "__attrs_attrs__", None)
    return None if fields is None or any(one.eq_key for one in fields) else tuple(one.name for one in fields if one.eq)
