"""Random members of hashes, sets and sorted sets. For a command from the log, all servers choose the same ones."""

from collections.abc import Collection, Iterable
from itertools import islice
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.database import Database
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.numbers import MAX_INTEGER

MAX_REPEATED: Final = 100_000
"""Limit for members with repetition: otherwise, a short command could exhaust the memory or take hours. Redis has no
such limit."""

OUT_OF_RANGE: Final = b"ERR value is out of range"


def parse_sample(words: list[bytes], option: bytes = b"") -> int:
    """The count in `count [option]`, which is negative for members with repetition."""
    count = to_integer(words[0])
    if count < -MAX_INTEGER:
        raise CommandFailed(OUT_OF_RANGE + b", value must between %d and %d" % (-MAX_INTEGER, MAX_INTEGER))
    if len(words) > 1:
        if len(words) > 2 or words[1].upper() != option:
            raise BadSyntax
        if abs(count) > MAX_INTEGER // 2:
            raise CommandFailed(OUT_OF_RANGE)
    return count


def one_of(database: Database, names: Collection[bytes]) -> bytes:
    """A random name from a collection that is not empty. Takes about 5 ns per name."""
    return next(islice(names, database.chance(len(names)), None))


def several_of(database: Database, names: Collection[bytes], count: int) -> list[bytes]:
    """`count` different names, or all of them if there are fewer."""
    every = list(names)
    return every if count >= len(every) else [every[place] for place in distinct_places(database, len(every), count)]


def distinct_places(database: Database, size: int, count: int) -> list[int]:
    """`count` different numbers below `size`, in ascending order."""
    places: set[int] = set()
    for last in range(size - count, size):
        # Floyd's sampling: one random number per place, and all combinations have the same probability.
        place = database.chance(last + 1)
        places.add(last if place in places else place)
    return sorted(places)


def repeatedly_of(database: Database, names: Collection[bytes], count: int) -> list[bytes]:
    """`count` random names, possibly with repetition."""
    every = list(names)
    return [every[database.chance(len(every))] for _ in range(count if every else 0)]


def sample_of(database: Database, names: Collection[bytes], count: int, sizes: Iterable[int]) -> list[bytes]:
    """`count` different names or, if it is negative, names with repetition. `sizes` are those of the members."""
    if count >= 0:
        return several_of(database, names, count)
    if names and (-count > MAX_REPEATED or -count * max(sizes) > replies.MAX_TOGETHER_BYTES):
        raise CommandFailed(OUT_OF_RANGE)
    return repeatedly_of(database, names, -count)
