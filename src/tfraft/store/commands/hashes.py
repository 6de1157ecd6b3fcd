"""The commands for hashes. The commands for the deadlines of fields are in `hash_expiry.py`."""

from collections.abc import Collection, Iterable, Iterator
from functools import partial
from itertools import chain

from tfraft.errors import CommandError
from tfraft.store import replies
from tfraft.store.arguments import empty_if_missing, float_sum, integer_sum, to_integer, to_long_double
from tfraft.store.command import AS_TWIN, Declarations, is_twin, options_since
from tfraft.store.failures import CommandFailed
from tfraft.store.numbers import format_float, is_infinite
from tfraft.store.sampling import one_of, parse_sample, sample_of
from tfraft.store.scanning import parse_cursor, scan_members
from tfraft.store.state.database import Database
from tfraft.store.types.values import HashValue

command = Declarations("hash")

BAD_NUMBER_OF_FIELDS = b"ERR Number of fields must be a positive integer"


def hash_at(database: Database, key: bytes) -> HashValue:
    """The hash at `key`, read-only; empty if the key does not exist."""
    value = database.get(key)
    return value if isinstance(value, HashValue) else empty_if_missing(value, HashValue)


def hash_for_change(database: Database, key: bytes, names: Collection[bytes]) -> HashValue:
    """Like `hash_at`, but these fields may be changed in place. After adding fields, call `put_back`."""
    value = database.for_change(key, names)
    return value if isinstance(value, HashValue) else empty_if_missing(value, HashValue)


def parse_fields(words: list[bytes], bad_number: bytes = BAD_NUMBER_OF_FIELDS) -> list[bytes]:
    """The fields in `words`, which has the form `FIELDS numfields field …`."""
    if words[0].upper() != b"FIELDS":
        raise CommandFailed(b"ERR Mandatory argument FIELDS is missing or not at the right position")
    if to_integer(words[1], bad_number, minimum=1) != len(words) - 2:
        raise CommandFailed(b"ERR The `numfields` parameter must match the number of arguments")
    return words[2:]


def colon_pairs(args: list[bytes]) -> list[bytes]:
    """Rewrite `HSET hash field:value …` as `HSET hash field value …`. Other commands are returned unchanged.

    The colon form is recognised if every argument has a colon. It is split at the first one, so that values can contain
    colons. Raises CommandError, showing both forms, if an HSET has neither form."""
    if args[0].upper() != b"HSET":
        return args
    pairs = args[2:]
    if pairs and all(b":" in pair for pair in pairs):
        return args[:2] + [part for pair in pairs for part in pair.split(b":", 1)]
    if pairs and len(pairs) % 2 == 0:
        return args
    raise CommandError(
        "HSET needs field:value pairs, or fields and values in turn: HSET user name:Ada  or  HSET user name Ada"
    )


# --- Single fields ---


@command(
    "HSET hash field value [field value …]",
    since=1,
    arity=-4,
    args_step=2,
    flags="write denyoom fast",
    access="RW update",
    example="user name Ada site https://a.b/c",
)
def hset(database: Database, args: list[bytes]) -> bytes:
    """Set fields of a hash, at the prompt also as field:value. Returns the number of new fields."""
    fields = hash_for_change(database, args[1], args[2::2])
    size_before = len(fields)
    for position in range(2, len(args), 2):
        fields[args[position]] = args[position + 1]
    database.put_back(args[1], fields, b"hset")
    return replies.integer(len(fields) - size_before)


@command.like(hset, "HMSET hash field value [field value …]", since=1, example="user name Grace born 1906")
def hmset(database: Database, args: list[bytes]) -> bytes:
    """Set fields of a hash, as HSET does. Returns OK."""
    hset(database, args)
    return replies.OK


@command(
    "HSETNX hash field value", since=1, arity=4, flags="write denyoom fast", access="RW insert", example="user visits 1"
)
def hsetnx(database: Database, args: list[bytes]) -> bytes:
    """Set a field of a hash if the field does not exist. Returns 1 if it was set, else 0."""
    fields = hash_for_change(database, args[1], args[2:3])
    if args[2] in fields:
        return replies.integer(0)
    fields[args[2]] = args[3]
    database.put_back(args[1], fields, b"hset")
    return replies.integer(1)


@command("HGET hash field", since=1, arity=3, flags="readonly fast", example="user site")
def hget(database: Database, args: list[bytes]) -> bytes:
    """Return the value of a field of a hash, or nil if it does not exist."""
    value = hash_at(database, args[1]).get(args[2])
    return replies.NIL if value is None else replies.bulk(value)


@command("HMGET hash field [field …]", since=1, arity=-3, flags="readonly fast", example="user name born")
def hmget(database: Database, args: list[bytes]) -> bytes:
    """Return the values of fields of a hash, with nil for missing fields."""
    fields = hash_at(database, args[1])
    return replies.strings([fields.get(name) for name in args[2:]])


@command("HEXISTS hash field", since=1, arity=3, flags="readonly fast", access="RO", example="user born")
def hexists(database: Database, args: list[bytes]) -> bytes:
    """Return 1 if a hash has a field, else 0."""
    return replies.integer(args[2] in hash_at(database, args[1]))


@command("HSTRLEN hash field", since=1, arity=3, flags="readonly fast", access="RO", example="user name")
def hstrlen(database: Database, args: list[bytes]) -> bytes:
    """Return the length of the value of a field in bytes, or 0 if it does not exist."""
    return replies.integer(len(hash_at(database, args[1]).get(args[2], b"")))


@command("HDEL hash field [field …]", since=1, arity=-3, flags="write fast", access="RW delete", example="user name")
def hdel(database: Database, args: list[bytes]) -> bytes:
    """Remove fields of a hash. Returns the number of removed fields."""
    hash_at(database, args[1])  # Checks the type.
    return replies.integer(database.remove_members(args[1], args[2:], b"hdel"))


@command(
    "HGETDEL hash FIELDS numfields field [field …]",
    since=2,
    arity=-5,
    flags="write fast",
    access="RW access delete",
    example="user FIELDS 1 site",
)
def hgetdel(database: Database, args: list[bytes]) -> bytes:
    """Return the values of fields of a hash and remove them."""
    fields = hash_at(database, args[1])
    names = parse_fields(args[2:])
    values = {name: fields[name] for name in names if name in fields}
    reply = replies.strings([values.pop(name, None) for name in names])
    if reply is not replies.TOO_LARGE:
        database.remove_members(args[1], names, b"hdel")
    return reply


@command(
    "HINCRBY hash field increment",
    since=1,
    arity=4,
    flags="write denyoom fast",
    access="RW access update",
    example="user visits 5",
)
def hincrby(database: Database, args: list[bytes]) -> bytes:
    """Add an integer to a field of a hash. Returns the new value."""
    increment = to_integer(args[3])
    fields = hash_for_change(database, args[1], args[2:3])
    before = to_integer(fields.get(args[2], b"0"), b"ERR hash value is not an integer")
    number = integer_sum(before, increment)
    fields.replace(args[2], b"%d" % number)
    database.put_back(args[1], fields, b"hincrby")
    return replies.integer(number)


@command.like(hincrby, "HINCRBYFLOAT hash field increment", since=1, example="user height 1.75")
def hincrbyfloat(database: Database, args: list[bytes]) -> bytes:
    """Add a floating-point number to a field of a hash. Returns the new value."""
    increment = to_long_double(args[3])
    if is_infinite(increment):
        raise CommandFailed(b"ERR value is NaN or Infinity")
    fields = hash_for_change(database, args[1], args[2:3])
    number = to_long_double(fields.get(args[2], b"0"), b"ERR hash value is not a float")
    text = format_float(float_sum(number, increment))
    fields.replace(args[2], text)
    database.put_back(args[1], fields, b"hincrbyfloat")
    return replies.bulk(text)


# --- Whole hashes ---


@command("HLEN hash", since=1, arity=2, flags="readonly fast", access="RO", example="user")
def hlen(database: Database, args: list[bytes]) -> bytes:
    """Return the number of fields in a hash."""
    return replies.integer(len(hash_at(database, args[1])))


@command("HGETALL hash", since=1, arity=2, flags="readonly", example="user")
def hgetall(database: Database, args: list[bytes]) -> bytes:
    """Return all fields of a hash with their values."""
    fields = hash_at(database, args[1])
    return b"%%%d\r\n%b" % (len(fields), replies.joined_bulks(chain.from_iterable(fields.items())))


@command("HKEYS hash", since=1, arity=2, flags="readonly", example="user")
def hkeys(database: Database, args: list[bytes]) -> bytes:
    """Return the names of all fields of a hash."""
    return replies.bulks(hash_at(database, args[1]))


@command("HVALS hash", since=1, arity=2, flags="readonly", example="user")
def hvals(database: Database, args: list[bytes]) -> bytes:
    """Return the values of all fields of a hash."""
    return replies.bulks(hash_at(database, args[1]).values())


@command(
    "HRANDFIELD hash [count [WITHVALUES]]",
    since=1,
    arity=-2,
    flags="readonly",
    example="user 2 WITHVALUES",
    in_resp2=AS_TWIN,
)
def hrandfield(database: Database, args: list[bytes]) -> bytes:
    """Return random fields of a hash. With a negative count, fields can repeat."""
    if len(args) == 2:
        fields = hash_at(database, args[1])
        return replies.bulk(one_of(database, fields)) if fields else replies.NIL
    count = parse_sample(args[2:], b"WITHVALUES")
    fields = hash_at(database, args[1])
    names = sample_of(database, fields, count, lambda name: len(name) + len(fields[name]))
    if len(args) == 3:
        return replies.bulks(names)
    if is_twin(args):
        return replies.bulks(list(_with_values(fields, names)))
    return replies.array([replies.bulks((name, fields[name])) for name in names])


@command(
    "HSCAN hash cursor [MATCH pattern] [COUNT count] [NOVALUES]",
    since=1,
    arity=-3,
    flags="readonly",
    example="user 0 MATCH n* COUNT 100",
    later_options=options_since(2, b"NOVALUES", start=3),
)
def hscan(database: Database, args: list[bytes]) -> bytes:
    """Iterate over the fields of a hash. Start with cursor 0, and continue until it is 0 again."""
    cursor = parse_cursor(database, args[2])
    fields = hash_at(database, args[1])
    return scan_members(database, args, cursor, fields, partial(_with_values, fields), takes_novalues=True)


def _with_values(fields: HashValue, names: Iterable[bytes]) -> Iterator[bytes]:
    for name in names:
        yield name
        yield fields[name]
