"""Describes stored values as a class reads them, so that they can be compared with those of another class.

`tf-raft check-class` has only the new class. So it sends the values of its copy to a server, as a probe for the method
`DESCRIBE`, and gets their parts back. Both sides use `describe`.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Set
from contextlib import suppress
from datetime import date
from enum import Enum
from functools import lru_cache
from typing import Any, Final

import msgspec

from tfraft.errors import TypeMismatch
from tfraft.objects.definition import DeclaredField
from tfraft.objects.values.codec import SEPARATOR
from tfraft.objects.values.kind import MISSING
from tfraft.objects.values.losses import differences
from tfraft.objects.values.records import kind_of
from tfraft.support.record import prepare_decoding

DESCRIBE: Final = b"$describe"
_VARIES: Final = object()
"""Stands for a default that differs from one record to the next, such as an id or the time."""

Place = tuple[str, ...]
"""The field, and the keys, positions and attributes that lead to one value: ("members", "ada", "tag")."""


@prepare_decoding
class Part(msgspec.Struct, array_like=True, gc=False):
    """A value, or anything nested in it. `path` names its attribute in all records, as `members.tag`.

    `kind` is the name of its type, or "record", "mapping" or "collection". The contents of these are further parts."""

    place: Place
    path: str
    kind: str
    text: str
    may_be_default: bool = False


def describe(field: DeclaredField | None, values: dict[Place, bytes]) -> list[Part]:
    """The parts of some values of a field, each given as by `ValueCodec.pack`. An empty one stands for the default.

    A value that `field` cannot read is described as plain JSON."""
    default = _default_of(field.default.make) if field and field.default and field.kind is None else MISSING
    parts: list[Part] = []
    for place, packed in values.items():
        parsed = msgspec.json.decode(packed.partition(SEPARATOR)[0]) if packed else default
        value = parsed
        with suppress(TypeMismatch):
            value = field.values.unpack(packed) if field and packed else parsed
        if value is not MISSING and value is not _VARIES:
            unstored = {path for difference in differences(parsed, value, place[0]) for path in difference.defaulted}
            parts += _parts_of(value, default, place, place[0], unstored)
    return parts


def _parts_of(value: Any, default: Any, place: Place, path: str, unstored: set[str]) -> Iterator[Part]:
    """`unstored` has the paths of the attributes that the JSON lacks."""
    is_default = value == default
    if kind := kind_of(value.__class__):
        yield Part(place, path, "record", kind.cls.__name__)
        for name, item in kind.fields_of(value).items():
            own = _default_of(kind.factories[name]) if name in kind.factories else kind.defaults.get(name, MISSING)
            if own is not _VARIES or f"{path}.{name}" not in unstored:  # Otherwise, it has no value yet.
                label = kind.label(name)
                yield from _parts_of(item, item if is_default else own, (*place, label), f"{path}.{label}", unstored)
    elif isinstance(value, str | bytes | bytearray | Enum) or not isinstance(value, Collection):
        yield Part(place, path, type(value).__name__, _text_of(value), is_default or default is _VARIES)
    elif isinstance(value, Mapping):
        yield Part(place, path, "mapping", f"of size {len(value)}", is_default)
        for key, item in value.items():
            yield from _parts_of(item, item if is_default else MISSING, (*place, _text_of(key)), path, unstored)
    else:
        yield Part(place, path, "collection", f"of size {len(value)}", is_default)
        for position, item in enumerate(value):
            name = _text_of(item) if isinstance(value, Set) else f"#{position}"
            yield from _parts_of(item, item if is_default else MISSING, (*place, name), path, unstored)


def _text_of(value: Any) -> str:
    if isinstance(value, Enum):  # As in `shapes.py`: text explains itself, and a number means its name.
        return str(value.value if isinstance(value.value, str) else value.name)
    if isinstance(value, date):
        zone = getattr(getattr(value, "tzinfo", None), "key", "")
        return f"{value.isoformat()} {zone}".strip()
    return str(value)


@lru_cache(4096)
def _default_of(factory: Callable[[], Any]) -> Any:
    with suppress(Exception):  # A factory may need the other attributes.
        first = factory()
        may_be_time = isinstance(first, date) or (isinstance(first, int | float) and first > 1e9)
        if first == factory() and not may_be_time:
            return first
    return _VARIES
