"""Decodes text from users in the encodings that common programs write.

On Windows, Notepad and PowerShell write UTF-16, or UTF-8 with a byte order mark, and end lines with CR LF. Otherwise,
parsers would complain about a character that no editor shows.
"""

import codecs
from typing import Final

_MARKS: Final = {codecs.BOM_UTF8: "utf-8", codecs.BOM_UTF16_LE: "utf-16-le", codecs.BOM_UTF16_BE: "utf-16-be"}
"""The encoding for each byte order mark."""


UTF16_MARKS: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)


def has_byte_order_mark(data: bytes) -> bool:
    """Whether `as_utf8` would change `data`."""
    return data.startswith(tuple(_MARKS))


def text_of(data: bytes) -> str:
    """The text in `data`, with LF as line ending. Raises ValueError, naming the line, for unsupported encodings."""
    utf8 = as_utf8(data)
    try:
        return utf8.decode().replace("\r\n", "\n").replace("\r", "\n")
    except UnicodeDecodeError as error:
        line = utf8.count(b"\n", 0, error.start) + 1
        found = f"byte 0x{utf8[error.start]:02x}"
        raise ValueError(f"line {line} is not in UTF-8 ({found}): save the file in that encoding") from None


def as_utf8(data: bytes) -> bytes:
    """Convert `data` to UTF-8 without a byte order mark. Data without a mark are returned unchanged.

    Raises ValueError if the data are not valid in the encoding of their mark."""
    for mark, encoding in _MARKS.items():
        if data.startswith(mark):
            rest = data.removeprefix(mark)
            return rest if encoding == "utf-8" else rest.decode(encoding).encode()
    return data


class Utf8Stream:
    """`as_utf8` for data that arrive in pieces."""

    def __init__(self) -> None:
        self._beginning: bytes | None = b""
        """The first bytes, while they may still become a byte order mark; None once the encoding is known."""
        self._decoder: codecs.IncrementalDecoder | None = None

    def feed(self, data: bytes) -> bytes:
        """The next part of the text in UTF-8. Pass empty `data` at the end."""
        is_end = not data
        if self._beginning is not None:
            data = self._beginning + data
            if not is_end and any(mark.startswith(data) and mark != data for mark in _MARKS):
                self._beginning = data
                return b""
            self._beginning = None
            for mark, encoding in _MARKS.items():
                if data.startswith(mark):
                    data = data.removeprefix(mark)
                    if encoding != "utf-8":
                        self._decoder = codecs.getincrementaldecoder(encoding)("replace")
        return data if self._decoder is None else self._decoder.decode(data, is_end).encode()


def items_in(text: str) -> list[str]:
    """The items of a comma-separated list. A trailing comma, as left by scripts, is ignored. Other missing items become
    empty strings."""
    items = [part.strip() for part in text.split(",")]
    if len(items) > 1 and not items[-1]:
        items.pop()
    return items
