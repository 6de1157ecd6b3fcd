"""An atheris target: the quick and the strict reader accept the same requests, however the data are split.

make fuzz ARGS="-max_total_time=600"
"""

import sys

import atheris  # type: ignore[import-untyped, import-not-found, unused-ignore]

with atheris.instrument_imports(include=["tfraft.resp"]):
    from tfraft.resp.limits import RespLimits
    from tfraft.resp.protocol.framing import ForeignProtocol, ProtocolError, StrictReader
    from tfraft.resp.protocol.reading import RequestReader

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


def read_in_pieces(data: bytes, piece_bytes: int) -> Seen:
    """The same with the reader of connections, from pieces of this size."""
    reader = RequestReader(LIMITS)
    requests: list[list[bytes]] = []
    for start in range(0, len(data), piece_bytes):
        requests += [args for args in reader.feed(data[start : start + piece_bytes]) if args]
        if reader.failure is not None:
            return requests, str(reader.failure)
    return requests, ""


def check(data: bytes) -> None:
    """The first byte selects the size of the pieces.

    The quick reader may detect an error only at the end of a line, so the data end with one."""
    if len(data) > 1:
        whole = data[1:] + b"\r\n"
        expected, seen = read_strictly(whole), read_in_pieces(whole, data[0] or len(whole))
        assert seen == expected, f"{data!r}: {seen} and not {expected}"


if __name__ == "__main__":
    atheris.Setup(sys.argv, check)
    atheris.Fuzz()
