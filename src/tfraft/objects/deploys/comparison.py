"""The rule for two versions of a type: what becomes of values that one has written when the other reads them.

    the reader                                                      the change
    has all that was written                                        additions: they get their defaults
    lacks an attribute, a member or a kind of value                 removals: an attribute is dropped
    also has a new attribute there, whose type fits the lost one    ambiguous: it may have been renamed
    would take the same JSON for something else                     needs a migration

It applies to stored data (see `stored_data.py`), and to the arguments and results of calls. Types are given as their
shapes (see `values/shapes.py`).
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from enum import Enum
from itertools import product
from typing import Final

from tfraft.objects.values.shapes import Shape, root_of
from tfraft.record import record

_CHANGED_BY: Final = {
    "str": ("int", "float", "bool", "bytes", "bytes in a model"),
    "int": ("bool", "datetime", "date", "timedelta"),
    "bytes": ("str", "bytes in a model"),
    "bytes in a model": ("str", "bytes"),
    "Decimal": ("float", "int"),
    "datetime": ("date",),
    "list": ("set", "frozenset"),
}
"""For a kind of value, those that may accept its JSON, but make something else of it."""
_FITTING: Final = (
    {"int", "float", "Decimal", "timedelta"},
    {"datetime", "date"},
    {"bytes", "bytes in a model"},
    *({"str", kind} for kind in ("Decimal", "UUID", "datetime", "date", "time", "bytes", "bytes in a model")),
)
"""Kinds of values that a renamed attribute may change between."""
_COLLECTIONS: Final = {"list": "sequence", "set": "sequence", "frozenset": "sequence", "key": "mapping"}


class ShapeChange(Enum):
    """The verdict of a comparison."""

    SAME = "the same"
    ADDITIONS = "additions"
    REMOVALS = "removals"
    AMBIGUOUS = "ambiguous"
    NEEDS_MIGRATION = "needs a migration"


@record
class Comparison:
    """`missing` is what the reader lacks or gives another meaning, and `added` what only the reader has.

    `conflicts` say, by path, how it would misread values. `renames` has, for each new attribute that may be a
    renamed one, the paths of the lost ones that it may stand for."""

    missing: Shape
    added: list[str]
    conflicts: dict[str, str]
    renames: dict[str, list[str]]

    @property
    def verdict(self) -> ShapeChange:
        """The most serious difference."""
        if self.conflicts:
            return ShapeChange.NEEDS_MIGRATION
        if self.renames:
            return ShapeChange.AMBIGUOUS
        if self.missing:
            return ShapeChange.REMOVALS
        return ShapeChange.ADDITIONS if self.added else ShapeChange.SAME

    @property
    def conflict(self) -> str:
        """The first of the `conflicts`; empty if there is none."""
        return next(iter(self.conflicts.values()), "")

    @property
    def dropped(self) -> list[str]:
        """The attributes that the reader would drop, without those within them."""
        paths = [path for path in self.missing if can_be_dropped(path)]
        return [path for path in paths if _split(path)[0] not in self.missing]

    def of_field(self, name: str) -> "Comparison":
        """The part that concerns one field."""
        return Comparison(
            missing={path: meanings for path, meanings in self.missing.items() if root_of(path) == name},
            added=[path for path in self.added if root_of(path) == name],
            conflicts={path: text for path, text in self.conflicts.items() if root_of(path) == name},
            renames={new: old for new, old in self.renames.items() if root_of(new) == name},
        )


def compare(written: Shape, reader: Shape, writer: Shape | None = None, *, is_converted: bool = False) -> Comparison:
    """Compare what values may contain with the type that reads them.

    `writer` is what else is known of the type that wrote them, such as an attribute that no value has yet. If a
    migration lies between the two, an attribute `is_converted` to any type, so all types fit."""
    known = (writer or {}) | written
    missing = missing_from(reader, written)
    added = [path for path in reader if path not in known and not _is_remark(path)]
    conflicts = dict(_conflicts(written, reader))
    if writer:
        conflicts |= dict(_new_records(added, written, known, reader))
    renames = dict(_possible_renames(written, known, reader, is_converted))
    return Comparison(missing, added, conflicts, renames)


def missing_from(own: Shape, other: Shape) -> Shape:
    """The part of `other` that `own` lacks, or gives another meaning."""
    missing = {path: meanings for path, meanings in other.items() if path not in own or _differ(own[path], meanings)}
    return {path: meanings for path, meanings in missing.items() if not _is_remark(path)}


def can_be_dropped(path: str) -> bool:
    """Whether a class that lacks this path would silently lose data. A missing member or kind makes it raise."""
    return re.search("[:=#!]", path) is None


def _is_remark(path: str) -> bool:
    """Whether this path describes no part of the JSON, but a class name (`#`) or a `NotRenamedFrom` marker (`!`)."""
    return re.match("[^=]*[#!]", path) is not None


def _differ(some: list[str], others: list[str]) -> bool:
    return bool(some and others) and set(some).isdisjoint(others)


def _split(path: str) -> tuple[str, str]:
    """The place of the record that has an attribute, and its name. The place of a field is empty."""
    place, _, name = path.rpartition(".")
    return place, name


# --- Values that would be misread ---


def _conflicts(written: Shape, reader: Shape) -> Iterator[tuple[str, str]]:
    """The path of each value that `reader` would misread, and an explanation."""
    for path, meanings in written.items():
        # The mark is ":" before a kind of value, "#" before the name of a class, and otherwise empty.
        place, mark, name = re.split("([:#]|$)", path, maxsplit=1)
        taken_for: list[str] = []
        if _differ(reader.get(path, []), meanings):
            taken_for = reader[path]
        elif mark == ":" and path not in reader:
            taken_for = [kind for kind in _CHANGED_BY.get(name, ()) if f"{place}:{kind}" in reader]
        elif mark == "#" and f"{place}|{name}" not in written and "|" not in place:
            taken_for = [twin for twin in _twins_of(_below(written, place), reader, place) if twin != name]
        if taken_for:
            what = f"{path} means {meanings[0]}" if meanings else f"{place} is a {name}"
            yield path, f"{what}, but the other version of the class would take it for {taken_for[0]}"


def _new_records(added: list[str], written: Shape, old: Shape, new: Shape) -> Iterator[tuple[str, str]]:
    """The places where a record would read a dict, and replace the keys that it does not have with defaults."""
    for place in _attributes_by_place(added):
        if place not in written or _below(old, place):
            continue
        kinds = _kinds_at(old, place)
        is_any = kinds.issubset(_COLLECTIONS)
        is_changed_dict = "key" in kinds and not kinds.issubset(_kinds_at(new, place))
        if is_any or is_changed_dict:
            yield place, f"{place} has no records, but the other version of the class would read records there"


def _twins_of(attributes: set[str], shape: Shape, place: str) -> list[str]:
    """The members of the union at `place` that have the same JSON as a record with these attributes."""
    members = [path.removeprefix(f"{place}|") for path in shape if path.startswith(f"{place}|")]
    return [name for name in members if name.isidentifier() and _below(shape, f"{place}|{name}") == attributes]


def _below(shape: Shape, place: str) -> set[str]:
    return {path.removeprefix(place) for path in shape if path.startswith(f"{place}.")}


# --- Attributes that may have been renamed ---


def _possible_renames(written: Shape, old: Shape, new: Shape, is_converted: bool) -> Iterator[tuple[str, list[str]]]:
    """The path of a new attribute, and those of the lost ones that it may stand for."""
    old_attributes = _attributes_by_place(old)
    new_attributes = _attributes_by_place(new)
    for old_place, new_place in _same_records(old, new):
        before = old_attributes[old_place]
        after = new_attributes[new_place]
        lost = [path for name, path in before.items() if name not in after and path in written]
        gained = [path for name, path in after.items() if name not in before]
        for path in gained:
            candidates = [old_path for old_path in lost if _may_be_renamed(old_path, old, path, new, is_converted)]
            if candidates:
                yield path, candidates


def _same_records(old: Shape, new: Shape) -> Iterator[tuple[str, str]]:
    """The old and the new place of each record: the same place, or another one that has its class in that field."""
    # The members of a union are compared by their own paths. Those of the union mix the attributes of all.
    unions = _unions_in(old) & _unions_in(new)
    for place in _attributes_by_place(old):
        if not _is_in_any(place, unions):
            yield place, place
    new_classes = _classes_in(new)
    for key, old_places in _classes_in(old).items():
        new_places = new_classes.get(key, set())
        yield from product(sorted(old_places - new_places), sorted(new_places - old_places))


def _classes_in(shape: Shape) -> dict[tuple[str, str], set[str]]:
    """The places of the records, by their field and the name of their class."""
    unions = _unions_in(shape)
    places = defaultdict(set)
    for path in filter(_is_remark, shape):
        place, _, name = path.partition("#")
        if name and not _is_in_any(place, unions):
            places[root_of(place), name].add(place)
    return places


def _attributes_by_place(paths: Iterable[str]) -> defaultdict[str, dict[str, str]]:
    """For each record, the paths of its attributes by name."""
    attributes: defaultdict[str, dict[str, str]] = defaultdict(dict)
    for path in paths:
        place, name = _split(path)
        if can_be_dropped(path) and not re.search(r"[|\[*]", name):
            attributes[place][name] = path
    return attributes


def _unions_in(shape: Shape) -> set[str]:
    return {path.rpartition("|")[0] for path in shape if "|" in path and can_be_dropped(path)}


def _is_in_any(place: str, unions: set[str]) -> bool:
    return any(f"{place}.".startswith(f"{union}.") for union in unions)


def _may_be_renamed(old_path: str, old: Shape, new_path: str, new: Shape, is_converted: bool) -> bool:
    if old[old_path] and old[old_path] == new[new_path]:
        # The new one reads the value of the old one, whatever the class says of them.
        return True
    # After a rollback, and for an old caller, it is the lost attribute that has the marker.
    old_name = _split(old_path)[1]
    new_name = _split(new_path)[1]
    if f"{new_path}!{old_name}" in new or f"{old_path}!{new_name}" in old:
        return False
    return is_converted or _fit(_kinds_at(old, old_path), _kinds_at(new, new_path))


def _kinds_at(shape: Shape, place: str) -> set[str]:
    """The kinds of values that an attribute may have, and of those in its collections."""
    kinds = set()
    for path in shape:
        rest = path.removeprefix(place) if path.startswith(place) else ""
        if rest.startswith(":"):
            kinds.add(rest[1:])
        elif rest.startswith("="):
            kinds.add(_kind_of_choice(rest[1:]))
        elif rest.startswith("."):
            kinds.add("record")
        elif rest.startswith("[key]"):
            kinds.add("key")
    return kinds - {"NoneType"}


def _kind_of_choice(value: str) -> str:
    if value in ("True", "False"):
        return "bool"
    return "str" if value.startswith(("'", '"')) else "int"


def _fit(some: set[str], others: set[str]) -> bool:
    """Whether attributes with these kinds may be the same. No kind at all stands for `Any`."""
    if not some or not others:
        return True
    some_collections = {_COLLECTIONS[kind] for kind in some if kind in _COLLECTIONS}
    other_collections = {_COLLECTIONS[kind] for kind in others if kind in _COLLECTIONS}
    has_collections = bool(some_collections or other_collections)
    if has_collections and some_collections.isdisjoint(other_collections):
        return False
    some = some - _COLLECTIONS.keys()
    others = others - _COLLECTIONS.keys()
    if not some or not others or some & others:
        return True
    return any(some & group and others & group for group in _FITTING)
