"""Carries pydantic's `ValidationError` to the caller. It has no constructor, and is made from its list of errors."""

import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

import msgspec

from tfraft.objects.values.codec import pack_simple, unpack_simple

MAX_ERRORS: Final = 100

Value = tuple[tuple[str, str] | None, Any]
"""An input, or a value of a context: with its type if it is simple, and otherwise as JSON has it."""


class Detail(msgspec.Struct):
    """One of `errors()`. It `is_known` if its type is one of pydantic's own."""

    type: str
    loc: list[str | int]
    msg: str
    input: Value
    ctx: dict[str, Value] | None
    is_known: bool


class Invalid(msgspec.Struct):
    """A `ValidationError`."""

    title: str
    details: list[Detail]
    hides_input: bool = False


def describe_invalid(error: Any, as_json: Callable[[Any], Any]) -> Invalid | None:
    """None for any other exception. `as_json` converts inputs and the values of contexts."""
    if type(error) is not getattr(sys.modules.get("pydantic_core"), "ValidationError", None):
        return None

    def described(value: Any) -> Value:
        return (packed, None) if (packed := pack_simple(value)) else (None, as_json(value))

    details = [
        Detail(
            one["type"],
            list(one["loc"]),
            one["msg"].encode(errors="backslashreplace").decode(),
            described(one["input"]),
            {name: described(value) for name, value in one["ctx"].items()} if "ctx" in one else None,
            "url" in one,
        )
        for one in error.errors()[:MAX_ERRORS]
    ]
    return Invalid(error.title, details, hides_input="input_value=" not in str(error))


def recreate_invalid(invalid: Invalid, from_json: Callable[[Any], Any]) -> Exception | None:
    """None if this process has not loaded pydantic, and so cannot expect its exception."""
    core: Any = sys.modules.get("pydantic_core")
    with suppress(Exception):
        # The message of some errors depends on whether the input was JSON.
        modes = ("python", "json")
        attempts = {mode: [_line(core, one, mode, from_json) for one in invalid.details] for mode in modes}
        mode = min(modes, key=lambda mode: sum(not isinstance(line["type"], str) for line in attempts[mode]))
        error: Exception = core.ValidationError.from_exception_data(
            invalid.title, attempts[mode], mode, invalid.hides_input
        )
        return error
    return None


def _line(core: Any, detail: Detail, mode: str, from_json: Callable[[Any], Any]) -> dict[str, Any]:
    """An error of pydantic's own type if that has the same message, and otherwise a custom one."""

    def recreated(value: Value) -> Any:
        return unpack_simple(*value[0]) if value[0] else from_json(value[1])

    context = None if detail.ctx is None else {name: recreated(value) for name, value in detail.ctx.items()}
    line = {"loc": tuple(detail.loc), "input": recreated(detail.input)}
    known = line | {"type": detail.type} | ({} if context is None else {"ctx": context})
    with suppress(Exception):
        if (
            detail.is_known
            and core.ValidationError.from_exception_data("", [known], mode).errors()[0]["msg"] == detail.msg
        ):
            return known
    return line | {"type": core.PydanticCustomError(detail.type, detail.msg, context)}
