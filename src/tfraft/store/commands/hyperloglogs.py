"""The commands for HyperLogLogs, which are strings in a special format (see `store/types/hyperloglog.py`)."""

from collections.abc import Iterator
from typing import Final

from tfraft.store import replies
from tfraft.store.command import ALL_KEYS, Declarations
from tfraft.store.commands.strings import string_at
from tfraft.store.failures import CommandFailed
from tfraft.store.state.database import Database
from tfraft.store.types.hyperloglog import EMPTY, estimate, is_hyperloglog, registers_of, union, value_of, with_elements

command = Declarations("hyperloglog")

_DAMAGED: Final = b"INVALIDOBJ Corrupted HLL object detected"


@command(
    "PFADD key [element …]",
    since=2,
    arity=-2,
    flags="write denyoom fast",
    access="RW insert",
    example="visitors ann bob joe",
)
def pfadd(database: Database, args: list[bytes]) -> bytes:
    """Add elements to a HyperLogLog. Returns 1 if the estimate may have changed, else 0."""
    before = _value_at(database, args[1])
    after = with_elements(before or EMPTY, args[2:])
    if after is None:
        raise CommandFailed(_DAMAGED)
    if after is before:
        return replies.integer(0)
    database.put_back(args[1], after, b"pfadd")
    return replies.integer(1)


@command(
    "PFCOUNT key [key …]", since=2, arity=-2, flags="readonly", keys=ALL_KEYS, access="RW access", example="visitors"
)
def pfcount(database: Database, args: list[bytes]) -> bytes:
    """Return the approximate number of different elements in HyperLogLogs, with an error of about 0.8 %."""
    return replies.integer(estimate(union(_registers_at(database, args[1:]))))


@command(
    "PFMERGE destination [key …]",
    since=2,
    arity=-2,
    flags="write denyoom expands",
    keys=ALL_KEYS,
    access="RW access insert, RO access",
    example="total visitors",
)
def pfmerge(database: Database, args: list[bytes]) -> bytes:
    """Add the elements of HyperLogLogs to the first one."""
    registers = union(_registers_at(database, args[1:]))
    database.put_back(args[1], value_of(registers, is_dense=False), b"pfadd")
    return replies.OK


def _value_at(database: Database, key: bytes) -> bytes | None:
    value = string_at(database, key)
    if value is not None and not is_hyperloglog(value):
        raise CommandFailed(b"WRONGTYPE Key is not a valid HyperLogLog string value.")
    return value


def _registers_at(database: Database, keys: list[bytes]) -> Iterator[bytes]:
    """The registers of all existing keys."""
    for key in keys:
        if (value := _value_at(database, key)) is not None:
            registers = registers_of(value)
            if registers is None:
                raise CommandFailed(_DAMAGED)
            yield registers
