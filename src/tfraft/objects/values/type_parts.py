"""Helpers that inspect type annotations. We cannot use msgspec's inspection: it refuses unions of records, and does not
look into models.
"""

from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache
from types import UnionType
from typing import (
    Annotated,
    Any,
    Final,
    Generic,
    NotRequired,
    Required,
    TypeVar,
    Union,
    get_args,
    get_origin,
    get_type_hints,
)

_QUALIFIERS: Final = (Annotated, Final, Required, NotRequired)
_MAX_LAYERS: Final = 1000


def class_of(annotation: Any) -> Any:
    """`list` for `list[int]`."""
    return get_origin(annotation) or annotation


def is_typed_dict(cls: Any) -> bool:
    """Unlike `typing.is_typeddict`, this includes those of `typing_extensions`."""
    return isinstance(cls, type) and hasattr(cls, "__required_keys__")


def is_named_tuple(cls: Any) -> bool:
    """Whether this is the class of a named tuple."""
    return isinstance(cls, type) and issubclass(cls, tuple) and hasattr(cls, "_fields")


def is_union(annotation: Any) -> bool:
    """Whether this is `Union[A, B]` or `A | B`."""
    return get_origin(annotation) in (Union, UnionType)


def unwrap_type(annotation: Any) -> tuple[Any, list[Any]]:
    """The type behind aliases, `NewType` and `Annotated`, and the metadata of the `Annotated` layers.

    Raises RecursionError for an alias of itself."""
    metadata: list[Any] = []
    for _ in range(_MAX_LAYERS):
        cls = class_of(annotation)
        if get_origin(annotation) in _QUALIFIERS:
            annotation, *more = get_args(annotation)
            metadata += more
        elif type(cls).__name__ == "TypeAliasType":
            annotation = _substitute(cls.__value__, dict(zip(cls.__type_params__, get_args(annotation), strict=False)))
        elif isinstance(annotation, TypeVar):
            annotation = annotation.__bound__ or Any
        elif hasattr(annotation, "__supertype__"):
            annotation = annotation.__supertype__
        else:
            return annotation, metadata
    raise RecursionError("an alias stands for itself")


def members_of(annotation: Any) -> list[Any]:
    """The members of a union and of the unions in it; for any other type, that type."""
    inner, _ = unwrap_type(annotation)
    if not is_union(inner):
        return [annotation]
    return [nested for member in get_args(inner) for nested in members_of(member)]


def declared_types(annotation: Any, names: Iterable[str] | None = None) -> dict[str, Any]:
    """The types of the attributes of a class, with its arguments filled in; none if they cannot be resolved."""
    with suppress(NameError, TypeError):
        hints = _hints_of(class_of(annotation))
        arguments = _arguments_of(annotation)
        return {name: _substitute(hints.get(name, Any), arguments) for name in (hints if names is None else names)}
    return {}


@lru_cache(1024)
def _hints_of(cls: type) -> dict[str, Any]:
    return get_type_hints(cls, include_extras=True)


def _arguments_of(annotation: Any) -> dict[Any, Any]:
    """The value of each type variable of a generic class and of its bases."""
    cls = class_of(annotation)
    own = dict(zip(getattr(cls, "__parameters__", ()), get_args(annotation), strict=False))
    bases = [_substitute(base, own) for base in getattr(cls, "__orig_bases__", ()) if get_origin(base) is not Generic]
    return {variable: value for base in bases for variable, value in _arguments_of(base).items()} | own


def _substitute(annotation: Any, arguments: dict[Any, Any]) -> Any:
    """The annotation with its type variables replaced by these `arguments`."""
    if isinstance(annotation, TypeVar):
        return arguments.get(annotation, annotation)
    variables = getattr(annotation, "__parameters__", ()) if arguments and get_origin(annotation) else ()
    return annotation[tuple(arguments.get(variable, variable) for variable in variables)] if variables else annotation
