"""Opening, locking and syncing files."""

import errno
import operator
import os
import sys
from contextlib import suppress
from typing import Final

from tfraft.system.platforms import IS_WINDOWS

if sys.platform == "win32":
    from tfraft.system import windows_files

    pread, pwrite, patiently = windows_files.pread, windows_files.pwrite, windows_files.patiently
else:
    pread, pwrite, patiently = os.pread, os.pwrite, operator.call


def open_file(path: os.PathLike[str], flags: int) -> int:
    """Open a binary file, but not through a link. Only its owner can read a new one."""
    if sys.platform == "win32":
        return patiently(windows_files.open_file, path, flags)
    return os.open(path, flags | os.O_NOFOLLOW, 0o600)


def allow_replacing(file: int) -> None:
    """Windows cannot replace an open file. Afterwards, the descriptor is only good for closing it."""
    if IS_WINDOWS:
        with open(os.devnull, "rb") as null:
            os.dup2(null.fileno(), file, inheritable=False)


def sync_directory(path: os.PathLike[str]) -> None:
    """Make the names in a directory durable."""
    if sys.platform == "win32":
        windows_files.sync_directory(path)
        return
    file = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        sync(file)
    finally:
        os.close(file)


_NO_FULL_SYNC: Final = ("ENOTSUP", "EOPNOTSUPP", "ENOTTY", "ENODEV", "EINVAL", "EBADF")
"""How network file systems, devices and pipes refuse F_FULLFSYNC. After other errors, data may be lost."""


def sync(file: int) -> None:
    """Make a file or a directory durable. On macOS, `fsync` would leave the data in the cache of the drive."""
    if IS_WINDOWS:
        os.fsync(file)
        return
    import fcntl

    if hasattr(fcntl, "F_FULLFSYNC"):
        try:
            fcntl.fcntl(file, fcntl.F_FULLFSYNC)
            return
        except OSError as error:
            if errno.errorcode.get(error.errno or 0) not in _NO_FULL_SYNC:
                raise
    os.fsync(file)


def sync_data(file: int) -> None:
    """Like `sync`, for a file whose size has not changed."""
    if hasattr(os, "fdatasync") and sys.platform != "darwin":
        os.fdatasync(file)
    else:
        sync(file)


def allocate(file: int, offset: int, count: int) -> bool:
    """Add `count` bytes that read as zeros, without writing them. False if the system cannot do that, as macOS."""
    if not hasattr(os, "posix_fallocate"):
        return False
    try:
        os.posix_fallocate(file, offset, count)
    except OSError as error:
        if error.errno not in (errno.EINVAL, errno.EOPNOTSUPP, errno.ENOSYS):
            raise
        return False
    return True


def lock(file: int) -> None:
    """Lock a file until it is closed. Raises BlockingIOError if it is locked already."""
    if sys.platform == "win32":
        windows_files.lock(file)
        return
    import fcntl

    fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)


def open_descriptors() -> list[int]:
    """The file descriptors of this process, and one that is closed again."""
    try:
        return [*map(int, os.listdir("/proc/self/fd"))]
    except FileNotFoundError:
        return [*map(int, os.listdir("/dev/fd"))]


_FILES_WITHOUT_HARD_LIMIT: Final = (61_440, 24_576, 10_240)
"""macOS reports no hard limit, but refuses more than `kern.maxfilesperproc`, whose default is at least the last."""


def raise_file_limit() -> None:
    """Allow this process as many open files as possible. The default is 1,024 on Linux and 256 on macOS."""
    if IS_WINDOWS:
        return
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for wanted in _FILES_WITHOUT_HARD_LIMIT if hard == resource.RLIM_INFINITY else (hard, *_FILES_WITHOUT_HARD_LIMIT):
        if soft == resource.RLIM_INFINITY or wanted <= soft:
            return
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return
