"""Delta debugging: reduces a failing input to a small one that still fails."""

from collections.abc import Callable
from math import ceil


def minimize[T](items: tuple[T, ...], is_sufficient: Callable[[tuple[T, ...]], bool]) -> tuple[T, ...]:
    """A subset of `items` for which `is_sufficient` is true, and from which no single item can be removed.

    The algorithm is ddmin (Zeller and Hildebrandt, 2002)."""
    if is_sufficient(()):
        return ()
    parts = 2
    while len(items) > 1:
        size = ceil(len(items) / parts)
        remainders = (items[:start] + items[start + size :] for start in range(0, len(items), size))
        smaller = next((remainder for remainder in remainders if is_sufficient(remainder)), None)
        if smaller is not None:
            items = smaller
            parts = max(parts - 1, 2)
        elif parts >= len(items):
            break
        else:
            parts = min(2 * parts, len(items))
    return items
