"""Handles standard streams that are closed, full, or have lost their reader.

Answers are written to standard output at once; if that fails, `app.run` turns the OSError into a message and an exit
code. All other messages go to standard error.
"""

import os
import sys
from contextlib import suppress
from io import StringIO
from typing import TextIO

from tfraft.errors import SettingError


def require_open(stream: TextIO | None) -> None:
    """Raise SettingError if a standard stream was closed when the program started: then Python sets it to None."""
    if stream is None:
        raise SettingError("standard input and standard output must be open: < /dev/null will do")


def print_to_stderr(text: str) -> None:
    """Print a message to standard error. If that fails, the program continues, and its exit code does not change."""
    # With `file=None`, `print` would use standard output.
    with suppress(OSError):
        print(text, file=sys.stderr or StringIO(), flush=True)


def forget_unwritten() -> None:
    """Discard output that could not be written.

    Python tries to write it again at exit. If that failed, Python would print a message of its own after ours, and
    change the exit code to 120."""
    for stream in filter(None, (sys.stdout, sys.stderr)):
        try:
            stream.flush()
        except OSError:
            with open(os.devnull, "wb") as devnull:
                os.dup2(devnull.fileno(), stream.fileno())
