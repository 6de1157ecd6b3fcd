"""Frees the memory of large values and flushed databases in steps, so that turns can run in between."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Final

MAX_PENDING: Final = 4
"""While this many values are being freed in steps, further ones are freed at once. A single entry may create and
replace a thousand values, and no step runs in between."""


class LazyFreeing:
    """`pending` and `done` count the values and databases that take more than one step."""

    def __init__(self, call_soon: Callable[..., object]) -> None:
        self._call_soon = call_soon
        self.pending = 0
        self.done = 0

    def free(self, steps: Iterator[None]) -> None:
        """Run the first of the steps that free something now, and the others later."""
        if self.pending >= MAX_PENDING:
            remaining_steps = list(steps)  # This runs all of them.
            if remaining_steps:
                self.done += 1
        elif self._advance(steps):
            self.pending += 1

    def _continue(self, steps: Iterator[None]) -> None:
        if not self._advance(steps):
            self.pending -= 1
            self.done += 1

    def _advance(self, steps: Iterator[None]) -> bool:
        """Run one step, or all if the loop is closed. Returns whether there may be more."""
        for _ in steps:
            # An unfinished fingerprint or snapshot frees its copy when it is collected, maybe after the loop is closed.
            with suppress(RuntimeError):
                self._call_soon(self._continue, steps)
                return True
        return False
