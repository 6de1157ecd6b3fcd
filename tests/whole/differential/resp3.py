"""Parses replies in RESP3 into their marker, their first line, and nested replies.

The tests have their own parser, because the one of the product is part of the code under test.
"""

from __future__ import annotations

from typing import Final

from tfraft.support.record import record

_BULKS: Final = b"$="
_MEMBERS: Final = {b"*": 1, b"~": 1, b">": 1, b"%": 2}
"""The number of nested replies per member of each type."""


class Incomplete(Exception):
    """The data ends before the end of the reply."""


@record
class Answer:
    """One reply. `text` is its first line or the bytes of a bulk string; `members` are the nested replies."""

    marker: bytes
    text: bytes = b""
    members: tuple[Answer, ...] = ()

    @property
    def is_error(self) -> bool:
        return self.marker == b"-"

    @property
    def number(self) -> int:
        """The value of an integer reply."""
        assert self.marker == b":", f"expected an integer, saw {self}"
        return int(self.text)

    def pairs(self) -> list[tuple[Answer, Answer]]:
        """The members in pairs, as in a map."""
        return list(zip(self.members[::2], self.members[1::2], strict=True))


def read_reply(data: bytes, start: int = 0) -> tuple[Answer, int]:
    """The reply that begins at `start`, and the offset of its end. Raises Incomplete if `data` ends earlier."""
    line_end = data.find(b"\r\n", start)
    if line_end < 0:
        raise Incomplete
    marker, line, rest = data[start : start + 1], data[start + 1 : line_end], line_end + 2
    if marker in _BULKS:
        end = rest + int(line)
        if len(data) < end + 2:
            raise Incomplete
        assert data[end : end + 2] == b"\r\n", f"expected CR LF after a bulk string, saw {data[end : end + 2]!r}"
        return Answer(marker, data[rest:end]), end + 2
    if marker not in _MEMBERS:
        return Answer(marker, line), rest
    members = []
    for _ in range(int(line) * _MEMBERS[marker]):
        member, rest = read_reply(data, rest)
        members.append(member)
    return Answer(marker, b"", tuple(members)), rest


def read_whole(data: bytes) -> Answer:
    """The reply in `data`, which must contain exactly one."""
    answer, end = read_reply(data)
    assert end == len(data), f"expected one reply, saw {len(data) - end} bytes behind it: {data[end:][:80]!r}"
    return answer
