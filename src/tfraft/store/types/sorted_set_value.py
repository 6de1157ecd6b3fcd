"""A ZSET: members with scores, sorted by score and then by member (see `chunks.py`).

A small set is packed: its members are stored as one MessagePack string, as in a snapshot, and each command decodes
it. Rate limiters have millions of such sets, and an unpacked set takes 900 bytes, and 170 more for each member.
"""

from bisect import insort
from collections.abc import Iterator
from functools import lru_cache
from itertools import chain
from math import isnan
from operator import itemgetter
from typing import Final, Self

import msgspec

from tfraft.store.types.chunked_value import ChunkedValue, divide
from tfraft.store.types.chunks import Chunks, release
from tfraft.store.types.score_table import ScoreTable
from tfraft.store.types.untracking import untracked

ScoredMember = tuple[float, bytes]
"""A score and a member. These tuples sort in the order of the set."""

_encode: Final = msgspec.msgpack.Encoder().encode
_decode: Final = msgspec.msgpack.Decoder(list[ScoredMember]).decode
# Redis's limits for the listpack encoding: the number of members, and the size of each.
_MAX_LISTPACK_MEMBERS: Final = 128
_MAX_LISTPACK_MEMBER_BYTES: Final = 64
MAX_PACKED: Final = 128
_MAX_PACKED_BYTES: Final = 8 * 1024
_member_of: Final = itemgetter(1)


class _Tables:
    """The members of a sorted set, by their names and in their order."""

    __slots__ = ("order", "scores")

    def __init__(self, scores: ScoreTable, order: Chunks[ScoredMember]) -> None:
        self.scores = scores
        self.order = order

    @classmethod
    def of(cls, pairs: list[ScoredMember]) -> _Tables:
        """The tables for sorted `pairs`."""
        return cls(ScoreTable({member: score for score, member in pairs}), Chunks(pairs))

    def copy(self) -> _Tables:
        return _Tables(self.scores.copy(), self.order.copy()).kept()

    def kept(self) -> _Tables:
        """These tables, hidden from the garbage collector. That would not pay for the temporary tables of a packed
        set."""
        self.scores.untrack()
        return untracked(self)

    def put(self, member: bytes, score: float) -> float | None:
        before = self.scores.put(member, score)
        if before is None:
            self.order.add((score, member))
        elif before != score:
            pair = self.order.take((before, member))
            assert pair is not None, "both contain the same members"
            self.order.add((score, pair[1]))  # The same string as in `scores`, to save memory.
        return before


@lru_cache(16)
def _tables_of(packed: bytes) -> _Tables:
    """The tables of a packed set, only for reading. A command often needs them several times."""
    return _Tables.of(_decode(packed))


class SortedSetValue(ChunkedValue):
    """A ZSET. `scores` contains the score of each member, and `order` the same in sorted order: do not change them
    directly, and do not keep them while the set changes. Scores are never NaN."""

    __slots__ = ("_members", "_packed_count")

    type_name = b"zset"
    code = 2

    def __init__(self, scores: dict[bytes, float] | None = None) -> None:
        self._members: bytes | _Tables
        # Adding 0.0 turns -0.0 into 0.0, as in Redis.
        self._set_members(sorted((score + 0.0, member) for member, score in scores.items()) if scores else [])
        untracked(self)  # The deadlines of the fields of a hash are not in a bucket.

    def _set_members(self, pairs: list[ScoredMember]) -> None:
        """Replace all members with these sorted ones."""
        self._packed_count = len(pairs)
        packed = _encode(pairs) if len(pairs) <= MAX_PACKED else None
        if packed is not None and len(packed) <= _MAX_PACKED_BYTES:
            self._members = packed
        else:
            self._members = _Tables.of(pairs).kept()

    def __len__(self) -> int:
        return self._packed_count if isinstance(self._members, bytes) else len(self._members.order)

    @property
    def scores(self) -> ScoreTable:
        """The score of each member."""
        tables = _tables_of(self._members) if isinstance(self._members, bytes) else self._members
        return tables.scores

    @property
    def order(self) -> Chunks[ScoredMember]:
        """The scores and the members, sorted."""
        tables = _tables_of(self._members) if isinstance(self._members, bytes) else self._members
        return tables.order

    def put(self, member: bytes, score: float) -> float | None:
        """Set the score of a member, which is added if it is not there. Returns the previous score, if any."""
        score += 0.0  # As in `__init__`.
        if not isinstance(self._members, bytes):
            return self._members.put(member, score)
        pairs = _decode(self._members)
        before = _take(pairs, member) if member in self._members else None
        insort(pairs, (score, member))
        self._set_members(pairs)
        return before

    def remove(self, member: bytes) -> bool:
        """Remove a member, and return whether it was there."""
        members = self._members
        if not isinstance(members, bytes):
            score = members.scores.remove(member)
            return score is not None and members.order.discard((score, member))
        if member not in members:  # Searching the packed bytes saves decoding them.
            return False
        pairs = _decode(members)
        if _take(pairs, member) is None:
            return False
        self._set_members(pairs)
        return True

    def delete(self, start: int, end: int) -> list[ScoredMember]:
        """Remove the members with the ranks from `start` to before `end`, and return them in order."""
        members = self._members
        if isinstance(members, bytes):
            pairs = _decode(members)
            self._set_members(pairs[:start] + pairs[max(start, end) :])
            return pairs[start:end]
        removed = [pair for chunk in members.order.delete(start, end) for pair in chunk]
        for _, member in removed:
            members.scores.remove(member)
        return removed

    def discard(self, start: int, end: int) -> Iterator[None]:
        """Remove the members with the ranks from `start` to before `end`. The result frees their memory in steps."""
        members = self._members
        if isinstance(members, bytes):
            self.delete(start, end)
            return iter(())
        removed = members.order.delete(start, end)
        if end - start > len(members.order):
            old = members.scores
            members.scores = ScoreTable({member: score for score, member in members.order})
        else:
            old = ScoreTable()
            for chunk in removed:
                for _, member in chunk:
                    members.scores.remove(member)
        return chain(old.dissolve(), release(removed))

    def copy(self) -> Self:
        copy = type(self)()
        members = self._members
        copy._members = members if isinstance(members, bytes) else members.copy()
        copy._packed_count = self._packed_count
        return copy

    def encoding(self) -> bytes:
        is_small = len(self) <= _MAX_LISTPACK_MEMBERS and all(
            len(member) <= _MAX_LISTPACK_MEMBER_BYTES for member in self.scores
        )
        return b"listpack" if is_small else b"skiplist"

    def sizes(self) -> Iterator[int]:
        return map(_size, self.order)

    def parts(self) -> Iterator[bytes]:
        """Scores and members in order."""
        if isinstance(self._members, bytes):
            return iter([self._members] if self else [])
        return map(_encode, divide(self.order, _size))

    def add_part(self, part: bytes) -> None:
        pairs = _decode(part)
        if not pairs or any(isnan(score) for score, _ in pairs):
            raise ValueError("no members, or no score")
        if not self:
            scores = {member: score for score, member in pairs}
            self._set_members(sorted((score + 0.0, member) for member, score in scores.items()))
            return
        for score, member in pairs:
            self.put(member, score)

    @classmethod
    def members_in(cls, part: bytes) -> Iterator[object]:
        return iter(_decode(part))

    def dissolve(self) -> Iterator[None]:
        members = self._members
        return iter(()) if isinstance(members, bytes) else chain(members.order.dissolve(), members.scores.dissolve())


def _take(pairs: list[ScoredMember], member: bytes) -> float | None:
    """Remove a member from `pairs`, and return its score; None if it is not there."""
    members = list(map(_member_of, pairs))
    if member not in members:
        return None
    score, _ = pairs.pop(members.index(member))
    return score


def _size(pair: ScoredMember) -> int:
    return 9 + len(pair[1])  # A double takes 9 bytes in MessagePack.
