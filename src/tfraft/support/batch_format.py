"""The format of a batch: independent commands in one log entry. It is here because clients do not import the store.

    TF.EACH command …

The commands are encoded by `store/codec.py`. The reply is not in RESP; use `replies_in` to split it.

A leader may split a batch that is `in_order`: it replaces the parts after the *split point* with one TF.CUT. The
session then refuses all later writes until the sender has acknowledged the response, so the sender can send the rest
again, in any order.
"""

from typing import Final

import msgspec

from tfraft.errors import CommandError

EACH: Final = b"TF.EACH"
CUT_REPLY: Final = b"CUT"
"""Ends the response to a batch that was split, which fills a session whatever its size.

No value or script can imitate it: every other reply of the store is empty, or ends with a line break."""

_encode: Final = msgspec.msgpack.Encoder().encode
_decode: Final = msgspec.msgpack.Decoder(list[bytes]).decode

VERSION_QUERY: Final = _encode([b"TF.IN", b"0", b"TF.VERSION"])
"""Asks a server for its cluster versions. A server that replies with `+<newest> <accepted>` also knows batches."""


def join_commands(commands: list[bytes]) -> bytes:
    """A command that executes these encoded commands in order."""
    return _encode([EACH, *commands])


def replies_in(reply: bytes) -> list[bytes]:
    """Split the reply to a TF.EACH into the replies to its commands. Raises CommandError if `reply` is an error."""
    try:
        return _decode(reply)
    except msgspec.MsgspecError as error:
        raise CommandError(f"the bytes are not the reply to a batch: {error}") from error
