"""Histories as JSON lines: a header, followed by one object per operation (docs/histories.md)."""

from collections.abc import Iterable, Iterator
from typing import Final, Literal

import msgspec

from tfraft.errors import SettingError
from tfraft.support.record import prepare_decoding
from tfraft.testing.judge.history import NOT_RECORDED, Operation, Reply

VERSION: Final = 1
"""The version of the format. Readers ignore unknown keys, and reject a higher version."""


@prepare_decoding
class HistoryHeader(msgspec.Struct, kw_only=True):
    """The first line of a history."""

    history: Literal["tf-raft"]
    version: int
    source: str = ""
    title: str = ""


class Binary(msgspec.Struct):
    """Bytes that are not valid UTF-8."""

    base64: bytes


Word = str | Binary
JsonReply = str | Binary | int | bool | None


class HistoryLine(msgspec.Struct, kw_only=True, omit_defaults=True):
    """An operation: a command and its reply, or a list of each for a transaction.

    `keys` is only for people and other programs. If `reply` is missing, it was not recorded."""

    client: str
    keys: list[Word] = []
    command: list[Word | list[Word]]
    invoked_at: float
    returned_at: float | None = None
    outcome: Literal["ok", "refused", "unknown"]
    reply: JsonReply | list[JsonReply | list[JsonReply]] | msgspec.UnsetType = msgspec.UNSET


_ENCODER: Final = msgspec.json.Encoder()
_LINES: Final = msgspec.json.Decoder(HistoryLine)


# --- Writing ---


def lines_of(operations: Iterable[Operation], source: str, title: str) -> Iterator[bytes]:
    """The lines of a history, including line breaks."""
    yield _ENCODER.encode(HistoryHeader(history="tf-raft", version=VERSION, source=source, title=title)) + b"\n"
    for operation in operations:
        yield _ENCODER.encode(line_of(operation)) + b"\n"


def line_of(operation: Operation) -> HistoryLine:
    """Convert an operation to a line."""
    keys = dict.fromkeys(words[1] for words in operation.commands)
    commands = [[_word(word) for word in words] for words in operation.commands]
    replies = [_reply(reply) for reply in operation.replies if reply is not NOT_RECORDED]
    is_single = len(commands) == 1
    reply: JsonReply | list[JsonReply | list[JsonReply]] | msgspec.UnsetType = msgspec.UNSET
    if len(replies) == len(commands):
        if not is_single:
            reply = replies
        elif isinstance(replies[0], list):
            reply = list(replies[0])
        else:
            reply = replies[0]
    return HistoryLine(
        client=operation.client,
        keys=[_word(key) for key in keys],
        command=list(commands[0]) if is_single else list(commands),
        invoked_at=operation.invoked_at,
        returned_at=operation.returned_at if operation.has_returned else None,
        outcome="ok" if operation.has_returned else "unknown",
        reply=reply,
    )


def _word(word: bytes) -> Word:
    try:
        return word.decode()
    except UnicodeDecodeError:
        return Binary(word)


def _reply(reply: bytes | int | tuple[bytes, ...] | None) -> JsonReply | list[JsonReply]:
    match reply:
        case bytes():
            return _word(reply)
        case tuple():
            return [_word(word) for word in reply]
        case _:
            return reply


# --- Reading ---


def operations_in(lines: Iterable[bytes]) -> Iterator[Operation]:
    """All operations that were or may have been executed. Raises SettingError for invalid lines."""
    has_header = False
    for number, line in enumerate(lines, 1):
        if not line.strip():  # Editors and scripts often leave empty lines, especially at the end.
            continue
        try:
            if not has_header:
                _check_version(msgspec.json.decode(line, type=HistoryHeader))
                has_header = True
                continue
            decoded = _LINES.decode(line)
            if decoded.outcome != "refused":
                yield _operation(decoded)
        except (msgspec.DecodeError, RecursionError, UnicodeDecodeError, ValueError) as error:
            raise SettingError(f"line {number} is not a valid line of a history: {error}") from None


def _check_version(header: HistoryHeader) -> None:
    if header.version > VERSION:
        raise ValueError(f"it has version {header.version} of a newer tf-raft; this version reads version {VERSION}")


def _operation(line: HistoryLine) -> Operation:
    """The operation in a line. Raises ValueError if its fields are inconsistent."""
    words = [part for part in line.command if not isinstance(part, list)]
    transaction = [part for part in line.command if isinstance(part, list)]
    has_one_form = bool(words) != bool(transaction)
    if not has_one_form or [] in transaction:
        raise ValueError("a command must be a list of strings, and a transaction a list of commands")
    json_commands = transaction if transaction else [words]
    commands = tuple(tuple(_bytes(word) for word in command) for command in json_commands)
    if line.outcome == "unknown":
        return Operation(line.client, commands, line.invoked_at)
    if line.returned_at is None or line.returned_at < line.invoked_at:
        raise ValueError(f"a successful operation must return after {line.invoked_at}, not at {line.returned_at}")
    if line.reply is msgspec.UNSET:
        return Operation(line.client, commands, line.invoked_at, line.returned_at)
    replies = line.reply if transaction else [line.reply]
    if not isinstance(replies, list) or len(replies) != len(commands):
        raise ValueError(f"{len(commands)} commands need as many replies")
    return Operation(line.client, commands, line.invoked_at, line.returned_at, tuple(map(_decoded_reply, replies)))


def _bytes(word: Word) -> bytes:
    return word.encode() if isinstance(word, str) else word.base64


def _decoded_reply(reply: JsonReply | list[JsonReply] | list[JsonReply | list[JsonReply]]) -> Reply:
    match reply:
        case str() | Binary():
            return _bytes(reply)
        case list():
            if all(isinstance(word, str | Binary) for word in reply):
                return tuple(_bytes(word) for word in reply if isinstance(word, str | Binary))
            raise ValueError("a reply that is a list must contain strings")
        case _:
            return reply
