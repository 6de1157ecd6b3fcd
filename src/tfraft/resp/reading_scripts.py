"""Keeps scripts that cannot write out of the log, although the client has called them with EVAL or EVALSHA.

A script cannot write if it has the flag `no-writes`, or if its text shows that it calls only commands that read. Once
it is stored, it is sent as a linearizable EVALSHA_RO. The decision must be made beforehand: a write that the leader
answered without an entry would be unknown to its session, and a delayed copy of it could be executed again.
"""

import re
from typing import Final

from tfraft.core.requests import Answer
from tfraft.resp.state import ClientState
from tfraft.store import codec, registry
from tfraft.store.command import Command
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.shebang import parse_shebang
from tfraft.store.scripting.stored import MAX_UNLOADED, sha_of
from tfraft.store.selection import in_database

_WAY_TO_COMMANDS: Final = re.compile(
    rb"""\bredis\.p?call\s*\(\s*(['"])(?P<name>\w+)\1\s*[,)]"""
    rb"|\bredis\.(?P<harmless>status_reply|error_reply|sha1hex|setresp|log|LOG_\w+)\b"
    rb"|\b(redis|_G|getfenv|load|loadstring)\b"
)
"""Matches wherever a script could reach the table `redis`. A match in a comment or a string errs on the safe side."""

_known: Final[dict[bytes, bool]] = {}
"""The results of `cannot_write`, by SHA-1."""


def cannot_write(text: bytes) -> bool:
    """Whether the script with this text only reads, whatever its arguments and the data."""
    try:
        flags, code = parse_shebang(text)
    except CommandFailed:
        return False
    if flags.is_declared:
        return not flags.may_write
    return all(use["harmless"] or (use["name"] and _is_read(use["name"])) for use in _WAY_TO_COMMANDS.finditer(code))


def _is_read(name: bytes) -> bool:
    command = registry.find([name])
    return name.upper() == b"TIME" if command is None else not command.writes


def send_as_read(client: ClientState, command: Command, args: list[bytes]) -> bool:
    """Execute a write as a read, if it calls a script that cannot write. Otherwise, return False without any effect."""
    gateway, queue = client.server.gateway, client.replies
    if command.name not in ("EVAL", "EVALSHA") or gateway.upgrade is not None:
        return False
    sha = sha_of(args[1]) if command.name == "EVAL" else args[1].lower()
    text = gateway.store.script_text(sha)
    if text is None or queue.open_writes or client.tracking is not None:
        return False
    if sha not in _known:
        if len(_known) >= 2 * MAX_UNLOADED:
            _known.clear()
        _known[sha] = cannot_write(text)
    if not _known[sha]:
        return False
    client.record_command(command.name, args)
    slot, original = client.slot(), in_database(client.database, args)

    def on_answer(answer: Answer) -> None:
        if command.name == "EVAL" and answer.response.startswith(b"-NOSCRIPT"):  # This server has missed its removal.
            queue.open_writes += 1
            gateway.write([codec.encode(original)], slot.on_write)
            queue.open_reads -= 1
            queue.on_change()
        else:
            slot.on_read(answer)

    queue.open_reads += 1
    gateway.read(codec.encode(in_database(client.database, [b"EVALSHA_RO", sha, *args[2:]])), on_answer)
    return True
