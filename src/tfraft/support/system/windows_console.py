"""The console of Windows."""

# ruff: noqa: E402 -- mypy skips the rest of the file on other systems.
import sys

assert sys.platform == "win32"

import ctypes
import msvcrt
from ctypes.wintypes import DWORD, HANDLE
from typing import IO, Any, Final

_kernel32: Final = ctypes.WinDLL("kernel32")
_PROCESSED_OUTPUT: Final = 0x1
_VIRTUAL_TERMINAL_PROCESSING: Final = 0x4


def enable_escape_sequences(stream: IO[Any] | None) -> None:
    """Let the console interpret escape sequences, if `stream` writes to one."""
    handle = _handle_of(stream)
    mode = None if handle is None else _mode_of(handle)
    if mode is not None:
        _kernel32.SetConsoleMode(handle, DWORD(mode | _PROCESSED_OUTPUT | _VIRTUAL_TERMINAL_PROCESSING))


def is_other_device(stream: IO[Any]) -> bool:
    """Whether `stream` has a handle, but not that of a console."""
    handle = _handle_of(stream)
    return handle is not None and _mode_of(handle) is None


def _handle_of(stream: IO[Any] | None) -> HANDLE | None:
    try:
        return None if stream is None else HANDLE(msvcrt.get_osfhandle(stream.fileno()))
    except OSError, ValueError, AttributeError:  # It is closed, or not a file.
        return None


def _mode_of(handle: HANDLE) -> int | None:
    mode = DWORD()
    return mode.value if _kernel32.GetConsoleMode(handle, ctypes.byref(mode)) else None
