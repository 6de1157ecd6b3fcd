"""OBJECT and MEMORY: information about stored values, for tools.

Redis reports how it stores a value. This module returns what Redis would usually report, derived only from the value,
so that every server gives the same answer.
"""

from itertools import islice
from typing import Final, assert_never

from tfraft.store import replies
from tfraft.store.arguments import option_pairs, to_integer
from tfraft.store.command import AFTER_SUBCOMMAND, Declarations
from tfraft.store.compat import redis70
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.long_string import LongString, StringValue
from tfraft.store.numbers import parse_integer
from tfraft.store.state.database import Database
from tfraft.store.types.chunked_value import ChunkedValue
from tfraft.store.types.expiring_hash import ExpiringHashValue
from tfraft.store.types.list_value import ListValue
from tfraft.store.types.values import HashValue, SetValue, Value

command = Declarations("key")

# The limits up to which Redis uses its compact encodings (embstr, listpack and intset).
_MAX_EMBEDDED_BYTES: Final = 44
_MAX_COMPACT_MEMBERS: Final = 512
_MAX_LISTPACK_MEMBER_BYTES: Final = 64
_MAX_LISTPACK_SET_MEMBERS: Final = 128
_MAX_LIST_BYTES: Final = 8 * 1024

_DEFAULT_SAMPLES: Final = 5
_KEY_BYTES: Final = 150
_MEMBER_BYTES: Final = 120
"""Approximate memory per key or member, in addition to its bytes: two Python objects and a dict entry."""


@command("OBJECT ENCODING key", since=1, arity=3, flags="readonly", keys=AFTER_SUBCOMMAND, access="RO", example="user")
def object_encoding(database: Database, args: list[bytes]) -> bytes:
    """Return the encoding that Redis would use for the value."""
    value = database.get(args[2])
    if value is None:
        return replies.NIL
    encoding = _encoding_of(value)
    is_listpack = encoding != b"intset" and _fits_listpack(value) and not redis70.applies(database)
    return replies.bulk(b"listpack" if is_listpack else encoding)


def _fits_listpack(value: Value) -> bool:
    """Whether the value is a list or a set that is small enough for the compact encoding."""
    if isinstance(value, SetValue):
        return len(value) <= _MAX_LISTPACK_SET_MEMBERS and max(map(len, value)) <= _MAX_LISTPACK_MEMBER_BYTES
    # Each item takes at least two more bytes.
    if not isinstance(value, ListValue) or 2 * len(value) > _MAX_LIST_BYTES:
        return False
    return sum(size + 2 for size in value.sizes()) <= _MAX_LIST_BYTES


def _encoding_of(value: Value) -> bytes:
    match value:
        case bytes():
            if parse_integer(value) is not None:
                return b"int"
            return b"embstr" if len(value) <= _MAX_EMBEDDED_BYTES else b"raw"
        case LongString():
            return b"raw"
        case HashValue():
            is_small = len(value) <= _MAX_COMPACT_MEMBERS and all(
                len(word) <= _MAX_LISTPACK_MEMBER_BYTES for field in value.items() for word in field
            )
            if not is_small:
                return b"hashtable"
            has_deadlines = isinstance(value, ExpiringHashValue) and value.next_deadline_ms() is not None
            return b"listpackex" if has_deadlines else b"listpack"
        case SetValue():
            is_small = len(value) <= _MAX_COMPACT_MEMBERS and all(parse_integer(member) is not None for member in value)
            return b"intset" if is_small else b"hashtable"
        case ChunkedValue():
            return value.encoding()
        case _:
            assert_never(value)


@command("OBJECT REFCOUNT key", since=1, arity=3, flags="readonly", keys=AFTER_SUBCOMMAND, example="user")
def object_refcount(database: Database, args: list[bytes]) -> bytes:
    """Always return 1, since values are not shared."""
    return replies.NIL if database.get(args[2]) is None else replies.integer(1)


@command("OBJECT IDLETIME key", since=1, arity=3, flags="readonly", keys=AFTER_SUBCOMMAND, example="user")
def object_idletime(database: Database, args: list[bytes]) -> bytes:
    """Always return an error, since access times are not stored."""
    # This only replays old entries: the command is refused before the log (see `store/refused.py`).
    return replies.NIL if database.get(args[2]) is None else replies.integer(0)


@command("OBJECT FREQ key", since=1, arity=3, flags="readonly", keys=AFTER_SUBCOMMAND, example="nothing")
def object_freq(database: Database, args: list[bytes]) -> bytes:
    """Always return an error, since access frequencies are not stored."""
    if database.get(args[2]) is None:
        return replies.NIL
    raise CommandFailed(
        b"ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching "
        b"between policies at runtime LRU and LFU data will take some time to adjust."
    )


@command("OBJECT HELP", since=1, arity=2, flags="loading stale", keys=None)
def object_help(database: Database, args: list[bytes]) -> bytes:
    """List the OBJECT commands."""
    return replies.subcommands(
        args[0],
        b"ENCODING <key>",
        b"    Return the encoding that Redis would use for the value.",
        b"FREQ <key>",
        b"    An error: how often a key is used is not kept.",
        b"IDLETIME <key>",
        b"    Always return 0, since access times are not stored.",
        b"REFCOUNT <key>",
        b"    Always return 1, since values are not shared.",
        b"HELP",
        redis70.help_of_help(database),
    )


@command(
    "MEMORY USAGE key [SAMPLES count]",
    since=1,
    arity=-3,
    flags="readonly",
    keys=AFTER_SUBCOMMAND,
    categories="",
    example="user",
)
def memory_usage(database: Database, args: list[bytes]) -> bytes:
    """Return the approximate memory usage of a key and its value in bytes."""
    samples = _DEFAULT_SAMPLES  # The number of members to examine; 0 means all.
    for _, text in option_pairs(args[3:], b"SAMPLES"):
        samples = to_integer(text)
        if samples < 0:
            raise BadSyntax
    value = database.get(args[2])
    return replies.NIL if value is None else replies.integer(_KEY_BYTES + len(args[2]) + value_bytes(value, samples))


def value_bytes(value: Value, samples: int) -> int:
    """The approximate size of a value, from this many of its members; 0 means all."""
    if isinstance(value, StringValue):
        return len(value)
    sizes = value.sizes() if isinstance(value, ChunkedValue) else map(_member_bytes, value.items())
    sampled_sizes = list(islice(sizes, samples or None))
    return len(value) * (_MEMBER_BYTES + sum(sampled_sizes) // max(len(sampled_sizes), 1))


def _member_bytes(member: tuple[bytes, bytes | None]) -> int:
    name, content = member
    return len(name) + len(content or b"")


@command("MEMORY HELP", since=1, arity=2, flags="loading stale", keys=None, categories="")
def memory_help(database: Database, args: list[bytes]) -> bytes:
    """List the MEMORY commands."""
    return replies.subcommands(
        args[0],
        b"USAGE <key> [SAMPLES <count>]",
        b"    Return the approximate memory usage of a key and its value in bytes, from SAMPLES members "
        b"(5; 0 means all).",
        b"HELP",
        redis70.help_of_help(database),
    )
