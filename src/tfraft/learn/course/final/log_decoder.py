"""Decodes the logs that a node in another language shows. Each answer has the whole log, which mostly only grows."""

from typing import Any

import msgspec


class LogDecoder:
    """Like `msgspec.json.decode`, but decodes only the new entries if the text continues the previous list."""

    def __init__(self) -> None:
        self._text = b"null"
        self._value: Any = None

    def decode(self, text: bytes) -> Any:
        """The value of a JSON text. Do not change it, because later results may share it."""
        if text == self._text:
            return self._value
        start = self._text[:-1] + b","
        if isinstance(self._value, list) and text.startswith(start):
            self._value = self._value + msgspec.json.decode(b"[" + text[len(start) :])
        else:
            self._value = msgspec.json.decode(text)
        self._text = text
        return self._value
