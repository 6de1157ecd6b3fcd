"""The shapes (see `shapes`) with which the fields of an object were stored. They are one member of its first hash.

A command that changes a field stores the shape of its own class for it. So a leader can tell, before it runs a method,
that the data may have attributes that it would drop, or members of enums that it would misread.
"""

from collections.abc import Callable, Collection
from functools import lru_cache
from typing import Final

import msgspec

from tfraft.objects.definition import ObjectType
from tfraft.objects.values.codec import ValueCodec, encode_unchecked
from tfraft.objects.values.shapes import Shape

SHAPES: Final = b"$shapes"


class StoredShapes(msgspec.Struct, omit_defaults=True):
    """`fields` has the shape of each field. `retired` has the members of its enums that the class has lost: the data
    may still have their values."""

    fields: dict[str, Shape] = {}
    retired: dict[str, Shape] = {}

    def meanings_in(self, field: str) -> Shape:
        """All that the data of a field may contain."""
        return self.retired.get(field, {}) | self.fields.get(field, {})


_CODEC: Final = ValueCodec("the stored shapes", StoredShapes)


@lru_cache(64)
def shapes_in(data: bytes) -> StoredShapes:
    """Do not change the result. Raises TypeMismatch."""
    stored: StoredShapes = _CODEC.decode(data or b"{}")
    return stored


@lru_cache(64)
def differing_fields(declared: ObjectType, data: bytes) -> list[str]:
    """The fields of a class that have another shape in these stored shapes."""
    stored = shapes_in(data)
    return [name for name, field in declared.fields.items() if stored.fields.get(name, {}) != field.shape]


def updated(declared: ObjectType, data: bytes, has_old_data: Callable[[str], bool], changed: Collection[str]) -> bytes:
    """The stored shapes after a command has `changed` some fields. Attributes that its class lacks are forgotten."""
    stored = shapes_in(data)
    fields = {name: shape for name, shape in stored.fields.items() if name in declared.fields or has_old_data(name)}
    retired = {name: shape for name, shape in stored.retired.items() if has_old_data(name)}
    for name in differing_fields(declared, data):
        own, old = declared.fields[name].shape, fields.get(name) if has_old_data(name) else None
        fields[name] = own if old is None or name in changed else {path: old[path] for path in old if path in own}
        if lost := {path: meanings for path, meanings in (old or {}).items() if meanings and path not in own}:
            retired[name] = retired.get(name, {}) | lost
    fields = {name: shape for name, shape in fields.items() if shape}
    return encode_unchecked(StoredShapes(fields, retired)) if fields or retired else b""
