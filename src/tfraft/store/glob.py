"""Patterns for KEYS and SCAN, with the same rules as in Redis."""

import re

from tfraft.store.failures import CommandFailed
from tfraft.store.types.values import MAX_KEY_BYTES
from tfraft.support.record import record


@record
class Glob:
    """A pattern, split at its stars. In each part, every element matches exactly one byte.

    `prefix` must match at the start, and `suffix`, of `suffix_length` bytes, at the end. Without a star, there is no
    suffix, and `prefix` must match the whole key. The parts in `middle` must match between them, in this order. Each
    one matches as early as possible, which leaves the most bytes for the later parts, so no backtracking is needed: the
    time is at most proportional to the length of the key times the length of the pattern.

    The empty key matches the empty pattern and a single star, but, as in Redis, no other pattern, not even two
    stars."""

    prefix: re.Pattern[bytes]
    middle: tuple[re.Pattern[bytes], ...]
    suffix: re.Pattern[bytes] | None
    suffix_length: int
    matches_empty_key: bool

    def matches(self, key: bytes) -> bool:
        """Whether the pattern matches the whole key."""
        if not key:
            return self.matches_empty_key
        if self.suffix is None:
            return self.prefix.fullmatch(key) is not None
        previous_match = self.prefix.match(key)
        for piece in self.middle:
            if previous_match is None:
                return False
            previous_match = piece.search(key, previous_match.end())
        suffix_start = len(key) - self.suffix_length
        return (
            previous_match is not None
            and previous_match.end() <= suffix_start
            and self.suffix.match(key, suffix_start) is not None
        )


def compile_glob(pattern: bytes) -> Glob:
    """Parse a pattern as Redis does.

    `*` matches any bytes, `?` one byte, `[a-z]` one of these bytes, and `[^a-z]` one of the others. A backslash escapes
    the next byte. Every pattern is valid: a missing closing bracket is assumed at the end."""
    prefix, *others = _pieces(pattern)
    suffix = None
    suffix_length = 0
    if others:
        last_piece = others.pop()
        suffix = _compile(last_piece)
        suffix_length = len(last_piece)
    return Glob(
        prefix=_compile(prefix),
        middle=tuple(_compile(piece) for piece in others if piece),
        suffix=suffix,
        suffix_length=suffix_length,
        matches_empty_key=pattern in (b"", b"*"),
    )


def read_glob(pattern: bytes) -> Glob:
    """The pattern of a command. Raises CommandFailed if compiling it would take too much time."""
    if len(pattern) > MAX_KEY_BYTES:
        raise CommandFailed(b"ERR a pattern may have at most %d bytes, this one has %d" % (MAX_KEY_BYTES, len(pattern)))
    return compile_glob(pattern)


def _compile(piece: list[bytes]) -> re.Pattern[bytes]:
    return re.compile(b"".join(piece), re.DOTALL)


def _pieces(pattern: bytes) -> list[list[bytes]]:
    """The parts between the stars, each as a list of regular expressions for one byte."""
    pieces: list[list[bytes]] = [[]]
    offset = 0
    while offset < len(pattern):
        match pattern[offset : offset + 1]:
            case b"*":
                pieces.append([])
            case b"?":
                pieces[-1].append(b".")
            case b"[":
                one_byte, offset = _bracket(pattern, offset + 1)
                pieces[-1].append(one_byte)
            case _:
                if _is_escape(pattern, offset):
                    offset += 1
                pieces[-1].append(_literal(pattern[offset]))
        offset += 1
    return pieces


def _bracket(pattern: bytes, offset: int) -> tuple[bytes, int]:
    """The regular expression for the bracket whose contents start at `offset`, and the position of its end."""
    negated = pattern[offset : offset + 1] == b"^"
    if negated:
        offset += 1
    inside = b""
    while offset < len(pattern) and pattern[offset] != ord("]"):
        if _is_escape(pattern, offset):
            inside += _literal(pattern[offset + 1])
            offset += 2
        elif pattern[offset + 1 : offset + 2] == b"-" and offset + 2 < len(pattern):
            low, high = sorted((pattern[offset], pattern[offset + 2]))
            inside += _literal(low) + b"-" + _literal(high)
            offset += 3
        else:
            inside += _literal(pattern[offset])
            offset += 1
    if not inside:
        return (b"." if negated else b"(?!)"), offset  # `[^]` matches any byte, and `[]` none.
    return b"[%b%b]" % (b"^" if negated else b"", inside), offset


def _is_escape(pattern: bytes, offset: int) -> bool:
    """Whether the byte at `offset` is a backslash that escapes another byte."""
    return pattern[offset] == ord("\\") and offset + 1 < len(pattern)


def _literal(byte: int) -> bytes:
    return b"\\x%02x" % byte
