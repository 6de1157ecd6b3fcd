"""The encoding of commands. A command is encoded once, when it is received; the log, the network and `Store.apply` use
the same bytes.

The format is a MessagePack array of binary strings, starting with the name of the command. The first byte is therefore
one of 0x90-0x9f, 0xdc and 0xdd. All other values remain available for future formats.
"""

from collections.abc import Callable
from typing import Final

import msgspec

from tfraft.errors import CommandError

encode: Final[Callable[[list[bytes]], bytes]] = msgspec.msgpack.Encoder().encode
"""Encode a command, given as its name and arguments. `decode` is the inverse."""

words_in: Final = msgspec.msgpack.Decoder(list[bytes]).decode
"""A faster `decode`, for writes. Unlike `decode`, it raises msgspec.MsgspecError, and may return an empty list."""


def decode(command: bytes) -> list[bytes]:
    """The name and the arguments. Raises CommandError if `command` was not encoded by `encode`."""
    try:
        args = words_in(command)
    except msgspec.MsgspecError as error:
        raise CommandError(f"the bytes are not a command: {error}") from error
    if not args:
        raise CommandError("the bytes are not a command: it has no name")
    return args
