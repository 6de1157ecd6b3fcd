"""Checks the commands that clients send to the store, and adapts them to their connections."""

from tfraft.errors import CommandError
from tfraft.store import replies
from tfraft.store.command import AS_NULL_ARRAY, Command
from tfraft.store.registry import SHORT_COMMAND_BYTES, check_limits, resolve
from tfraft.store.selection import in_database


def check(args: list[bytes]) -> Command | bytes:
    """The store command for `args`, or the error reply if it is unknown, invalid or too long."""
    found = resolve(args)
    if isinstance(found, bytes):
        return found
    if found.internal:
        return replies.unknown_command(args)
    if sum(map(len, args)) > SHORT_COMMAND_BYTES:
        try:
            check_limits(args)
        except CommandError as error:
            return replies.error(b"ERR " + str(error).encode())
    return found


def args_for_store(command: Command, args: list[bytes], in_resp2: bool, database: int) -> list[bytes]:
    """The arguments to send to the store for the request `args`.

    They refer to the client's selected `database`, and produce a reply that suits the client's protocol."""
    if in_resp2 and command.in_resp2 and len(args) > command.in_resp2_from:
        if command.in_resp2 == AS_NULL_ARRAY:  # This internal command wraps the client's command.
            args = [command.in_resp2, *args]
        else:  # This is the name of the command's variant for RESP2.
            args = [command.in_resp2, *args[1:]]
    return in_database(database, args)
