"""Delta debugging: reduces a failing input to a small one that still fails."""

from collections.abc import Callable
from math import ceil
from typing import TypeVar

T = TypeVar("T")


def minimize(items: tuple[T, ...], is_sufficient: Callable[[tuple[T, ...]], bool]) -> tuple[T, ...]:
    """A subset of `items` for which `is_sufficient` is true, but no longer if it is reduced further.

    The algorithm is ddmin (Zeller and Hildebrandt, 2002)."""
    if is_sufficient(()):
        return ()
    parts = 2
    while len(items) > 1:
        size = ceil(len(items) / parts)
        rests = (items[:start] + items[start + size :] for start in range(0, len(items), size))
        fewer = next((rest for rest in rests if is_sufficient(rest)), None)
        if fewer is not None:
            items = fewer
            parts = max(parts - 1, 2)
        elif parts >= len(items):
            break
        else:
            parts = min(2 * parts, len(items))
    return items
