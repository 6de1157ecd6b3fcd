"""The files in a folder or a zip archive, by their paths. Nothing is unpacked to the disk, and no link is followed."""

import os
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from tempfile import SpooledTemporaryFile
from typing import IO, Final
from zipfile import ZipFile, ZipInfo

from tfraft.support.record import record

MAX_ARCHIVE_BYTES: Final = 2_000_000_000
"""Maximum size of a nested archive. It is high because the archive may include .git and build output."""
_IN_MEMORY_BYTES: Final = 2**24
_NOT_THE_STUDENTS: Final = ("__MACOSX", "__pycache__", "node_modules", "site-packages", "venv")
_NAME_IS_UTF8: Final = 0x800
"""The flag bit of a zip member whose name is encoded in UTF-8."""
_READING: Final = threading.Lock()
"""Threads share the archive of the class, and a ZipFile counts its open members without a lock."""


@record
class StoredFile:
    """A file that has not been read yet. `upload_path` is its path in what the teacher has downloaded."""

    upload_path: str
    open: Callable[[], AbstractContextManager[IO[bytes]]]

    def read(self, max_bytes: int) -> bytes:
        """The content. Raises ValueError if it exceeds `max_bytes`, and nearly anything for a damaged archive."""
        with self.open() as stream:
            data = stream.read(max_bytes + 1)
        if len(data) > max_bytes:
            raise ValueError(f"{self.upload_path.rpartition('/')[2]} has more than {max_bytes:,} bytes")
        return data


Files = dict[str, StoredFile]
"""Visible files by their paths, with forward slashes. The path of a folder ends with a slash."""


def files_at(source: Path) -> Files:
    """The files in a folder or an archive. Raises OSError or BadZipFile if it is neither."""
    if not source.is_dir():
        return _members(source)
    os.listdir(source)  # os.walk hides errors.
    files = {}
    for parent, folders, names in os.walk(source):
        folders[:] = filter(_is_visible, folders)
        for name in (*folders, *filter(_is_visible, names)):
            path = Path(parent, name)
            upload_path = path.relative_to(source).as_posix()
            if name in folders and not path.is_symlink():
                upload_path += "/"
            files[upload_path] = StoredFile(upload_path, partial(_opened, path))
    return files


def files_in(archive: StoredFile) -> Files:
    """The files in an archive that is itself one of the files."""
    with ExitStack() as stack, archive.open() as stream:
        copy = stack.enter_context(SpooledTemporaryFile(_IN_MEMORY_BYTES))  # Seeking in an outer archive is slow.
        while copy.write(stream.read(2**20)):
            if copy.tell() > MAX_ARCHIVE_BYTES:
                raise ValueError(f"{archive.upload_path.rpartition('/')[2]} has more than {MAX_ARCHIVE_BYTES:,} bytes")
        opened = ZipFile(copy)
        weakref.finalize(opened, stack.pop_all().close)
    return {
        path: StoredFile(f"{archive.upload_path}/{path}", partial(opened.open, member))
        for path, member in _visible_members(opened).items()
    }


def is_archive(path: str) -> bool:
    """Whether this is the name of a zip archive."""
    return path.lower().endswith(".zip")


def _members(source: Path) -> Files:
    # The archive stays open while any of its StoredFiles exists. Opening it for each file would be slow, because .git
    # and node_modules make its directory long.
    archive = ZipFile(source)
    return {
        path: StoredFile(path, partial(_member, archive, member)) for path, member in _visible_members(archive).items()
    }


@contextmanager
def _member(archive: ZipFile, member: ZipInfo) -> Iterator[IO[bytes]]:
    with _READING, archive.open(member) as stream:
        yield stream


def _visible_members(archive: ZipFile) -> dict[str, ZipInfo]:
    members = {}
    for member in archive.infolist():
        name = member.filename
        if not member.flag_bits & _NAME_IS_UTF8:
            with suppress(UnicodeError):  # Many programs write UTF-8 without saying so.
                name = name.encode("cp437").decode()
        path = name.replace("\\", "/").lstrip("/").removeprefix("./")
        if path and all(map(_is_visible, path.split("/"))):
            members[path] = member
    return members


def _opened(path: Path) -> IO[bytes]:
    # A link could point to the solution, or to the file of another student.
    if path.is_symlink() or not path.is_file():
        raise ValueError(f"{path.name} is a link or a device, not a file")
    return path.open("rb")


def _is_visible(name: str) -> bool:
    return not name.startswith(".") and name not in _NOT_THE_STUDENTS
