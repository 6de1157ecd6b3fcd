"""Converts RESP3 replies to RESP2 by their type alone, as Redis does.

null            a null bulk string (commands that need a null array send it themselves)
boolean         1 or 0
map             an array of twice the length
set, push       an array
double          a bulk string
big number      a bulk string
verbatim        a bulk string, without its format
"""

import re
from typing import Final

from tfraft.store.replies import COSTLY_COPY_BYTES

NIL: Final = b"$-1\r\n"
NIL_ARRAY: Final = b"*-1\r\n"

_SHORT_CONVERSIONS: Final = {b"_\r\n": NIL, b"#t\r\n": b":1\r\n", b"#f\r\n": b":0\r\n"}
"""The conversion of the most frequent replies: GET of a missing key is common in caches."""
_SHORT_BYTES: Final = 4

SAME: Final = frozenset(b"+-:$")
"""First bytes of the replies that are the same in both protocols."""

# An array of only such replies is the same, too. A false match inside a value only costs time.
_find_resp3_type = re.compile(rb"\n[_#%~,(=]").search
_AGGREGATES: Final = b"*~%"
_MAP: Final = ord("%")
_BULK: Final = ord("$")
_VERBATIM: Final = ord("=")
_FORMAT_BYTES: Final = len(b"txt:")
_FEW_MEMBERS: Final = 1000


def to_resp2(reply: bytes) -> bytes:
    """The reply in RESP2. `reply` is one complete reply in RESP3."""
    if len(reply) <= _SHORT_BYTES and reply in _SHORT_CONVERSIONS:
        return _SHORT_CONVERSIONS[reply]
    if reply[0] in SAME or (reply[0] == ord("*") and _is_same_in_resp2(reply)):
        return reply
    parts: list[bytes] = []
    offset = 0
    while offset < len(reply):
        part, offset = _part_at(reply, offset)
        parts.append(part)
    return b"".join(parts)


def _is_same_in_resp2(reply: bytes) -> bool:
    """Whether this array certainly has the same form in RESP2."""
    if len(reply) < COSTLY_COPY_BYTES:
        return _find_resp3_type(reply) is None
    # Searching megabytes takes longer than reading the headers of a few large members.
    offset = reply.index(b"\r\n") + 2
    for _ in range(_FEW_MEMBERS):
        if offset == len(reply):
            return True
        if reply[offset] != _BULK:
            break
        line_end = reply.index(b"\r\n", offset)
        offset = line_end + 2 + int(reply[offset + 1 : line_end]) + 2
    return _find_resp3_type(reply, offset - 1) is None


def _part_at(reply: bytes, offset: int) -> tuple[bytes, int]:
    """The RESP2 form of the value or aggregate header at `offset`, and the position of its end."""
    line_end = reply.index(b"\r\n", offset)
    end = line_end + 2
    kind = reply[offset]
    text = reply[offset + 1 : line_end]
    match chr(kind):
        case "$":
            end += int(text) + 2
            return reply[offset:end], end
        case "*":
            return reply[offset:end], end
        case "~" | ">":
            return b"*%b\r\n" % text, end
        case "%":
            return b"*%d\r\n" % (2 * int(text)), end
        case "_":
            return NIL, end
        case "#":
            number = 1 if text == b"t" else 0
            return b":%d\r\n" % number, end
        case "," | "(":
            return _bulk(text), end
        case "=":
            start = end + _FORMAT_BYTES
            end = end + int(text) + 2
            return _bulk(reply[start : end - 2]), end
        case _:
            return reply[offset:end], end


def _bulk(text: bytes) -> bytes:
    return b"$%d\r\n%b\r\n" % (len(text), text)


def end_of_reply(reply: bytes, start: int) -> int:
    """The position after the reply that begins at `start`, including all its elements."""
    values_left = 1
    offset = start
    while values_left:
        kind = reply[offset]
        line_end = reply.index(b"\r\n", offset)
        length = reply[offset + 1 : line_end]
        offset = line_end + 2
        values_left -= 1
        if kind in _AGGREGATES:
            count = max(int(length), 0)  # A null array has the length -1.
            values_left += 2 * count if kind == _MAP else count
        elif kind in (_BULK, _VERBATIM) and length != b"-1":
            offset += int(length) + 2
    return offset
