"""An atheris target: the quick and the strict reader accept the same requests, however the data are split.

make fuzz ARGS="-max_total_time=600"
"""

import re
import sys

import atheris  # type: ignore[import-untyped, import-not-found, unused-ignore]

with atheris.instrument_imports(include=["tfraft.resp"]):
    from tfraft.resp.limits import RespLimits
    from tfraft.resp.protocol.framing import ForeignProtocol, ProtocolError, StrictReader
    from tfraft.resp.protocol.reading import RequestReader
    from tfraft.store import replies

LIMITS = RespLimits()
Seen = tuple[list[list[bytes]], str]


def read_strictly(data: bytes) -> Seen:
    """The requests in `data`, and the error after them."""
    requests: list[list[bytes]] = []
    try:
        StrictReader(LIMITS).feed(data, requests)
    except (ProtocolError, ForeignProtocol) as failure:
        return requests, str(failure)
    return requests, ""


def read_in_pieces(data: bytes, piece_bytes: int, late_error: str) -> Seen:
    """The same with the reader of connections, from pieces of this size.

    hiredis reads on after an argument that is no string, so an incomplete request counts as `late_error`."""
    reader = RequestReader(LIMITS)
    requests: list[list[bytes]] = []
    for start in range(0, len(data), piece_bytes):
        requests += [args for args in reader.feed(data[start : start + piece_bytes]) if args]
        if reader.failure is not None:
            return requests, str(reader.failure)
    return requests, "" if reader.is_between_requests else late_error


def has_wrong_length(data: bytes) -> bool:
    """Whether an argument may lack the line end after it. Redis skips any two bytes there, and so do both readers, but
    they may then disagree on where the next request begins."""
    ends = [header.end() + int(header[1]) for header in re.finditer(rb"\$([0-9]{1,18})\r", data)]
    return any(not b"\r\n".startswith(data[end + 1 : end + 3]) for end in ends)


def check(data: bytes) -> None:
    """The first byte selects the size of the pieces.

    The quick reader may detect an error only at the end of a line, so the data end with one. The data are also sent as
    the arguments of valid requests, for which there is no excuse."""
    if len(data) > 1:
        sent = [request.split(b"\xfe") for request in data[1:].split(b"\xff")]
        valid = b"".join(replies.array([replies.bulk(arg) for arg in args]) for args in sent)
        assert read_in_pieces(valid, data[0] or len(valid), late_error="incomplete") == (sent, ""), valid
        whole = data[1:] + b"\r\n"
        expected = read_strictly(whole)
        may_be_late = "expected '$'" in expected[1] or b"$-1" in whole
        seen = read_in_pieces(whole, data[0] or len(whole), late_error=expected[1] if may_be_late else "")
        has_stray_header = any(args[0].startswith(b"$") for args in expected[0])  # hiredis waits for its bytes.
        assert seen == expected or has_stray_header or has_wrong_length(whole), f"{data!r}: {seen} and not {expected}"


if __name__ == "__main__":
    atheris.Setup(sys.argv, check)
    atheris.Fuzz()
