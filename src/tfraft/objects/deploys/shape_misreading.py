"""Applies the rule of `values/misreading.py` to the data and the callers of earlier releases, by their shapes.

Releases up to 0.14 have no outlines, and those of 0.15 have no formats. A shape is coarse: all levels of a nested
collection share one path, and a type that only pydantic knows looks like `Any`. Compared with an exact outline, even an
unchanged type would seem to be misread. So a shape is only compared with another shape.

A leader stores the outlines of its classes as soon as it has accepted them, so data need this only once.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from tfraft.objects.values.misreading import NONE, UNKNOWN, Misreading, describe_misreading, matching_kinds
from tfraft.objects.values.outlines import ANY, KEY, RECORD, TYPED_DICT, Decoding, Outline, Place
from tfraft.objects.values.shapes import MAX_PATHS, Shape

_KINDS_OF_CONSTANTS: Final = {"None": NONE, "True": "bool", "False": "bool"}


def misreadings_by_shape(written: Shape, reader: Shape, own: Outline, *, is_whole: bool = True) -> list[Misreading]:
    """Like `misreadings`, for the kinds that two shapes show. `own` is the outline of this server's side.

    Unless `written` `is_whole`, it may lack the kinds of a place, and the names of records."""
    is_whole = is_whole and max(len(written), len(reader)) < MAX_PATHS
    if any("bytearray" in place.kinds for place in own):  # Releases up to 0.12 name no kind for it.
        written, reader = ({path.removesuffix(":bytes"): shape[path] for path in shape} for shape in (written, reader))
    old_places = _places_in(written, has_names=is_whole)
    new_places = _places_in(reader, has_names=is_whole)
    unknown = Place(Decoding.KEY, {UNKNOWN: {}})  # Keys or positions that one side does not name.
    found = []
    for path in old_places | new_places:
        outer = re.sub(r"\[\w+]$", "", path)
        if outer not in old_places or outer not in new_places:
            continue
        old = old_places.get(path, unknown)
        new = new_places.get(path, unknown)
        if (is_whole or UNKNOWN not in old.kinds | new.kinds) and matching_kinds(old, new) is None:
            misreading = describe_misreading(path, [old], [new])
            found.append(replace(misreading, is_plain=True) if UNKNOWN in new_places[outer].kinds else misreading)
    return found


def changed_formats(written: Shape, reader: Shape, own: Outline) -> Iterator[Misreading]:
    """The changes of formats that two shapes show. They show no tags and no serializers.

    `own` is the outline of the reader."""
    is_plain = any(ANY in place.kinds for place in own)
    for path in sorted(written.keys() & reader.keys()):
        location, _, name = path.rpartition(".")
        old = written[path] or [f"the key {name}"]
        new = reader[path] or [f"the key {name}"]
        if set(old).isdisjoint(new) and old[0].startswith("the key") and new[0].startswith("the key"):
            yield Misreading(path, old[0], new[0])
        elif old[0].startswith("position") and _has_any(written, f"{location}#") != _has_any(reader, f"{location}#"):
            yield Misreading(location, "a named tuple or a struct", "the other of the two")
        elif written[path] and not reader[path] and _has_any(written, f"{location}|"):
            yield Misreading(location, "a union of structs", "another kind of record")
        if _is_root_model(written, path) and f"{path}.root" not in reader:
            yield Misreading(path, "a RootModel", "another type", is_plain)
        elif _is_root_model(reader, path) and f"{path}.root" not in written:
            yield Misreading(path, "no RootModel", "one")


def _has_any(shape: Shape, prefix: str) -> bool:
    return any(path.startswith(prefix) for path in shape)


def _is_root_model(shape: Shape, location: str) -> bool:
    attributes = (path for path in shape if path.startswith(f"{location}."))
    return f"{location}.root" in shape and all(path.startswith(f"{location}.root") for path in attributes)


def _places_in(shape: Shape, *, has_names: bool) -> dict[str, Place]:
    """The places in a shape, by location. Only if it `has_names` of classes, a TypedDict differs from a record."""
    kinds: defaultdict[str, set[str]] = defaultdict(set)
    for path in shape:
        location, separator, name = re.split("([:=#!]|$)", path, maxsplit=1)
        own = kinds[location]
        if separator == ":":
            own.add(name.removeprefix("frozen"))
        elif separator == "=":
            own.add("str" if name.startswith(("'", '"')) else _KINDS_OF_CONSTANTS.get(name, "int"))
        elif separator == "#":
            own.add(RECORD)
        elif not separator and "." in path:
            kinds[path.rpartition(".")[0]].add(TYPED_DICT if has_names else RECORD)
    places = {}
    for location, own in kinds.items():
        if RECORD in own:
            own.discard(TYPED_DICT)
        if own <= {NONE, "list", "set"}:
            own.add(UNKNOWN)
        decoding = Decoding.STRICT
        if KEY in location:
            decoding = Decoding.KEY
        elif "." in location:  # Any record may be a model.
            decoding = Decoding.EITHER if has_names else Decoding.LAX
        places[location] = Place(decoding, {name: {} for name in sorted(own)})
    return places
