"""The protocol on a TCP connection between servers: a greeting, then frames. No I/O here.

In the layout below, a dot separates consecutive fields.

    greeting   8 bytes, sent by the client; they identify the protocol and its version
    frame      length of the rest (4 bytes, little-endian) · kind (1 byte) · body

The client sends HELLO and waits for WELCOME. Then it sends messages and requests, and the server sends answers:

    LOGIN      before the HELLO of a user: name and password as JSON
    HELLO      a node's description of itself (`Claim`) as JSON, or null for a client
    WELCOME    empty: the connection is accepted
    REFUSED    the reason, as text; the connection ends
    MESSAGE    a message in the format of `wire/messages.py`
    REQUEST    see `tcp/requests.py`
    ANSWER     see `tcp/requests.py`
"""

from dataclasses import asdict
from enum import IntEnum
from io import BytesIO
from struct import Struct
from typing import Final

import msgspec

from tfraft.adapters.network.wire.entries import MalformedMessage
from tfraft.adapters.network.wire.identity import Claim
from tfraft.adapters.security.login import Login

GREETING: Final = b"tf-raft1"

MAX_FRAME_BYTES: Final = 33 * 1024 * 1024
"""Maximum size of a frame: the largest message or request, with some room for its header."""
MAX_HELLO_BYTES: Final = 20 * 1024
"""Maximum size of a frame before WELCOME: three names of maximum length, with six bytes of JSON per character."""

_HEADER: Final = Struct("<IB")
_LENGTH_BYTES: Final = 4


class FrameKind(IntEnum):
    """The kind of a frame."""

    HELLO = 1
    WELCOME = 2
    REFUSED = 3
    MESSAGE = 4
    REQUEST = 5
    ANSWER = 6
    LOGIN = 7


Frame = tuple[int, bytes]
"""The kind, which may be unknown if the peer is newer, and the body."""

_KIND_BYTES: Final = 1


def header(kind: FrameKind, size: int) -> bytes:
    """The bytes before a body of `size` bytes."""
    return _HEADER.pack(size + _KIND_BYTES, kind)


def frame(kind: FrameKind, body: bytes = b"") -> bytes:
    """A complete frame."""
    return header(kind, len(body)) + body


class FrameReader:
    """Splits received data into frames. Allocates no memory based on a length field alone."""

    def __init__(self, max_frame_bytes: int = MAX_FRAME_BYTES) -> None:
        self.max_frame_bytes = max_frame_bytes
        self._header = b""
        """The beginning of an incomplete header."""
        self._kind = 0
        """The kind of an incomplete frame."""
        self._missing_bytes = 0
        """The number of bytes that the incomplete frame lacks."""
        self._body = BytesIO()  # Unlike a bytearray, it becomes bytes without a copy.
        self._is_discarding = False
        """Whether the rest of the incomplete frame is skipped (see `discard`)."""

    @property
    def request_bytes(self) -> int:
        """The number of buffered bytes of an incomplete REQUEST."""
        return self._body.tell() if self._missing_bytes and self._kind == FrameKind.REQUEST else 0

    def discard(self) -> tuple[bytes, int]:
        """Skip the rest of the incomplete frame. Returns what has arrived of its body, and its whole size."""
        beginning = self._body.getvalue()
        self._body = BytesIO()
        self._is_discarding = True
        return beginning, len(beginning) + self._missing_bytes

    def feed(self, data: bytes) -> list[Frame]:
        """The frames completed by `data`. Raises `MalformedMessage` for an invalid length."""
        data = bytes(data)  # The default event loop of Windows may pass a bytearray.
        frames: list[Frame] = []
        offset = 0
        end = len(data)
        if self._missing_bytes:
            offset = min(self._missing_bytes, end)
            self._missing_bytes -= offset
            if not self._is_discarding:
                self._body.write(memoryview(data)[:offset])
            if self._missing_bytes:
                return frames
            if not self._is_discarding:
                frames.append((self._kind, self._body.getvalue()))
            self._is_discarding = False
            self._body = BytesIO()
        elif self._header:
            data = self._header + data
            end = len(data)
        while end - offset >= _HEADER.size:
            size, kind = _HEADER.unpack_from(data, offset)
            if not _KIND_BYTES <= size <= self.max_frame_bytes:
                raise MalformedMessage(f"a frame must have 1 to {self.max_frame_bytes} bytes, not {size}")
            frame_end = offset + _LENGTH_BYTES + size
            if frame_end > end:
                self._kind = kind
                self._missing_bytes = frame_end - end
                self._body.write(memoryview(data)[offset + _HEADER.size :])
                offset = end
                break
            frames.append((kind, data[offset + _HEADER.size : frame_end]))
            offset = frame_end
        self._header = data[offset:]
        return frames


def write_hello(claim: Claim | None) -> bytes:
    """The body of a HELLO. Invalid Unicode in a name is escaped, and then matches no server."""
    if claim is None:
        return msgspec.json.encode(None)
    texts = {name: value for name, value in asdict(claim).items() if isinstance(value, str)}
    escaped = {name: text.encode(errors="backslashreplace").decode() for name, text in texts.items()}
    return msgspec.json.encode({**escaped, "versions": claim.versions})


def read_hello(body: bytes) -> Claim | None:
    """The claim in a HELLO; None for a client. Raises `MalformedMessage`."""
    try:
        return msgspec.json.decode(body, type=Claim | None)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise MalformedMessage(f"invalid HELLO: {error}") from None


def write_login(login: Login) -> bytes:
    """The body of a LOGIN."""
    return msgspec.json.encode(login)


def read_login(body: bytes) -> Login:
    """The inverse of `write_login`. Raises `MalformedMessage`, without any of the contents."""
    try:
        return msgspec.json.decode(body, type=Login)
    except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
        raise MalformedMessage("invalid LOGIN") from None
