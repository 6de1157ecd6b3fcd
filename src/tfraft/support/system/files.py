"""Opening, locking and syncing files."""

import errno
import os
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from tfraft.errors import SettingError
from tfraft.support.system.platforms import IS_WINDOWS

if sys.platform == "win32":
    from tfraft.support.system import windows_files

    pread = windows_files.pread
    pwrite = windows_files.pwrite
else:
    pread = os.pread
    pwrite = os.pwrite

_NOT_A_FILE_ON_WINDOWS: Final = re.compile(r"(con|prn|aux|nul|com[0-9]|lpt[0-9])(\..*)?|.*:.*", re.IGNORECASE)
"""The names of devices, and a colon, which denotes a drive or a hidden stream of another file."""


def check_file_name(name: str) -> None:
    """Raise SettingError if this system gives a special meaning to files that are named after `name`."""
    if IS_WINDOWS and _NOT_A_FILE_ON_WINDOWS.fullmatch(name):
        raise SettingError(f"Windows does not allow a file named {name[:80]!r}: choose another name")


def open_file(path: Path, flags: int) -> int:
    """Open a binary file, but not through a link. Only its owner can read a new one. Close it with `close_file`."""
    if sys.platform == "win32":
        return windows_files.open_file(path, flags)
    return os.open(path, flags | os.O_NOFOLLOW, 0o600)


def open_stream(path: Path) -> int:
    """Open a device or a pipe for writing bytes. Raises OSError with ENXIO instead of waiting for a reader."""
    if sys.platform == "win32":
        return os.open(path, os.O_WRONLY | os.O_BINARY)
    stream = os.open(path, os.O_WRONLY | os.O_NOCTTY | os.O_NONBLOCK)
    os.set_blocking(stream, True)
    return stream


def close_file(file: int) -> None:
    """Close a descriptor."""
    if sys.platform == "win32":
        windows_files.close(file)
    else:
        os.close(file)


def rename_file(source: Path, target: Path) -> None:
    """Rename a file atomically. If it replaces one, the descriptors from `open_file` keep the old contents."""
    if sys.platform == "win32":
        windows_files.replace(source, target)
    else:
        os.replace(source, target)


def remove_file(path: Path) -> None:
    """Delete a file, if it exists. The descriptors from `open_file` keep its contents."""
    if sys.platform == "win32":
        windows_files.remove(path)
    else:
        path.unlink(missing_ok=True)


def sync_directory(path: Path) -> None:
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
"""The errors with which network file systems, devices and pipes refuse F_FULLFSYNC. After other errors, data may be
lost."""


def sync(file: int) -> None:
    """Make a file or a directory durable. On macOS, `fsync` would leave the data in the cache of the drive."""
    if sys.platform == "win32":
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
    """Add `count` bytes that read as zeros, without writing them. False if the system cannot do that, like macOS."""
    if not hasattr(os, "posix_fallocate"):
        return False
    try:
        os.posix_fallocate(file, offset, count)
    except OSError as error:
        if error.errno not in (errno.EINVAL, errno.EOPNOTSUPP, errno.ENOSYS):
            raise
        return False
    return True


def lock(file: int, *, is_read_only: bool = False) -> None:
    """Lock a file until it is closed. Raises BlockingIOError if it is locked already.

    A file that is open only for reading gets a shared lock, because NFS allows no other."""
    if sys.platform == "win32":
        windows_files.lock(file)
        return
    import fcntl

    kind = fcntl.LOCK_SH if is_read_only else fcntl.LOCK_EX
    fcntl.flock(file, kind | fcntl.LOCK_NB)


@contextmanager
def lock_for_change(path: Path) -> Iterator[None]:
    """Hold a lock on `path` during the block, after waiting for other processes to release it. The block may create or
    replace the file."""
    if sys.platform == "win32":
        with windows_files.lock_for_change(path):
            yield
        return
    import fcntl

    while True:
        # Lock the file, which other users cannot open, or its directory as long as there is no file.
        descriptor = os.open(path if path.exists() else path.parent, os.O_RDONLY | os.O_NONBLOCK)
        try:
            with suppress(OSError):  # Some network file systems have no such locks.
                fcntl.flock(descriptor, fcntl.LOCK_EX)
            # The previous holder has usually replaced the file: then lock the new one.
            current = path if path.exists() else path.parent
            if os.path.samestat(os.fstat(descriptor), current.stat()):
                yield
                return
        finally:
            os.close(descriptor)


def open_descriptors() -> list[int]:
    """The file descriptors of this process. They include the one used for listing them, which is already closed."""
    try:
        names = os.listdir("/proc/self/fd")
    except FileNotFoundError:
        names = os.listdir("/dev/fd")
    return [int(name) for name in names]


def may_have_open(pid: int, path: Path) -> bool:
    """False if that process does not have the file open. Only Linux shows that, for processes of the same user."""
    files = [os.path.realpath(descriptor) for descriptor in Path(f"/proc/{pid}/fd").glob("*")]
    return not files or os.path.realpath(path) in files


_FILES_WITHOUT_HARD_LIMIT: Final = (61_440, 24_576, 10_240)
"""The limits to try. macOS reports no hard limit, but refuses more than `kern.maxfilesperproc`, which by default is at
least 10,240."""


def raise_file_limit() -> None:
    """Allow this process as many open files as possible. The default is 1,024 on Linux and 256 on macOS."""
    if sys.platform == "win32":
        return
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    limits_to_try = list(_FILES_WITHOUT_HARD_LIMIT)
    if hard != resource.RLIM_INFINITY:
        limits_to_try.insert(0, hard)
    for wanted in limits_to_try:
        if soft == resource.RLIM_INFINITY or wanted <= soft:
            return
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return
