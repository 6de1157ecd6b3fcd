"""The IDs of the entries of a stream: a time in milliseconds and a sequence number, such as 1526919030474-55.

An ID is stored as one integer with the time in the upper 64 bits, so that IDs have an order, and adding 1 gives the
next ID. Functions that parse an ID accept what Redis accepts.
"""

import re
from typing import Final

from tfraft.store.failures import CommandFailed
from tfraft.store.numbers import parse_integer

MAX_ID: Final = (1 << 128) - 1
MAX_SEQUENCE: Final = (1 << 64) - 1

TIME_SHIFT: Final = 64
_MAX_ID_BYTES: Final = 127
_LIMITS: Final = {b"-": 0, b"+": MAX_ID}
# The syntax of C's strtoull.
_NUMBER: Final = re.compile(rb"[\t-\r ]*[+-]?[0-9]+")


def id_at(time_ms: int, sequence: int = 0) -> int:
    """The ID with this time and sequence number."""
    return (time_ms << TIME_SHIFT) | sequence


def time_of(entry_id: int) -> int:
    """The time in an ID, in milliseconds."""
    return entry_id >> TIME_SHIFT


def format_id(entry_id: int) -> bytes:
    """The ID as text."""
    return b"%d-%d" % (entry_id >> TIME_SHIFT, entry_id & MAX_SEQUENCE)


def id_reply(entry_id: int) -> bytes:
    """The ID as a reply."""
    text = b"%d-%d" % (entry_id >> TIME_SHIFT, entry_id & MAX_SEQUENCE)  # As in `format_id`, without two calls.
    return b"$%d\r\n%b\r\n" % (len(text), text)


def parse_id(text: bytes, default_sequence: int = 0) -> int | None:
    """The ID, or None if it is invalid. The sequence number may be missing."""
    if len(text) > _MAX_ID_BYTES:
        return None
    time, dash, sequence = c_string(text).partition(b"-")
    time_ms = _parse_number(time)
    number = _parse_number(sequence) if dash else default_sequence
    return None if time_ms is None or number is None else id_at(time_ms, number)


def to_id(text: bytes, default_sequence: int = 0) -> int:
    """Like `parse_id`, but raises CommandFailed if the ID is invalid."""
    entry_id = parse_id(text, default_sequence)
    if entry_id is None:
        raise CommandFailed(b"ERR Invalid stream ID specified as stream command argument")
    return entry_id


def to_id_or_limit(text: bytes, default_sequence: int = 0) -> int:
    """Like `to_id`, but also accepts `-` and `+` for the lowest and the highest ID."""
    limit = _LIMITS.get(c_string(text))
    return to_id(text, default_sequence) if limit is None else limit


def parse_start(text: bytes) -> int:
    """The first ID of a range. After `(`, the range begins with the next one."""
    if not text.startswith(b"("):
        return to_id_or_limit(text)
    start = to_id(text[1:])
    if start == MAX_ID:
        raise CommandFailed(b"ERR invalid start ID for the interval")
    return start + 1


def parse_end(text: bytes) -> int:
    """The last ID of a range. After `(`, the range ends with the previous one."""
    if not text.startswith(b"("):
        return to_id_or_limit(text, MAX_SEQUENCE)
    end = to_id(text[1:], MAX_SEQUENCE)
    if not end:
        raise CommandFailed(b"ERR invalid end ID for the interval")
    return end - 1


def c_string(text: bytes) -> bytes:
    """The text up to the first zero byte: Redis ignores what follows in IDs, and in names within errors."""
    return text.partition(b"\0")[0]


def _parse_number(text: bytes) -> int | None:
    # Redis refuses negative numbers only in their usual form. It converts others to unsigned ones, as C does.
    if not text.isdigit() and (_NUMBER.fullmatch(text) is None or parse_integer(text) is not None):
        return None
    number = int(text)
    return number % (MAX_SEQUENCE + 1) if abs(number) <= MAX_SEQUENCE else None
