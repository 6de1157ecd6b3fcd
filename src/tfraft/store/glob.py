"""Patterns for KEYS and SCAN, with the same rules as in Redis."""

import re

from tfraft.record import record
from tfraft.store.failures import CommandFailed
from tfraft.store.types.values import MAX_KEY_BYTES


@record
class Glob:
    """A pattern, split at its stars. In each part, every element matches exactly one byte.

    `head` must match at the start, and `tail`, which has `tail_length` bytes, at the end. Without a star, there is no
    tail, and `head` must match the whole key. The parts in `middle` must match between them, in this order. Each one
    takes the first possible position, which leaves the most room for the others, so no backtracking is needed: the time
    is at most proportional to the length of the key times that of the pattern.

    The empty key matches the empty pattern and a single star, but, as in Redis, no other pattern, not even two
    stars."""

    head: re.Pattern[bytes]
    middle: tuple[re.Pattern[bytes], ...]
    tail: re.Pattern[bytes] | None
    tail_length: int
    matches_empty_key: bool

    def matches(self, key: bytes) -> bool:
        """Whether the pattern matches the whole key."""
        if not key:
            return self.matches_empty_key
        if self.tail is None:
            return self.head.fullmatch(key) is not None
        found = self.head.match(key)
        for piece in self.middle:
            if found is None:
                return False
            found = piece.search(key, found.end())
        tail_start = len(key) - self.tail_length
        return found is not None and found.end() <= tail_start and self.tail.match(key, tail_start) is not None


def compile_glob(pattern: bytes) -> Glob:
    """Parse a pattern as Redis does.

    `*` matches any bytes, `?` one byte, `[a-z]` one of these bytes, and `[^a-z]` one of the others. A backslash escapes
    the next byte. Every pattern is valid: a missing closing bracket is assumed at the end."""
    head, *others = _pieces(pattern)
    tail = None
    tail_length = 0
    if others:
        last_piece = others.pop()
        tail = _compile(last_piece)
        tail_length = len(last_piece)
    return Glob(
        head=_compile(head),
        middle=tuple(_compile(piece) for piece in others if piece),
        tail=tail,
        tail_length=tail_length,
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
    at = 0
    while at < len(pattern):
        match pattern[at : at + 1]:
            case b"*":
                pieces.append([])
            case b"?":
                pieces[-1].append(b".")
            case b"[":
                one_byte, at = _bracket(pattern, at + 1)
                pieces[-1].append(one_byte)
            case _:
                if _is_escape(pattern, at):
                    at += 1
                pieces[-1].append(_literal(pattern[at]))
        at += 1
    return pieces


def _bracket(pattern: bytes, at: int) -> tuple[bytes, int]:
    """The regular expression for the bracket whose contents start at `at`, and the position of its end."""
    negated = pattern[at : at + 1] == b"^"
    if negated:
        at += 1
    inside = b""
    while at < len(pattern) and pattern[at] != ord("]"):
        if _is_escape(pattern, at):
            inside += _literal(pattern[at + 1])
            at += 2
        elif pattern[at + 1 : at + 2] == b"-" and at + 2 < len(pattern):
            low, high = sorted((pattern[at], pattern[at + 2]))
            inside += _literal(low) + b"-" + _literal(high)
            at += 3
        else:
            inside += _literal(pattern[at])
            at += 1
    if not inside:
        return (b"." if negated else b"(?!)"), at  # `[^]` matches any byte, and `[]` none.
    return b"[%b%b]" % (b"^" if negated else b"", inside), at


def _is_escape(pattern: bytes, at: int) -> bool:
    """Whether the byte at `at` is a backslash that escapes another byte."""
    return pattern[at] == ord("\\") and at + 1 < len(pattern)


def _literal(byte: int) -> bytes:
    return b"\\x%02x" % byte
