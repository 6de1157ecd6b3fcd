"""Decides whether to use colours, according to NO_COLOR, FORCE_COLOR and TERM=dumb (no-color.org)."""

from collections.abc import Mapping
from typing import Protocol

from tfraft.support.record import record

_CODES = {"dim": "2", "bold": "1", "red": "31", "green": "32", "yellow": "33", "cyan": "36"}
"""The ANSI code of each style."""


class Stream(Protocol):
    """The part of a stream that is needed here."""

    def isatty(self) -> bool:
        """Whether the stream is a terminal."""


def wants_colour(stream: Stream, environ: Mapping[str, str]) -> bool:
    """Whether to write colours to `stream`."""
    if environ.get("NO_COLOR") or environ.get("TERM") == "dumb":
        return False
    return bool(environ.get("FORCE_COLOR")) or stream.isatty()


@record
class Style:
    """Colours text if `enabled`, and otherwise leaves it unchanged."""

    enabled: bool

    def __call__(self, name: str, text: str) -> str:
        """`text` in the style `name`."""
        return f"\x1b[{_CODES[name]}m{text}\x1b[0m" if self.enabled and text else text
