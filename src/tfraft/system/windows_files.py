"""Files on Windows, with the behaviour that the storage adapters expect from Unix. Only `system` imports this."""

# ruff: noqa: E402 -- mypy skips the rest of the file on other systems.
import sys

assert sys.platform == "win32"

import ctypes
import msvcrt
import os
import time
from collections.abc import Callable
from contextlib import suppress
from ctypes.wintypes import DWORD, HANDLE, LPCWSTR, LPVOID
from typing import Final, TypeVar

T = TypeVar("T")

_create_file: Final = ctypes.WinDLL("kernel32", use_last_error=True).CreateFileW
_create_file.argtypes, _create_file.restype = (LPCWSTR, DWORD, DWORD, LPVOID, DWORD, DWORD, HANDLE), HANDLE
_READ_WRITE, _SHARE_ALL, _ALSO_DIRECTORIES, _NOT_THROUGH_LINKS = 0xC000_0000, 7, 0x0200_0000, 0x0020_0000
_CREATE_NEW, _OPEN_EXISTING, _OPEN_ALWAYS = 1, 3, 4
_LOCKED_BYTE: Final = 1 << 20
"""Nobody can read a locked byte, so it lies beyond the process id in the file."""
_PATIENCE_S: Final = 2.0


def patiently(call: Callable[..., T], *arguments: object) -> T:
    """Repeat a call while a virus scanner, an indexer or an editor has the file open."""
    ends_s = time.monotonic() + _PATIENCE_S
    while time.monotonic() < ends_s:
        with suppress(PermissionError):
            return call(*arguments)
        time.sleep(0.01)
    return call(*arguments)


def open_file(path: os.PathLike[str], flags: int, options: int = _NOT_THROUGH_LINKS) -> int:
    """Unlike with `os.open`, the file is binary, and can be renamed and deleted while it is open."""
    how = _CREATE_NEW if flags & os.O_EXCL else _OPEN_ALWAYS if flags & os.O_CREAT else _OPEN_EXISTING
    handle = _create_file(os.fspath(path), _READ_WRITE, _SHARE_ALL, None, how, options, None)
    if handle == HANDLE(-1).value:
        raise ctypes.WinError(ctypes.get_last_error())
    return msvcrt.open_osfhandle(handle, os.O_NOINHERIT)


def sync_directory(path: os.PathLike[str]) -> None:
    """Windows flushes only what is open for writing, which a directory such as the root of a drive refuses."""
    with suppress(PermissionError):
        directory = open_file(path, 0, _ALSO_DIRECTORIES)
        try:
            os.fsync(directory)
        finally:
            os.close(directory)


def pread(file: int, length: int, offset: int) -> bytes:
    """Only for a descriptor that one thread uses."""
    os.lseek(file, offset, os.SEEK_SET)
    return os.read(file, length)


def pwrite(file: int, data: bytes | memoryview, offset: int) -> int:
    """Only for a descriptor that one thread uses."""
    os.lseek(file, offset, os.SEEK_SET)
    return os.write(file, data)


def lock(file: int) -> None:
    """See `system.lock`."""
    os.lseek(file, _LOCKED_BYTE, os.SEEK_SET)
    try:
        msvcrt.locking(file, msvcrt.LK_NBLCK, 1)
    except OSError:
        raise BlockingIOError from None
