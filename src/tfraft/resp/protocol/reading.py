"""Parses the requests of a connection with hiredis, after checking that it is safe to do so.

hiredis is made for replies. It does not know inline requests, allocates memory for as many arguments as a header
claims, accepts numbers and arrays as arguments, and has other error messages than Redis. So it only gets data that
looks as clients normally write it. Anything else goes to `StrictReader`, from the beginning of the request in question.
Measured for a SET of 100 bytes in a pipeline of 16: 0.16 µs for parsing and 0.3 µs for the check, against 1.3 µs for
parsing in Python.

A short request that arrives alone needs neither: if all its line ends are where its header says, it is split there.
With 50 clients, that saves an eighth of all instructions for a GET. A pipeline of short requests with equally many
arguments is split in the same way, in half the time.

The check reads each byte twice, so long values avoid it, too. A long request that arrives alone is split by the lengths
in its headers. In a pipeline, an argument of 10,000 bytes or more goes to `StrictReader`, which skips it by its length.
"""

import re
from collections.abc import Sequence
from itertools import chain
from typing import Any, Final

from tfraft.resp.limits import SHORT_REQUEST_BYTES, SHORT_REQUEST_WORDS, RespLimits
from tfraft.resp.protocol.framing import ForeignProtocol, ProtocolError, StrictReader

try:
    import hiredis
except ModuleNotFoundError:  # hiredis is not available in web browsers: StrictReader reads all requests.
    HAS_HIREDIS = False
else:
    HAS_HIREDIS = True

# A long header, or the start of anything but an array or a bulk string. A match within a value only costs time.
_SUSPECT = re.compile(rb"\n(?:[-+:,#_(!=~>%|.]|\*[0-9]{5}|\$[0-9]{5})").search
_ORDINARY = re.compile(rb"\*[1-9][0-9]{0,3}\r\n").match
_SEAM_BYTES: Final = 16  # Longer than the start of a header that _SUSPECT must match.
_WORDS: Final = {bytes}
_HEADER_OF: Final = [b"*%d" % count for count in range(SHORT_REQUEST_WORDS + 1)]
_LENGTH_OF: Final = [b"$%d" % length for length in range(SHORT_REQUEST_BYTES)]
_LENGTH_LINES: Final = dict(enumerate(_LENGTH_OF))
_COUNT_IN: Final = {header + b"\r\n": count for count, header in enumerate(_HEADER_OF)}
_FIRST_WORD_AT: Final = len(b"*3\r\n")
_BULK_HEADER = re.compile(rb"\$(0|[1-9][0-9]{0,6})\r\n").match


class RequestReader:
    """The requests of one connection. No more data may be fed once `failure` is set."""

    __slots__ = ("_began", "_hiredis", "_is_alike", "_limits", "_strict", "failure", "is_between_requests")

    def __init__(self, limits: RespLimits) -> None:
        self._limits = limits
        self._hiredis = _new_hiredis()
        self._strict: StrictReader | None = None
        self._began = bytearray()  # The incomplete request that hiredis holds.
        self._is_alike = False
        """Whether the last data were a pipeline of requests with equally many arguments, as the next probably are."""
        self.failure: ProtocolError | ForeignProtocol | None = None
        self.is_between_requests = True
        """Whether no request is incomplete."""

    @property
    def incomplete_bytes(self) -> int:
        """The approximate memory for the incomplete request. hiredis has its own copy."""
        return 2 * len(self._began) if self._strict is None else self._strict.incomplete_bytes

    def feed(self, data: bytes) -> list[list[bytes]]:
        """The requests that `data` completes, each starting with the command name. Includes those before a
        `failure`."""
        if self._is_alike and self.is_between_requests and (requests := self._alike_requests_in(data)):
            return requests
        if self.is_between_requests and len(data) < SHORT_REQUEST_BYTES:
            # One line for the header, two for each argument, and an empty rest after the last line end.
            lines = data.split(b"\r\n", 2 * SHORT_REQUEST_WORDS + 1)
            match lines:  # Takes half as long as the general check below.
                case [b"*3", b"$3", b"SET", key_length, key, length, value, b""]:
                    if key_length == _LENGTH_OF[len(key)] and length == _LENGTH_OF[len(value)]:
                        return [[b"SET", key, value]]
                case [b"*2", b"$3", b"GET", key_length, key, b""] if key_length == _LENGTH_OF[len(key)]:
                    return [[b"GET", key]]
            words = lines[2::2]
            count = len(words)
            lengths = list(map(_LENGTH_OF.__getitem__, map(len, words)))
            is_whole = len(lines) == 2 * count + 2 and not lines[-1]
            if is_whole and count and lines[0] == _HEADER_OF[count] and lines[1:-1:2] == lengths:
                return [words]
        elif self.is_between_requests and (words := self._only_request_in(data)):
            return [words]
        requests = self._parse(data)
        are_short = len(data) < len(requests) * SHORT_REQUEST_BYTES
        self._is_alike = len(requests) > 1 and are_short and len(set(map(len, requests))) == 1
        return requests

    def _alike_requests_in(self, data: bytes) -> list[list[bytes]]:
        """The requests, if `data` is exactly several with the same few, short arguments. Otherwise, an empty list."""
        count = _COUNT_IN.get(data[:_FIRST_WORD_AT], 0)
        lines = data.split(b"\r\n")
        step = 2 * count + 1
        if count and not lines.pop() and lines[::step].count(lines[0]) * step == len(lines) > step:
            del lines[::step]
            words = lines[1::2]
            if (
                lines[::2] == list(map(_LENGTH_LINES.get, map(len, words)))
                and len(data) <= self._limits.max_request_bytes
            ):
                return list(map(list, zip(*[iter(words)] * count, strict=True)))
        self._is_alike = False
        return []

    def _only_request_in(self, data: bytes) -> list[bytes]:
        """The request, if `data` is exactly one with few arguments. Otherwise, an empty list."""
        words = []
        at = _FIRST_WORD_AT
        for _ in range(_COUNT_IN.get(data[:at], 0)):
            if (header := _BULK_HEADER(data, at)) is None:
                return []
            start = header.end()
            at = start + int(header[1]) + 2
            words.append(data[start : at - 2])
        return words if at == len(data) <= self._limits.max_request_bytes else []

    def _parse(self, data: bytes) -> list[list[bytes]]:
        """Like `feed`, for any data."""
        if self._strict is not None or not HAS_HIREDIS:
            return self._feed_strict(data)
        if not self._looks_ordinary(data):
            return self._feed_strict(data)
        requests: list[list[bytes]] = []
        try:
            self._hiredis.feed(data)
            while (request := self._hiredis.gets()) is not False:
                requests.append(request)
            if _are_odd(requests):
                return self._feed_strict(data)
        except hiredis.ProtocolError:
            return self._feed_strict(data)
        if self._began or not _is_exactly(data, requests):
            self._keep_beginning(data, requests)
        return requests

    def _looks_ordinary(self, data: bytes) -> bool:
        if not self._began:
            return _ORDINARY(data) is not None and _SUSPECT(data) is None
        # Also check what is split between two pieces of data. A line always ends before the incomplete request.
        seam = b"\n" + self._began[-_SEAM_BYTES:] + data[:_SEAM_BYTES]
        return _SUSPECT(seam) is None and _SUSPECT(data) is None

    def _keep_beginning(self, data: bytes, requests: list[list[bytes]]) -> None:
        """Keep the incomplete request, in case `StrictReader` has to parse it."""
        if not requests:
            self._began += data
        else:
            rest = len(self._began) + len(data) - sum(map(size_of, requests))
            self._began = bytearray(data[len(data) - rest :])
        self.is_between_requests = not self._began
        if len(self._began) > self._limits.max_request_bytes:
            self.failure = ProtocolError("Protocol error: too big request")

    def _feed_strict(self, data: bytes) -> list[list[bytes]]:
        requests: list[list[bytes]] = []
        if self._strict is None:
            self._strict = StrictReader(self._limits)
            self._hiredis = _new_hiredis()
            data = bytes(self._began) + data
            self._began = bytearray()
            self.is_between_requests = False
        try:
            self._strict.feed(data, requests)
        except (ProtocolError, ForeignProtocol) as failure:
            self.failure = failure
            return requests
        if self._strict.is_between_requests:
            self._strict = None
            self.is_between_requests = True
        return requests


def _new_hiredis() -> Any:
    return hiredis.Reader(notEnoughData=False) if HAS_HIREDIS else None


def _are_odd(requests: list[list[bytes]]) -> bool:
    """Whether any request is not an array, is empty, or has an argument that is not a bulk string."""
    for request in requests:
        if type(request) is not list or not request:
            return True
    return not set(map(type, chain.from_iterable(requests))) <= _WORDS


def _is_exactly(data: bytes, requests: list[list[bytes]]) -> bool:
    """Whether `data` is certainly these requests and nothing more. May be wrongly False if a value contains line ends.

    Each request has one line for its header and two for each argument. If `data` has exactly that many lines, none is
    left for the start of another request; and a start without a line end would be at the end of `data`."""
    return data.count(b"\n") == len(requests) + 2 * sum(map(len, requests)) and data.endswith(b"\n")


def size_of(request: Sequence[bytes]) -> int:
    """The size of the request in bytes. It is exact, since hiredis accepts numbers only in their shortest form."""
    return len(b"*%d\r\n" % len(request)) + sum(len(b"$%d\r\n\r\n" % len(word)) + len(word) for word in request)
