"""Commands for features that do not exist here: functions, modules, the slow log and latency monitoring.

Tools query or clear these before they start. They get the replies of a Redis that has no entries. Commands that would
create entries do not exist.
"""

from tfraft.resp.commands.declaration import ConnectionCommand, RunCommand, container
from tfraft.resp.state import ClientState
from tfraft.store import replies
from tfraft.store.numbers import parse_integer

_NOTHING = replies.array([])
NOT_BUSY = b"-NOTBUSY No scripts in execution right now.\r\n"


def _always(reply: bytes) -> RunCommand:
    return lambda client, args: reply


def _flush(error: bytes) -> RunCommand:
    """A command that clears an empty list. It returns `error` if an option is invalid."""

    def run(client: ClientState, args: list[bytes]) -> bytes:
        return replies.OK if all(word.upper() in (b"SYNC", b"ASYNC") for word in args[2:]) else error

    return run


def _slowlog_get(client: ClientState, args: list[bytes]) -> bytes:
    count = parse_integer(args[2]) if len(args) > 2 else 0
    if count is None or count < -1:
        return b"-ERR count should be greater than or equal to -1\r\n"
    return _NOTHING


def _member(
    name: str, arguments: str, summary: str, run: RunCommand, least: int = 0, most: int | None = 0
) -> ConnectionCommand:
    usage = f"{name.replace('|', ' ')} {arguments}".rstrip()
    return ConnectionCommand(name, usage, summary, "server", run, least, most)


_FUNCTIONS = (
    _member(
        "FUNCTION|FLUSH",
        "[ASYNC | SYNC]",
        "No effect: functions are not supported.",
        _flush(b"-ERR FUNCTION FLUSH only supports SYNC|ASYNC option\r\n"),
        most=1,
    ),
    _member("FUNCTION|KILL", "", "Return an error, since functions are not supported.", _always(NOT_BUSY)),
    _member("FUNCTION|LIST", "[LIBRARYNAME pattern] [WITHCODE]", "Return an empty list.", _always(_NOTHING), most=3),
)
_SLOW = (
    _member(
        "SLOWLOG|GET", "[count]", "Return an empty list, since slow commands are not logged.", _slowlog_get, most=1
    ),
    _member("SLOWLOG|LEN", "", "Return 0.", _always(replies.integer(0))),
    _member("SLOWLOG|RESET", "", "No effect.", _always(replies.OK)),
)
_LATENCIES = (
    _member(
        "LATENCY|HISTORY", "event", "Return an empty list, since latencies are not recorded.", _always(_NOTHING), 1, 1
    ),
    _member("LATENCY|LATEST", "", "Return an empty list.", _always(_NOTHING)),
    _member("LATENCY|RESET", "[event …]", "Return 0.", _always(replies.integer(0)), most=None),
)
_MODULES = (_member("MODULE|LIST", "", "Return an empty list, since modules are not supported.", _always(_NOTHING)),)

COMMANDS = (
    container("FUNCTION", "A container for function commands. Functions are not supported.", "server", _FUNCTIONS),
    container("SLOWLOG", "A container for slow log commands. The slow log is always empty.", "server", _SLOW),
    container("LATENCY", "A container for latency commands. Latencies are not recorded.", "server", _LATENCIES),
    container("MODULE", "A container for module commands. Modules are not supported.", "server", _MODULES),
)
