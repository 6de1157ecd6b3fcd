"""The format of client entries in the log: a command or a registration, with the time when it was proposed.

    command             0 · time · command
    command in session  1 · time · client id · sequence number · lowest unanswered · command
    registration        2 · time · session timeout · limit on sessions
    command in order    3 · the same as in a session

The dots separate the fields. The first field has one byte, and the other numbers have 8 bytes, little-endian.
`sessions.py` explains sessions. Each value has exactly one encoding.
"""

from struct import Struct
from typing import Final

from tfraft.errors import TfRaftError
from tfraft.support.record import record

_PLAIN: Final = 0
_IN_SESSION: Final = 1
_REGISTRATION: Final = 2
_IN_ORDER: Final = 3
_WITH_SESSION: Final = (_IN_SESSION, _IN_ORDER)


_PLAIN_HEADER = Struct("<BQ")
_SESSION_HEADER = Struct("<BQQQQ")
_REGISTRATION_FORM = Struct("<BQQQ")


class EnvelopeError(TfRaftError):
    """The bytes are not a valid client entry. The message says what was expected and found."""


@record
class CommandEnvelope:
    """A client command with a timestamp (milliseconds since 1970) from the server that proposed it.

    If `client_id` is 0, the command has no session, and `sequence_num` and `lowest_unanswered` are not stored. All
    numbers are between 0 and 2**64 - 1. If `in_order` is true, the command is refused once its session has executed a
    higher sequence number."""

    time_ms: int
    command: bytes
    client_id: int = 0
    sequence_num: int = 0
    lowest_unanswered: int = 0
    in_order: bool = False

    def encode(self) -> bytes:
        """The command as the data of a log entry."""
        if not self.client_id:
            return encode_plain(self.time_ms, self.command)
        form = _IN_ORDER if self.in_order else _IN_SESSION
        header = _SESSION_HEADER.pack(form, self.time_ms, self.client_id, self.sequence_num, self.lowest_unanswered)
        return header + self.command

    @staticmethod
    def decode(data: bytes) -> CommandEnvelope:
        """The inverse of `encode`. Raises EnvelopeError for any other data."""
        if len(data) >= _PLAIN_HEADER.size and data[0] == _PLAIN:
            _, time_ms = _PLAIN_HEADER.unpack_from(data)
            return CommandEnvelope(time_ms, data[_PLAIN_HEADER.size :])
        if len(data) < _SESSION_HEADER.size or data[0] not in _WITH_SESSION:
            raise _malformed("a command", data)
        form, time_ms, client_id, sequence_num, lowest_unanswered = _SESSION_HEADER.unpack_from(data)
        if not client_id:
            raise _malformed("a command in a session", data)
        command = data[_SESSION_HEADER.size :]
        return CommandEnvelope(time_ms, command, client_id, sequence_num, lowest_unanswered, form == _IN_ORDER)


def numbers_in(data: bytes) -> tuple[int, ...]:
    """The client id and the sequence number of an encoded command; empty if it has no session."""
    has_session = len(data) >= _SESSION_HEADER.size and data[0] in _WITH_SESSION
    return _SESSION_HEADER.unpack_from(data)[2:4] if has_session else ()


def encode_plain(time_ms: int, command: bytes) -> bytes:
    """The data of a log entry for a command without a session."""
    return _PLAIN_HEADER.pack(_PLAIN, time_ms) + command


@record
class Registration:
    """A request to open a session, with a timestamp as in `CommandEnvelope`. All numbers are between 0 and 2**64 - 1.

    The session expires `timeout_ms` after its last use. If there are more than `max_sessions`, the least recently used
    ones are closed."""

    time_ms: int
    timeout_ms: int
    max_sessions: int

    def encode(self) -> bytes:
        """The registration as the data of a log entry."""
        return _REGISTRATION_FORM.pack(_REGISTRATION, self.time_ms, self.timeout_ms, self.max_sessions)

    @staticmethod
    def decode(data: bytes) -> Registration:
        """The inverse of `encode`. Raises EnvelopeError for any other data."""
        if len(data) != _REGISTRATION_FORM.size or data[0] != _REGISTRATION:
            raise _malformed("a registration", data)
        _, time_ms, timeout_ms, max_sessions = _REGISTRATION_FORM.unpack(data)
        return Registration(time_ms, timeout_ms, max_sessions)


def _malformed(what: str, data: bytes) -> EnvelopeError:
    return EnvelopeError(f"expected {what}, found {len(data)} bytes that start with {data[: _SESSION_HEADER.size]!r}")
