"""Reads files with secrets, and refuses those that other users can access."""

import os
import stat
from pathlib import Path
from typing import Final

from tfraft.errors import SettingError
from tfraft.support.system.owners import is_open_to_others
from tfraft.support.system.shell import command_line
from tfraft.support.user_text import is_file_contents, without_secrets

MAX_BYTES: Final = 1024 * 1024


def read_secret(path: Path) -> bytes:
    """The contents of `path`. Raises `SettingError` if it is unreadable, or accessible to anyone but its owner.

    Windows reports the same mode for all files, so access is not checked there."""
    try:
        with path.open("rb") as file:
            status = os.fstat(file.fileno())
            text = file.read(MAX_BYTES + 1)
    except OSError as error:
        raise unreadable_file_error(path, error) from None
    if is_open_to_others(status):
        if not stat.S_ISREG(status.st_mode):  # Do not suggest a chmod of a device such as /dev/null.
            raise SettingError(f"{path} is not safe for a secret: other users than its owner can access it")
        raise SettingError(
            f"{path} contains a secret, but other users than its owner can access it",
            remedy=command_line(["chmod", "600", str(path)]),
        )
    if len(text) > MAX_BYTES:
        raise SettingError(f"{path} does not contain a secret: it has more than {MAX_BYTES:,} bytes")
    return text


def unreadable_file_error(path: Path | str, error: OSError) -> SettingError:
    """The error for a file that cannot be opened. It does not show a secret that was given instead of the name."""
    if is_file_contents(str(path)):
        return SettingError("expected the name of a file, but got what looks like its contents: save them in a file")
    return SettingError(f"{without_secrets(str(path))} cannot be read: {error.strerror or error}")


def file_version(*paths: Path) -> tuple[tuple[int, ...], ...]:
    """A value that changes whenever one of `paths` is modified or deleted, or gets other permissions."""
    return tuple(map(_version_of, paths))


def _version_of(path: Path) -> tuple[int, ...]:
    try:
        status = path.stat()
    except OSError:
        return ()
    # A copy may preserve the size and the mtime, but not the ctime. The ctime alone is too coarse to show every change.
    times = (status.st_mtime_ns, status.st_ctime_ns)
    return (status.st_ino, status.st_size, status.st_mode, status.st_uid, status.st_gid, *times)
