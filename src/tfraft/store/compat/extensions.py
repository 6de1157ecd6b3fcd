"""Commands that version 0.1.0 does not have, and the question that finds out whether a server has them.

While a cluster is being upgraded one server after another, commands in the log must have the same effect on all of
them. So servers refuse extensions until every member supports them (see `clusters.server.upgrade`).
"""

from typing import Final

from tfraft.errors import CommandError
from tfraft.store import codec
from tfraft.store.command import Command
from tfraft.store.registry import COMMANDS, find
from tfraft.store.selection import IN

EXTENSIONS: Final = {command.name for command in COMMANDS.values() if command.since > 1 or command.later_options} - {
    "SET"
}
"""The commands that clients may send and that can be extensions. SET is left out, as it is frequent."""

QUESTION: Final = codec.encode([IN, b"0", b"DBSIZE"])
"""A query that servers without extensions answer with an error."""


def is_extension(command: Command, args: list[bytes]) -> bool:
    """Whether `args`, a call of `command`, has another effect or none in version 0.1.0."""
    return command.version_for(args) > 1


def extension_in(encoded: bytes) -> str:
    """The name of the extension that an encoded command uses; empty if there is none.

    Commands that are executed together or as a transaction are not searched: the servers that combine them check each
    of them before."""
    try:
        args = codec.decode(encoded)
    except CommandError:
        return ""
    found = find(args)
    return found.name if found is not None and is_extension(found, args) else ""


def is_supported(reply: bytes) -> bool:
    """Whether `reply`, a server's reply to `QUESTION`, shows that it has extensions."""
    return not reply.startswith(b"-")
