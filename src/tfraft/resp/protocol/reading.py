"""Parses the requests of a connection with hiredis, after checking that it is safe to do so.

hiredis is made for replies. It does not know inline requests, allocates memory for as many arguments as a header
claims, accepts numbers and arrays as arguments, and has other error messages than Redis. So it only gets data that
looks as clients normally write it. Anything else goes to `StrictReader`, from the beginning of the request in question.
Measured for a SET of 100 bytes in a pipeline of 16: 0.16 µs for parsing and 0.3 µs for the check, against 1.3 µs for
parsing in Python.

A short request that arrives alone needs neither: if all its line ends are where its header says, it is split there.
With 50 clients, that saves an eighth of all instructions for a GET. A pipeline of short requests with equally many
arguments is split in the same way, in half the time.

The check for unusual data reads each byte twice, so long values avoid hiredis, too. A long request that arrives alone
is split by the lengths in its headers. In a pipeline, an argument of 10,000 bytes or more goes to `StrictReader`, which
skips the argument by its length.
"""

import re
from collections import Counter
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

# Finds a length of five or more digits, or the start of anything but an array or a bulk string. A false match inside a
# value only costs time.
_find_unusual_header = re.compile(rb"\n(?:[-+:,#_(!=~>%|.]|\*[0-9]{5}|\$[0-9]{5})").search
_match_array_header = re.compile(rb"\*[1-9][0-9]{0,3}\r\n").match
_SEAM_BYTES: Final = 16  # Longer than the start of a header that _find_unusual_header must match.
_ARGUMENT_TYPES: Final = {bytes}
_ARRAY_HEADERS: Final = [b"*%d" % count for count in range(SHORT_REQUEST_WORDS + 1)]
"""The first line of a request, by its number of arguments."""
_BULK_HEADERS: Final = [b"$%d" % length for length in range(SHORT_REQUEST_BYTES)]
"""The line before an argument, by the length of the argument."""
_BULK_HEADER_BY_LENGTH: Final = dict(enumerate(_BULK_HEADERS))
_COUNT_BY_HEADER: Final = {header + b"\r\n": count for count, header in enumerate(_ARRAY_HEADERS)}
_ARRAY_HEADER_BYTES: Final = len(b"*3\r\n")
_match_bulk_header = re.compile(rb"\$(0|[1-9][0-9]{0,6})\r\n").match


class RequestReader:
    """The requests of one connection. No more data may be fed once `failure` is set."""

    __slots__ = ("_expects_uniform", "_hiredis", "_incomplete", "_limits", "_strict", "failure", "is_between_requests")

    def __init__(self, limits: RespLimits) -> None:
        self._limits = limits
        self._hiredis = _new_hiredis()
        self._strict: StrictReader | None = None
        self._incomplete = bytearray()  # The incomplete request that hiredis holds.
        self._expects_uniform = False
        """Whether the last data were a uniform pipeline: short requests with equally many arguments."""
        self.failure: ProtocolError | ForeignProtocol | None = None
        self.is_between_requests = True
        """Whether no request is incomplete."""

    @property
    def incomplete_bytes(self) -> int:
        """The approximate memory for the incomplete request. hiredis has its own copy."""
        return 2 * len(self._incomplete) if self._strict is None else self._strict.incomplete_bytes

    def feed(self, data: bytes) -> list[list[bytes]]:
        """The requests that `data` completes, each starting with the command name.

        If `data` is invalid, `failure` is set, and the valid requests before the error are returned."""
        if self._expects_uniform and self.is_between_requests:
            requests = self._split_uniform_pipeline(data)
            if requests:
                return requests
        if self.is_between_requests and len(data) < SHORT_REQUEST_BYTES:
            # One line for the header, two for each argument, and an empty rest after the last line end.
            lines = data.split(b"\r\n", 2 * SHORT_REQUEST_WORDS + 1)
            match lines:  # Takes half as long as the general check below.
                case [b"*3", b"$3", b"SET", key_header, key, value_header, value, b""]:
                    if key_header == _BULK_HEADERS[len(key)] and value_header == _BULK_HEADERS[len(value)]:
                        return [[b"SET", key, value]]
                case [b"*2", b"$3", b"GET", key_header, key, b""]:
                    if key_header == _BULK_HEADERS[len(key)]:
                        return [[b"GET", key]]
            args = lines[2::2]
            count = len(args)
            # `map` needs no Python frame, so it is faster than a comprehension.
            expected_headers = list(map(_BULK_HEADERS.__getitem__, map(len, args)))
            is_complete = count > 0 and len(lines) == 2 * count + 2 and not lines[-1]
            if is_complete and lines[0] == _ARRAY_HEADERS[count] and lines[1:-1:2] == expected_headers:
                return [args]
        elif self.is_between_requests:
            args = self._split_long_request(data)
            if args:
                return [args]
        requests = self._parse(data)
        are_short = len(data) < len(requests) * SHORT_REQUEST_BYTES
        self._expects_uniform = len(requests) > 1 and are_short and _have_equal_lengths(requests)
        return requests

    def _split_uniform_pipeline(self, data: bytes) -> list[list[bytes]]:
        """The requests, if `data` is exactly a uniform pipeline. Otherwise, an empty list."""
        count = _COUNT_BY_HEADER.get(data[:_ARRAY_HEADER_BYTES], 0)
        lines = data.split(b"\r\n")
        after_last_line = lines.pop()
        if count and not after_last_line:
            lines_per_request = 2 * count + 1
            request_count = lines[::lines_per_request].count(lines[0])  # Those with the same header as the first.
            if request_count > 1 and request_count * lines_per_request == len(lines):
                del lines[::lines_per_request]
                args = lines[1::2]
                expected_headers = list(map(_BULK_HEADER_BY_LENGTH.get, map(len, args)))
                if lines[::2] == expected_headers and len(data) <= self._limits.max_request_bytes:
                    # `zip` takes `count` arguments at a time from the same iterator, without a loop in Python.
                    iterators = [iter(args)] * count
                    return list(map(list, zip(*iterators, strict=True)))
        self._expects_uniform = False
        return []

    def _split_long_request(self, data: bytes) -> list[bytes]:
        """The arguments, if `data` is exactly one request with few arguments. Otherwise, an empty list."""
        args = []
        count = _COUNT_BY_HEADER.get(data[:_ARRAY_HEADER_BYTES], 0)
        position = _ARRAY_HEADER_BYTES
        for _ in range(count):
            header = _match_bulk_header(data, position)
            if header is None:
                return []
            start = header.end()
            end = start + int(header[1])
            args.append(data[start:end])
            position = end + 2  # Skip the line end.
        if position != len(data) or len(data) > self._limits.max_request_bytes:
            return []
        return args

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
            if _has_malformed_request(requests):
                return self._feed_strict(data)
        except hiredis.ProtocolError:
            return self._feed_strict(data)
        if self._incomplete or not _is_exactly(data, requests):
            self._keep_incomplete(data, requests)
        return requests

    def _looks_ordinary(self, data: bytes) -> bool:
        if not self._incomplete:
            return _match_array_header(data) is not None and _find_unusual_header(data) is None
        # Also check a header that is split between two pieces of data. The incomplete request follows a line end.
        seam = b"\n" + self._incomplete[-_SEAM_BYTES:] + data[:_SEAM_BYTES]
        return _find_unusual_header(seam) is None and _find_unusual_header(data) is None

    def _keep_incomplete(self, data: bytes, requests: list[list[bytes]]) -> None:
        """Keep the incomplete request, in case `StrictReader` has to parse it."""
        if not requests:
            self._incomplete += data
        else:
            rest_bytes = len(self._incomplete) + len(data) - _size_of_all(requests)
            self._incomplete = bytearray(data[len(data) - rest_bytes :])
        self.is_between_requests = not self._incomplete
        if len(self._incomplete) > self._limits.max_request_bytes:
            self.failure = ProtocolError("Protocol error: too big request")

    def _feed_strict(self, data: bytes) -> list[list[bytes]]:
        requests: list[list[bytes]] = []
        if self._strict is None:
            self._strict = StrictReader(self._limits)
            self._hiredis = _new_hiredis()
            data = bytes(self._incomplete) + data
            self._incomplete = bytearray()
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


def _have_equal_lengths(requests: list[list[bytes]]) -> bool:
    return len(set(map(len, requests))) == 1


def _has_malformed_request(requests: list[list[bytes]]) -> bool:
    """Whether any request is not an array, is empty, or has an argument that is not a bulk string."""
    for request in requests:
        if type(request) is not list or not request:
            return True
    types = set(map(type, chain.from_iterable(requests)))
    return not types <= _ARGUMENT_TYPES


def _is_exactly(data: bytes, requests: list[list[bytes]]) -> bool:
    """Whether `data` is certainly these requests and nothing more. May be wrongly False if a value contains line ends.

    Each request has one line for its header and two for each argument. If `data` has exactly that many lines, none is
    left for the start of another request; and a start without a line end would be at the end of `data`."""
    line_count = len(requests) + 2 * sum(map(len, requests))
    return data.count(b"\n") == line_count and data.endswith(b"\n")


def size_of(request: Sequence[bytes]) -> int:
    """The size of the request in bytes. It is exact, since hiredis accepts numbers only in their shortest form."""
    return _size_of_all([request])


def _size_of_all(requests: Sequence[Sequence[bytes]]) -> int:
    """Adds up the headers by their lengths: a loop over all arguments would take most of the time of parsing."""
    size_bytes = 0
    for word_count, count in Counter(map(len, requests)).items():
        size_bytes += count * len(b"*%d\r\n" % word_count)
    for length, count in Counter(map(len, chain.from_iterable(requests))).items():
        size_bytes += count * (len(b"$%d\r\n\r\n" % length) + length)
    return size_bytes
