"""Comparison of replies. How closely they must match depends on the command."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import assert_never

from tests.whole.differential.grammar import ReplyMatch
from tests.whole.differential.grammar_keys import GRAMMAR
from tests.whole.differential.resp3 import Answer

IN_SECONDS = {b"TTL", b"EXPIRETIME", b"HTTL", b"HEXPIRETIME"}


class Different(AssertionError):
    """Redis and our store have different replies or data."""

    def __init__(self, command: Sequence[bytes], theirs: object, ours: object) -> None:
        super().__init__(f"{b' '.join(command)!r}\n  Redis: {_shown(theirs)}\n  ours:  {_shown(ours)}")


def _shown(reply: object) -> str:
    if not isinstance(reply, Answer):
        return str(reply)
    members = f"[{' '.join(map(_shown, reply.members))}]" if reply.members else ""
    return (reply.marker + reply.text).decode(errors="backslashreplace") + members


def reply_match_of(command: Sequence[bytes]) -> ReplyMatch:
    """How closely the replies to this command must match; exactly for unknown commands."""
    grammar = GRAMMAR.get(command[0].upper())
    return grammar.reply_match if grammar else ReplyMatch.EXACT


def compare(command: Sequence[bytes], theirs: Answer, ours: Answer, elapsed_ms: int) -> None:
    """Raise Different unless Redis could also have returned our reply.

    `elapsed_ms` is how far the clock of Redis may be ahead of our log time. `compare_choice` checks the members of
    random replies, and `compare_found` those of complete scans."""
    if not _alike(command, theirs, ours, elapsed_ms):
        raise Different(command, theirs, ours)


def _alike(command: Sequence[bytes], theirs: Answer, ours: Answer, elapsed_ms: int) -> bool:
    if theirs.is_error or ours.is_error:
        return theirs == ours
    match reply_match_of(command):
        case ReplyMatch.EXACT:
            return theirs == ours
        case ReplyMatch.ANY_ORDER:
            return theirs.marker == ours.marker and _content(theirs) == _content(ours)
        case ReplyMatch.TIME_LEFT:
            return _is_sooner(theirs, ours, by_at_most=_in_unit(command, elapsed_ms))
        case ReplyMatch.POINT_IN_TIME:
            return _is_sooner(ours, theirs, by_at_most=_in_unit(command, elapsed_ms))
        case ReplyMatch.EXCEPT_ELAPSED_TIMES:
            return _without_times(theirs) == _without_times(ours)
        case ReplyMatch.RANDOM_CHOICE:
            return _shape(theirs) == _shape(ours)
        case ReplyMatch.TYPE_ONLY:
            return theirs.marker == ours.marker
        case ReplyMatch.COMPLETE_SCAN:
            return [part.marker for part in theirs.members] == [part.marker for part in ours.members]
        case reply_match:
            assert_never(reply_match)


def compare_choice(command: Sequence[bytes], pool: Answer, ours: Answer) -> None:
    """Raise Different if our random reply contains values that the key does not have, or unexpected duplicates.

    `pool` is the reply of Redis with all possible values."""
    chosen = ours.members or (ours,)
    possible = {*pool.members, Answer(b"_"), Answer(b"*"), Answer(b"~")}
    if pool.marker == b"%":
        possible |= {Answer(b"*", b"", pair) for pair in pool.pairs()}
    may_repeat = len(command) > 2 and command[2].startswith(b"-")
    if not possible.issuperset(chosen) or (len(set(chosen)) < len(chosen) and not may_repeat):
        raise Different(command, pool, ours)


def compare_found(command: Sequence[bytes], theirs: Sequence[Answer], ours: Sequence[Answer]) -> None:
    """Raise Different if two complete scans, given as lists of partial results, found different members."""
    in_pairs = command[0].upper() in (b"HSCAN", b"ZSCAN")
    if _found(theirs, in_pairs) != _found(ours, in_pairs):
        raise Different(command, theirs, ours)


def _found(parts: Sequence[Answer], in_pairs: bool) -> set[object]:
    found: set[object] = set()
    for part in parts:
        found.update(part.pairs() if in_pairs else part.members)
    return found


def _content(answer: Answer) -> Counter[object]:
    return Counter(answer.pairs() if answer.marker == b"%" else answer.members)


def _shape(answer: Answer) -> tuple[bytes, tuple[object, ...]]:
    return answer.marker, tuple(map(_shape, answer.members))


def _without_times(answer: Answer) -> Answer:
    """The reply of XPENDING or XINFO without times, which are the second to last value of a row, or have a name."""
    members = list(map(_without_times, answer.members))
    if answer.marker == b"%":
        for place, name in enumerate(members[::2]):
            if name.text in (b"idle", b"seen-time", b"inactive", b"active-time") and members[2 * place + 1].number >= 0:
                members[2 * place + 1] = Answer(b":")
    elif len(members) in (3, 4) and members[-2].marker == b":":
        members[-2] = Answer(b":")
    return Answer(answer.marker, answer.text, tuple(members))


def _is_sooner(earlier: Answer, later: Answer, by_at_most: int) -> bool:
    if earlier.members or later.members:  # One time for each field.
        return all(_is_sooner(*pair, by_at_most) for pair in zip(earlier.members, later.members, strict=True))
    if earlier.number < 0 or later.number < 0:  # The key or its deadline does not exist.
        return earlier == later
    return 0 <= later.number - earlier.number <= by_at_most


def _in_unit(command: Sequence[bytes], elapsed_ms: int) -> int:
    return elapsed_ms // 1000 + 1 if command[0].upper() in IN_SECONDS else elapsed_ms
