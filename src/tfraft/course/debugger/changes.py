"""A JSON value as rows of text, compared with its earlier version. Long values get a row for each of their parts."""

import json
from collections.abc import Iterator
from typing import Any, Final

from tfraft.course.final.values import printable
from tfraft.record import record

_ABSENT: Final = object()
_SHORT: Final = 60
_LONGEST: Final = 600
_MAX_DEPTH: Final = 4
_MAX_PARTS: Final = 12
_MAX_ROWS: Final = 300


@record
class ValueRow:
    """A part of a value, such as `log[2]`. If it has changed, `before` is its earlier text. An absent one has none."""

    path: str
    text: str
    before: str | None = None


def rows_of(value: bytes, before: bytes | None = None) -> list[ValueRow]:
    """The rows of a value. Without `before`, nothing counts as changed."""
    new = _parsed(value)
    old = new if before is None else _parsed(before)
    return [] if new is _ABSENT else list(_rows("", new, old, 0))[:_MAX_ROWS]


def text_of_json(value: bytes, longest: int = _LONGEST) -> str:
    """The value on one line."""
    text = printable(value[: 4 * longest].decode(errors="replace"))
    return text if len(text) <= longest else f"{text[:longest]}…"


def _parsed(value: bytes) -> Any:
    try:
        return _ABSENT if value == b"null" else json.loads(value, parse_float=lambda text: round(float(text), 6))
    except (ValueError, RecursionError):
        return text_of_json(value)


def _rows(path: str, new: Any, old: Any, depth: int) -> Iterator[ValueRow]:
    text = _text(new)
    before = _text(old)
    is_long = not depth or max(len(text), len(before)) > _SHORT
    if not (new and isinstance(new, dict | list) and is_long and depth < _MAX_DEPTH and not _is_entry(path, text)):
        yield ValueRow(path, text, None if new == old else before)
        return
    parts = _parts(path, new)
    earlier = _parts(path, old) if type(old) is type(new) else {}
    rows = [(key, parts.get(key, _ABSENT), earlier.get(key, _ABSENT)) for key in parts | earlier]
    if isinstance(new, list) and len(rows) > _MAX_PARTS:
        changed = [row for row in rows[:-_MAX_PARTS] if row[1] != row[2]][:_MAX_PARTS]
        if left_out := len(rows) - _MAX_PARTS - len(changed):
            yield ValueRow(f"{path}[…]", f"{left_out} more")
        rows = [*changed, *rows[-_MAX_PARTS:]]
    for row in rows:
        yield from _rows(*row, depth + 1)


def _is_entry(path: str, text: str) -> bool:
    """An item of a list stays in one row, unless it is a whole log itself."""
    return path.endswith("]") and len(text) <= 2 * _SHORT


def _parts(path: str, value: dict[str, Any] | list[Any]) -> dict[str, Any]:
    if isinstance(value, list):
        return {f"{path}[{place}]": item for place, item in enumerate(value)}
    return {printable(f"{path}.{key}" if path else key): item for key, item in value.items()}


def _text(value: Any) -> str:
    try:
        return "" if value is _ABSENT else text_of_json(printable(json.dumps(value, ensure_ascii=False)).encode())
    except RecursionError:
        return "…"
