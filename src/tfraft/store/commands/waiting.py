"""The internal commands for clients that wait for members of a key, as with BLPOP, and helpers for blocking commands.

A command itself never waits: within a transaction or a script, its client gets the nil, as in Redis. Otherwise, the
server sends it in a TF.BLOCK (see `serving.py`).
If the command refers to the current moment, as XREAD does with `$`, the reply is the byte `LATER`, followed by the
command to send next time. The commands that end a wait work on the tickets of both TF.BLOCK and TF.WAIT.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_long_double
from tfraft.store.command import Declarations, Wait, counted_keys
from tfraft.store.commands.serving import dismiss, take_back
from tfraft.store.compat import redis70
from tfraft.store.compat.waiting import put_back_taken
from tfraft.store.failures import CommandFailed
from tfraft.store.numbers import MAX_INTEGER
from tfraft.store.state.database import Database

command = Declarations("key")

LEAVE: Final = b"TF.LEAVE"
DELIVERED: Final = b"TF.DELIVERED"
RETURN: Final = b"TF.RETURN"

_UNITS_PER_SECOND: Final = 1 << 16_445  # See `LongDouble`.


@lru_cache(maxsize=256)  # Parsing takes longer than everything else, and clients use few different timeouts.
def parse_timeout(text: bytes) -> int:
    """The timeout in milliseconds, given in seconds, rounded up; 0 means forever. See `check_timeout` for its range."""
    seconds = to_long_double(text, b"ERR timeout is not a float or out of range")
    return (seconds * 1000 + _UNITS_PER_SECOND - 1) // _UNITS_PER_SECOND


def check_timeout(database: Database, text: bytes) -> None:
    """Fail unless `text` is a timeout in seconds."""
    timeout_ms = parse_timeout(text)
    check_end(database, timeout_ms)
    if not 0 <= timeout_ms <= MAX_INTEGER:  # In Redis 7.0, a higher number overflows.
        raise CommandFailed(b"ERR timeout is negative")


def check_end(database: Database, timeout_ms: int) -> None:
    """Fail if the end of a timeout does not fit into 64 bits."""
    if timeout_ms > MAX_INTEGER - database.time_ms and not redis70.applies(database):
        raise CommandFailed(b"ERR timeout is out of range")


def wait_for_any(type_name: bytes) -> Callable[[list[bytes]], Wait]:
    """What BLPOP and BZPOPMIN wait for: all arguments but the last are keys."""
    return lambda args: Wait(args[1:-1], parse_timeout(args[-1]), type_name)


def wait_for_counted(type_name: bytes) -> Callable[[list[bytes]], Wait]:
    """What BLMPOP and BZMPOP wait for: the timeout comes first, then the number of keys."""
    return lambda args: Wait(counted_keys(args, 2), parse_timeout(args[1]), type_name)


def words_in(reply: bytes) -> list[bytes]:
    """The strings and numbers in an array, as arguments of a command. Arrays in it are flattened."""
    return list(_words(replies.parse(reply)))


def _words(reply: replies.Reply) -> Iterator[bytes]:
    match reply:
        case list():
            for member in reply:
                yield from _words(member)
        case float():
            yield b"%.17g" % reply
        case _:
            assert isinstance(reply, bytes), "blocking pops return only strings and scores"
            yield reply


@command("TF.LEAVE ticket [ticket …]", since=2, arity=-2, flags="write", keys=None)
def tf_leave(database: Database, args: list[bytes]) -> bytes:
    """Remove the tickets of clients that do not wait any more."""
    dismiss(database.shared, args[1:])
    return replies.OK


@command("TF.DELIVERED ticket [ticket …]", since=2, arity=-2, flags="write", keys=None)
def tf_delivered(database: Database, args: list[bytes]) -> bytes:
    """Confirm that clients have what was taken for them."""
    for ticket in args[1:]:
        database.shared.old_taken.pop(ticket, None)
        database.shared.deliveries.pop(ticket)
    return replies.OK


@command("TF.RETURN ticket [ticket …]", since=2, arity=-2, flags="write", keys=None)
def tf_return(database: Database, args: list[bytes]) -> bytes:
    """Put back what was taken for clients that have disconnected, and end their waits."""
    put_back_taken(database.shared, args[1:])
    dismiss(database.shared, args[1:])
    take_back(database.shared, args[1:])
    return replies.OK
