"""Parses requests byte by byte, as Redis does, with the same error messages.

This parser is used for long arguments, invalid numbers, other unusual input, and inline requests, which
are lines of words as typed into telnet. Normal requests go through `reading.py`, which is several times faster.
"""

import re
from typing import Final

from tfraft.errors import TfRaftError
from tfraft.resp.limits import MAX_ARGUMENTS, MAX_BULK_BYTES, MAX_LINE_BYTES, RespLimits

_NUMBER = re.compile(rb"0|-?[1-9][0-9]{0,18}")
_ARRAY: Final = ord("*")
_BULK: Final = ord("$")
_TLS_HANDSHAKE: Final = 0x16
"""The first byte that a TLS client sends."""
_WORD_BYTES: Final = 48
"""The approximate memory for an argument, in addition to its text."""

_SPACE: Final = b" \t\r\n\v\f\0"
_UNQUOTED = re.compile(rb"[^ \t\r\n\v\f\0\"']+")
_ESCAPED = re.compile(rb"\\x([0-9a-fA-F]{2})|\\(.)", re.DOTALL)
# Each byte can match in only one way, so that an unclosed quote takes no longer than a closed one.
_DOUBLE_QUOTED = re.compile(rb'"((?:\\.|[^"\\])*)"', re.DOTALL)
_SINGLE_QUOTED = re.compile(rb"'((?:\\'|\\(?!')|[^'\\])*)'", re.DOTALL)
_NAMED_ESCAPES: Final = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"b": b"\b", b"a": b"\a"}


class ProtocolError(TfRaftError):
    """Invalid input. The text is the error message of Redis; the connection is closed after it."""


class ForeignProtocol(TfRaftError):
    """The client speaks HTTP or TLS: the connection is closed without a reply.

    A browser can be made to send an HTTP request with Redis commands in its body (CVE-2016-10517). The first lines show
    that such a request is HTTP."""


class StrictReader:
    """Parses requests from data that may be split anywhere."""

    max_words = MAX_ARGUMENTS
    max_word_bytes = MAX_BULK_BYTES
    __slots__ = ("_args", "_buffer", "_limits", "_position", "_request_bytes", "_words_left")

    def __init__(self, limits: RespLimits) -> None:
        self._limits = limits
        self._buffer = bytearray()
        self._position = 0
        self._args: list[bytes] = []
        self._words_left = 0
        self._request_bytes = 0

    @property
    def is_between_requests(self) -> bool:
        """Whether no request is incomplete."""
        return not self._words_left and self._position == len(self._buffer)

    @property
    def incomplete_bytes(self) -> int:
        """The approximate memory for the incomplete request."""
        return len(self._buffer) + self._request_bytes + len(self._args) * _WORD_BYTES

    def feed(self, data: bytes, requests: list[list[bytes]]) -> None:
        """Append each request that is complete now to `requests`, starting with the command name.

        Raises ProtocolError or ForeignProtocol after appending the valid ones; no more data may be fed then."""
        self._buffer += data
        while self._read_one(requests):
            pass
        del self._buffer[: self._position]
        self._position = 0
        if len(self._buffer) + self._request_bytes > self._limits.max_request_bytes:
            raise ProtocolError("Protocol error: too big request")

    def _read_one(self, requests: list[list[bytes]]) -> bool:
        """Parse one request or a part of it. Returns whether there may be more."""
        if self._words_left:
            return self._read_words(requests)
        if self._position == len(self._buffer):
            return False
        first = self._buffer[self._position]
        if first == _ARRAY:
            return self._read_header()
        if first == _TLS_HANDSHAKE:
            raise ForeignProtocol("a TLS handshake")
        return self._read_inline(requests)

    def _read_header(self) -> bool:
        line = self._line(b"\r", "mbulk count string")
        if line is None:
            return False
        count = _number(line[1:])
        if count is None or count > MAX_ARGUMENTS:
            raise ProtocolError("Protocol error: invalid multibulk length")
        if count > self.max_words:
            raise ProtocolError("Protocol error: unauthenticated multibulk length")
        self._words_left = max(count, 0)  # An empty array is ignored.
        return True

    def _read_words(self, requests: list[list[bytes]]) -> bool:
        start = self._position
        line = self._line(b"\r", "bulk count string")
        if line is None:
            return False
        if not line or line[0] != _BULK:
            seen = chr(line[0]) if line and line[0] >= ord(" ") else " "
            raise ProtocolError(f"Protocol error: expected '$', got '{seen}'")
        length = _number(line[1:])
        if length is None or not 0 <= length <= MAX_BULK_BYTES:
            raise ProtocolError("Protocol error: invalid bulk length")
        if length > self.max_word_bytes:
            raise ProtocolError("Protocol error: unauthenticated bulk length")
        end = self._position + length
        if len(self._buffer) < end + 2:  # The argument is followed by "\r\n".
            self._position = start
            return False
        self._args.append(bytes(memoryview(self._buffer)[self._position : end]))  # A slice would be another copy.
        self._position = end + 2
        self._request_bytes += self._position - start
        self._words_left -= 1
        if not self._words_left:
            requests.append(self._args)
            self._args = []  # An incomplete header may follow, and would keep this request in memory.
            self._request_bytes = 0
        return True

    def _read_inline(self, requests: list[list[bytes]]) -> bool:
        line = self._line(b"\n", "inline request")
        if line is None:
            return False
        words = split_inline(line)
        if words is None:
            raise ProtocolError("Protocol error: unbalanced quotes in request")
        if words and words[-1].startswith(b"HTTP/"):
            raise ForeignProtocol("an HTTP request")
        if words:
            requests.append(words)
        return True

    def _line(self, ending: bytes, what: str) -> bytes | None:
        """Consume the next line, and return it without its ending; None if it is incomplete.

        `what` names the line in the error message. After a carriage return, one more byte is skipped. As in Redis, that
        byte is not checked."""
        end = self._buffer.find(ending, self._position)
        scanned_to = len(self._buffer) if end < 0 else end
        if scanned_to - self._position > MAX_LINE_BYTES:
            raise ProtocolError(f"Protocol error: too big {what}")
        after = end + (2 if ending == b"\r" else 1)
        if end < 0 or after > len(self._buffer):
            return None
        line = bytes(self._buffer[self._position : end])
        self._position = after
        return line


class UnauthenticatedReader(StrictReader):
    """Parses one request at a time, with low limits, for a client that has not logged in."""

    __slots__ = ()

    max_words = 10
    max_word_bytes = 16 * 1024

    def add(self, data: bytes) -> None:
        """Append received data."""
        self._buffer += data

    def next(self) -> list[bytes] | None:
        """The next request, or None if it is incomplete. Raises the same errors as `feed`."""
        requests: list[list[bytes]] = []
        while not requests and self._read_one(requests):
            pass
        return requests[0] if requests else None

    def rest(self) -> bytes:
        """The data that is not parsed yet."""
        return bytes(self._buffer[self._position :])


def _number(text: bytes) -> int | None:
    """The integer in `text`, or None if it is not in its shortest form."""
    return int(text) if _NUMBER.fullmatch(text) else None


def split_inline(line: bytes) -> list[bytes] | None:
    """The words of `line`, or None if a quote is not closed or not followed by a space.

    In double quotes a backslash escapes the next byte, and \\n \\r \\t \\b \\a and \\x41 have their usual meaning. In
    single quotes it only escapes a single quote."""
    words: list[bytes] = []
    position = _skip_space(line, 0)
    while position < len(line):
        found = _word_at(line, position)
        if found is None:
            return None
        word, position = found
        words.append(word)
        position = _skip_space(line, position)
    return words


def _word_at(line: bytes, position: int) -> tuple[bytes, int] | None:
    """The word that begins at `position`, and the position of its end; None if its quotes are invalid.

    A quoted part may begin within a word. The word then ends with the closing quote."""
    word = b""
    if plain := _UNQUOTED.match(line, position):
        word = plain[0]
        position = plain.end()
    if position == len(line) or line[position] in _SPACE:
        return word, position
    is_double = line[position] == ord('"')
    pattern = _DOUBLE_QUOTED if is_double else _SINGLE_QUOTED
    quoted = pattern.match(line, position)
    if quoted is None:
        return None
    if quoted.end() < len(line) and line[quoted.end()] not in _SPACE:
        return None
    inside = _ESCAPED.sub(_unescape, quoted[1]) if is_double else quoted[1].replace(b"\\'", b"'")
    return word + inside, quoted.end()


def _unescape(found: re.Match[bytes]) -> bytes:
    if found[1] is not None:
        return bytes.fromhex(found[1].decode())
    return _NAMED_ESCAPES.get(found[2], found[2])


def _skip_space(line: bytes, position: int) -> int:
    while position < len(line) and line[position] in _SPACE:
        position += 1
    return position
