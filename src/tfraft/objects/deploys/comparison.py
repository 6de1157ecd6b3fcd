"""Compares two shapes."""

import re
from typing import Final

from tfraft.objects.values.shapes import Shape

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


def can_be_dropped(path: str) -> bool:
    """Whether a class that lacks this path would silently lose data. A missing member or kind makes it raise."""
    return re.search("[:=#]", path) is None


def missing_from(own: Shape, other: Shape) -> Shape:
    """The part of `other` that `own` lacks, or gives another meaning."""
    missing = {path: one for path, one in other.items() if path not in own or _differ(own[path], one)}
    return {path: one for path, one in missing.items() if not re.search(r"^[^=]*#", path)}


def conflict_between(own: Shape, other: Shape) -> str:
    """Says how `own` would misread the JSON of `other`; empty if it would not."""
    for path, meanings in other.items():
        place, mark, name = re.split("([:#]|$)", path, maxsplit=1)
        taken_for = own[path][:1] if _differ(own.get(path, []), meanings) else []
        if mark == ":" and path not in own:
            taken_for = [kind for kind in _CHANGED_BY.get(name, ()) if f"{place}:{kind}" in own]
        elif mark == "#" and f"{place}|{name}" not in other and "|" not in place:
            taken_for = [twin for twin in _twins_of(_below(other, place), own, place) if twin != name]
        if taken_for:
            what = f"{path} means {meanings[0]}" if meanings else f"{place} is a {name}"
            return f"{what}, but the other version of the class would take it for {taken_for[0]}"
    return ""


def _twins_of(record: set[str], shape: Shape, place: str) -> list[str]:
    """The members of the union at `place` that have the same JSON as a record."""
    members = [path.removeprefix(f"{place}|") for path in shape if path.startswith(f"{place}|")]
    return [name for name in members if name.isidentifier() and _below(shape, f"{place}|{name}") == record]


def _below(shape: Shape, place: str) -> set[str]:
    return {path.removeprefix(place) for path in shape if path.startswith(f"{place}.")}


def _differ(some: list[str], others: list[str]) -> bool:
    return bool(some and others) and {*some}.isdisjoint(others)
