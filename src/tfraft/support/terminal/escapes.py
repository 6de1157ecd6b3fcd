"""Makes bytes safe to print: no value can move the cursor, ring the bell or change the direction of the text."""

import unicodedata

# The two zero-width joiners are not escaped. They are invisible, but harmless, and needed to write Persian, Hindi and
# family emoji correctly.
_JOINERS = "\u200c\u200d"
_SHORT_ESCAPES = {"\n": "\\n", "\r": "\\r", "\t": "\\t"}
_QUOTES = frozenset("\"'")


class _Escapes(dict[int, str]):
    """A table for `str.translate` that computes the escape of each character on first use."""

    def __missing__(self, code: int) -> str:
        character = chr(code)
        shown_as = character if _is_printable(character) else _hexadecimal(character)
        self[code] = shown_as
        return shown_as


def _is_printable(character: str) -> bool:
    """Whether a terminal only displays the character; format characters such as U+202E affect others."""
    # The categories: control, format, surrogate, line separator and paragraph separator.
    return character in _JOINERS or unicodedata.category(character) not in ("Cc", "Cf", "Cs", "Zl", "Zp")


def _hexadecimal(character: str) -> str:
    """The escaped bytes of `character`; a surrogate from U+DC80 to U+DCFF stands for a byte that was not valid
    UTF-8."""
    errors = "surrogateescape" if "\udc80" <= character <= "\udcff" else "surrogatepass"
    return _SHORT_ESCAPES.get(character) or "".join(f"\\x{byte:02x}" for byte in character.encode("utf-8", errors))


_ESCAPES = _Escapes()
_QUOTED_ESCAPES = _Escapes({ord("\\"): "\\\\", ord('"'): '\\"'})


def escape_bytes(data: bytes) -> str:
    """`data` as text on one line, without quotes, for messages. Different values may look the same."""
    return data.decode("utf-8", "surrogateescape").translate(_ESCAPES)


def escaped(text: str) -> str:
    """`text` on one line, with unprintable characters escaped."""
    return text.translate(_ESCAPES)


def quoted(data: bytes) -> str:
    """`data` in double quotes; typed at the prompt, it gives the same value."""
    return f'"{data.decode("utf-8", "surrogateescape").translate(_QUOTED_ESCAPES)}"'


def as_word(data: bytes) -> str:
    """`data` as one would type it: in quotes only if necessary."""
    text = escape_bytes(data)
    is_one_word = bool(text) and not any(character.isspace() or character in _QUOTES for character in text)
    return text if is_one_word and text.encode() == data else quoted(data)
