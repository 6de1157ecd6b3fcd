"""Opens the file of an import. Input that cannot be read twice, such as a pipe, is copied to a temporary file."""

import codecs
import gzip
import os
import zlib
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import IO, Final

from tfraft.errors import DataError, MoveFailed, SettingError
from tfraft.support.record import record
from tfraft.support.user_text import UTF16_MARKS, Utf8Stream

_PIECE_BYTES: Final = 1024 * 1024
_GZIP: Final = b"\x1f\x8b"
_BACKUP: Final = b"tf-raft backup\n"
_PACKED: Final = {
    "a ZIP archive": (0, b"PK\x03\x04"),
    "a tar archive": (257, b"ustar\x00"),
    "a GNU tar archive": (257, b"ustar  \x00"),
    "compressed with bzip2": (4, b"1AY&SY"),
    "compressed with xz": (0, b"\xfd7zXZ"),
    "compressed with zstd": (0, b"\x28\xb5\x2f\xfd"),
}
"""The archive formats that must be unpacked first, each with the offset and the bytes of its signature."""


@record
class InputFile:
    """A file that is not empty, and can be read repeatedly. `path` is None for standard input."""

    file: IO[bytes]
    name: str
    path: Path | None
    is_from_pipe: bool
    """A pipe reports no error if the program that writes to it fails, so its data may be incomplete."""

    def start(self, size_bytes: int) -> bytes:
        """The first bytes."""
        return _start(self.file, size_bytes)

    def end(self, size_bytes: int) -> bytes:
        """The last bytes."""
        self.file.seek(max(0, _size_of(self.file) - size_bytes))
        return self.file.read(size_bytes)

    def version(self) -> tuple[int, int]:
        """The size and the modification time, which change when the file is written to."""
        stat = os.fstat(self.file.fileno())
        return stat.st_size, stat.st_mtime_ns


@contextmanager
def open_source(path: str) -> Iterator[InputFile]:
    """Open the file, or standard input for `-`. Raises DataError if it is empty, or visibly cut off.

    A gzip file is unpacked. Text with a byte order mark is converted to UTF-8 without the mark."""
    is_standard_input = path == "-"
    name = "standard input" if is_standard_input else path
    with ExitStack() as stack:
        try:
            path_or_descriptor = 0 if is_standard_input else path
            file: IO[bytes] = stack.enter_context(open(path_or_descriptor, "rb", closefd=not is_standard_input))
        except OSError as error:
            raise SettingError(f"{name} cannot be read: {error.strerror}") from None
        is_from_pipe = not file.seekable()
        if is_standard_input or is_from_pipe:
            file = _copy(_pieces(file, name), stack)
        if _start(file, len(_GZIP)) == _GZIP:
            file = _copy(_unpacked(file, name), stack)
            is_from_pipe = False
        start = _start(file, 512)
        if start.startswith((codecs.BOM_UTF8, *UTF16_MARKS)):
            file = _copy(_in_utf8(_pieces(file, name), name), stack)
        for kind, (position, signature) in _PACKED.items():
            if start.startswith(signature, position) and not start.startswith((b"*", b"REDIS", b"VALKEY")):
                raise DataError(f"{name} is {kind}: unpack it first")
        if start.startswith(_BACKUP):
            raise DataError(f"{name} is a backup, not an export: use tf-raft restore")
        if not _start(file, 1):
            hint = "; has the program before the pipe failed?" if is_from_pipe else ""
            raise DataError(f"{name} is empty{hint}")
        yield InputFile(file, name, None if is_standard_input else Path(path), is_from_pipe)


@contextmanager
def reporting_write_errors() -> Iterator[None]:
    """Convert an error from writing a temporary file to MoveFailed, with a hint."""
    try:
        yield
    except OSError as error:
        hint = "TMPDIR chooses its directory"
        raise MoveFailed(f"the source cannot be copied to a temporary file: {error.strerror}", remedy=hint) from None


@contextmanager
def temporary_file() -> Iterator[IO[bytes]]:
    """A file that only this user can read."""
    with ExitStack() as stack:
        with reporting_write_errors():
            file = stack.enter_context(NamedTemporaryFile(prefix="tf-raft-"))
        try:
            yield file
        finally:
            with suppress(OSError):  # Closing flushes the buffer, and would raise a write error again.
                stack.close()


def _copy(pieces: Iterable[bytes], stack: ExitStack) -> IO[bytes]:
    copy = stack.enter_context(temporary_file())
    with reporting_write_errors():
        copy.writelines(pieces)
        copy.flush()
    return copy


def _pieces(file: IO[bytes], name: str) -> Iterator[bytes]:
    try:
        yield from iter(partial(file.read, _PIECE_BYTES), b"")
    except OSError as error:
        raise DataError(f"{name} cannot be read: {error.strerror}") from None


def _unpacked(file: IO[bytes], name: str) -> Iterator[bytes]:
    try:
        with gzip.GzipFile(fileobj=file, mode="rb") as unpacking:
            yield from iter(partial(unpacking.read, _PIECE_BYTES), b"")
    except (EOFError, OSError, zlib.error) as error:
        raise DataError(f"{name} is cut off or damaged: {error}") from None


def _in_utf8(pieces: Iterable[bytes], name: str) -> Iterator[bytes]:
    text = Utf8Stream()
    try:
        for piece in pieces:
            yield text.feed(piece, is_end=False)
        yield text.feed(b"", is_end=True)
    except SettingError as error:
        raise DataError(f"{name}: {error}") from None


def _start(file: IO[bytes], size_bytes: int) -> bytes:
    """The first bytes of `file`. Leaves the position at the start."""
    file.seek(0)
    start = file.read(size_bytes)
    file.seek(0)
    return start


def _size_of(file: IO[bytes]) -> int:
    return os.fstat(file.fileno()).st_size
