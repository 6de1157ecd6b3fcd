"""Takes annotations apart. msgspec's inspection refuses unions of records, and does not look into models."""

from collections.abc import Iterator
from contextlib import suppress
from types import UnionType
from typing import (
    Annotated,
    Any,
    Final,
    Literal,
    NotRequired,
    Required,
    TypeVar,
    Union,
    get_args,
    get_origin,
    get_type_hints,
)

from tfraft.objects.values.forms import ATOMS
from tfraft.objects.values.records import annotations_of, declared_names, is_model

_QUALIFIERS: Final = (Annotated, Final, Required, NotRequired)


def class_of(annotation: Any) -> Any:
    """`list` for `list[int]`."""
    return get_origin(annotation) or annotation


def is_record(annotation: Any) -> bool:
    """Whether this is the class of a record, which may have arguments."""
    return isinstance(cls := class_of(annotation), type) and declared_names(cls) is not None


def is_typed_dict(cls: Any) -> bool:
    """Unlike `typing.is_typeddict`, this includes those of `typing_extensions`."""
    return isinstance(cls, type) and hasattr(cls, "__required_keys__")


def is_named_tuple(cls: Any) -> bool:
    """Whether this is the class of a named tuple."""
    return isinstance(cls, type) and issubclass(cls, tuple) and hasattr(cls, "_fields")


def is_union(annotation: Any) -> bool:
    """In either spelling."""
    return get_origin(annotation) in (Union, UnionType)


def unwrapped(annotation: Any) -> tuple[Any, list[Any]]:
    """The type behind aliases, `NewType` and `Annotated`, and the metadata of the latter."""
    metadata: list[Any] = []
    while True:
        cls = class_of(annotation)
        if get_origin(annotation) in _QUALIFIERS:
            annotation, *more = get_args(annotation)
            metadata += more
        elif type(cls).__name__ == "TypeAliasType":
            annotation = _filled(cls.__value__, dict(zip(cls.__type_params__, get_args(annotation), strict=False)))
        elif isinstance(annotation, TypeVar):
            annotation = annotation.__bound__ or Any
        elif hasattr(annotation, "__supertype__"):
            annotation = annotation.__supertype__
        else:
            return annotation, metadata


def members_of(annotation: Any) -> list[Any]:
    """The members of a union and of the unions in it; for any other type, that type."""
    inner, _ = unwrapped(annotation)
    return [one for member in get_args(inner) for one in members_of(member)] if is_union(inner) else [annotation]


def attribute_types(annotation: Any) -> dict[str, Any]:
    """The types in a record, a TypedDict or a named tuple by name, with its arguments filled in; otherwise none."""
    cls = class_of(annotation)
    if isinstance(cls, type) and is_model(cls):
        return annotations_of(cls)
    if is_record(cls) or is_typed_dict(cls) or is_named_tuple(cls):
        with suppress(NameError, TypeError):
            hints, arguments = get_type_hints(cls, include_extras=True), _arguments_of(annotation)
            names = declared_names(cls) if is_record(cls) else getattr(cls, "_fields", hints)
            return {name: _filled(hints.get(name, Any), arguments) for name in names or ()}
    return {}


def _arguments_of(annotation: Any) -> dict[Any, Any]:
    cls = class_of(annotation)
    own = dict(zip(getattr(cls, "__parameters__", ()), get_args(annotation), strict=False))
    bases = [_filled(base, own) for base in getattr(cls, "__orig_bases__", ()) if is_record(base)]
    return {variable: value for base in bases for variable, value in _arguments_of(base).items()} | own


def _filled(annotation: Any, arguments: dict[Any, Any]) -> Any:
    if isinstance(annotation, TypeVar):
        return arguments.get(annotation, annotation)
    variables = getattr(annotation, "__parameters__", ()) if arguments and get_origin(annotation) else ()
    return annotation[tuple(arguments.get(one, one) for one in variables)] if variables else annotation


def annotations_in(annotation: Any, *, enters_records: bool = True) -> Iterator[Any]:
    """A type and all that occur in it, `unwrapped`."""
    seen: list[Any] = []
    remaining = [annotation]
    while remaining:
        one, _ = unwrapped(remaining.pop())
        if one not in seen and get_origin(one) is not Literal:
            seen.append(one)
            yield one
            if enters_records or not is_record(one):
                remaining += [*get_args(one), *attribute_types(one).values()]


def records_in(annotation: Any, *, enters_records: bool = True) -> list[type]:
    """The classes of the records that a value of this type may contain."""
    found = annotations_in(annotation, enters_records=enters_records)
    return [*dict.fromkeys(class_of(one) for one in found if is_record(one))]


def labels_in(annotation: Any) -> dict[type, list[str]]:
    """The labels of the records in a type whose class cannot be told from their place, since that has a union.

    A label is a list with the name of the class."""
    labels: dict[type, list[str]] = {}
    for union in filter(is_union, annotations_in(annotation)):
        members = [one for one in members_of(union) if unwrapped(one)[0] not in tuple(ATOMS)]
        classes = records_in(union, enters_records=False) if len(members) > 1 else []
        if not all(getattr(getattr(cls, "__struct_config__", None), "tag", None) is not None for cls in classes):
            labels |= {cls: [cls.__name__] for cls in classes}
    return labels
