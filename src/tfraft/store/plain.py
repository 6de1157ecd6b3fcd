"""Replies as plain JSON values: lists, numbers, strings and None."""

from base64 import b64encode
from collections.abc import Callable
from math import isinf
from typing import Any

from tfraft.store.replies import ErrorReply, Reply, Simple, format_float


def reply_as_json(reply: Reply) -> tuple[Any, bool]:
    """The reply as a JSON value, and whether its strings are in base64, because one of them is not valid UTF-8."""
    try:
        return _value(reply, bytes.decode), False
    except UnicodeDecodeError:
        return _value(reply, lambda data: b64encode(data).decode()), True


def _value(reply: Reply, text_of: Callable[[bytes], str]) -> Any:
    match reply:
        case Simple(text):
            return text
        case ErrorReply(code, message):
            return f"{code} {message}"
        case bytes():
            return text_of(reply)
        case float() if isinf(reply):
            return format_float(reply)  # JSON has no infinity.
        case list():
            return [_value(member, text_of) for member in reply]
        case _:
            return reply
