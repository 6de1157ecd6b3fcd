"""The commands for whole databases, and for several of them (see `store/selection.py`)."""

from collections.abc import Iterable

from tfraft.store import registry, replies
from tfraft.store.command import Declarations
from tfraft.store.commands.keys import SAME_OBJECT, move_key
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.numbers import parse_integer
from tfraft.store.selection import NOT_INSIDE, parse_database, resolve_database
from tfraft.store.state.database import Database

command = Declarations("key")


@command("DBSIZE", since=1, arity=1, flags="readonly fast", keys=None)
def dbsize(database: Database, args: list[bytes]) -> bytes:
    """Return the number of keys."""
    return replies.integer(len(database))


@command("FLUSHDB [ASYNC | SYNC]", since=1, arity=-1, flags="write", keys=None, categories="@dangerous @keyspace")
def flushdb(database: Database, args: list[bytes]) -> bytes:
    """Remove all keys of the database."""
    return _flush([database], args)


@command("FLUSHALL [ASYNC | SYNC]", since=1, arity=-1, flags="write", keys=None, categories="@dangerous @keyspace")
def flushall(database: Database, args: list[bytes]) -> bytes:
    """Remove all keys of all databases."""
    return _flush(database.shared.databases.values(), args)


def _flush(databases: Iterable[Database], args: list[bytes]) -> bytes:
    match [word.upper() for word in args[1:]]:
        case [] | [b"ASYNC" | b"SYNC"]:
            for database in databases:
                database.clear()
            return replies.OK
        case _:
            raise BadSyntax


@command("MOVE key database", since=2, arity=3, flags="write fast", access="RW access update", example="greeting 1")
def move(database: Database, args: list[bytes]) -> bytes:
    """Move a key to another database. Returns 1 if it was moved, 0 if it does not exist or exists there."""
    key = args[1]
    target = database.shared.database(parse_database(args[2]))
    if target is database:
        raise CommandFailed(SAME_OBJECT)
    if database.get(key) is None or target.get(key) is not None:
        return replies.integer(0)
    database.shared.is_extended = True
    move_key(database, key, target, key)
    return replies.integer(1)


@command(
    "SWAPDB database database",
    since=2,
    arity=3,
    flags="write fast",
    keys=None,
    categories="@dangerous @keyspace",
    example="0 1",
)
def swapdb(database: Database, args: list[bytes]) -> bytes:
    """Exchange the contents of two databases."""
    for text, which in zip(args[1:], (b"first", b"second"), strict=True):
        number = parse_integer(text)
        if number is None or not -(1 << 31) <= number < 1 << 31:
            raise CommandFailed(b"ERR invalid %b DB index" % which)
    first = parse_database(args[1])
    second = parse_database(args[2])
    if first != second:
        database.shared.swap(first, second)
    return replies.OK


def _reads_inside(args: list[bytes]) -> bool:
    """Whether a TF.IN changes nothing: its inner command only reads, or is not allowed."""
    return args[2].upper() in NOT_INSIDE or registry.is_read(args[2:])


@command(
    "TF.IN database command [argument …]",
    since=2,
    arity=-3,
    flags="write",
    keys=None,
    is_read=_reads_inside,
    wraps=lambda args: [args[2:]],
)
def tf_in(database: Database, args: list[bytes]) -> bytes:
    """Execute a command in another database."""
    target, inner = resolve_database(database, args)
    if inner is args:  # `resolve_database` returns invalid arguments unchanged.
        raise CommandFailed(b"ERR TF.IN takes the number of a database and a single command")
    if target is not database.shared.database_0 and not _reads_inside(args):
        database.shared.is_extended = True
    return registry.run(target, inner)


@command("TF.KEYSPACE", since=1, arity=1, flags="readonly", keys=None)
def tf_keyspace(database: Database, args: list[bytes]) -> bytes:
    """Return the figures that INFO shows about the keyspace.

    These are the number of keys, the number of keys with a deadline, their average remaining time to live in
    milliseconds, and the number of keys that have expired in all databases. For each other database that has keys, its
    number and the first three numbers follow."""
    databases = database.shared.databases
    counts = [*_counts(database), sum(other.expired for other in databases.values())]
    for number, other in sorted(databases.items()):
        if number and len(other):
            counts.append(number)
            counts += _counts(other)
    return replies.integers(counts)


def _counts(database: Database) -> list[int]:
    return [len(database), database.expiring, database.average_left_ms()]
