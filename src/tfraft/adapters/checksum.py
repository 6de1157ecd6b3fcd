"""CRC-32C (RFC 3720, appendix B.4), which detects data damaged by a disk or a network.

A compiled library computes it. Web browsers lack the library; there a table of 256 entries is used, which is several
hundred times slower."""

from collections.abc import Callable
from functools import cache
from typing import Final

_POLYNOMIAL: Final = 0x82F63B78
"""Its bits are in reverse order, as CRC32C processes the lowest bit of each byte first."""


def crc32c(data: bytes | memoryview, before: int = 0) -> int:
    """The checksum of `data`; to continue an earlier checksum, pass that as `before`."""
    return _extend(before, data)


def extend_by_table(before: int, data: bytes | memoryview) -> int:
    """The same as `crc32c`, in Python alone."""
    table = _table()
    checksum = before ^ 0xFFFFFFFF
    for byte in data:
        checksum = (checksum >> 8) ^ table[(checksum ^ byte) & 0xFF]
    return checksum ^ 0xFFFFFFFF


@cache
def _table() -> list[int]:
    """How each value of a byte changes the checksum."""
    return [_table_entry(byte) for byte in range(256)]


def _table_entry(value: int) -> int:
    for _ in range(8):
        lowest_bit = value & 1
        value >>= 1
        if lowest_bit:
            value ^= _POLYNOMIAL
    return value


def _fastest_implementation() -> Callable[[int, bytes | memoryview], int]:
    try:
        from google_crc32c import extend
    except ModuleNotFoundError:
        return extend_by_table
    compiled: Callable[[int, bytes | memoryview], int] = extend
    return compiled


_extend: Final = _fastest_implementation()
