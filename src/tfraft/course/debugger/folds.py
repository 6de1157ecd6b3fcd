"""Finds folds: series of events that only repeat earlier events, such as the heartbeats of an idle cluster."""

from collections.abc import Hashable, Iterable
from typing import Final

_MIN_FOLD_EVENTS: Final = 10


def folds_of(forms: Iterable[Hashable | None]) -> list[tuple[int, int]]:
    """The first and last numbers of each long series of events whose forms have all occurred before.

    A form is a summary of an event without its numbers. An event without a form, such as a fault, is never folded,
    and after it all forms count as new."""
    series: list[list[int]] = [[]]
    seen: set[Hashable] = set()
    for number, form in enumerate(forms, 1):
        if form is not None and form in seen:
            series[-1].append(number)
            continue
        series.append([])
        if form is None:
            seen.clear()
        else:
            seen.add(form)
    return [(numbers[0], numbers[-1]) for numbers in series if len(numbers) >= _MIN_FOLD_EVENTS]
