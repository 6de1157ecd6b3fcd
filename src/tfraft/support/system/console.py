"""The terminal and the standard streams, and the directory for the files of a user."""

import errno
import os
import sys
from collections.abc import Mapping
from io import TextIOWrapper
from pathlib import Path
from typing import IO, Any, Final

if sys.platform == "win32":
    from tfraft.support.system import windows_console

HAS_VT100_TERMINAL: Final = sys.platform != "win32"
"""Whether a prompt can control the terminal with escape sequences alone. The Windows console has its own API."""
KEYBOARD: Final = "CONIN$" if sys.platform == "win32" else "/dev/tty"
"""The file from which the terminal can be read, even if standard input is redirected."""


def prepare_output() -> None:
    """Configure the standard streams of this process for all of Unicode, and for colours.

    On Windows, pipes and files would get a code page without characters such as ✓, and `cmd` would print escape
    sequences as text."""
    if sys.platform == "win32":
        for stream in (sys.stdout, sys.stderr):
            if hasattr(stream, "reconfigure"):
                stream.reconfigure(encoding="utf-8", errors="backslashreplace")
            windows_console.enable_escape_sequences(stream)
    elif isinstance(sys.stdout, TextIOWrapper) and sys.stdout.errors == "strict":  # A locale may lack them, too.
        sys.stdout.reconfigure(errors="backslashreplace")


def is_terminal(stream: IO[Any] | None) -> bool:
    """Like `isatty`, which on Windows is also true for NUL."""
    if stream is None or not stream.isatty():
        return False
    if sys.platform == "win32":
        return not windows_console.is_other_device(stream)
    return True


def is_closed_pipe(error: OSError) -> bool:
    """Whether a write has failed because its reader has gone. Windows reports that as an invalid argument."""
    is_invalid_write = error.errno == errno.EINVAL and error.filename is None and not getattr(error, "winerror", None)
    return isinstance(error, BrokenPipeError) or (sys.platform == "win32" and is_invalid_write)


def can_ask_for_password() -> bool:
    """Whether `getpass` has a terminal to read from."""
    if sys.platform == "win32":
        return is_terminal(sys.stdin) or is_terminal(sys.stderr)
    try:
        os.close(os.open("/dev/tty", os.O_RDWR | os.O_NOCTTY))
    except OSError:
        return False
    return True


def state_home(environ: Mapping[str, str]) -> Path:
    """The directory in which programs keep their history and logs for this user."""
    base = environ.get("XDG_STATE_HOME", "")
    if os.path.isabs(base):  # The specification says to ignore relative paths.
        return Path(base)
    if sys.platform == "win32" and environ.get("LOCALAPPDATA"):
        return Path(environ["LOCALAPPDATA"])
    return Path(environ.get("HOME", "/"), ".local", "state")
