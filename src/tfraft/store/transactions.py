"""The format of several commands in one log entry, which `commands.transactions` executes one after another.

    TF.EXEC <number of watched keys> key version … command …       a transaction (MULTI, EXEC and WATCH)
    TF.EACH command …                                              commands of several clients, combined for speed

These commands are sent by servers on behalf of clients. The commands in them are encoded by `codec`. A transaction
replies with an array of all replies, including errors. If the version of a watched key differs from the version that
TF.VERSIONS returned, the transaction executes nothing and replies with nil. The reply to TF.EACH is not in RESP; use
`replies_in` to split it.
"""

from collections.abc import Iterable
from typing import Final

from tfraft.errors import CommandError
from tfraft.store import codec
from tfraft.store.numbers import parse_integer

EXEC: Final = b"TF.EXEC"
EACH: Final = b"TF.EACH"
LEFT_OUT: Final = b"-BUSY too much is read at a time\r\n"
"""Replaces the reply to a command of a TF.EACH whose replies are too large. The command was executed."""
DISCARDED: Final = b"EXECABORT Transaction discarded because of: its replies would exceed 64 MiB"
_CUT_OFF: Final = b"BUSY it was not executed, because the scripts before it have filled the log entry"
_NAME_WITHIN = 16
"""The name of a command is within this many bytes of its start. Searching further could mean searching megabytes."""


def transaction(watched: Iterable[tuple[bytes, int | bytes]], commands: list[bytes]) -> list[bytes]:
    """The arguments of TF.EXEC, given the watched keys with their expected versions, and encoded commands.

    The version of a key in another database than the first one is the result of `version_in`."""
    pairs = []
    for key, version in watched:
        pairs.append(key)
        pairs.append(version if isinstance(version, bytes) else b"%d" % version)
    return [EXEC, b"%d" % (len(pairs) // 2), *pairs, *commands]


def may_have_transaction(command: bytes) -> bool:
    """A fast filter, which the leader calls for every write. True for every TF.EXEC, also within a TF.EACH, and for few
    other commands."""
    return command.find(b"TF.E", 0, _NAME_WITHIN) >= 0 and command.find(EXEC) >= 0


def is_transaction(command: bytes) -> bool:
    """Whether an encoded command is a TF.EXEC."""
    try:
        return EXEC in command[:_NAME_WITHIN] and codec.decode(command)[0] == EXEC
    except CommandError:
        return False


def commands_in(args: list[bytes]) -> list[bytes]:
    """The encoded commands in the result of `transaction`."""
    watched_count = max(parse_integer(args[1]) or 0, 0)
    return args[2 + 2 * watched_count :]


def version_in(database: int, version: int) -> int | bytes:
    """The version of a key in the database with this number, for `transaction`."""
    return b"%d@%d" % (version, database) if database else version


def together(commands: list[bytes]) -> bytes:
    """A command that executes these encoded commands in order."""
    return codec.encode([EACH, *commands])


def replies_in(reply: bytes) -> list[bytes]:
    """Split the reply to a TF.EACH into the replies to its commands. Raises CommandError if `reply` is an error."""
    return codec.decode(reply)


def is_marked_command(parts: list[bytes]) -> bool:
    """Whether the parts of a TF.EACH are a single command, preceded by the TF.CLIENT that names its client."""
    return len(parts) == 2 and b"TF.CLIENT" in parts[0][:12]


def cut_short(parts: list[bytes], count: int, reply_bytes: int) -> bytes:
    """A TF.EACH that executes only the first `count` of `parts`, and whose reply has at least `reply_bytes`.

    Each remaining part is replaced by two commands that only return an error. So the number of replies shows where the
    cut is, even if some replies are `LEFT_OUT`."""
    cut_count = len(parts) - count
    refusal = codec.encode([b"TF.REFUSE", _CUT_OFF])
    padding = codec.encode([b"TF.REFUSE", bytes(reply_bytes)])
    return together(parts[:count] + [refusal] * (2 * cut_count - 1) + [padding])


def replies_after_cut(count: int, reply_bytes: int) -> list[bytes]:
    """The replies that replace those of the last `count` parts of a TF.EACH, if `cut_short` has removed these."""
    return [b"-%b\r\n" % _CUT_OFF] * (2 * count - 1) + [b"-%b\r\n" % bytes(reply_bytes)]


def count_before_cut(replies: list[bytes], count: int) -> int:
    """How many parts of a TF.EACH with `count` parts were executed, given its replies. See `cut_short`."""
    return 2 * count - len(replies)


def apart(command: bytes) -> list[bytes]:
    """The commands that `together` has combined; a list with only `command` if it is any other."""
    if EACH not in command[:_NAME_WITHIN]:
        return [command]
    try:
        words = codec.decode(command)
    except CommandError:
        return [command]
    return words[1:] if words[0] == EACH and len(words) > 1 else [command]
