"""Notices that a path no longer leads to the directory in which a node has started.

A lock protects a file, not its path: after `rm -r`, a second node can create and lock the same path while the first
still runs. So a running node calls `check` before it creates, renames or deletes a file. The directory is another's if
it is a new one, or has a new lock file. A missing lock file does not count: clean-up jobs delete old files.

The directory and its locks stay open, and are compared with their paths each time. Remembered inode numbers would not
do, because file systems reuse them, and some change them.
"""

import errno
import os
from contextlib import suppress
from pathlib import Path

from tfraft.adapters.state.lock import LOCK_NAME
from tfraft.support.system.files import close_file, open_file


class OwnDirectory:
    """Watches a directory and its existing locks, from `open` until `close`. At other times, `check` does nothing."""

    def __init__(self) -> None:
        self._files: dict[Path, int] = {}
        self._lock: Path | None = None

    def open(self, directory: Path, lock_name: str = LOCK_NAME) -> None:
        """Begin to watch. The node's own lock is `lock_name` if that exists, or else that of the whole directory."""
        self.close()
        with suppress(OSError):  # Windows cannot open a directory in this way, so only the locks are watched there.
            self._files[directory] = os.open(directory, os.O_RDONLY)
        for path in (directory / LOCK_NAME, directory / lock_name):
            if path not in self._files:
                with suppress(OSError):  # Snapshots may have a directory without a lock.
                    self._files[path] = open_file(path, os.O_RDONLY)
                    self._lock = path

    def check(self) -> None:
        """Raise OSError if the directory has become another's."""
        if self.is_locked:
            return
        for path in self._files:
            with suppress(FileNotFoundError):
                if not self._is_same(path):
                    raise OSError(errno.ESTALE, f"{path} was replaced, so another node may be using the directory")

    @property
    def is_locked(self) -> bool:
        """Whether the node's own lock is still there."""
        try:
            return self._lock is not None and self._is_same(self._lock)
        except OSError:
            return False

    def _is_same(self, path: Path) -> bool:
        return os.path.samestat(path.stat(), os.fstat(self._files[path]))

    def close(self) -> None:
        """Stop watching. Can be called twice."""
        self._lock = None
        while self._files:
            _, file = self._files.popitem()
            close_file(file)
