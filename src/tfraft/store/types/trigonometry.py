"""Sine, cosine and arcsine that give the same results on all machines.

Those of Python's math module can differ in the last digit from one C library or processor to another, and then servers
of a cluster would store different distances. The functions here only add, multiply and divide, which IEEE 754 defines
exactly, and take square roots. At most the last digit of a result is wrong.
"""

from math import factorial, nan, pi, sqrt
from typing import Final

_HALF_PI: Final = pi / 2
_HALF_PI_REST: Final = 6.123233995736766e-17
"""The rounding error of `_HALF_PI`: the exact value minus the float."""
_MAX_ANGLE: Final = 1e3
"""Larger angles would lose digits."""

# Taylor series in powers of x², highest power first. Up to pi/4, and for arcsine up to 0.5, the first omitted term is
# less than 1e-17.
_SINE: Final = [(-1) ** n / factorial(2 * n + 1) for n in range(8, 0, -1)]
_COSINE: Final = [(-1) ** n / factorial(2 * n) for n in range(9, 1, -1)]
_ARCSINE: Final = [factorial(2 * n) / (4**n * factorial(n) ** 2 * (2 * n + 1)) for n in range(26, 0, -1)]


def sin(angle: float) -> float:
    """The sine of an angle in radians; NaN if its size is `_MAX_ANGLE` or more."""
    return _sine_after(0, angle)


def cos(angle: float) -> float:
    """The cosine of an angle in radians; NaN if its size is `_MAX_ANGLE` or more."""
    return _sine_after(1, angle)


def asin(sine: float) -> float:
    """The angle from 0 to pi/2 whose sine is this number from 0 to 1."""
    if sine > 0.5:
        return _HALF_PI - 2 * asin(sqrt((1 - sine) / 2))
    return sine + sine * _series(_ARCSINE, sine * sine)


def _sine_after(quarters: int, angle: float) -> float:
    """The sine of `angle` plus some quarters of a turn."""
    if not abs(angle) < _MAX_ANGLE:
        return nan
    turned = round(angle / _HALF_PI)
    rest = angle - turned * _HALF_PI - turned * _HALF_PI_REST
    square = rest * rest
    match (quarters + turned) % 4:
        case 0:
            return rest + rest * _series(_SINE, square)
        case 1:
            return 1 - (square / 2 - square * _series(_COSINE, square))
        case 2:
            return -(rest + rest * _series(_SINE, square))
        case _:
            return -(1 - (square / 2 - square * _series(_COSINE, square)))


def _series(factors: list[float], square: float) -> float:
    total = 0.0
    for factor in factors:
        total = (total + factor) * square
    return total
