"""Parses Clojure's data notation, as far as Jepsen uses it for histories: https://github.com/edn-format/edn

Maps become dicts; lists, vectors and sets become lists. Keywords and symbols become strings, keywords with their colon.
Tags are ignored.
"""

import json
import re
from collections.abc import Iterator
from typing import Any, Final

from tfraft.errors import SettingError

_TOKEN: Final = re.compile(
    r"""[\s,]+ | ;[^\n]*                                  # what is between tokens
    | (?P<open>\#?\{|[(\[]) | (?P<close>[)\]}]) | (?P<skip>\#_)
    | "(?P<string>(?:[^"\\]|\\.)*)" | \#(?P<tag>[\w./*+!?<>=$%&-]+) | (?P<atom>[^\s,;"()\[\]{}]+)""",
    re.VERBOSE | re.DOTALL,
)
_PLAIN_WORD: Final = re.compile(r"[\w:][\w:./+*!?<>=-]*")
_NUMBER: Final = re.compile(r"(?P<whole>[+-]?\d+)N?|(?P<decimal>[+-]?\d+(?:\.\d*)?(?:[eE][+-]?\d+)?)M?")
_ESCAPES: Final = {"t": "\t", "r": "\r", "n": "\n"}
_WORDS: Final = {"nil": None, "true": True, "false": False}
_CLOSES: Final = {"(": ")", "[": "]", "{": "}", "#{": "}"}
_SKIP: Final = object()
"""Marks the next value as ignored."""


class _Members(list[Any]):
    """A set. It is a list, because its members need not be hashable."""


def values_in(text: str, span: tuple[int, int] | None = None) -> Iterator[Any]:
    """The values in `text`, or in a `span` of it. Raises SettingError if it is not valid EDN."""
    open_brackets: list[tuple[str, list[Any]]] = []  # Each with the values that precede it.
    values: list[Any] = []
    end, stop = span or (0, len(text))
    for token in _TOKEN.finditer(text, end, stop):
        if token.start() > end:
            break
        end = token.end()
        match token.lastgroup:
            case "open":
                open_brackets.append((token["open"], values))
                values = []
            case "close":
                bracket, outer_values = open_brackets.pop() if open_brackets else ("", [])
                if _CLOSES.get(bracket) != token["close"]:
                    raise SettingError(f"{token['close']} closes nothing in line {_line(text, end)}")
                collection = _collection(bracket, values, text, end)
                values = outer_values
                _put(values, collection)
            case "skip":
                values.append(_SKIP)
            case "string":
                _put(values, re.sub(r"\\(.)", lambda found: _ESCAPES.get(found[1], found[1]), token["string"]))
            case "atom":
                _put(values, _atom(token["atom"]))
        if not open_brackets and values and values[-1] is not _SKIP:
            yield values.pop()
    if open_brackets or end < stop:
        raise SettingError(f"invalid EDN in line {_line(text, end)}")


def text_of(value: Any) -> str:
    """A parsed value as EDN. Equal values have the same text, in whatever order a map or a set was written."""
    match value:
        case None:
            return "nil"
        case bool():
            return str(value).lower()
        case str() if not _PLAIN_WORD.fullmatch(value) or _atom(value) != value:
            return json.dumps(value, ensure_ascii=False)
        case _Members():
            return "#{" + " ".join(sorted(map(text_of, value))) + "}"
        case list():
            return "[" + " ".join(map(text_of, value)) + "]"
        case dict():
            return "{" + ", ".join(sorted(f"{text_of(key)} {text_of(item)}" for key, item in value.items())) + "}"
        case _:
            return str(value)


def line_of_deepest_bracket(text: str) -> int:
    """The number of the line in which brackets are nested most deeply."""
    depth = deepest = end = 0
    for token in _TOKEN.finditer(text):
        if token.lastgroup == "open":
            depth += 1
        elif token.lastgroup == "close":
            depth -= 1
        if depth > deepest:
            deepest = depth
            end = token.end()
    return _line(text, end)


def _put(values: list[Any], value: Any) -> None:
    """Append `value`, unless `#_` precedes it."""
    if values and values[-1] is _SKIP:
        values.pop()
    else:
        values.append(value)


def _collection(bracket: str, inside: list[Any], text: str, end: int) -> list[Any] | dict[Any, Any]:
    if bracket == "#{":
        return _Members(inside)
    if bracket != "{":
        return inside
    try:
        return dict(zip(inside[::2], inside[1::2], strict=True))
    except TypeError, ValueError:
        raise SettingError(f"a map in line {_line(text, end)} has keys without values, or lists for keys") from None


def _atom(atom: str) -> Any:
    number = _NUMBER.fullmatch(atom)
    if number is None:
        return _WORDS.get(atom, atom)
    return float(number["decimal"]) if number["whole"] is None else int(number["whole"])


def _line(text: str, end: int) -> int:
    return text.count("\n", 0, end) + 1
