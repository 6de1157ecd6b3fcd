"""The internal commands for clients that wait for members of a key, as with BLPOP, and the parts of their declarations.

A command itself never waits: within a transaction or a script, its client gets the nil, as in Redis. Otherwise, the
server sends it in a TF.BLOCK (see `serving`) or, before cluster version 3, in a TF.WAIT (see `wait_queues`). If it
refers to the current moment, as XREAD does with `$`, the reply is LATER and the command to repeat instead. The commands
that end a wait work on tickets of both kinds.

A server may crash after TF.WAIT has taken an item, and before its client has the reply. That would lose the item, and
a job. So the state keeps what was taken, and puts it back unless TF.DELIVERED confirms it within
`CONFIRMED_WITHIN_MS` of log time. If the server crashes between the reply and the confirmation, which follows some
milliseconds later, another client gets the item, too.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import takewhile
from typing import Final

from tfraft.store import codec, redis70, registry, replies
from tfraft.store.arguments import to_long_double
from tfraft.store.command import TWO_KEYS, Command, Declarations, Wait, counted_keys
from tfraft.store.commands.serving import LATER, dismiss, take_back
from tfraft.store.database import Database
from tfraft.store.deliveries import Items
from tfraft.store.failures import CommandFailed
from tfraft.store.numbers import MAX_INTEGER
from tfraft.store.shared import Shared, Taken

command = Declarations("key")

WAIT: Final = b"TF.WAIT"
LEAVE: Final = b"TF.LEAVE"
DELIVERED: Final = b"TF.DELIVERED"
RETURN: Final = b"TF.RETURN"

CONFIRMED_WITHIN_MS: Final = 10_000
"""Longer than a server waits for the answer to a write: after that, it tells the client that the outcome is unknown."""

_UNITS_PER_SECOND: Final = 1 << 16_445  # See `LongDouble`.


@lru_cache(maxsize=256)  # Parsing takes longer than everything else, and clients use few different timeouts.
def parse_timeout(text: bytes) -> int:
    """The timeout in milliseconds, given in seconds, rounded up; 0 means forever. See `check_timeout` for its range."""
    seconds = to_long_double(text, b"ERR timeout is not a float or out of range")
    return -(-seconds * 1000 // _UNITS_PER_SECOND)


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


@command(
    "TF.WAIT command [argument …] ticket", since=2, arity=-5, flags="write", keys=None, wraps=lambda args: [args[1:-1]]
)
def tf_wait(database: Database, args: list[bytes]) -> bytes:
    """Execute a command, and queue a ticket if the client has to wait."""
    words, ticket = args[1:-1], args[-1]
    inner = registry.resolve(words, database.shared.version)
    if isinstance(inner, bytes):
        return inner
    reply = inner.run(database, words)
    waiting = database.shared.waiting
    if reply not in (replies.NIL, replies.NULL_ARRAY):
        waiting.remove([ticket])
        if is_pop(inner) and not reply.startswith(b"-"):
            _note_taken(database, ticket, words, reply)
        return reply
    if inner.wait is None or (wait := inner.wait(words)) is None:
        waiting.remove([ticket])
        return replies.NIL
    waiting.add(ticket, [(database, key, wait.type_name) for key in dict.fromkeys(wait.keys)])
    later = words if inner.repeat_as is None else inner.repeat_as(database, words)
    return replies.NIL if later == words else LATER + codec.encode(later)


def is_pop(blocking: Command) -> bool:
    """Whether TF.WAIT keeps what this command takes. It does not if the command moves it to another list."""
    return blocking.taken is not None and blocking.keys != TWO_KEYS


def _note_taken(database: Database, ticket: bytes, words: list[bytes], reply: bytes) -> None:
    database.shared.taken[ticket] = Taken(database.time_ms + CONFIRMED_WITHIN_MS, database.number, words, reply)


@command("TF.LEAVE ticket [ticket …]", since=2, arity=-2, flags="write", keys=None)
def tf_leave(database: Database, args: list[bytes]) -> bytes:
    """Remove the tickets of clients that do not wait any more."""
    database.shared.waiting.remove(args[1:])
    dismiss(database.shared, args[1:])
    return replies.OK


@command("TF.DELIVERED ticket [ticket …]", since=2, arity=-2, flags="write", keys=None)
def tf_delivered(database: Database, args: list[bytes]) -> bytes:
    """Confirm that clients have what was taken for them."""
    for ticket in args[1:]:
        database.shared.taken.pop(ticket, None)
        database.shared.deliveries.pop(ticket)
    return replies.OK


@command("TF.RETURN ticket [ticket …]", since=2, arity=-2, flags="write", keys=None)
def tf_return(database: Database, args: list[bytes]) -> bytes:
    """Put back what was taken for clients that have disconnected, and end their waits."""
    _put_back(database.shared, args[1:])
    dismiss(database.shared, args[1:])
    take_back(database.shared, args[1:])
    return replies.OK


def put_back_late(shared: Shared, time_ms: int) -> None:
    """Put back what was not confirmed in time. The earliest deadline comes first."""
    _put_back(shared, [*takewhile(lambda ticket: shared.taken[ticket].deadline_ms <= time_ms, shared.taken)])


def _put_back(shared: Shared, tickets: list[bytes]) -> None:
    for ticket in tickets:
        taken = shared.taken.pop(ticket, None)
        taker = None if taken is None else registry.resolve(taken.words)
        if taken is not None and isinstance(taker, Command) and taker.taken is not None:
            registry.run(shared.database(taken.database), _undo(taker.taken(taken.words, taken.reply)))


def _undo(items: Items) -> list[bytes]:
    if items.scores is None:
        return [b"LPUSH" if items.from_start else b"RPUSH", items.key, *reversed(items.members)]
    return [
        b"ZADD",
        items.key,
        *(word for member, score in items.scores.items() for word in (b"%.17g" % score, member)),
    ]
