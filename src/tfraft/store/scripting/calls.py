"""The commands that scripts execute with redis.call and redis.pcall."""

from collections.abc import Callable
from functools import cache
from math import isnan
from typing import Any, Final

from tfraft.store import replies
from tfraft.store.command import AS_NULL_ARRAY, AS_TWIN, Command
from tfraft.store.compat import redis70
from tfraft.store.failures import CommandFailed
from tfraft.store.registry import ALL_COMMANDS, COMMANDS, resolve
from tfraft.store.scripting.runtime import LuaFunction, OutOfMemory, Runtime
from tfraft.store.selection import parse_database
from tfraft.store.state.database import Database
from tfraft.version import REDIS_74_SINCE

_NO_ARGUMENTS: Final = b"-ERR Please specify at least one argument for this redis lib call\r\n"
_WRONG_TYPE: Final = b"-ERR Lua redis lib command arguments must be strings or integers\r\n"
_UNKNOWN: Final = b"-ERR Unknown Redis command called from script\r\n"
WRONG_COUNT: Final = b"-ERR Wrong number of args calling Redis command from script\r\n"
FORBIDDEN: Final = b"-ERR This Redis command is not allowed from script\r\n"
ONLY_READS: Final = b"-ERR Write commands are not allowed from read-only scripts.\r\n"

_CONNECTION_COMMANDS: Final = frozenset(
    b"""
    ACL ASKING AUTH CLIENT CLUSTER COMMAND CONFIG DEBUG DISCARD EXEC FAILOVER FCALL FCALL_RO FUNCTION HELLO INFO
    LASTSAVE LATENCY MODULE MONITOR MULTI PSUBSCRIBE PSYNC PUBLISH PUBSUB PUNSUBSCRIBE QUIT READONLY READWRITE REPLCONF
    REPLICAOF RESET ROLE SAVE SESSION SHUTDOWN SLAVEOF SLOWLOG SPUBLISH SSUBSCRIBE SUBSCRIBE SUNSUBSCRIBE SYNC
    UNSUBSCRIBE UNWATCH WAIT WATCH
    """.split()
)
"""Commands of Redis that are not commands of the store. A script that calls one of them gets `FORBIDDEN`."""
_SORTS: Final = ("SORT", "SORT_RO")
"""Scripts call these commands in their internal forms, TF.SORT and TF.SORT_RO."""

_INTEGER_MARKER: Final = ord(":")
_STRING_MARKER: Final = ord("$")
_MAX_EXACT_INTEGER: Final = 1 << 53
"""Smaller whole numbers are written in full in every cluster version."""
_SHORT_BYTES: Final = 512
"""Replies up to this size need no memory check: they fit into the memory that is reserved for replies."""


class ScriptCalls:
    """The functions that a script can call, one script at a time."""

    def __init__(self) -> None:
        self._reply: bytes | bool = False
        self.runtime: Runtime
        """The interpreter that runs the script."""
        self.failure: BaseException | None = None
        """An exception that a command has raised. It must end the script, which cannot catch it."""

    def begin(self, database: Database, may_write: bool) -> None:
        """Prepare for a script."""
        self._database = database
        self._may_write = may_write
        self._fast_commands = _usual_calls(database.shared.version) if may_write else {}
        self._is_resp3 = False
        self._arguments: tuple[Any, ...] = ()

    def functions(self) -> dict[str, LuaFunction]:
        """The functions by the names that redis.lua uses."""
        return {
            "call": self._call,
            "add": self._add,
            "reply": self._last_reply,
            "seed": self._seed,
            "check": self._check,
            "set_resp3": self._set_resp3,
        }

    def _last_reply(self) -> bytes | bool:
        return self._reply

    def _seed(self) -> int:
        return self._database.chance(1 << 32)

    def _set_resp3(self, is_resp3: bool) -> None:
        """Choose the protocol of the following replies."""
        self._is_resp3 = is_resp3

    def _add(self, *arguments: Any) -> None:
        """Add arguments to the next call."""
        self._arguments += arguments

    def _check(self, *arguments: Any) -> bytes | None:
        """The error for a command that does not exist; None if it does."""
        words = _words(list(arguments), self._database)
        if isinstance(words, bytes):
            return words.removeprefix(b"-ERR ").removesuffix(b"\r\n")
        is_known = self._find(words) not in (_UNKNOWN, WRONG_COUNT)
        return None if is_known else b"Invalid command passed to redis.acl_check_cmd()"

    def _call(self, *arguments: Any) -> bytes | int | bool | None:
        """Execute a command. A simple reply is returned as a value: True stands for OK, and False for nil.

        For any other reply, this returns None. Lua then calls the function `reply`, which returns the encoded reply, or
        False if the script must stop."""
        if self._arguments:
            arguments = self._arguments + arguments
            self._arguments = ()
        try:
            reply = self._execute(list(arguments))
            if len(reply) > _SHORT_BYTES:
                self._check_size(len(reply))
        except BaseException as error:
            self._fail(error)  # Do not raise it into Lua, where the script could catch it.
            self._reply = False
            return None
        kind = reply[0]
        if kind == _STRING_MARKER:
            return reply[reply.index(b"\n") + 1 : -2]
        if kind == _INTEGER_MARKER:
            return int(reply[1:-2])
        if reply == replies.OK:
            return True
        if reply == replies.NIL and not self._is_resp3:
            return False
        self._reply = reply
        return None

    def _fail(self, error: BaseException) -> None:
        self.failure = None if isinstance(error, OutOfMemory) else error

    def _check_size(self, size_bytes: int) -> None:
        """Raise OutOfMemory if Lua has not enough memory for a reply."""
        self.runtime.reserve(size_bytes)

    def _execute(self, arguments: list[Any]) -> bytes:
        """Execute a command. The reply is in RESP3, or in RESP2 if the two differ in more than types."""
        words = _words(arguments, self._database)
        if isinstance(words, bytes):
            return words
        usual = self._fast_commands.get(words[0])  # Saves several calls for nearly all commands.
        if usual is not None and (len(words) == usual.min_args + 1 or usual.takes(len(words) - 1)):
            return self._run(usual, words)
        found = self._find(words)
        if isinstance(found, bytes):
            return found
        if not isinstance(found, Command):
            return found(self, words)
        if found.writes and not self._may_write:
            return ONLY_READS
        if redis70.applies(self._database) and found.group == "stream" and found.wait and found.wait(words):
            return replies.error(b"ERR %b command is not allowed with BLOCK option from scripts" % words[0])
        if found.name in _SORTS and not redis70.applies(self._database):
            words[0] = AS_TWIN + found.name.encode()
            return self._run(ALL_COMMANDS[words[0]], words)
        # Scripts see no difference between the two nulls of RESP2.
        if found.in_resp2 and found.in_resp2 != AS_NULL_ARRAY and not self._is_resp3:
            words[0] = found.in_resp2
            found = resolve(words)
            assert isinstance(found, Command), "the command for RESP2 takes the same arguments"
            reply = self._run(found, words)
            if replies.NULL_ARRAY not in reply or redis70.applies(self._database):
                return reply
            # replies.lua would take a null array for an empty one.
            return replies.with_lines(reply, lambda line: replies.NIL if line == replies.NULL_ARRAY else line)
        return self._run(found, words)

    def _run(self, command: Command, words: list[bytes]) -> bytes:
        return command.run(self._database, words)

    def _find(self, words: list[bytes]) -> Command | Own | bytes:
        name = words[0].upper()
        own = _OWN.get(name)
        if own is not None:
            run, min_args, max_args = own
            return run if min_args <= len(words) - 1 <= max_args else WRONG_COUNT
        version = self._database.shared.version
        if name in _forbidden(version):
            return FORBIDDEN
        resolved = resolve(words, version)
        if isinstance(resolved, bytes):
            return _UNKNOWN if resolved.startswith(b"-ERR unknown") else WRONG_COUNT
        return _UNKNOWN if resolved.internal else resolved

    # Commands that a connection answers itself outside of scripts.

    def _time(self, words: list[bytes]) -> bytes:
        seconds, milliseconds = divmod(self._database.time_ms, 1000)
        return replies.strings([b"%d" % seconds, b"%d" % (1000 * milliseconds)])

    def _ping(self, words: list[bytes]) -> bytes:
        return replies.bulk(words[1]) if len(words) > 1 else b"+PONG\r\n"

    def _echo(self, words: list[bytes]) -> bytes:
        return replies.bulk(words[1])

    def _select(self, words: list[bytes]) -> bytes:
        try:
            number = parse_database(words[1])
        except CommandFailed as failure:
            return failure.reply
        shared = self._database.shared
        if number and self._may_write:
            shared.is_extended = True
        self._database = shared.database(number)
        return replies.OK


Own = Callable[[ScriptCalls, list[bytes]], bytes]
_OWN: Final[dict[bytes, tuple[Own, int, int]]] = {
    b"TIME": (ScriptCalls._time, 0, 0),
    b"PING": (ScriptCalls._ping, 0, 1),
    b"ECHO": (ScriptCalls._echo, 1, 1),
    b"SELECT": (ScriptCalls._select, 1, 1),
}
"""The commands that `ScriptCalls` answers itself, each with its minimum and maximum number of arguments."""


@cache
def _forbidden(version: int) -> frozenset[bytes]:
    """The first words of the commands that scripts may not call in this cluster version."""
    known = {name: command for name, command in COMMANDS.items() if command.since <= version}
    names = _CONNECTION_COMMANDS | {name.split()[0] for name, command in known.items() if "noscript" in command.flags}
    if version < REDIS_74_SINCE:
        names |= redis70.NOT_IN_SCRIPTS
    return names


@cache
def _usual_calls(version: int) -> dict[bytes, Command]:
    """The commands that need no further checks, by their names in upper and lower case."""
    calls = {}
    for command in COMMANDS.values():
        name = command.name.encode()
        is_allowed = command.since <= version and name not in _forbidden(version)
        has_other_form = bool(command.in_resp2) or command.name in _SORTS
        if is_allowed and not has_other_form and command.wait is None and b" " not in name:
            calls[name] = command
            calls[name.lower()] = command
    return calls


def _words(arguments: list[Any], database: Database) -> list[bytes] | bytes:
    """The arguments as bytes, or the error reply."""
    for position, argument in enumerate(arguments):
        if type(argument) is bytes:
            continue
        if type(argument) is int and -_MAX_EXACT_INTEGER < argument < _MAX_EXACT_INTEGER:
            arguments[position] = b"%d" % argument
        elif type(argument) in (int, float):
            # NaN has a sign in C, and is usually negative. Since Redis 7.2, zero has none.
            number = float(argument) if redis70.applies(database) else argument + 0.0
            as_text = redis70.double_format(database)
            arguments[position] = b"-nan" if isnan(number) else as_text(number)
        else:
            return _WRONG_TYPE
    return arguments or _NO_ARGUMENTS
