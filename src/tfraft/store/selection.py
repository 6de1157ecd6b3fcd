"""How commands refer to one of several databases.

Clients choose a database with SELECT. Their server sends commands for any database other than 0 as

    TF.IN <number> <command> [argument …]

so that the log shows what each command refers to, and commands for the first database need no additional bytes.
"""

from typing import Final

from tfraft.store.arguments import to_integer
from tfraft.store.failures import CommandFailed
from tfraft.store.state.database import Database
from tfraft.store.transactions import EXEC
from tfraft.support.batch_format import EACH

DATABASES: Final = 16
"""The number of databases."""
IN: Final = b"TF.IN"
NOT_INSIDE: Final = frozenset([IN, EACH, EXEC])
"""The commands that TF.IN does not execute."""


def parse_database(text: bytes) -> int:
    """The number of a database. Raises CommandFailed if there is no such database."""
    number = to_integer(text)
    if not -(1 << 31) <= number < 1 << 31:
        raise CommandFailed(b"ERR value is out of range, value must between -2147483648 and 2147483647")
    if not 0 <= number < DATABASES:
        raise CommandFailed(b"ERR DB index is out of range")
    return number


def in_database(number: int, args: list[bytes]) -> list[bytes]:
    """The arguments that execute the command `args` in this database."""
    return [IN, b"%d" % number, *args] if number else args


def resolve_database(database: Database, args: list[bytes]) -> tuple[Database, list[bytes]]:
    """The database and the command that `args` refers to, if it is a valid TF.IN; otherwise `database` and `args`
    unchanged."""
    if args[0] != IN or len(args) < 3 or args[2].upper() in NOT_INSIDE:
        return database, args
    try:
        return database.shared.database(parse_database(args[1])), args[2:]
    except CommandFailed:
        return database, args
