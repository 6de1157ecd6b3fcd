"""The table of all commands, and lookups in it: a request's command, the cluster version it needs, and its size limits.

The package `commands` fills the table. `tfraft.store` imports it, so the table is complete for all code outside.
"""

from functools import lru_cache
from operator import itemgetter
from typing import Final

from tfraft.errors import CommandError
from tfraft.store import replies
from tfraft.store.command import Command, Declarations, Run
from tfraft.store.failures import CommandFailed
from tfraft.store.state.database import Database
from tfraft.store.types.values import MAX_KEY_BYTES, MAX_VALUE_BYTES
from tfraft.version import CLUSTER_VERSION

MAX_COMMAND_BYTES = 2 * MAX_VALUE_BYTES
SHORT_COMMAND_BYTES = min(MAX_KEY_BYTES, MAX_VALUE_BYTES)
"""A command of at most this total size cannot exceed any limit."""

_ANY_VERSION: Final = 1 << 29
MAX_DEPTH: Final = 8
"""The limit for nested wrappers, which are internal commands that execute other commands, such as TF.IN. Servers nest
at most four."""

COMMANDS: Final[dict[bytes, Command]] = {}
"""All commands that clients may send, by name, in the order of the help."""
ALL_COMMANDS: Final[dict[bytes, Command]] = {}
"""All commands by name, including the internal ones."""
_ONE_WORD: Final[dict[bytes, Command]] = {}
_TWO_WORDS: Final[dict[bytes, dict[bytes, Command]]] = {}
"""Commands such as OBJECT ENCODING, by their first word and then by their second word."""


def register(declarations: Declarations) -> None:
    """Add the commands of a module."""
    for command in declarations.commands:
        name = command.name.encode()
        assert name not in ALL_COMMANDS, f"{command.name} is declared twice"
        ALL_COMMANDS[name] = command
        if not command.internal:
            COMMANDS[name] = command
        first, _, second = name.partition(b" ")
        assert second or first not in _TWO_WORDS, f"name the handler of {command.usage} after its first two words"
        table = _TWO_WORDS.setdefault(first, {}) if second else _ONE_WORD
        last_word = second or first
        table[last_word] = command
        table[last_word.lower()] = command


def find(args: list[bytes]) -> Command | None:
    """The command for `args`, a name in upper or lower case with arguments; None if there is none."""
    name = args[0].upper()
    command = _ONE_WORD.get(name)
    if command is None and name in _TWO_WORDS and len(args) > 1:
        return _TWO_WORDS[name].get(args[1].upper())
    return command


def newest_version() -> int:
    """The newest cluster version that this release supports."""
    return max(CLUSTER_VERSION, *(command.since for command in ALL_COMMANDS.values()))


def resolve(args: list[bytes], version: int = _ANY_VERSION) -> Command | bytes:
    """The command to execute for `args`, or an error reply if the command or its number of arguments is invalid.

    Commands that are newer than the cluster `version` get the same reply as from a server that does not have them."""
    command = _ONE_WORD.get(args[0]) or find(args)  # Saves the second call unless the name has mixed case.
    if command is None or command.since > version:
        return _not_found(args, version)
    count = len(args) - 1
    # Most commands have the minimum number of arguments, which can be checked without a call.
    if count == command.min_args or command.takes(count):
        return command
    return replies.wrong_arity(command.name)


def run(database: Database, args: list[bytes]) -> bytes:
    """Execute the command `args` and return its reply, which is an error if the command is invalid."""
    command = resolve(args, database.shared.version)
    if isinstance(command, bytes):
        return command
    try:  # Like `command.run`, without the call.
        return command.handler(database, args)
    except CommandFailed as failure:
        return failure.reply


@lru_cache(1024)
def handler_for(name: bytes, length: int, version: int) -> Run:
    """The function that executes a command of `length` words that starts with `name`. Unlike `run`, that function may
    raise CommandFailed."""
    command = _ONE_WORD.get(name)
    if command is not None and command.since <= version and command.takes(length - 1):
        return command.handler
    return run


def _not_found(args: list[bytes], version: int) -> bytes:
    subcommands = _TWO_WORDS.get(args[0].upper(), {})
    if all(command.since > version for command in subcommands.values()):
        return replies.unknown_command(args)
    return replies.unknown_subcommand(args) if len(args) > 1 else replies.wrong_arity(args[0].decode())


def is_read(args: list[bytes]) -> bool:
    """Whether the command only reads, or gets an error whatever the state."""
    command = resolve(args)
    return isinstance(command, bytes) or not command.is_write(args)


def version_needed(args: list[bytes]) -> tuple[int, str]:
    """The highest cluster version among the command `args` and all that it wraps, and the first command that needs it.

    An unknown command needs version 1, and has an empty name. Scripts are not searched."""
    return _version_needed(args, MAX_DEPTH)


def _version_needed(args: list[bytes], depth_left: int) -> tuple[int, str]:
    command = ALL_COMMANDS.get(args[0]) or find(args)
    if command is None:
        return 1, ""
    needed = [(command.version_for(args), command.name)]
    if command.wraps is not None and command.takes(len(args) - 1):
        if not depth_left:  # Searching deeper would take quadratic time.
            return newest_version(), command.name
        needed += (_version_needed(inner, depth_left - 1) for inner in command.wraps(args))
    return max(needed, key=itemgetter(0))


def check_limits(args: list[bytes], max_value_bytes: int = MAX_VALUE_BYTES) -> None:
    """Raise CommandError, naming the limit, if a key, a value or the whole command is too long.

    Call this only when a client sends a command. Entries in the log are applied whatever their size; otherwise, servers
    with different limits would have different states."""
    if sum(map(len, args)) <= min(MAX_KEY_BYTES, max_value_bytes):
        return
    command = find(args)
    key_positions = command.key_positions(len(args)) if command else range(0)
    for position, arg in enumerate(args):
        if position in key_positions:
            _check_length("a key", len(arg), MAX_KEY_BYTES)
        elif command is None or command.name != "RESTORE":  # Its payload holds all members of a value.
            _check_length("a value", len(arg), max_value_bytes)
    _check_length("a command", sum(map(len, args)), max(MAX_COMMAND_BYTES, 2 * max_value_bytes))


def _check_length(what: str, length: int, limit: int) -> None:
    if length > limit:
        raise CommandError(f"{what} may have at most {limit:,} bytes, this one has {length:,}")
