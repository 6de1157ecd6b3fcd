"""The common file structure of snapshots and backups; no I/O.

    file    magic (16 bytes) · length of the header (4) · header · CRC-32C of all that (4) · data · footer
    footer  length of the data (8) · CRC-32C of the data (4) · CRC-32C of these 12 bytes (4)

A dot separates consecutive fields. Magic is a fixed text that identifies the kind of file. All numbers are
little-endian. The footer comes last, so that a file can be written without knowing its size in advance. Every byte is
covered by one of the three checksums. The decoding functions raise ValueError for invalid bytes.
"""

from struct import Struct
from typing import Final

from tfraft.adapters.checksum import crc32c

_HEAD = Struct("<16sI")
_CHECKSUM = Struct("<I")
_FOOTER = Struct("<QII")

HEAD_BYTES: Final = _HEAD.size
"""Number of bytes needed to read the length of the header."""
FOOTER_BYTES: Final = _FOOTER.size


def encode_header(magic: bytes, text: bytes) -> bytes:
    """The bytes before the data: magic, length, `text`, checksum."""
    header = _HEAD.pack(magic, len(text)) + text
    return header + _CHECKSUM.pack(crc32c(header))


def encode_footer(size_bytes: int, checksum: int) -> bytes:
    """The bytes after the data."""
    footer = _FOOTER.pack(size_bytes, checksum, 0)[: -_CHECKSUM.size]
    return footer + _CHECKSUM.pack(crc32c(footer))


def header_bytes(magic: bytes, head: bytes, what: str) -> int:
    """The size of everything before the data, from the first `HEAD_BYTES`; `what` names the kind of file in errors."""
    if len(head) != HEAD_BYTES or not head.startswith(magic):
        raise ValueError(f"it does not start like a {what}")
    _, length = _HEAD.unpack(head)
    return HEAD_BYTES + int(length) + _CHECKSUM.size


def decode_header(header: bytes) -> bytes:
    """The text that was passed to `encode_header`."""
    if not _ends_with_own_checksum(header):
        raise ValueError("its header does not match its checksum")
    return header[HEAD_BYTES : -_CHECKSUM.size]


def decode_footer(footer: bytes, what: str) -> tuple[int, int]:
    """Size and checksum of the data; `what` names the kind of file in errors."""
    if len(footer) != FOOTER_BYTES or not _ends_with_own_checksum(footer):
        raise ValueError(f"it does not end like a {what}")
    size_bytes, checksum, _ = _FOOTER.unpack(footer)
    return size_bytes, checksum


def _ends_with_own_checksum(data: bytes) -> bool:
    return data[-_CHECKSUM.size :] == _CHECKSUM.pack(crc32c(data[: -_CHECKSUM.size]))
