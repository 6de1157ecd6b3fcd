"""The commands for the bits of strings. Bit 0 is the highest bit of the first byte; bits after the end are 0.

Strings are converted to large integers, whose shifts and masks are as fast as reading the bytes.
"""

from collections import Counter
from functools import reduce
from operator import and_, or_, xor
from typing import Final, Literal, get_args

from tfraft.store import replies
from tfraft.store.arguments import read_options, to_integer
from tfraft.store.command import Declarations, KeyPositions, options_since
from tfraft.store.commands.strings import stored_string_at, string_at
from tfraft.store.compat import redis70
from tfraft.store.failures import BadSyntax, CommandFailed, NotAnInteger
from tfraft.store.long_string import StringValue, overwrite_range
from tfraft.store.numbers import parse_integer
from tfraft.store.state.database import Database
from tfraft.store.types.values import MAX_VALUE_BYTES
from tfraft.support.record import record

command = Declarations("string", categories="@bitmap")

_BAD_OFFSET: Final = b"ERR bit offset is not an integer or out of range"
_OPERATIONS: Final = {b"AND": and_, b"OR": or_, b"XOR": xor}
_NEW_OPERATIONS: Final = frozenset((b"DIFF", b"DIFF1", b"ANDOR", b"ONE"))
"""The operations of Redis 8.2."""
_BITS_PER_UNIT: Final = {b"BYTE": 8, b"BIT": 1}
_SEARCHED_BITS: Final = 8 * 4096
"""BITPOS converts this many bits at a time, so that it can stop at the first match."""


def _parse_offset(text: bytes, width: int = 1, unit: int = 1) -> int:
    """The offset of `width` bits, given in multiples of `unit`. They must be within the maximum length of a string."""
    offset = unit * to_integer(text, _BAD_OFFSET, minimum=0)
    if offset + width > 8 * MAX_VALUE_BYTES:
        raise CommandFailed(_BAD_OFFSET)
    return offset


@command(
    "SETBIT key offset value",
    since=1,
    arity=4,
    flags="write denyoom expands",
    access="RW access update",
    example="seen 7 1",
)
def setbit(database: Database, args: list[bytes]) -> bytes:
    """Set a bit of a string to 0 or 1. Returns its previous value."""
    offset = _parse_offset(args[2])
    if args[3] not in (b"0", b"1"):
        raise CommandFailed(b"ERR bit is not an integer or out of range")
    value = stored_string_at(database, args[1]) or b""
    byte_index = offset // 8
    mask = 0x80 >> (offset % 8)
    before = _byte_at(value, byte_index)
    after = before | mask if args[3] == b"1" else before & ~mask
    if after != before or byte_index >= len(value):
        database.put_back(args[1], overwrite_range(value, byte_index, after.to_bytes()), b"setbit")
    return replies.integer(bool(before & mask))


def _byte_at(value: StringValue, index: int) -> int:
    """A byte of the string; 0 after its end."""
    return int.from_bytes(value[index : index + 1])


@command("GETBIT key offset", since=1, arity=3, flags="readonly fast", example="seen 7")
def getbit(database: Database, args: list[bytes]) -> bytes:
    """Return a bit of a string."""
    offset = _parse_offset(args[2])
    value = stored_string_at(database, args[1]) or b""
    byte_index, bit = divmod(offset, 8)
    return replies.integer((_byte_at(value, byte_index) >> (7 - bit)) & 1)


@command("BITCOUNT key [start end [BYTE | BIT]]", since=1, arity=-2, flags="readonly", example="seen")
def bitcount(database: Database, args: list[bytes]) -> bytes:
    """Return the number of bits that are 1 in a string."""
    start, last, unit = _parse_range(args[2:])
    is_old = redis70.applies(database)  # Invalid arguments were ignored if nothing could be counted.
    if is_old and not stored_string_at(database, args[1]):
        return replies.integer(0)
    if len(args) not in (2, 4, 5):
        raise BadSyntax
    if start is None or last is None:
        raise NotAnInteger
    is_empty = last < start < 0  # Without this check, clamping could turn such a range into the first byte.
    if unit is None and not (is_old and is_empty):
        raise BadSyntax
    value = stored_string_at(database, args[1])
    if unit is None or is_empty or not value:
        return replies.integer(0)
    bits, _ = _bits_between(value, *_bounds(value, start, last, unit))
    return replies.integer(bits.bit_count())


@command("BITPOS key bit [start [end [BYTE | BIT]]]", since=1, arity=-3, flags="readonly", example="seen 1")
def bitpos(database: Database, args: list[bytes]) -> bytes:
    """Return the position of the first bit that is 0 or 1, or -1 if there is none.

    If no end is given, the string counts as followed by zeros."""
    bit = to_integer(args[2])
    if bit not in (0, 1):
        raise CommandFailed(b"ERR The bit argument must be 1 or 0.")
    if_missing = replies.integer(-1 if bit else 0)  # A missing key counts as all zeros.
    if redis70.applies(database) and stored_string_at(database, args[1]) is None:
        return if_missing
    start, last, unit = _parse_range(args[3:])
    if start is None:
        raise NotAnInteger
    if unit is None or len(args) > 6:
        raise BadSyntax
    if last is None:
        raise NotAnInteger
    value = stored_string_at(database, args[1])
    if value is None:
        return if_missing
    first_bit, last_bit = _bounds(value, start, last, unit)
    for position in range(first_bit, last_bit + 1, _SEARCHED_BITS):
        bits, width = _bits_between(value, position, min(position + _SEARCHED_BITS - 1, last_bit))
        if not bit:
            bits ^= (1 << width) - 1
        if bits:
            return replies.integer(position + width - bits.bit_length())
    finds_zero_after_end = not bit and first_bit <= last_bit and len(args) < 5
    return replies.integer(8 * len(value) if finds_zero_after_end else -1)


def _parse_range(words: list[bytes]) -> tuple[int | None, int | None, int | None]:
    """Parse [start [end [BYTE | BIT]]]: two positions and the number of bits per unit. Invalid values are None."""
    start = parse_integer(words[0]) if words else 0
    last = parse_integer(words[1]) if len(words) > 1 else -1
    unit = _BITS_PER_UNIT.get(words[2].upper()) if len(words) > 2 else 8
    return start, last, unit


def _bounds(value: StringValue, start: int, last: int, unit: int) -> tuple[int, int]:
    """The first and the last bit of a range. Negative positions count from the end."""
    length = 8 * len(value) // unit
    if start < 0:
        start = max(start + length, 0)
    if last < 0:
        last = max(last + length, 0)
    last = min(last, length - 1)
    return start * unit, (last + 1) * unit - 1


def _bits_between(value: StringValue, start: int, last: int) -> tuple[int, int]:
    """The bits of a range as an integer, and their number."""
    width = max(last + 1 - start, 0)
    first_byte = start // 8
    end_byte = last // 8 + 1
    bits = int.from_bytes(value[first_byte:end_byte], "big") >> (8 * end_byte - 1 - last)
    return bits & ((1 << width) - 1), width


@command(
    "BITOP (AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE) destination key [key …]",
    since=1,
    arity=-4,
    flags="write denyoom expands",
    keys=KeyPositions(first=2, last=-1, step=1),
    access="OW update, RO access",
    example="OR seen seen",
    later_options=options_since(2, *_NEW_OPERATIONS, start=1, end=2),
)
def bitop(database: Database, args: list[bytes]) -> bytes:
    """Store the result of a bitwise operation on strings. Returns its length."""
    operation = args[1].upper()
    destination = args[2]
    sources = args[3:]
    if operation not in _OPERATIONS and operation not in _NEW_OPERATIONS and operation != b"NOT":
        raise BadSyntax
    if operation in (b"DIFF", b"DIFF1", b"ANDOR") and len(sources) < 2:
        raise CommandFailed(b"ERR BITOP %b must be called with at least two source keys." % operation)
    if operation == b"NOT" and len(sources) > 1:
        raise CommandFailed(b"ERR BITOP NOT must be called with a single source key.")
    by_key = {source: string_at(database, source) or b"" for source in dict.fromkeys(sources)}  # One copy per key.
    values = [by_key[source] for source in sources]
    length = max(map(len, values))
    if not length:
        database.remove(destination)
        return replies.integer(0)
    first = int.from_bytes(values[0], "little")
    others = _other_operands(values[1:])
    if operation == b"NOT":
        result = first ^ ((1 << 8 * length) - 1)
    elif operation in _NEW_OPERATIONS:
        result = _combine(operation, first, others)
    else:
        result = reduce(_OPERATIONS[operation], [*others, first])
    database.put(destination, result.to_bytes(length, "little"))
    return replies.integer(length)


def _other_operands(values: list[bytes]) -> list[int]:
    """The values as integers. Short values come first, which makes combining them cheapest. Each value occurs at most
    three times."""
    counts = Counter(values)
    operands = []
    for value in sorted(counts, key=len):
        count = counts[value]
        times = min(count, 2 + count % 2)  # Beyond three times, only the parity of a repetition matters.
        operands += [int.from_bytes(value, "little")] * times
    return operands


def _combine(operation: bytes, first: int, others: list[int]) -> int:
    """The bits that are in `first` and in none of the others (DIFF), not in `first` but in any other (DIFF1), in
    `first` and any other (ANDOR), or in exactly one (ONE)."""
    if operation == b"ONE":
        several = 0
        for other in others:
            several |= first & other
            first |= other
        return first & ~several
    union = reduce(or_, others)
    results = {b"DIFF": first & ~union, b"DIFF1": union & ~first, b"ANDOR": first & union}
    return results[operation]


# --- BITFIELD: integers of any width ---

Overflow = Literal[b"WRAP", b"SAT", b"FAIL"]
_ARGUMENT_COUNTS: Final = {b"OVERFLOW": 1, b"GET": 2, b"SET": 3, b"INCRBY": 3}
_MAX_WIDTHS: Final = {b"i": 64, b"u": 63}
_OVERFLOWS: Final[dict[bytes, Overflow]] = {word: word for word in get_args(Overflow)}


@record
class Field:
    """An integer of `width` bits, starting at bit `offset`."""

    offset: int
    width: int
    is_signed: bool

    def read(self, data: StringValue) -> int:
        """The value of the field. Bits after the end of `data` are 0."""
        first, end = self._bytes()
        padded = data[first:end].ljust(end - first, b"\0")
        shift = 8 * end - self.offset - self.width
        number = (int.from_bytes(padded, "big") >> shift) & self._mask
        is_negative = self.is_signed and number >> (self.width - 1) == 1
        return number - (1 << self.width) if is_negative else number

    def written(self, data: StringValue, number: int) -> StringValue:
        """`data`, which must be long enough, with the lowest bits of `number` in the field."""
        first, end = self._bytes()
        shift = 8 * end - self.offset - self.width
        others = int.from_bytes(data[first:end], "big") & ~(self._mask << shift)
        return overwrite_range(data, first, (others | (number & self._mask) << shift).to_bytes(end - first, "big"))

    def fitted(self, number: int, overflow: Overflow) -> int | None:
        """The value to write for `number`: adjusted if it does not fit, or None if the operation must fail."""
        minimum = -(1 << (self.width - 1)) if self.is_signed else 0
        maximum = minimum + self._mask
        if minimum <= number <= maximum:
            return number
        if overflow == b"WRAP":
            return ((number - minimum) & self._mask) + minimum
        if overflow == b"SAT":
            return maximum if number > maximum else minimum
        return None

    @property
    def _mask(self) -> int:
        return (1 << self.width) - 1

    def _bytes(self) -> tuple[int, int]:
        """The first byte that contains bits of the field, and the one after the last."""
        return self.offset // 8, (self.offset + self.width + 7) // 8


@record
class _Operation:
    """GET, SET or INCRBY. The last two have a number, and a rule for overflow."""

    name: bytes
    field: Field
    number: int = 0
    overflow: Overflow = b"WRAP"


def _only_gets(args: list[bytes]) -> bool:
    """Whether the operations change nothing: all of them are GET, or one is invalid."""
    try:
        return all(operation.name == b"GET" for operation in _parse_operations(args))
    except CommandFailed:
        return True


@command(
    "BITFIELD key "
    "[GET type offset | [OVERFLOW (WRAP | SAT | FAIL)] (SET type offset value | INCRBY type offset increment) …]",
    since=1,
    arity=-2,
    flags="write denyoom expands",
    example="seen INCRBY u8 0 1",
    access=lambda args: "RO access" if _only_gets(args) else "RW access update",
    is_read=_only_gets,
)
def bitfield(database: Database, args: list[bytes]) -> bytes:
    """Read, set and increment integers in the bits of a string, of types such as u8 or i16."""
    operations = _parse_operations(args)
    value = stored_string_at(database, args[1]) or b""
    writes = [operation.field for operation in operations if operation.name != b"GET"]
    if not writes:
        return replies.integers(operation.field.read(value) for operation in operations)
    end = max((field.offset + field.width + 7) // 8 for field in writes)
    data = overwrite_range(value, end - 1, b"\0") if end > len(value) else value
    results = []
    for operation in operations:
        result, data = _execute(operation, data)
        results.append(result)
    if end > len(value) or any(field.read(data) != field.read(value) for field in writes):
        outcomes = zip(operations, results, strict=True)
        has_written = any(operation.name != b"GET" and result is not None for operation, result in outcomes)
        database.put_back(args[1], data, b"setbit" if has_written else b"")
    return replies.array([replies.NIL if number is None else replies.integer(number) for number in results])


@command("BITFIELD_RO key [GET type offset …]", since=1, arity=-2, flags="readonly fast", example="seen GET u8 0")
def bitfield_ro(database: Database, args: list[bytes]) -> bytes:
    """Read integers in the bits of a string."""
    if not _only_gets(args):
        raise CommandFailed(b"ERR BITFIELD_RO only supports the GET subcommand")
    return bitfield(database, args)


def _execute(operation: _Operation, data: StringValue) -> tuple[int | None, StringValue]:
    """The result of an operation, and the string after it. The result is None if the number did not fit."""
    field = operation.field
    number = operation.number
    before = field.read(data)
    if operation.name == b"GET":
        return before, data
    if operation.name == b"INCRBY":
        number += before
    elif not field.is_signed:
        number %= 1 << 64  # As in Redis. Negative numbers are therefore too large.
    fitted = field.fitted(number, operation.overflow)
    if fitted is None or fitted == before:
        return fitted, data
    result = before if operation.name == b"SET" else fitted
    return result, field.written(data, fitted)


def _parse_operations(args: list[bytes]) -> list[_Operation]:
    """All operations. They are parsed before the first one is executed, so that a syntax error changes nothing."""
    operations: list[_Operation] = []
    overflow: Overflow = b"WRAP"
    for name, values in read_options(args[2:], _ARGUMENT_COUNTS):
        if name == b"OVERFLOW":
            if values[0].upper() not in _OVERFLOWS:
                raise CommandFailed(b"ERR Invalid OVERFLOW type specified")
            overflow = _OVERFLOWS[values[0].upper()]
        elif name == b"GET":
            operations.append(_Operation(name, _field(*values)))
        else:
            kind, offset_text, number = values
            operations.append(_Operation(name, _field(kind, offset_text), to_integer(number), overflow))
    return operations


def _field(kind: bytes, offset_text: bytes) -> Field:
    """The field for a type such as u8 and an offset. An offset with # is multiplied by the width."""
    width = parse_integer(kind[1:])
    if width is None or not 1 <= width <= _MAX_WIDTHS.get(kind[:1], 0):
        raise CommandFailed(
            b"ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
        )
    offset = _parse_offset(offset_text.removeprefix(b"#"), width, unit=width if offset_text.startswith(b"#") else 1)
    return Field(offset, width, is_signed=kind[:1] == b"i")
