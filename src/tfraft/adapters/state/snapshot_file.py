"""The format of a snapshot file: the structure described in `sealed_file.py`; no I/O.

The header is the snapshot's base as JSON: its last index and term, and the configuration (`base_json.py`).
"""

from typing import Final, NoReturn

from tfraft.adapters.state import sealed_file
from tfraft.adapters.state.base_json import decode_base, encode_base
from tfraft.adapters.state.sealed_file import FOOTER_BYTES
from tfraft.core.base import Base, Snapshot
from tfraft.errors import CorruptSnapshot

_MAGIC: Final = b"tf-raft snap 1\n\0"


def encode_header(base: Base) -> bytes:
    """The bytes before the data."""
    return sealed_file.encode_header(_MAGIC, encode_base(base))


def header_bytes(head: bytes, name: str) -> int:
    """The size of the header that begins with `head`. Raises `CorruptSnapshot` if it is not from a snapshot."""
    try:
        return sealed_file.header_bytes(_MAGIC, head, "snapshot")
    except ValueError as error:
        refuse(name, str(error))


def decode_file(header: bytes, footer: bytes, file_bytes: int, name: str) -> Snapshot:
    """The snapshot in a file with this header, footer and size; its data are not checked yet.

    Raises `CorruptSnapshot` with the file `name` and the reason."""
    try:
        base = decode_base(sealed_file.decode_header(header))
        size_bytes, checksum = sealed_file.decode_footer(footer, "snapshot")
    except ValueError as error:
        refuse(name, str(error))
    expected = len(header) + size_bytes + FOOTER_BYTES
    if file_bytes != expected:
        refuse(name, f"it has {file_bytes} bytes instead of {expected}")
    return Snapshot(base, size_bytes, checksum)


def check_data(snapshot: Snapshot, actual: int, name: str) -> None:
    """Raise `CorruptSnapshot` if `actual`, the checksum of the data, is not the expected one."""
    if actual != snapshot.checksum:
        refuse(name, f"its data has checksum {actual:08x} instead of {snapshot.checksum:08x}")


def mismatch_error(written: Snapshot, expected: Snapshot) -> CorruptSnapshot:
    """The error for a snapshot that differs from the `expected` one."""
    return CorruptSnapshot(
        f"the received snapshot of index {written.base.index} has {written.size_bytes} bytes and checksum "
        f"{written.checksum:08x} instead of {expected.size_bytes} of {expected.checksum:08x}: it was not installed"
    )


def refuse(name: str, what: str) -> NoReturn:
    """Raise `CorruptSnapshot` for the file `name`; `what` is the reason."""
    raise _damage_error(f"{name} is damaged: {what}")


def _damage_error(damage: str) -> CorruptSnapshot:
    error = CorruptSnapshot(f"{damage}. Nothing was changed")
    error.damage = damage
    return error
