"""Checks commands before they are sent: the command must exist, and must not be too long."""

from collections.abc import Sequence
from typing import Final

from tfraft.errors import CommandError
from tfraft.record import record
from tfraft.store import codec, replies
from tfraft.store.registry import MAX_COMMAND_BYTES, check_limits, resolve
from tfraft.store.replies import ErrorReply, parse

_NO_NAME: Final = "a command needs a name"


@record
class EncodedCommand:
    """An encoded command, and whether it must go through the log."""

    encoded: bytes
    writes: bool


def prepare(args: Sequence[bytes]) -> EncodedCommand:
    """Check and encode a command. Raises CommandError if it is unknown, malformed or too long."""
    words = list(args)
    if not words:
        raise CommandError(_NO_NAME)
    check_limits(words)
    command = resolve(words)
    if isinstance(command, bytes):
        raise command_error(command)
    if command.internal:
        raise command_error(replies.unknown_command(words))
    writes = command.is_write(words)
    return EncodedCommand(codec.encode(words), writes)


def prepare_transaction(words: list[bytes], *, writes: bool) -> EncodedCommand:
    """Encode a transaction, whose commands were already checked. Raises CommandError if it is too long."""
    encoded = codec.encode(words)
    if len(encoded) > MAX_COMMAND_BYTES:
        raise CommandError(
            f"a transaction can have at most {MAX_COMMAND_BYTES:,} bytes, but this one has {len(encoded):,}"
        )
    return EncodedCommand(encoded, writes)


def command_error(reply: bytes) -> CommandError:
    """Convert an error reply of the store to an exception."""
    error = parse(reply)
    assert isinstance(error, ErrorReply), "a refused command has an error reply"
    return CommandError(f"{error.code} {error.message}")
