"""Exponential back-off: pauses that double from attempt to attempt."""


class Backoff:
    """Gives the pauses between attempts, in seconds, from `first_s` up to `longest_s`."""

    __slots__ = ("_next_s", "first_s", "longest_s")

    def __init__(self, first_s: float, longest_s: float) -> None:
        self.first_s = first_s
        self.longest_s = longest_s
        self._next_s = first_s

    def next_s(self) -> float:
        """The pause before the next attempt; the one after it is twice as long."""
        pause_s = self._next_s
        self._next_s = min(2 * pause_s, self.longest_s)
        return pause_s

    def reset(self) -> None:
        """Begin with the first pause again, after a success."""
        self._next_s = self.first_s
