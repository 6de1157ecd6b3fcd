"""Files on Windows, with the behaviour that the storage adapters expect from Unix. Only `system` imports this.

Files are opened so that they can be renamed and deleted while they are open. Even then, Windows does not let another
file replace them. So `replace` first points our own descriptors of the target to a private copy: their readers keep the
old contents, as on Unix, and the replacement is still one atomic step.

Reading or writing at an offset takes several calls, so each descriptor has a lock.
"""

# ruff: noqa: E402 -- mypy skips the rest of the file on other systems.
import sys

assert sys.platform == "win32"

import ctypes
import errno
import msvcrt
import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from ctypes.wintypes import DWORD, HANDLE, LPCWSTR, LPVOID
from pathlib import Path
from tempfile import TemporaryFile
from threading import RLock
from typing import Final

_GENERIC_READ: Final = 0x8000_0000
_GENERIC_WRITE: Final = 0x4000_0000
_SHARE_NOTHING: Final = 0
_SHARE_READ_WRITE_DELETE: Final = 7
_CREATE_NEW: Final = 1
_OPEN_EXISTING: Final = 3
_OPEN_ALWAYS: Final = 4
_FILE_ATTRIBUTE_NORMAL: Final = 0x80
_FILE_FLAG_BACKUP_SEMANTICS: Final = 0x0200_0000
"""Needed to open a directory."""
_FILE_FLAG_DELETE_ON_CLOSE: Final = 0x0400_0000
_INVALID_HANDLE_VALUE: Final = HANDLE(-1).value
_ERROR_SHARING_VIOLATION: Final = 32

_LOCKED_BYTE: Final = 1 << 20
"""The offset of the byte that `lock` locks. A locked byte cannot be read, so it lies beyond the process id in the
file."""
_RETRY_TIMEOUT_S: Final = 2.0
_RETRY_INTERVAL_S: Final = 0.01
_COPIED_AT_ONCE_BYTES: Final = 1 << 20

_create_file: Final = ctypes.WinDLL("kernel32", use_last_error=True).CreateFileW
_create_file.argtypes = (LPCWSTR, DWORD, DWORD, LPVOID, DWORD, DWORD, HANDLE)
_create_file.restype = HANDLE

_opened: Final[set[int]] = set()
"""The descriptors from `open_file` that have not been passed to `close`."""
_locks: Final[dict[int, RLock]] = {}
"""The lock of each descriptor. Descriptor numbers are reused, so the table stays small."""


def _retry_while_in_use[T](call: Callable[[], T]) -> T:
    """Repeat a call while a virus scanner, an indexer or an editor has the file open."""
    ends_s = time.monotonic() + _RETRY_TIMEOUT_S
    while time.monotonic() < ends_s:
        with suppress(PermissionError):
            return call()
        time.sleep(_RETRY_INTERVAL_S)
    return call()


def _open(path: Path, disposition: int, options: int, sharing: int = _SHARE_READ_WRITE_DELETE) -> int:
    handle = _create_file(os.fspath(path), _GENERIC_READ | _GENERIC_WRITE, sharing, None, disposition, options, None)
    if handle == _INVALID_HANDLE_VALUE:
        error = ctypes.WinError(ctypes.get_last_error())
        error.filename = os.fspath(path)
        if isinstance(error, FileNotFoundError):  # The same words as for the files that Python opens.
            error.strerror = os.strerror(errno.ENOENT)
        raise error
    return msvcrt.open_osfhandle(handle, os.O_NOINHERIT)  # Binary, since O_TEXT is not given.


def open_file(path: Path, flags: int) -> int:
    """Open a binary file for reading and writing. Of the `flags`, only O_CREAT and O_EXCL count."""
    if flags & os.O_EXCL:
        disposition = _CREATE_NEW
    elif flags & os.O_CREAT:
        disposition = _OPEN_ALWAYS
    else:
        disposition = _OPEN_EXISTING
    # FILE_FLAG_OPEN_REPARSE_POINT would not refuse a link but open it, and the files of OneDrive are reparse points
    # too.
    if os.path.islink(path):
        raise OSError(errno.EEXIST if flags & os.O_EXCL else errno.ELOOP, "It is a symbolic link", os.fspath(path))
    file = _retry_while_in_use(lambda: _open(path, disposition, _FILE_ATTRIBUTE_NORMAL))
    _opened.add(file)
    return file


def close(file: int) -> None:
    """Close a descriptor, but not while another thread uses it."""
    with _lock_of(file):
        _opened.discard(file)
        os.close(file)


def remove(path: Path) -> None:
    """Delete a file, if it exists."""
    _retry_while_in_use(lambda: path.unlink(missing_ok=True))


def replace(source: Path, target: Path) -> None:
    """Like `os.replace`, also if this process has `target` open."""

    def attempt() -> None:
        try:
            os.replace(source, target)
        except PermissionError:
            _redirect_descriptors(target)
            os.replace(source, target)

    _retry_while_in_use(attempt)


def _redirect_descriptors(path: Path) -> None:
    """Point our descriptors of this file to copies."""
    try:
        status = path.stat()
    except FileNotFoundError:
        return
    for file in _opened.copy():
        with _lock_of(file):
            if file in _opened and os.path.samestat(os.fstat(file), status):
                _point_to_copy(file)


def _point_to_copy(file: int) -> None:
    with TemporaryFile(prefix="tf-raft-") as copy:  # Windows deletes it with its last descriptor.
        while piece := pread(file, _COPIED_AT_ONCE_BYTES, copy.tell()):
            copy.write(piece)
        copy.flush()
        os.dup2(copy.fileno(), file, inheritable=False)


def sync_directory(path: Path) -> None:
    """Sync a directory, if possible. Windows requires opening it for writing, which is refused for some directories,
    such as the root of a drive."""
    with suppress(PermissionError):
        directory = _open(path, _OPEN_EXISTING, _FILE_FLAG_BACKUP_SEMANTICS)
        try:
            os.fsync(directory)
        finally:
            os.close(directory)


def _lock_of(file: int) -> RLock:
    return _locks.get(file) or _locks.setdefault(file, RLock())


@contextmanager
def _positioned_at(file: int, offset: int) -> Iterator[None]:
    """Keep other threads away from the descriptor, and move its position for the time of the block."""
    with _lock_of(file):
        position = os.lseek(file, 0, os.SEEK_CUR)
        os.lseek(file, offset, os.SEEK_SET)
        try:
            yield
        finally:
            os.lseek(file, position, os.SEEK_SET)


def pread(file: int, length: int, offset: int) -> bytes:
    """Like `os.pread`."""
    with _positioned_at(file, offset):
        return os.read(file, length)


def pwrite(file: int, data: bytes | memoryview, offset: int) -> int:
    """Like `os.pwrite`."""
    with _positioned_at(file, offset):
        return os.write(file, data)


def lock(file: int) -> None:
    """See `files.lock`."""
    with _positioned_at(file, _LOCKED_BYTE):
        try:
            msvcrt.locking(file, msvcrt.LK_NBLCK, 1)
        except OSError:  # For a valid descriptor, the only documented error is that the byte is locked.
            raise BlockingIOError from None


@contextmanager
def lock_for_change(path: Path) -> Iterator[None]:
    """See `files.lock_for_change`.

    Windows cannot replace an open file, so the lock is a separate file, which is opened for exclusive access."""
    file = _open_exclusively(path.with_name(f"{path.name}.lock"))
    try:
        yield
    finally:
        os.close(file)


def _open_exclusively(path: Path) -> int:
    while True:
        try:
            return _retry_while_in_use(lambda: _open(path, _OPEN_ALWAYS, _FILE_FLAG_DELETE_ON_CLOSE, _SHARE_NOTHING))
        except PermissionError as error:
            if error.winerror != _ERROR_SHARING_VIOLATION:
                raise
