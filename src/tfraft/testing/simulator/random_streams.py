"""Independent random streams: a decision depends only on the seed, its kind, the entity, and its number.

`kind` says what is decided, such as "loss", and `entity` names the link, server or client concerned. Disabling a fault
or removing a client therefore does not affect any other decision. With a single stream, all later decisions would
change. The names of the streams are part of every seed: a renamed stream changes all runs.
"""

from collections.abc import Callable, Sequence
from hashlib import blake2b
from math import log
from random import Random

Draw = Callable[[], float]
"""Returns the next number of a stream, in [0, 1)."""


class RandomStreams:
    """All random numbers of a simulated world."""

    def __init__(self, seed: int) -> None:
        self._seed = seed
        self._streams: dict[tuple[str, str], Draw] = {}

    def stream(self, kind: str, entity: str = "") -> Draw:
        """The random numbers for decisions of `kind` about `entity`. Always returns the same stream."""
        draw = self._streams.get((kind, entity))
        if draw is None:
            # A generator with its own seed is as independent as hashing each number, and takes only 30 ns.
            draw = Random(self.key(kind, entity)).random
            self._streams[kind, entity] = draw
        return draw

    def fix(self, kind: str, entity: str, number: float) -> None:
        """Replace a stream with the constant `number`. Must be called before the stream is used."""
        self._streams[kind, entity] = lambda: number

    def key(self, kind: str, entity: str = "") -> int:
        """A 64-bit number for this seed, kind and entity, the same in every process."""
        text = f"{self._seed}\0{kind}\0{entity}"
        return int.from_bytes(blake2b(text.encode(), digest_size=8).digest(), "big")


def pick[T](draw: Draw, options: Sequence[T]) -> T:
    """A random element of `options`."""
    return options[int(draw() * len(options))]


def sample[T](draw: Draw, options: Sequence[T], count: int) -> list[T]:
    """`count` different random elements of `options`, or all of them if there are fewer."""
    left = list(options)
    return [left.pop(int(draw() * len(left))) for _ in range(min(count, len(left)))]


def uniform(draw: Draw, low: float, high: float) -> float:
    """A uniformly distributed random number from `low` to `high`."""
    return low + (high - low) * draw()


def exponential(draw: Draw, mean: float) -> float:
    """An exponentially distributed random duration with the given mean, at most seven times the mean."""
    return min(-log(1 - draw()), 7.0) * mean
