"""Converts answers of the store to the return types of the typed methods.

An answer of an unexpected type is a bug, here or in the store. Strings are `Any`, since they may be decoded afterwards.
"""

from typing import Any

_UNEXPECTED_TYPE = "the reply has an unexpected type"


def as_done(value: Any) -> bool:
    """True for OK, False for nil."""
    assert value in (b"OK", None), _UNEXPECTED_TYPE
    return value is not None


def as_flag(value: Any) -> bool:
    """A boolean, sent as 1 or 0 or as a boolean."""
    assert value in (0, 1), _UNEXPECTED_TYPE
    return bool(value)


def as_int(value: Any) -> int:
    """An integer."""
    assert isinstance(value, int), _UNEXPECTED_TYPE
    return value


def as_int_or_none(value: Any) -> int | None:
    """An integer, or None."""
    return None if value is None else as_int(value)


def as_ints(value: Any) -> list[int]:
    """A list of integers."""
    return [as_int(item) for item in value]


def as_float(value: Any) -> float:
    """A number that is sent as text."""
    return float(as_bytes(value))


def as_float_or_none(value: Any) -> float | None:
    """A number, or None."""
    return None if value is None else float(value)


def as_bytes(value: Any) -> Any:
    """A value that always exists."""
    assert isinstance(value, bytes), _UNEXPECTED_TYPE
    return value


def as_value(value: Any) -> Any | None:
    """A value, or None."""
    return None if value is None else as_bytes(value)


def as_text(value: Any) -> str:
    """Text that the store itself has chosen."""
    return str(as_bytes(value), "utf-8")


def as_values(value: Any) -> list[Any]:
    """A list of values."""
    return [as_bytes(item) for item in value]


def as_values_or_none(value: Any) -> list[Any | None]:
    """A list of values, each of which may be None."""
    return [as_value(item) for item in value]


def as_flags(value: Any) -> list[bool]:
    """A list of booleans."""
    return [as_flag(item) for item in value]


def as_set(value: Any) -> set[Any]:
    """A set. Also accepts a list: SPOP and SRANDMEMBER with a count return one."""
    return set(as_values(value))


def as_dict(value: Any) -> dict[Any, Any]:
    """Fields and values, from a map or from an alternating list."""
    if isinstance(value, dict):
        return value
    names = as_values(value)
    return dict(zip(names[::2], names[1::2], strict=True))


def as_page(value: Any) -> tuple[int, list[Any]]:
    """A cursor, which is 0 at the end, and a list of values."""
    cursor, values = value
    return int(as_bytes(cursor)), as_values(values)


def as_dict_page(value: Any) -> tuple[int, dict[Any, Any]]:
    """A cursor, which is 0 at the end, and fields with values."""
    cursor, values = value
    return int(as_bytes(cursor)), as_dict(values)


def as_row(value: Any) -> list[Any]:
    """A map or a list of pairs, as an alternating list."""
    pairs = value.items() if isinstance(value, dict) else value
    return [item for pair in pairs for item in pair]


def as_it_is(value: Any) -> Any:
    """The value without conversion."""
    return value
