"""Describes types, so that two versions of a class can be compared during a deploy.

JSON hides several kinds of change: an attribute that the reader lacks is dropped, the value of an enum may have come to
stand for another member, and pydantic reads "007" as 7. The shape of a type lists all that can occur in it, by path:

    wish.price          an attribute, by the name that it is `StoredAs`
    wish.price:int      a kind of value
    wish.status=2       a member of an enum, or a literal
    wish|Booked         a record in a union, which also has paths of its own
    wish#Wish           the name of a record, which counts only when its type becomes a union
    wish.price!cost     the attribute is `NotRenamedFrom("cost")`

Each path has a list of *meanings*, for what the JSON does not show: the names of an enum member whose value is not
text, the position in a named tuple, or the key in a struct. `deploys/comparison.py` compares two shapes.
"""

import hashlib
import re
from collections import deque
from collections.abc import Collection, Iterator, Mapping, MutableSequence, MutableSet, Sequence, Set
from enum import Enum, EnumType
from typing import Any, Final, Literal, get_args

from tfraft.objects.values.markers import NotRenamedFrom, renamed_among
from tfraft.objects.values.records import attribute_types, kind_in
from tfraft.objects.values.type_parts import class_of, is_named_tuple, is_union, members_of, unwrap_type

Shape = dict[str, list[str]]

MAX_PATHS: Final = 10_000
"""Records that refer to each other can have millions of paths. The longest ones are left out."""

_VALUE_KINDS: Final = {
    "NoneType",
    "bool",
    "int",
    "float",
    "Decimal",
    "str",
    "bytes",
    "UUID",
    "datetime",
    "date",
    "time",
    "timedelta",
    "list",
    "set",
    "frozenset",
}


def shape_of(root: str, annotation: Any) -> Shape:
    """The shape of a type, whose paths start with `root`."""
    shape: Shape = {}
    for path, part, outer in _walk_type(root, annotation):
        for suffix, meanings in _entries_of(part, outer):
            shape[path + suffix] = sorted({*shape.get(path + suffix, ()), *meanings})
        if len(shape) >= MAX_PATHS:
            break
    return shape


def declaration_at(root: str, annotation: Any, path: str) -> tuple[str, Any]:
    """The name in Python and the type of the attribute with this path in a shape. The root has no name."""
    wrapped, outer = next((part, outer) for found, part, outer in _walk_type(root, annotation) if found == path)
    label = path.rpartition(".")[2]
    renamed = renamed_among(attribute_types(outer[-1])) if outer else {"": label}
    name = next((name for name, other in renamed.items() if other == label), label)
    return name, unwrap_type(wrapped)[0]


def _walk_type(root: str, annotation: Any) -> Iterator[tuple[str, Any, tuple[Any, ...]]]:
    """A type and those in it, the outermost first. Each comes with its path, and the types around it."""
    remaining: deque[tuple[str, Any, tuple[Any, ...]]] = deque([(root, annotation, ())])
    while remaining:
        path, wrapped, outer = remaining.popleft()
        yield path, wrapped, outer
        inner, _ = unwrap_type(wrapped)
        if inner not in outer:
            remaining += ((path + suffix, part, (*outer, inner)) for suffix, part in _parts_of(inner))


def digest_of(shape: Shape) -> str:
    """A short text that is the same only for equal shapes."""
    return hashlib.blake2b(repr(sorted(shape.items())).encode(), digest_size=6).hexdigest()


def part_of(shape: Shape, roots: Collection[str]) -> Shape:
    """The paths that start with one of these roots."""
    return {path: meanings for path, meanings in shape.items() if root_of(path) in roots}


def root_of(path: str) -> str:
    """The field or the parameter with which a path starts."""
    return re.split(r"[.:=|#!\[]", path, maxsplit=1)[0]


def is_outer_kind(path: str) -> bool:
    """Whether `path` is a kind of value (such as `count:int`) that is not inside a record."""
    return re.match(r"[^.=|]*:", path) is not None


def _entries_of(wrapped: Any, outer: tuple[Any, ...]) -> Iterator[tuple[str, list[str]]]:
    """The path suffixes and meanings that the type itself adds to a shape. `outer` are the types around it."""
    annotation, metadata = unwrap_type(wrapped)
    for marker in metadata:
        if isinstance(marker, NotRenamedFrom):
            yield from ((f"!{name}", []) for name in marker.names)
    if annotation in outer:
        return
    cls = class_of(annotation)
    if isinstance(cls, EnumType):
        members: Mapping[str, Any] = cls.__members__
        yield from (_enum_entry(member.value, name) for name, member in members.items())
    elif cls is Literal:
        for value in get_args(annotation):
            if isinstance(value, Enum):
                yield _enum_entry(value.value, value.name)
            else:
                yield f"={value!r}", []
    elif is_union(annotation):
        yield from ((suffix, []) for suffix, _ in _records_among(annotation))
    elif attributes := attribute_types(annotation):
        yield from _entries_of_record(cls, attributes)
    elif cls is bytes and any(kind.has_own_json for kind in map(kind_in, outer) if kind):
        yield ":bytes in a model", []  # pydantic does not use Base64.
    elif getattr(cls, "__name__", "") in _VALUE_KINDS:
        yield f":{cls.__name__}", []
    elif cls is bytearray:
        yield ":bytes", []
    elif cls in (tuple, deque, Collection, Sequence, MutableSequence):
        yield ":list", []
    elif cls in (Set, MutableSet):
        yield ":set", []


def _entries_of_record(cls: Any, attributes: dict[str, Any]) -> Iterator[tuple[str, list[str]]]:
    kind = kind_in(cls)
    renamed = renamed_among(attributes)
    for position, name in enumerate(attributes):
        meanings = kind.meanings_of(name) if kind else []
        if is_named_tuple(cls):
            meanings = [f"position {position}"]
        yield f".{renamed.get(name, name)}", meanings
    if kind:
        yield f"#{cls.__name__}", []
    if kind and kind.takes_others:
        yield ".*", []


def _enum_entry(value: Any, name: str) -> tuple[str, list[str]]:
    """The entry for a member of an enum. A text value explains itself, so the name of that member may change."""
    meanings = [] if isinstance(value, str) else [name]
    return f"={value!r}", meanings


def _parts_of(annotation: Any) -> list[tuple[str, Any]]:
    """The types in a type, each with what it adds to the path."""
    cls = class_of(annotation)
    args = get_args(annotation)
    if is_union(annotation):
        return [("", part) for part in args] + _records_among(annotation)
    if isinstance(cls, type) and issubclass(cls, Mapping) and len(args) == 2:
        return [("[key]", args[0]), ("", args[1])]
    if cls is tuple and ... not in args:
        return [(f"[{position}]", part) for position, part in enumerate(args)]
    types = attribute_types(annotation)
    renamed = renamed_among(types)
    attributes = [(f".{renamed.get(name, name)}", part) for name, part in types.items()]
    return attributes or [("", part) for part in args if cls is not Literal]


def _records_among(union: Any) -> list[tuple[str, Any]]:
    """The path suffix and the type of each record in a union; empty unless the union has several records."""
    members = [unwrap_type(member)[0] for member in members_of(union)]
    records = [member for member in members if kind_in(member)]
    if len(records) <= 1:
        return []
    return [(f"|{record.__name__}", record) for record in records]
