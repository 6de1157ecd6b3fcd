"""The CRC-64 that Redis uses.

A CRC is the remainder of a division by a polynomial P(x). A table gives it byte by byte, at 0.1 s per MB in Python.
Long data are therefore first reduced to short data with the same remainder. In GF(2), P(x)² = P(x²), so P(x^n) is a
multiple of P(x) if n is a power of two. Dividing by it is a long division whose digits are blocks of n bits. That takes
only XORs of large integers, about 15 times faster, and leaves 64 blocks.
"""

from functools import cache, reduce
from operator import itemgetter, xor
from typing import Final

_POLYNOMIAL: Final = 0x95AC9329AC4BC9B5
"""The coefficients of P(x) in reversed bit order: the highest bit is x⁰, and x⁶⁴ is left out."""
_DEGREE: Final = 64
_DISTANCES: Final = [bit + 1 for bit in range(_DEGREE) if _POLYNOMIAL >> bit & 1]
"""The long division adds each digit of the quotient to the digits that are this many positions later."""
_BLOCK_BYTES: Final = (4096, 512, 64)
"""The block sizes of successive reductions."""


def checksum(data: bytes) -> int:
    """The CRC-64 of `data`."""
    for block_bytes in _BLOCK_BYTES:
        if len(data) > 2 * _DEGREE * block_bytes:
            data = _remainder(data, block_bytes)
    table = _table()
    number = 0
    for byte in data:
        number = table[(number ^ byte) & 0xFF] ^ (number >> 8)
    return number


def _remainder(data: bytes, block_bytes: int) -> bytes:
    """64 blocks with the same checksum as `data`."""
    first = len(data) % block_bytes - block_bytes  # Zeros at the beginning do not change the checksum.
    starts = range(first, len(data), block_bytes)
    earlier = itemgetter(*(-distance for distance in _DISTANCES))
    quotient = [0] * _DEGREE
    remainder = []
    for position, start in enumerate(starts):
        digit = reduce(xor, earlier(quotient), int.from_bytes(data[max(start, 0) : start + block_bytes]))
        if position >= len(starts) - _DEGREE:
            remainder.append(digit.to_bytes(block_bytes))
            digit = 0
        quotient = [*quotient[1:], digit]
    return b"".join(remainder)


@cache
def _table() -> list[int]:
    table = list(range(256))
    for _ in range(8):
        table = [(number >> 1) ^ (_POLYNOMIAL if number & 1 else 0) for number in table]
    return table
