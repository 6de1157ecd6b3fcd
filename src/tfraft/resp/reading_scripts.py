"""Keeps scripts that cannot write out of the log, although the client has called them with EVAL, EVALSHA or FCALL.

A script cannot write if it has the flag `no-writes`, or if its text shows that it calls only commands that read. Once
it is stored, it is sent as a linearizable EVALSHA_RO. The decision must be made beforehand: a write that the leader
answered without an entry would be unknown to its session, and a delayed copy of it could be executed again.
"""

import re
from dataclasses import replace
from typing import Final

from tfraft.core.requests import Answer
from tfraft.resp.state import ClientState
from tfraft.store import codec, registry
from tfraft.store.command import Command
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.shebang import parse_shebang
from tfraft.store.scripting.stored import MAX_UNLOADED, NOT_READ_ONLY, sha_of
from tfraft.store.selection import in_database
from tfraft.store.store import Store

_WAY_TO_COMMANDS: Final = re.compile(
    rb"""\bredis\.p?call\s*\(\s*(['"])(?P<name>\w+)\1\s*[,)]"""
    rb"|\bredis\.(?P<harmless>status_reply|error_reply|sha1hex|setresp|log|LOG_\w+)\b"
    rb"|\b(redis|_G|getfenv|load|loadstring)\b"
)
"""Matches wherever a script could reach the table `redis`. A match in a comment or a string errs on the safe side."""

_OUTDATED: Final = {"EVAL": (b"-NOSCRIPT",), "EVALSHA": (), "FCALL": (b"-" + NOT_READ_ONLY,)}
"""The errors of a read which show that this server has missed a change. The command is then sent as a write."""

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


def _read_for(store: Store, command: Command, name: bytes) -> list[bytes] | None:
    """The first two words of the read that can replace a call; None if it may write."""
    if command.name == "FCALL":
        return [b"FCALL_RO", name] if b"no-writes" in store.function_flags(name) else None
    sha = sha_of(name) if command.name == "EVAL" else name.lower()
    text = store.script_text(sha)
    if text is None:
        return None
    if sha not in _known:
        if len(_known) >= 2 * MAX_UNLOADED:
            _known.clear()
        _known[sha] = cannot_write(text)
    return [b"EVALSHA_RO", sha] if _known[sha] else None


def as_read(client: ClientState, command: Command, args: list[bytes]) -> list[bytes] | None:
    """The read that can replace a write, if that calls a script that cannot write."""
    gateway = client.server.gateway
    if command.name not in _OUTDATED or gateway.upgrade is not None or len(args) < 2:
        return None
    read = _read_for(gateway.store, command, args[1])
    return None if read is None else read + args[2:]


def is_between_writes(client: ClientState) -> bool:
    """Whether the current request has writes before and after it. Waiting for each would undo the pipelining."""
    later = ((registry.find(args), args) for args in client.unprocessed)
    return bool(client.replies.open_writes) and any(
        command is not None and command.writes and as_read(client, command, args) is None for command, args in later
    )


def send_as_read(client: ClientState, command: Command, args: list[bytes], read: list[bytes]) -> bool:
    """Execute `read` instead of `args`. Returns False, without any effect, if it has to wait for open writes."""
    gateway, queue = client.server.gateway, client.replies
    if queue.open_writes:
        return False
    client.record_command(command.name, args)
    slot = client.slot()
    slot.query = codec.encode(in_database(client.database, args))

    def on_answer(answer: Answer) -> None:
        # No state is that old, so the call is repeated.
        slot.on_read(replace(answer, index=-1) if answer.response.startswith(_OUTDATED[command.name]) else answer)

    queue.open_reads.append(slot)
    gateway.read(codec.encode(in_database(client.database, read)), on_answer)
    return True
