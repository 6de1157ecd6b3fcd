"""Formats a JSON value as rows of text, and marks what has changed. Long values get a row for each part."""

import json
from collections.abc import Iterator
from typing import Any, Final

from tfraft.learn.course.final.values import printable
from tfraft.support.record import record

_ABSENT: Final = object()
_MAX_UNSPLIT_CHARS: Final = 60
_MAX_LINE_CHARS: Final = 600
_MAX_DEPTH: Final = 4
_MAX_PARTS: Final = 12
_MAX_ROWS: Final = 300


@record
class ValueRow:
    """A part of a value, such as `log[2]`. If it has changed, `before` is its earlier text.

    The text of a part that does not exist is empty."""

    path: str
    text: str
    before: str | None = None


def rows_of(value: bytes, before: bytes | None = None) -> list[ValueRow]:
    """The rows of a value. Without `before`, nothing counts as changed."""
    new = _parsed(value)
    old = new if before is None else _parsed(before)
    if new is _ABSENT:
        return []
    return list(_rows("", new, old, depth=0))[:_MAX_ROWS]


def text_of_json(value: bytes, longest: int = _MAX_LINE_CHARS) -> str:
    """The value on one line."""
    text = printable(value[: 4 * longest].decode(errors="replace"))
    return text if len(text) <= longest else f"{text[:longest]}…"


def _parsed(value: bytes) -> Any:
    if value == b"null":
        return _ABSENT
    try:
        return json.loads(value, parse_float=lambda text: round(float(text), 6))
    except ValueError, RecursionError:
        return text_of_json(value)


def _rows(path: str, new: Any, old: Any, depth: int) -> Iterator[ValueRow]:
    text = _text(new)
    before = _text(old)
    has_parts = isinstance(new, dict | list) and bool(new)
    is_long = depth == 0 or max(len(text), len(before)) > _MAX_UNSPLIT_CHARS
    is_split = has_parts and is_long and depth < _MAX_DEPTH and not _is_short_list_item(path, text)
    if not is_split:
        yield ValueRow(path, text, None if new == old else before)
        return
    new_parts = _parts(path, new)
    old_parts = _parts(path, old) if type(old) is type(new) else {}
    paths = list(new_parts | old_parts)
    if isinstance(new, list) and len(paths) > _MAX_PARTS:
        # Of a long list, show the last items, and the first few earlier items that have changed.
        changed = [key for key in paths[:-_MAX_PARTS] if new_parts.get(key, _ABSENT) != old_parts.get(key, _ABSENT)]
        shown = changed[:_MAX_PARTS] + paths[-_MAX_PARTS:]
        if left_out := len(paths) - len(shown):
            yield ValueRow(f"{path}[…]", f"{left_out} more")
        paths = shown
    for key in paths:
        yield from _rows(key, new_parts.get(key, _ABSENT), old_parts.get(key, _ABSENT), depth + 1)


def _is_short_list_item(path: str, text: str) -> bool:
    """Whether this is an item of a list that is short enough for one row, such as a log entry."""
    return path.endswith("]") and len(text) <= 2 * _MAX_UNSPLIT_CHARS


def _parts(path: str, value: dict[str, Any] | list[Any]) -> dict[str, Any]:
    if isinstance(value, list):
        return {f"{path}[{position}]": item for position, item in enumerate(value)}
    return {printable(f"{path}.{key}" if path else key): item for key, item in value.items()}


def _text(value: Any) -> str:
    if value is _ABSENT:
        return ""
    try:
        return text_of_json(printable(json.dumps(value, ensure_ascii=False)).encode())
    except RecursionError:
        return "…"
