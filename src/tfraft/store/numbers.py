"""Numbers in the formats of Redis: 64-bit integers, the floats of counters, and the doubles of sorted sets.

For counters, Redis uses the C type `long double`, whose precision depends on the machine. This module uses integer
arithmetic instead, so that all servers of a cluster get the same results, which are identical to those of Redis on
x86-64 with its 64-bit mantissa.
"""

import re
from decimal import Context, Decimal
from math import copysign, inf, isfinite, isinf
from typing import Final, NewType

MIN_INTEGER: Final = -(1 << 63)
MAX_INTEGER: Final = (1 << 63) - 1

LongDouble = NewType("LongDouble", int)
"""A float as a multiple of 2**-16445. Every value of the format is an integer in this unit."""

_ZERO: Final = ord("0")
_INTEGER: Final = re.compile(rb"0|-?[1-9][0-9]{0,18}")

_UNIT_BITS: Final = 16_445
_MANTISSA_BITS: Final = 64
_INFINITY: Final = 1 << (16_384 + _UNIT_BITS)
_DECIMALS: Final = 17  # Maximum number of decimal places in the output.

_MAX_FLOAT_BYTES: Final = 5_119  # Redis copies the text into a buffer of 5 KiB.

# The same syntax as C's strtod and strtold, except NaN and leading spaces, which Redis rejects.
_FLOAT: Final = re.compile(
    rb"""
    (?P<sign>[+-]?)
    (?: (?P<infinity> inf (?:inity)? )
      | 0x (?=\.?[0-9a-f]) (?P<hex>[0-9a-f]*) (?:\.(?P<hex_fraction>[0-9a-f]*))? (?:p(?P<power_of_2>[+-]?[0-9]+))?
      | (?=\.?[0-9]) (?P<whole>[0-9]*) (?:\.(?P<fraction>[0-9]*))? (?:e(?P<power_of_10>[+-]?[0-9]+))?
    )""",
    re.IGNORECASE | re.VERBOSE,
)

# A number with more than 5,000 digits before or after the point can have an exponent of the same size and still be
# finite. Larger exponents always give infinity or zero. They are limited to save time and memory.
_MAX_POWER_OF_10: Final = 12_000
_MAX_POWER_OF_2: Final = 40_000


def parse_integer(text: bytes) -> int | None:
    """The integer, or None if `text` has a plus sign, spaces, leading zeros or other characters, or exceeds 64 bits."""
    is_short_number = text.isdigit() and len(text) < 19
    if is_short_number and (text[0] != _ZERO or text == b"0"):
        return int(text)  # Twice as fast for most numbers.
    if _INTEGER.fullmatch(text) is None:
        return None
    number = int(text)
    return number if MIN_INTEGER <= number <= MAX_INTEGER else None


def parse_float(text: bytes) -> LongDouble | None:
    """The nearest long double; None if C's strtold would not accept the whole text, or if the number is out of range.

    Infinity is accepted here, but rejected by `add_floats`."""
    found = _FLOAT.fullmatch(text) if len(text) <= _MAX_FLOAT_BYTES else None
    if found is None:
        return None
    magnitude = _magnitude(found)
    if magnitude is None:
        return None
    return LongDouble(-magnitude if found["sign"] == b"-" else magnitude)


def is_infinite(number: LongDouble) -> bool:
    """Whether the number is positive or negative infinity."""
    return abs(number) == _INFINITY


def add_floats(left: LongDouble, right: LongDouble) -> LongDouble | None:
    """The sum, rounded to a long double; None if the result is not finite."""
    if is_infinite(left) or is_infinite(right):
        return None
    exact = left + right
    magnitude = _nearest_long_double(abs(exact))
    if magnitude >= _INFINITY:
        return None
    return LongDouble(-magnitude if exact < 0 else magnitude)


def format_float(number: LongDouble) -> bytes:
    """The number with at most 17 decimal places, without trailing zeros or an exponent."""
    scaled = _nearest(abs(number) * 10**_DECIMALS, 1 << _UNIT_BITS)
    # Python cannot convert integers with more than 4,300 digits to text, except through Decimal, which is exact.
    digits = format(Decimal(scaled), "f").rjust(_DECIMALS + 1, "0")
    text = f"{digits[:-_DECIMALS]}.{digits[-_DECIMALS:]}".rstrip("0").rstrip(".")
    return b"-" + text.encode() if number < 0 and scaled else text.encode()


def _magnitude(found: re.Match[bytes]) -> int | None:
    """The absolute value, in the unit of `LongDouble`; None if it is too large, or would be rounded to zero."""
    if found["infinity"] is not None:
        return _INFINITY
    numerator, denominator = _decimal(found) if found["hex"] is None else _hexadecimal(found)
    magnitude = _nearest_long_double(numerator << _UNIT_BITS, denominator)
    is_rounded_to_zero = magnitude == 0 and numerator != 0
    return None if magnitude >= _INFINITY or is_rounded_to_zero else magnitude


def _decimal(found: re.Match[bytes]) -> tuple[int, int]:
    """The absolute value of a decimal number, as a numerator and a denominator."""
    fraction = found["fraction"] or b""
    digits = int(Decimal((found["whole"] + fraction).decode()))  # See `format_float`.
    power = _clamped_exponent(found["power_of_10"], _MAX_POWER_OF_10) - len(fraction)
    return digits * 10 ** max(power, 0), 10 ** max(-power, 0)


def _hexadecimal(found: re.Match[bytes]) -> tuple[int, int]:
    """Like `_decimal`, for a hexadecimal number."""
    fraction = found["hex_fraction"] or b""
    power = _clamped_exponent(found["power_of_2"], _MAX_POWER_OF_2) - 4 * len(fraction)
    return int(found["hex"] + fraction, 16) << max(power, 0), 1 << max(-power, 0)


def _clamped_exponent(power: bytes | None, limit: int) -> int:
    """The exponent, 0 if it is missing, restricted to the range from -`limit` to `limit`."""
    if not power:
        return 0
    digits = power.lstrip(b"+-0") or b"0"
    size = limit if len(digits) > len(str(limit)) else min(int(digits), limit)
    return -size if power.startswith(b"-") else size


def _nearest_long_double(numerator: int, denominator: int = 1) -> int:
    """The quotient, rounded to 64 significant bits, or to an integer if it is small."""
    spare_bits = max((numerator // denominator).bit_length() - _MANTISSA_BITS, 0)
    return _nearest(numerator, denominator << spare_bits) << spare_bits


def _nearest(numerator: int, denominator: int) -> int:
    """The quotient, rounded to the nearest integer, with ties to even."""
    quotient, rest = divmod(numerator, denominator)
    is_tie = 2 * rest == denominator
    rounds_up = quotient % 2 == 1 if is_tie else 2 * rest > denominator
    return quotient + 1 if rounds_up else quotient


# --- Doubles. All operations on them are exact or correctly rounded (IEEE 754), so all servers agree. ---

# Numbers in this form are never out of range, so `float` is enough. Most scores have it.
_PLAIN_DECIMAL: Final = re.compile(rb"-?[0-9]{1,300}(?:\.[0-9]{1,300})?")
_MAX_WHOLE: Final = 1 << 62
"""Whole numbers up to this size are written without an exponent."""
_EXACT: Final = Context(prec=17)
"""17 significant digits are enough for any double."""


def format_double(number: float) -> bytes:
    """The text of a double in replies: the shortest that is parsed as the same number, but whole numbers in full."""
    if number.is_integer() and -_MAX_WHOLE <= number <= _MAX_WHOLE:
        return b"%d" % number if number else b"%.0f" % number  # "%d" would lose the sign of -0.0.
    return shortest_double(number)


def shortest_double(number: float) -> bytes:
    """The shortest digits of a double, with an exponent where Redis has one.

    Redis finds the digits with the Grisu2 algorithm, whose last digits differ from ours for 1 in 1,000 numbers. Both
    texts mean the same double."""
    text = repr(number)
    has_few_decimals = "." in text[-7:] and "e" not in text and not text.endswith(".0")
    if has_few_decimals or 0.001 <= abs(number) < 10_000 or not isfinite(number):  # Python has the same form for these.
        return text.removesuffix(".0").encode()
    exact = Decimal(text).normalize(_EXACT)
    power = exact.adjusted()
    last_power = power + 1 - len(exact.as_tuple().digits)
    is_plain = -7 < last_power < 8 or abs(power) < 4
    return format(exact, "f" if is_plain else "e").encode()


def parse_double(text: bytes) -> float | None:
    """The nearest double; None if `text` is not a number, or is out of range."""
    if (text.isdigit() and len(text) < 19) or _PLAIN_DECIMAL.fullmatch(text):
        return float(text)
    found = _FLOAT.fullmatch(text)
    if found is None:
        return None
    number = _nearest_double(found)
    if isinf(number):
        return None if found["infinity"] is None else number
    digits = b"".join(part for part in found.group("hex", "hex_fraction", "whole", "fraction") if part)
    is_rounded_to_zero = number == 0 and digits.strip(b"0") != b""
    return None if is_rounded_to_zero else number


def parse_limit(text: bytes) -> float | None:
    """Like `parse_double`, with the exceptions that Redis makes for the limits of a range of scores.

    Leading spaces are allowed, numbers out of range become infinity or zero, and an empty text is 0."""
    text = text.partition(b"\0")[0]
    if not text:
        return 0.0
    found = _FLOAT.fullmatch(text.lstrip())
    return None if found is None else _nearest_double(found)


def _nearest_double(found: re.Match[bytes]) -> float:
    text = found[0]
    if found["hex"] is None:
        return float(text)
    try:
        return float.fromhex(text.decode())
    except OverflowError:
        return copysign(inf, -1 if found["sign"] == b"-" else 1)
