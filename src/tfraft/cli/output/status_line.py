"""A line on the standard error that shows the progress of a long command."""

import os
import sys
import time
from contextlib import suppress
from typing import Final

from tfraft.terminal.streams import print_to_stderr

_TERMINAL_PAUSE_S: Final = 0.1
_LOG_PAUSE_S: Final = 5.0


class StatusLine:
    """On a terminal, each text replaces the previous text. Otherwise at most one text is printed every five seconds."""

    def __init__(self) -> None:
        self._is_terminal = sys.stderr is not None and sys.stderr.isatty() and os.environ.get("TERM") != "dumb"
        self._next_at = 0.0

    def show(self, text: str, *, at_once: bool = False) -> None:
        """Show the text, unless another one was shown just before."""
        now = time.monotonic()
        if now < self._next_at and not at_once:
            return
        self._next_at = now + (_TERMINAL_PAUSE_S if self._is_terminal else _LOG_PAUSE_S)
        if self._is_terminal:
            self._replace(text)
        else:
            print_to_stderr(text)

    def clear(self) -> None:
        """Remove the line from a terminal, before anything else is printed."""
        if self._is_terminal and self._next_at:
            self._replace("")

    def _replace(self, text: str) -> None:
        with suppress(OSError):
            print(f"\r\x1b[K{text}", end="", file=sys.stderr, flush=True)
