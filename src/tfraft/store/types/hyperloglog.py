"""HyperLogLog: estimates the number of distinct elements from 16,384 small numbers, the registers.

An element's hash chooses a register, and the register keeps the longest run of zeros among the hashes of its elements.
Values are strings in the formats of Redis. Both start with 16 bytes: `HYLL`, the format, and a stored estimate, which
is always marked as outdated here.

* The dense format has 6 bits per register.
* The sparse format, for few elements, has runs of equal registers: `00nnnnnn` and `01nnnnnn nnnnnnnn` are n + 1 zeros,
  and `1vvvvvnn` is n + 1 times the number v + 1.

Registers are processed as 16,384 bytes, or as one large integer made of them: a loop would take a hundred times longer.
"""

import re
from collections.abc import Iterable
from itertools import islice
from math import inf, sqrt
from struct import iter_unpack
from typing import Final

from tfraft.store.numbers import MIN_INTEGER

REGISTERS: Final = 1 << 14
MAX_SPARSE_BYTES: Final = 1_000
"""Longer values are stored in the dense format. Redis allows 3,000 bytes, but changing a sparse value takes time
proportional to its length."""

_HEADER: Final = b"HYLL%c\0\0\0\0\0\0\0\0\0\0\x80"
_HEADER_BYTES: Final = 16
_DENSE: Final = 0
_SPARSE: Final = 1
_DENSE_BYTES: Final = _HEADER_BYTES + REGISTERS * 6 // 8
_MAX_RUN_OF_ZEROS: Final = 51
_RUN: Final = re.compile(rb"\0+|(.)\1{0,3}", re.DOTALL)
_SPARSE_NUMBERS: Final = bytes(range(33))
"""The register values that the sparse format can hold: 0 to 32."""

# The seed that Redis uses for MurmurHash64A, and the multiplier of that hash.
_SEED: Final = 0xADC83B19
_FACTOR: Final = 0xC6A4A7935BD1E995
_64_BITS: Final = (1 << 64) - 1
_ALPHA: Final = 0.721347520444481703680
"""The constant 1 / (2 ln 2) in `estimate`."""

EMPTY: Final = _HEADER % _SPARSE + b"\x7f\xff"
"""A value without elements."""


def is_hyperloglog(value: bytes) -> bool:
    """Whether a string has the header and, in the dense format, the length of a HyperLogLog."""
    if len(value) < _HEADER_BYTES or not value.startswith(b"HYLL") or value[4] > _SPARSE:
        return False
    return value[4] == _SPARSE or len(value) == _DENSE_BYTES


def registers_of(value: bytes) -> bytes | None:
    """The registers in a value, one per byte; None if it is damaged."""
    return _unpacked(value[_HEADER_BYTES:]) if value[4] == _DENSE else _decode_sparse(value[_HEADER_BYTES:])


def value_of(registers: bytes, is_dense: bool) -> bytes:
    """A value with these registers, in the sparse format if possible and `is_dense` is false."""
    if not is_dense and not registers.translate(None, _SPARSE_NUMBERS):
        runs = islice(_RUN.finditer(registers), MAX_SPARSE_BYTES + 1)  # Each takes at least one byte.
        sparse = b"".join(map(_encode_run, runs))
        if len(sparse) <= MAX_SPARSE_BYTES:
            return _HEADER % _SPARSE + sparse
    return _HEADER % _DENSE + _packed(registers)


def with_elements(value: bytes, elements: Iterable[bytes]) -> bytes | None:
    """The value after adding elements; the same object if nothing has changed, and None if it is damaged."""
    if value[4] == _DENSE:
        return _dense_with(value, elements)
    registers = _decode_sparse(value[_HEADER_BYTES:])
    if registers is None:
        return None
    changed = bytearray(registers)
    for register, run in map(_register_and_run, elements):
        changed[register] = max(changed[register], run)
    return value if changed == registers else value_of(bytes(changed), is_dense=False)


def union(several: Iterable[bytes]) -> bytes:
    """The highest number of each register."""
    highest = 0
    for registers in several:
        highest = _highest(highest, int.from_bytes(registers, "little"))
    return highest.to_bytes(REGISTERS, "little")


def estimate(registers: bytes) -> int:
    """The approximate number of elements (Otmar Ertl, arXiv:1702.01284, algorithm 6)."""
    counts = [0] * (_MAX_RUN_OF_ZEROS + 1)
    left = REGISTERS
    for number in range(len(counts)):
        counts[number] = registers.count(number)
        left -= counts[number]
        if not left:  # Usually long before the highest number.
            break
    total = REGISTERS * _tau(1 - counts[_MAX_RUN_OF_ZEROS] / REGISTERS)
    for count in counts[_MAX_RUN_OF_ZEROS - 1 : 0 : -1]:
        total = (total + count) * 0.5
    total += REGISTERS * _sigma(counts[0] / REGISTERS)
    return int(_ALPHA * REGISTERS * REGISTERS / total + 0.5) if total else MIN_INTEGER  # As in Redis.


def _sigma(fraction: float) -> float:
    if fraction == 1:
        return inf
    total = fraction
    before = -1.0
    factor = 1.0
    while total != before:
        fraction *= fraction
        before = total
        total += fraction * factor
        factor += factor
    return total


def _tau(fraction: float) -> float:
    if fraction in (0, 1):
        return 0.0
    total = 1 - fraction
    before = -1.0
    factor = 1.0
    while total != before:
        fraction = sqrt(fraction)
        before = total
        factor *= 0.5
        total -= (1 - fraction) * (1 - fraction) * factor
    return total / 3


def _register_and_run(element: bytes) -> tuple[int, int]:
    """The register for an element, and the position of the first 1 in the rest of its hash."""
    number = _hash(element)
    rest = (number >> 14) | (1 << 50)
    lowest_one = rest & -rest
    return number % REGISTERS, lowest_one.bit_length()


def _hash(data: bytes) -> int:
    """MurmurHash64A, which Redis uses for this purpose."""
    number = _SEED ^ ((len(data) * _FACTOR) & _64_BITS)
    whole = len(data) & ~7
    for (word,) in iter_unpack("<Q", data[:whole]):
        word = word * _FACTOR & _64_BITS
        word = (word ^ (word >> 47)) * _FACTOR & _64_BITS
        number = (number ^ word) * _FACTOR & _64_BITS
    if len(data) > whole:
        number = (number ^ int.from_bytes(data[whole:], "little")) * _FACTOR & _64_BITS
    number = (number ^ (number >> 47)) * _FACTOR & _64_BITS
    return number ^ (number >> 47)


# --- The sparse format ---


def _decode_sparse(sparse: bytes) -> bytes | None:
    registers = bytearray()
    offset = 0
    while offset < len(sparse) and len(registers) < REGISTERS:
        code = sparse[offset]
        if code & 0x80:  # 1vvvvvnn
            number = ((code >> 2) & 31) + 1
            count = (code & 3) + 1
            registers += bytes([number]) * count
        elif code & 0x40:  # 01nnnnnn nnnnnnnn
            offset += 1
            registers += bytes((code & 63) * 256 + int.from_bytes(sparse[offset : offset + 1]) + 1)
        else:
            registers += bytes(code + 1)
        offset += 1
    return bytes(registers) if offset == len(sparse) and len(registers) == REGISTERS else None


def _encode_run(run: re.Match[bytes]) -> bytes:
    rest = run.end() - run.start() - 1
    number = run[0][0]
    if number:
        return bytes((0x80 | ((number - 1) << 2) | rest,))
    return bytes((rest,)) if rest < 64 else bytes((0x40 | rest >> 8, rest & 255))


# --- The dense format: four registers in three bytes ---


def _lanes(bits: int) -> int:
    """A mask that repeats the byte `bits` once for each group of four registers."""
    return int.from_bytes(bytes((bits,)) * (REGISTERS // 4), "little")


_LANES: Final = {bits: _lanes(bits) for bits in (0x03, 0x0F, 0x30, 0x3C, 0x3F, 0xC0, 0xF0, 0xFC)}
_HIGH_BITS: Final = int.from_bytes(b"\x80" * REGISTERS, "little")


def _highest(left: int, right: int) -> int:
    """The maximum of `left` and `right`, byte by byte. All bytes must be less than 128."""
    # The high bit of a byte survives the subtraction if `left` is not less than `right` there.
    kept = ((left | _HIGH_BITS) - right) & _HIGH_BITS
    kept -= kept >> 7  # Turns each 0x80 into the mask 0x7F.
    return (left & kept) | (right & ~kept)


def _unpacked(dense: bytes) -> bytes:
    first = int.from_bytes(dense[0::3], "little")
    second = int.from_bytes(dense[1::3], "little")
    third = int.from_bytes(dense[2::3], "little")
    quarters = (
        first & _LANES[0x3F],
        ((first >> 6) & _LANES[0x03]) | ((second << 2) & _LANES[0x3C]),
        ((second >> 4) & _LANES[0x0F]) | ((third << 4) & _LANES[0x30]),
        (third >> 2) & _LANES[0x3F],
    )
    registers = bytearray(REGISTERS)
    for offset, quarter in enumerate(quarters):
        registers[offset::4] = quarter.to_bytes(REGISTERS // 4, "little")
    return bytes(registers)


def _packed(registers: bytes) -> bytes:
    first = int.from_bytes(registers[0::4], "little")
    second = int.from_bytes(registers[1::4], "little")
    third = int.from_bytes(registers[2::4], "little")
    fourth = int.from_bytes(registers[3::4], "little")
    thirds = (
        first | ((second << 6) & _LANES[0xC0]),
        ((second >> 2) & _LANES[0x0F]) | ((third << 4) & _LANES[0xF0]),
        ((third >> 4) & _LANES[0x03]) | ((fourth << 2) & _LANES[0xFC]),
    )
    dense = bytearray(_DENSE_BYTES - _HEADER_BYTES)
    for offset, lanes in enumerate(thirds):
        dense[offset::3] = lanes.to_bytes(REGISTERS // 4, "little")
    return bytes(dense)


def _dense_with(value: bytes, elements: Iterable[bytes]) -> bytes:
    changed: bytearray | None = None
    for register, run in map(_register_and_run, elements):
        offset, shift = divmod(6 * register, 8)
        offset += _HEADER_BYTES
        current = value if changed is None else changed
        pair = int.from_bytes(current[offset : offset + 2], "little")
        before = (pair >> shift) & 63
        if run > before:
            changed = changed or bytearray(value)
            pair += (run - before) << shift
            # The last register ends in the last byte.
            changed[offset : offset + 2] = pair.to_bytes(2, "little")[: len(value) - offset]
    return value if changed is None else _HEADER % _DENSE + bytes(changed[_HEADER_BYTES:])
