"""The possible arguments of each command, and how closely its replies must match those of Redis."""

from __future__ import annotations

from enum import Enum, auto

from tests.whole.differential.words import Words
from tfraft.support.record import record


class ReplyMatch(Enum):
    """How closely our reply must match that of Redis. Errors must always be equal."""

    EXACT = auto()
    """The replies have the same bytes."""
    ANY_ORDER = auto()
    """The replies have the same members in any order."""
    TIME_LEFT = auto()
    """A remaining time: the difference is at most the elapsed time."""
    POINT_IN_TIME = auto()
    """A point in time: the difference is at most the time elapsed before it was set."""
    EXCEPT_ELAPSED_TIMES = auto()
    """The replies are equal except for elapsed times."""
    RANDOM_CHOICE = auto()
    """The replies have the same number of members, all of which the key has."""
    COMPLETE_SCAN = auto()
    """All calls of a scan together return the same members in any order."""
    TYPE_ONLY = auto()
    """The replies have the same type."""


@record
class Grammar:
    """`words` generates the arguments, which are correct in most cases."""

    words: Words
    reply_match: ReplyMatch = ReplyMatch.EXACT
    in_transactions: bool = True


Table = dict[bytes, Grammar]
