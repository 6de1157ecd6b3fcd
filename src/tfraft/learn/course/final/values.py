"""Converts any value of a student's node to JSON, to measure it and to show it.

The values of a node in another language are JSON already.
"""

from collections import deque
from collections.abc import Mapping
from contextlib import suppress
from enum import Enum
from types import ModuleType
from typing import Any, Final

import msgspec

from tfraft.support.record import record

_MAX_DEPTH: Final = 12


@record
class Measured:
    """Stands in for a message or a saved value of which only the size is known."""

    size_bytes: int


def size_of(value: Any) -> int:
    """The number of bytes of a message or a saved value in JSON."""
    if isinstance(value, Measured):
        return value.size_bytes
    with suppress(Exception):
        return len(value if isinstance(value, msgspec.Raw) else msgspec.json.encode(value, enc_hook=vars))
    return len(json_of(value))


def json_of(value: Any, *left_out: object) -> bytes:
    """The value in JSON, with the attributes of objects. Objects in `left_out` become placeholders. Never raises."""
    try:
        return msgspec.json.encode(_encodable(value, _MAX_DEPTH, set(map(id, left_out))))
    except Exception:  # The methods of a student's class can raise anything.
        return msgspec.json.encode(f"<{type(value).__name__}>")


def printable(text: str) -> str:
    """The text without lone surrogates, which UTF-8 does not have."""
    return text.encode(errors="backslashreplace").decode()


def _encodable(value: Any, depth: int, ancestor_ids: set[int]) -> Any:
    """The value in types that JSON has. `ancestor_ids` has the `id` of each enclosing object, to stop at cycles."""
    if isinstance(value, Enum):
        return value.name
    if value is None or type(value) in (bool, int, float, msgspec.Raw):
        return value
    if isinstance(value, str | bytes):
        return printable(value) if isinstance(value, str) else value.decode(errors="replace")
    if not depth or id(value) in ancestor_ids or callable(value) or isinstance(value, ModuleType):
        return f"<{type(value).__name__}>"
    if type(value) is list and value and not isinstance(value[0], Enum):  # A log is by far the largest value.
        with suppress(Exception):
            return msgspec.Raw(msgspec.json.encode(value))
    ancestor_ids = ancestor_ids | {id(value)}
    if isinstance(value, list | tuple | deque | set | frozenset) and not hasattr(value, "_asdict"):
        items = sorted(value, key=str) if isinstance(value, set | frozenset) else value
        return [_encodable(item, depth - 1, ancestor_ids) for item in items]
    if (parts := _parts_of(value)) is None:
        return printable(repr(value))
    return {printable(str(key)): _encodable(item, depth - 1, ancestor_ids) for key, item in parts.items()}


def _parts_of(value: Any) -> Mapping[Any, Any] | None:
    if isinstance(value, Mapping):
        return value
    if hasattr(value, "_asdict"):
        return dict(value._asdict())
    if type(value).__module__ == "logging":  # A logger refers to all others.
        return None
    slots = {name: getattr(value, name, None) for name in getattr(value, "__slots__", ())}
    return getattr(value, "__dict__", None) or slots or None
