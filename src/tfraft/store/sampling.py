"""Random members of hashes, sets and sorted sets. For a command from the log, all servers choose the same ones."""

from collections.abc import Callable, Collection
from itertools import islice
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.numbers import MAX_INTEGER
from tfraft.store.state.database import Database
from tfraft.store.types.member_index import MemberIndex
from tfraft.store.types.values import NamedMembers
from tfraft.version import INDEXED_SAMPLING_SINCE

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


def index_of(database: Database, names: Collection[bytes]) -> MemberIndex | None:
    """The index of a large hash or set. Before cluster version 4, random choices and scans followed the order of the
    dict, so the result is then None."""
    if isinstance(names, NamedMembers) and database.shared.version >= INDEXED_SAMPLING_SINCE:
        return names.indexed()
    return None


def _names_at(database: Database, names: Collection[bytes], ranks: list[int]) -> list[bytes]:
    index = index_of(database, names)
    if index is not None:
        return list(index.at(ranks))
    if len(ranks) == 1:
        return [next(islice(names, ranks[0], None))]
    all_names = list(names)
    return [all_names[rank] for rank in ranks]


def one_of(database: Database, names: Collection[bytes]) -> bytes:
    """A random name from a collection that is not empty."""
    return _names_at(database, names, [database.chance(len(names))])[0]


def several_of(database: Database, names: Collection[bytes], count: int) -> list[bytes]:
    """`count` different names, or all of them if there are fewer."""
    if count >= len(names):
        return list(names)
    return _names_at(database, names, distinct_ranks(database, len(names), count))


def distinct_ranks(database: Database, size: int, count: int) -> list[int]:
    """`count` different numbers below `size`, in ascending order."""
    ranks: set[int] = set()
    for last in range(size - count, size):
        # Floyd's sampling: one random number per result, and all combinations have the same probability.
        rank = database.chance(last + 1)
        ranks.add(last if rank in ranks else rank)
    return sorted(ranks)


def repeatedly_of(database: Database, names: Collection[bytes], count: int) -> list[bytes]:
    """`count` random names, possibly with repetition."""
    return _names_at(database, names, [database.chance(len(names)) for _ in range(count if names else 0)])


def sample_of(database: Database, names: Collection[bytes], count: int, size_of: Callable[[bytes], int]) -> list[bytes]:
    """`count` different names or, if it is negative, names with repetition. `size_of` returns the size of a member in
    bytes."""
    if count >= 0:
        return several_of(database, names, count)
    if names and -count > MAX_REPEATED:
        raise CommandFailed(OUT_OF_RANGE)
    if index_of(database, names) is None:
        _check_size(-count * max(map(size_of, names), default=0))
    chosen = repeatedly_of(database, names, -count)
    _check_size(sum(map(size_of, chosen)))
    return chosen


def _check_size(size_bytes: int) -> None:
    if size_bytes > replies.MAX_TOGETHER_BYTES:
        raise CommandFailed(OUT_OF_RANGE)
