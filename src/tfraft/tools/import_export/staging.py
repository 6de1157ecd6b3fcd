"""Keeps all writes of an import in a temporary file, so that a source that fails halfway changes nothing."""

from collections.abc import Iterable, Iterator
from typing import IO, Final

from msgspec import msgpack

from tfraft.errors import DataError, MoveFailed
from tfraft.tools.import_export.local_files import reporting_write_errors
from tfraft.tools.import_export.parts import KeyPart, LeftOut
from tfraft.tools.import_export.transfer import MoveObserver, label

_SIZE_BYTES: Final = 8


class StagedParts:
    """The writes of parts, stored in `file`. Their reads are not kept, so these parts cannot be verified."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self._count = 0
        self._left_out: set[tuple[int | None, bytes]] = set()
        self.keys = 0
        self.libraries = 0

    def add(self, parts: Iterable[KeyPart | LeftOut], total: int, observer: MoveObserver) -> None:
        """Read a source with about `total` keys, and report what cannot be carried."""
        with reporting_write_errors():
            for part in _readable(parts):
                if isinstance(part, LeftOut):
                    self._left_out.add((part.database, part.key))
                    observer.not_carried(label(part.database, part.key), part.reason)
                    continue
                data = msgpack.encode((part.database, part.keys, part.size_bytes, part.writes, part.is_last))
                self._file.write(len(data).to_bytes(_SIZE_BYTES) + data)
                self._count += 1
                if part.database is None:
                    self.libraries += 1
                elif part.is_last:
                    self.keys += len(part.keys)
                    observer.progress("keys read", self.keys, total)
            self._file.flush()

    def without_left_out(self, parts: Iterable[KeyPart | LeftOut]) -> Iterator[KeyPart]:
        """The parts to verify. A large key may have some parts before the one for which it was left out."""
        for part in parts:
            if isinstance(part, KeyPart) and not self._left_out.issuperset((part.database, key) for key in part.keys):
                yield part

    def __iter__(self) -> Iterator[KeyPart]:
        self._file.seek(0)
        for _ in range(self._count):
            record_bytes = int.from_bytes(self._file.read(_SIZE_BYTES))
            database, keys, size_bytes, writes, is_last = msgpack.decode(self._file.read(record_bytes))
            yield KeyPart(database, keys, size_bytes, writes, reads=[], differing=lambda _: (), is_last=is_last)


def _readable(parts: Iterable[KeyPart | LeftOut]) -> Iterator[KeyPart | LeftOut]:
    """Yield `parts`, but raise DataError for a refused read: the exit code of MoveFailed suggests a partial import."""
    try:
        yield from parts
    except MoveFailed as error:
        raise DataError(str(error)) from None
