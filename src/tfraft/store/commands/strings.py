"""The commands for strings: whole ones, several at once, counters, and parts."""

from collections.abc import Callable, Collection
from itertools import islice
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import (
    NOT_FINITE,
    TIME_OPTIONS,
    deadline_for,
    float_sum,
    integer_sum,
    invalid_deadline,
    to_integer,
    to_long_double,
)
from tfraft.store.command import ALL_KEYS, Declarations, KeyPositions, options_since
from tfraft.store.failures import BadSyntax, CommandFailed, WrongArity, WrongType
from tfraft.store.long_string import LongString, StringValue, join_if_long, overwrite_range
from tfraft.store.numbers import MAX_INTEGER, MIN_INTEGER, LongDouble, format_float, is_infinite, parse_integer
from tfraft.store.state.database import Database
from tfraft.store.types.values import MAX_VALUE_BYTES

command = Declarations("string")

Options = dict[bytes, bytes]
"""The options of a call by their names in upper case: `NX EX 60` becomes `{b"NX": b"", b"EX": b"60"}`."""

_OPTIONS_WITH_VALUE: Final = TIME_OPTIONS | {b"IFEQ", b"IFNE", b"BYINT", b"BYFLOAT", b"LBOUND", b"UBOUND"}
_EXCLUSIVE_OPTIONS: Final = (
    TIME_OPTIONS | {b"KEEPTTL", b"PERSIST"},
    frozenset((b"NX", b"XX", b"IFEQ", b"IFNE")),
    frozenset((b"BYINT", b"BYFLOAT")),
)
"""At most one option of each group is allowed. If the same option is repeated, its last value counts."""

_DELEX_OPTIONS: Final = frozenset((b"IFEQ", b"IFNE"))
_MSETEX_OPTIONS: Final = TIME_OPTIONS | {b"KEEPTTL", b"NX", b"XX"}
_SET_OPTIONS: Final = _MSETEX_OPTIONS | _DELEX_OPTIONS | {b"GET"}
_OPTIONS_THAT_READ: Final = frozenset((b"GET", b"IFEQ", b"IFNE"))
"""With these options, SET uses the old value, which must therefore be a string."""
_GETEX_OPTIONS: Final = TIME_OPTIONS | {b"PERSIST"}
_INCREX_OPTIONS: Final = _GETEX_OPTIONS | {b"BYINT", b"BYFLOAT", b"LBOUND", b"UBOUND", b"SATURATE", b"ENX"}

_KEY_VALUE_PAIRS: Final = KeyPositions(first=1, last=-1, step=2)


def string_at(database: Database, key: bytes) -> bytes | None:
    """The string at `key`; None if the key does not exist."""
    return join_if_long(stored_string_at(database, key))


def stored_string_at(database: Database, key: bytes) -> StringValue | None:
    """Like `string_at`, for commands that use only a part of the string: a `LongString` is not copied."""
    value = database.get(key)
    if value is not None and not isinstance(value, StringValue):
        raise WrongType
    return value


def _parse_options(words: list[bytes], allowed: Collection[bytes]) -> Options:
    """Raises BadSyntax if an option is not `allowed`, lacks its value, or excludes another one."""
    options: Options = {}
    rest = iter(words)
    for word in rest:
        name = word.upper()
        value = next(rest, None) if name in _OPTIONS_WITH_VALUE else b""
        if name not in allowed or value is None:
            raise BadSyntax
        options[name] = value
    if any(len(group & options.keys()) > 1 for group in _EXCLUSIVE_OPTIONS):
        raise BadSyntax
    return options


def _conditions_hold(options: Options, old_value: bytes | None) -> bool:
    """Whether NX, XX, IFEQ or IFNE allows the write. `old_value` is None if the key does not exist."""
    if old_value is None:
        return b"XX" not in options and b"IFEQ" not in options
    if b"IFEQ" in options:
        return old_value == options[b"IFEQ"]
    if b"IFNE" in options:
        return old_value != options[b"IFNE"]
    return b"NX" not in options


def _deadline_in(options: Options, database: Database, args: list[bytes]) -> int | None:
    """The deadline set by the options, in milliseconds since 1970; None if there is none."""
    for option, text in options.items():
        if option in TIME_OPTIONS:
            number = to_integer(text)
            deadline_ms = deadline_for(option, number, database.time_ms)
            if number <= 0 or deadline_ms > MAX_INTEGER:
                raise invalid_deadline(args)
            return deadline_ms
    return None


# --- Whole strings ---


def _access_of_set(args: list[bytes]) -> str:
    """What SET does to its key (see `Command.access`): it overwrites it, and with the option GET also reads it."""
    has_get = any(option.upper() == b"GET" for option in args[3:])
    return "RW access update" if has_get else "OW update"


@command(
    "SET key value [NX | XX | IFEQ value | IFNE value] [GET] "
    "[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
    since=1,
    arity=-3,
    flags="write denyoom",
    example='greeting "hello world"',
    access=_access_of_set,
    later_options=options_since(2, b"IFEQ", b"IFNE", start=3),
)
def set_(database: Database, args: list[bytes]) -> bytes:
    """Set a key to a string. An existing value of any type is overwritten.

    `args` has all words of the command, such as `[b"SET", b"greeting", b"hello"]`. The result is the encoded reply."""
    key = args[1]
    value = args[2]
    if len(args) == 3:  # There are no options.
        database.put(key, value)
        return replies.OK
    options = _parse_options(args[3:], _SET_OPTIONS)
    deadline_ms = _deadline_in(options, database, args)
    old_value = database.get(key)
    if not isinstance(old_value, bytes | None):
        # For NX and XX, it only matters that the key exists.
        old_value = string_at(database, key) if options.keys() & _OPTIONS_THAT_READ else b""
    is_allowed = _conditions_hold(options, old_value)
    if is_allowed:
        if b"KEEPTTL" in options:
            database.put_back(key, value, event=b"set")  # Unlike `put`, this keeps the key's deadline.
        else:
            database.put(key, value, deadline_ms)
    if b"GET" in options:
        return replies.bulk_or_nil(old_value)
    return replies.OK if is_allowed else replies.NIL


@command("GET key", since=1, arity=2, flags="readonly fast", example="greeting")
def get(database: Database, args: list[bytes]) -> bytes:
    """Return a string, or nil if the key does not exist."""
    value = database.get(args[1])
    if type(value) is bytes:  # Calling `string_at` and `replies.bulk` would double the time.
        return b"$%d\r\n%b\r\n" % (len(value), value)
    if value is None:
        return replies.NIL
    if not isinstance(value, LongString):
        raise WrongType
    return b"".join((b"$%d\r\n" % len(value), *value.chunks, b"\r\n"))


@command("SETNX key value", since=1, arity=3, flags="write denyoom fast", access="OW insert", example="code 1234")
def setnx(database: Database, args: list[bytes]) -> bytes:
    """Set a string if the key does not exist. Returns 1 if it was set, else 0."""
    if database.get(args[1]) is not None:
        return replies.integer(0)
    database.put(args[1], args[2])
    return replies.integer(1)


@command(
    "GETSET key value", since=1, arity=3, flags="write denyoom fast", access="RW access update", example="code 5678"
)
def getset(database: Database, args: list[bytes]) -> bytes:
    """Set a string and return the previous one, or nil if there was none."""
    before = string_at(database, args[1])
    database.put(args[1], args[2])
    return replies.bulk_or_nil(before)


@command("GETDEL key", since=1, arity=2, flags="write fast", access="RW access delete", example="code")
def getdel(database: Database, args: list[bytes]) -> bytes:
    """Return a string and remove it."""
    before = string_at(database, args[1])
    database.remove(args[1])
    return replies.bulk_or_nil(before)


@command(
    "DELEX key [IFEQ value | IFNE value]",
    since=2,
    arity=-2,
    flags="write fast",
    access="RW delete",
    example="code IFEQ 1234",
)
def delex(database: Database, args: list[bytes]) -> bytes:
    """Remove a key if its string is equal to a value, or is not. Returns 1 if it was removed, else 0."""
    options = _parse_options(args[2:], _DELEX_OPTIONS)
    if options and not _conditions_hold(options, string_at(database, args[1])):
        return replies.integer(0)
    was_removed = database.remove(args[1])
    return replies.integer(1 if was_removed else 0)


@command("SETEX key seconds value", since=1, arity=4, flags="write denyoom", access="OW update", example="token 60 abc")
def setex(database: Database, args: list[bytes]) -> bytes:
    """Set a string with a time to live in seconds."""
    database.put(args[1], args[3], _deadline_in({b"EX": args[2]}, database, args))
    return replies.OK


@command.like(setex, "PSETEX key milliseconds value", since=1, example="token 1500 abc")
def psetex(database: Database, args: list[bytes]) -> bytes:
    """Set a string with a time to live in milliseconds."""
    database.put(args[1], args[3], _deadline_in({b"PX": args[2]}, database, args))
    return replies.OK


@command(
    "GETEX key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
    since=1,
    arity=-2,
    flags="write fast",
    access="RW access update",
    example="token PERSIST",
    is_read=lambda args: len(args) == 2,
)
def getex(database: Database, args: list[bytes]) -> bytes:
    """Return a string, and set or remove its time to live."""
    options = _parse_options(args[2:], _GETEX_OPTIONS)
    value = string_at(database, args[1])
    if value is None:
        return replies.NIL
    deadline_ms = _deadline_in(options, database, args)
    if deadline_ms is not None or (b"PERSIST" in options and database.deadline_of(args[1]) is not None):
        database.set_deadline(args[1], deadline_ms)
    return replies.bulk(value)


# --- Several strings ---


@command("MGET key [key …]", since=1, arity=-2, flags="readonly fast", keys=ALL_KEYS, example="greeting token")
def mget(database: Database, args: list[bytes]) -> bytes:
    """Return several strings, with nil for keys that do not exist."""
    values = map(database.get, islice(args, 1, None))
    return replies.strings([value if isinstance(value, StringValue) else None for value in values])


@command(
    "MSET key value [key value …]",
    since=1,
    arity=-3,
    args_step=2,
    flags="write denyoom",
    keys=_KEY_VALUE_PAIRS,
    access="OW update",
    example="apples 3 pears 4",
)
def mset(database: Database, args: list[bytes]) -> bytes:
    """Set several strings."""
    for key, value in zip(islice(args, 1, None, 2), islice(args, 2, None, 2), strict=True):
        database.put(key, value)
    return replies.OK


@command.like(mset, "MSETNX key value [key value …]", since=1, access="OW insert", example="plums 5 cherries 6")
def msetnx(database: Database, args: list[bytes]) -> bytes:
    """Set several strings if none of the keys exists. Returns 1 if they were set, else 0."""
    if any(database.get(key) is not None for key in islice(args, 1, None, 2)):
        return replies.integer(0)
    mset(database, args)
    return replies.integer(1)


@command(
    "MSETEX numkeys key value [key value …] [NX | XX] "
    "[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
    since=2,
    arity=-4,
    flags="write denyoom movablekeys",
    keys=KeyPositions(first=2, last=-1, step=2, are_counted=True),
    access="OW update",
    example="2 apples 3 pears 4 EX 60",
)
def msetex(database: Database, args: list[bytes]) -> bytes:
    """Set several strings with the same time to live. Returns 0 if a condition is not met, else 1."""
    count = parse_integer(args[1])
    if count is None or not 0 < count < 1 << 31:
        raise CommandFailed(b"ERR invalid numkeys value")
    end = 2 + 2 * count
    if end > len(args):
        raise WrongArity("MSETEX")
    options = _parse_options(args[end:], _MSETEX_OPTIONS)
    deadline_ms = _deadline_in(options, database, args)
    exist = [database.get(key) is not None for key in args[2:end:2]]
    if b"NX" in options and any(exist):
        return replies.integer(0)
    if b"XX" in options and not all(exist):
        return replies.integer(0)
    for key, value in zip(args[2:end:2], args[3:end:2], strict=True):
        if b"KEEPTTL" in options:
            database.put_back(key, value, b"set")
        else:
            database.put(key, value, deadline_ms)
    return replies.integer(1)


# --- Counters. One that does not exist counts as 0. ---


@command("INCR key", since=1, arity=2, flags="write denyoom fast", access="RW access update", example="apples")
def incr(database: Database, args: list[bytes]) -> bytes:
    """Add 1 to an integer. Returns the new value."""
    return _add(database, args[1], 1)


@command("DECR key", since=1, arity=2, flags="write denyoom fast", access="RW access update", example="apples")
def decr(database: Database, args: list[bytes]) -> bytes:
    """Subtract 1 from an integer. Returns the new value."""
    return _add(database, args[1], -1)


@command(
    "INCRBY key increment", since=1, arity=3, flags="write denyoom fast", access="RW access update", example="apples 10"
)
def incrby(database: Database, args: list[bytes]) -> bytes:
    """Add a number to an integer. Returns the new value."""
    return _add(database, args[1], to_integer(args[2]))


@command.like(incrby, "DECRBY key decrement", since=1, example="apples 2")
def decrby(database: Database, args: list[bytes]) -> bytes:
    """Subtract a number from an integer. Returns the new value."""
    decrement = to_integer(args[2])
    if decrement == MIN_INTEGER:  # Its negative does not fit into 64 bits, so Redis always rejects it.
        raise CommandFailed(b"ERR decrement would overflow")
    return _add(database, args[1], -decrement)


def _add(database: Database, key: bytes, increment: int) -> bytes:
    before = string_at(database, key)
    number = increment if before is None else integer_sum(to_integer(before), increment)
    database.put_back(key, b"%d" % number, b"incrby")
    return replies.integer(number)


@command.like(incrby, "INCRBYFLOAT key increment", since=1, example="apples 0.5")
def incrbyfloat(database: Database, args: list[bytes]) -> bytes:
    """Add to a floating-point number. Returns the new value."""
    before = string_at(database, args[1])
    number = to_long_double(b"0" if before is None else before)
    increment = to_long_double(args[2])
    text = format_float(float_sum(number, increment))
    database.put_back(args[1], text, b"incrbyfloat")
    return replies.bulk(text)


@command(
    "INCREX key [BYINT increment | BYFLOAT increment] [LBOUND lower] [UBOUND upper] [SATURATE] "
    "[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
    since=2,
    arity=-2,
    flags="write denyoom fast",
    access="RW access update",
    example="visits UBOUND 10 EX 60 ENX",
)
def increx(database: Database, args: list[bytes]) -> bytes:
    """Add to a number within bounds. Returns the new value and what was added.

    If the result is not within the bounds, nothing changes or, with SATURATE, it is the nearest bound."""
    options = _parse_options(args[2:], _INCREX_OPTIONS)
    deadline_ms = _deadline_in(options, database, args)
    if b"ENX" in options and deadline_ms is None:
        raise BadSyntax
    text, reply = _add_within_bounds(string_at(database, args[1]) or b"0", options)
    if text is None:
        return reply
    keeps_deadline = b"ENX" in options and database.deadline_of(args[1]) is not None
    if b"PERSIST" in options or (deadline_ms is not None and not keeps_deadline):
        database.put(args[1], text, deadline_ms, b"incrby")
    else:
        database.put_back(args[1], text, b"incrby")
    return reply


def _add_within_bounds(before: bytes, options: Options) -> tuple[bytes | None, bytes]:
    """The new value and the reply. The value is None if nothing changes."""
    is_float = b"BYFLOAT" in options
    parse: Callable[[bytes], int] = to_long_double if is_float else to_integer
    lowest = b"-inf" if is_float else b"%d" % MIN_INTEGER
    highest = b"inf" if is_float else b"%d" % MAX_INTEGER
    number = parse(before)
    increment = parse(options.get(b"BYFLOAT", options.get(b"BYINT", b"1")))
    lower = parse(options.get(b"LBOUND", lowest))
    upper = parse(options.get(b"UBOUND", highest))
    if lower > upper:
        raise CommandFailed(b"ERR LBOUND is greater than UBOUND")
    total = float_sum(LongDouble(number), LongDouble(increment)) if is_float else number + increment
    reply_for = _double if is_float else replies.integer
    if not lower <= total <= upper:
        if b"SATURATE" not in options:
            return None, replies.array([reply_for(number), reply_for(0)])
        total = min(max(total, lower), upper)
        if is_float and is_infinite(LongDouble(total)):
            raise CommandFailed(NOT_FINITE)
    text = format_float(LongDouble(total)) if is_float else b"%d" % total
    return text, replies.array([reply_for(total), reply_for(total - number)])


def _double(number: int) -> bytes:
    return b",%b\r\n" % replies.format_float(float(format_float(LongDouble(number)))).encode()


# --- Parts of a string ---


@command("APPEND key value", since=1, arity=3, flags="write denyoom fast", access="RW insert", example="greeting !")
def append(database: Database, args: list[bytes]) -> bytes:
    """Append to a string. Returns its new length."""
    value = stored_string_at(database, args[1]) or b""
    _check_length(len(value) + len(args[2]))
    database.put_back(args[1], overwrite_range(value, len(value), args[2]), b"append")
    return replies.integer(len(value) + len(args[2]))


@command("STRLEN key", since=1, arity=2, flags="readonly fast", access="RO", example="greeting")
def strlen(database: Database, args: list[bytes]) -> bytes:
    """Return the length of a string in bytes."""
    return replies.integer(len(stored_string_at(database, args[1]) or b""))


@command(
    "SETRANGE key offset value",
    since=1,
    arity=4,
    flags="write denyoom expands",
    access="RW update",
    example="greeting 6 there",
)
def setrange(database: Database, args: list[bytes]) -> bytes:
    """Overwrite a part of a string. Returns its length.

    A gap before the part is filled with zero bytes."""
    offset = to_integer(args[2])
    part = args[3]
    if offset < 0:
        raise CommandFailed(b"ERR offset is out of range")
    value = stored_string_at(database, args[1]) or b""
    if part:
        _check_length(offset + len(part))
        value = overwrite_range(value, offset, part)
        database.put_back(args[1], value, b"setrange")
    return replies.integer(len(value))


def _check_length(length: int) -> None:
    if length > MAX_VALUE_BYTES:
        raise CommandFailed(b"ERR string exceeds maximum allowed size (proto-max-bulk-len)")


@command("GETRANGE key start end", since=1, arity=4, flags="readonly", example="greeting 0 4")
def getrange(database: Database, args: list[bytes]) -> bytes:
    """Return a part of a string. Negative offsets count from the end."""
    start = to_integer(args[2])
    last = to_integer(args[3])
    value = stored_string_at(database, args[1]) or b""
    if last < start < 0:
        return replies.bulk(b"")  # Otherwise, clamping could turn this empty range into the first byte.
    if start < 0:
        start = max(start + len(value), 0)
    if last < 0:
        last = max(last + len(value), 0)
    return replies.bulk(value[start : last + 1])


@command("SUBSTR key start end", since=1, arity=4, flags="readonly", example="greeting 0 4")
def substr(database: Database, args: list[bytes]) -> bytes:
    """The same as GETRANGE, under its old name."""
    return getrange(database, args)
