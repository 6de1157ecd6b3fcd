"""Parsers and checks for arguments that several commands share. They raise CommandFailed with Redis's error text."""

from collections.abc import Callable, Iterator, Mapping
from typing import Final

from tfraft.store.failures import BadSyntax, CommandFailed, NotAFloat, NotAnInteger, WrongType
from tfraft.store.numbers import (
    MAX_INTEGER,
    MIN_INTEGER,
    LongDouble,
    add_floats,
    parse_double,
    parse_float,
    parse_integer,
)
from tfraft.store.types.values import Value
from tfraft.support.record import record

NOT_FINITE: Final = b"ERR increment would produce NaN or Infinity"
_UNITS_MS: Final = {b"EX": 1000, b"PX": 1, b"EXAT": 1000, b"PXAT": 1}
TIME_OPTIONS: Final = frozenset(_UNITS_MS)
"""The options that set a deadline."""


def empty_if_missing[T](value: Value | None, kind: Callable[[], T]) -> T:
    """Handle a value that is not of the type `kind`: return an empty `kind` for None, otherwise raise WrongType."""
    if value is not None:
        raise WrongType
    return kind()


def to_integer(text: bytes, error: bytes = b"", minimum: int = MIN_INTEGER) -> int:
    """The integer, which must be at least `minimum`. Otherwise raises `error`, or NotAnInteger if none is given."""
    number = parse_integer(text)
    if number is None or number < minimum:
        raise CommandFailed(error) if error else NotAnInteger()
    return number


def to_count(text: bytes) -> int:
    """The number of members to remove, which may be 0."""
    return to_integer(text, b"ERR value is out of range, must be positive", minimum=0)


def to_key_count(text: bytes) -> int:
    """The number of keys that follow."""
    return to_integer(text, b"ERR numkeys should be greater than 0", minimum=1)


def to_limit(text: bytes) -> int:
    """The number after LIMIT at which counting stops."""
    return to_integer(text, b"ERR LIMIT can't be negative", minimum=0)


def to_double(text: bytes, error: bytes = b"") -> float:
    """The 64-bit floating-point number. Otherwise raises `error`, or NotAFloat if none is given."""
    number = parse_double(text)
    if number is None:
        raise CommandFailed(error) if error else NotAFloat()
    return number


def to_long_double(text: bytes, error: bytes = b"") -> LongDouble:
    """Like `to_double`, with the precision of the counters in strings and hashes."""
    number = parse_float(text)
    if number is None:
        raise CommandFailed(error) if error else NotAFloat()
    return number


def integer_sum(number: int, increment: int) -> int:
    """The sum, which must fit into 64 bits."""
    if not MIN_INTEGER <= number + increment <= MAX_INTEGER:
        raise CommandFailed(b"ERR increment or decrement would overflow")
    return number + increment


def float_sum(number: LongDouble, increment: LongDouble) -> LongDouble:
    """The sum, which must be finite."""
    total = add_floats(number, increment)
    if total is None:
        raise CommandFailed(NOT_FINITE)
    return total


def deadline_for(option: bytes, number: int, now_ms: int) -> int:
    """The deadline in milliseconds since 1970 that one of the `TIME_OPTIONS` sets with this number."""
    return number * _UNITS_MS[option] + (0 if option.endswith(b"AT") else now_ms)


def invalid_deadline(args: list[bytes]) -> CommandFailed:
    """The error for a deadline that is out of range."""
    return CommandFailed(b"ERR invalid expire time in '%b' command" % args[0].lower())


def option_pairs(words: list[bytes], *allowed: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Each option in upper case with its value. Raises BadSyntax on reaching an unknown option or a missing value."""
    for position in range(0, len(words), 2):
        option = words[position].upper()
        if option not in allowed or position + 1 == len(words):
            raise BadSyntax
        yield option, words[position + 1]


def read_options(words: list[bytes], value_counts: Mapping[bytes, int]) -> Iterator[tuple[bytes, list[bytes]]]:
    """Like `option_pairs`, for options with any number of values.

    Check each value before taking the next option: as in Redis, the first mistake decides the error."""
    position = 0
    while position < len(words):
        option = words[position].upper()
        end = position + 1 + value_counts.get(option, 0)
        if option not in value_counts or end > len(words):
            raise BadSyntax
        yield option, words[position + 1 : end]
        position = end


@record
class MultiPop:
    """The arguments of LMPOP or ZMPOP. `from_start` is true for LEFT and MIN; `count` is the number to pop."""

    keys: list[bytes]
    from_start: bool
    count: int


def parse_multi_pop(words: list[bytes], start: bytes, end: bytes) -> MultiPop:
    """Parse `numkeys key … (start | end) [COUNT count]`."""
    keys_end = 1 + to_key_count(words[0])
    if keys_end >= len(words):
        raise BadSyntax
    side, *options = [word.upper() for word in words[keys_end:]]
    if side not in (start, end):
        raise BadSyntax
    count = 1
    for _, text in option_pairs(options[:2], b"COUNT"):
        count = to_integer(text, b"ERR count should be greater than 0", minimum=1)
    if len(options) > 2:
        raise BadSyntax
    return MultiPop(keys=words[1:keys_end], from_start=side == start, count=count)


def wrong_subcommand(args: list[bytes]) -> CommandFailed:
    """The error for a subcommand with invalid options."""
    shown = args[1].partition(b"\0")[0][:128], args[0].upper()
    return CommandFailed(b"ERR unknown subcommand or wrong number of arguments for '%b'. Try %b HELP." % shown)
