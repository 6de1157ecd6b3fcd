"""Finds the attributes that records have lost or gained when their JSON was decoded and encoded again."""

from collections.abc import Iterator
from typing import Any

import msgspec


def changed_attributes(before: bytes, after: bytes) -> Iterator[tuple[list[str], list[str]]]:
    """The lost and the gained keys of each JSON object that has either."""
    if before != after:
        yield from _changes(msgspec.json.decode(before), msgspec.json.decode(after))


def _changes(before: Any, after: Any) -> Iterator[tuple[list[str], list[str]]]:
    if isinstance(before, dict) and isinstance(after, dict):
        if before.keys() != after.keys():
            yield [key for key in before if key not in after], [key for key in after if key not in before]
        for key in before.keys() & after.keys():
            yield from _changes(before[key], after[key])
    elif isinstance(before, list) and isinstance(after, list):
        for old, new in zip(before, after, strict=False):
            yield from _changes(old, new)
