"""The owner of this process, and the owners and modes of files.

Files on Windows have neither: there, a new file inherits the access rules of its directory.
"""

import os
import stat
import sys
from contextlib import suppress
from pathlib import Path


def process_owner() -> str:
    """A text that tells the user of this process from the other users of the machine."""
    if hasattr(os, "getuid"):
        return str(os.getuid())
    return os.environ.get("USERNAME", "")  # Windows has no numeric ids, and Pyodide has no users.


def copy_owner_and_mode(file: int, original: os.stat_result) -> None:
    """Give a file that we have created the owner and mode of another one, as far as we may."""
    if sys.platform != "win32":
        with suppress(OSError):  # Only root may do all of this.
            os.fchown(file, original.st_uid, original.st_gid)
            os.fchmod(file, original.st_mode & 0o777)


def copy_directory_owner(file: int, directory: Path) -> None:
    """If we are root, give a file or directory that we have created to the owner of its parent directory.

    A file with a second hard link is left alone: the owner of the directory may have placed the link there as a
    trap."""
    if sys.platform != "win32" and os.geteuid() == 0:
        with suppress(OSError):  # Some file systems have no owners, and some containers forbid changing them.
            owner = directory.stat()
            created = os.fstat(file)
            if stat.S_ISDIR(created.st_mode) or created.st_nlink == 1:
                os.fchown(file, owner.st_uid, owner.st_gid)


def copy_parent_owner(directory: Path) -> None:
    """Like `copy_directory_owner`, for the path of a new directory."""
    if sys.platform != "win32":
        file = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        try:
            copy_directory_owner(file, directory.parent)
        finally:
            os.close(file)


def is_open_to_others(status: os.stat_result) -> bool:
    """Whether the mode of a file lets other users than its owner access it.

    A file that belongs to root may be readable for its group, because secrets are passed to containers that way."""
    forbidden_group_bits = stat.S_IWGRP if status.st_uid == 0 else stat.S_IRWXG
    return sys.platform != "win32" and bool(status.st_mode & (stat.S_IRWXO | forbidden_group_bits))
