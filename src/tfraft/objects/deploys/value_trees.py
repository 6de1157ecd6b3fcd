"""Describes stored values as a class reads them, so that they can be compared with those of another class.

`tf-raft check-class` has only the new class. So it sends the values of its copy to a server, as a probe for the method
`DESCRIBE`, and gets their trees back. Both sides use `describe`.
"""

from collections.abc import Collection, Mapping, Set
from contextlib import suppress
from datetime import date
from enum import Enum
from functools import lru_cache
from typing import Any, Final

import msgspec

from tfraft.errors import TypeMismatch
from tfraft.objects.definition import DeclaredField, ObjectType
from tfraft.objects.values.codec import SEPARATOR
from tfraft.objects.values.kind import MISSING, RecordKind
from tfraft.objects.values.losses import differences
from tfraft.objects.values.records import kind_of

DESCRIBE: Final = b"$describe"
_VARIES: Final = object()
"""Stands for a default that differs from one record to the next, such as an id or the time."""


class ValueTree(msgspec.Struct, array_like=True, gc=False):
    """A value. A "record", "dict", "list" or the "entries" of a field have `parts`. Other kinds are names of types."""

    kind: str
    text: str = ""
    parts: "dict[str, ValueTree] | None" = None
    may_be_default: bool = False


def describe(declared: ObjectType | None, name: str, values: list[bytes]) -> list[ValueTree | None]:
    """The trees for values of the field with this stored name, each given as by `ValueCodec.pack`.

    An empty value stands for the literal default. A value that no class can read gets the tree of its plain JSON."""
    field = None if declared is None else declared.by_stored_name.get(name)
    return [_describe_one(field, packed) for packed in values]


def _describe_one(field: DeclaredField | None, packed: bytes) -> ValueTree | None:
    default = MISSING
    if field is not None and field.kind is None and field.default is not None:
        default = _VARIES if field.default.is_computed else field.values.decode(*field.encoded_default())
    if not packed:
        return None if default in (MISSING, _VARIES) else _tree_of(default, default, "", ())
    parsed = msgspec.json.decode(packed.partition(SEPARATOR)[0])
    if field is not None:
        with suppress(TypeMismatch):
            value = field.values.unpack(packed)
            unstored = {path for difference in differences(parsed, value, "") for path in difference.defaulted}
            return _tree_of(value, default, "", unstored)
    return _tree_of(parsed, MISSING, "", ())


def _tree_of(value: Any, default: Any, path: str, unstored: Collection[str]) -> ValueTree:
    """`unstored` has the paths of the attributes that the JSON lacks."""
    may_be_default = default is _VARIES or value == default
    parts = {}
    if kind := kind_of(value.__class__):
        for name, part in kind.fields_of(value).items():
            own_default = _default_of(kind, name)
            has_no_value_yet = own_default is _VARIES and f"{path}.{name}" in unstored
            if not has_no_value_yet:
                label = kind.label(name)
                parts[label] = _tree_of(part, part if value == default else own_default, f"{path}.{label}", unstored)
        return ValueTree("record", kind.cls.__name__, parts, may_be_default)
    if isinstance(value, Enum):  # As in `shapes.py`: text explains itself, and a number means its name.
        return ValueTree("enum", str(value.value if isinstance(value.value, str) else value.name), None, may_be_default)
    if isinstance(value, str | bytes | bytearray) or not isinstance(value, Collection):
        zone = getattr(getattr(value, "tzinfo", None), "key", "")
        return ValueTree(type(value).__name__, f"{value!s} {zone}" if zone else str(value), None, may_be_default)
    defaults = getattr(value, "_field_defaults", {})
    if hasattr(value, "_asdict"):  # A named tuple.
        value = value._asdict()
    elif isinstance(value, Set):
        value = sorted(value, key=repr)
    for key, part in value.items() if isinstance(value, Mapping) else enumerate(value):
        parts[str(key)] = _tree_of(part, defaults.get(key, MISSING), path, unstored)
    return ValueTree("dict" if isinstance(value, Mapping) else "list", "", parts, may_be_default)


@lru_cache(4096)
def _default_of(kind: RecordKind, name: str) -> Any:
    if name not in kind.factories:
        return kind.defaults.get(name, MISSING)
    with suppress(Exception):  # A factory may need the other attributes.
        first = kind.factories[name]()
        if first == kind.factories[name]() and not isinstance(first, int | float | date):
            return first
    return _VARIES
