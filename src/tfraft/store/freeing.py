"""The commands that a server accepts when its memory limit is reached: those with the flag `frees`."""

import re
from collections.abc import Iterable
from typing import Final

from tfraft.store import codec
from tfraft.store.command import AS_NULL_ARRAY
from tfraft.store.commands.waiting import WAIT
from tfraft.store.registry import ALL_COMMANDS
from tfraft.store.transactions import apart, together


def _encoded(names: Iterable[bytes]) -> bytes:
    return b"|".join(re.escape(codec.encode(name.split())[1:]) for name in names)


_COUNT: Final = rb"(?:[\x91-\x9f]|\xdc..|\xdd....)"
_IN_DATABASE: Final = rb"\xc4\x05TF\.IN(?:\xc4\x01.|\xc4\x02..)"
_FREES: Final = rb"%b(?:%b)?(?:%b)?(?:%b)" % (
    _COUNT,
    _IN_DATABASE,
    _encoded([AS_NULL_ARRAY, WAIT]),
    _encoded(name for name, command in ALL_COMMANDS.items() if "frees" in command.flags),
)
frees_alone: Final = re.compile(_FREES, re.DOTALL | re.IGNORECASE).match
"""Like `frees`, for a command that is not a TF.EACH. Matches only the beginning: it is called for every command, and
some have megabytes."""


def frees(command: bytes) -> bool:
    """Whether `command`, as encoded by `codec`, is one of these, or a TF.EACH that contains only such commands.

    Transactions are never included, whatever they contain."""
    return bool(frees_alone(command)) or all(map(frees_alone, apart(command)))


def freeing_part(command: bytes, error: bytes) -> bytes:
    """The command to execute instead of a TF.EACH: each part that does not free memory only returns `error`.

    Empty if no part frees memory."""
    parts = apart(command)
    if not any(map(frees_alone, parts)):
        return b""
    refused = codec.encode([b"TF.REFUSE", error])
    return together([part if frees_alone(part) else refused for part in parts])
