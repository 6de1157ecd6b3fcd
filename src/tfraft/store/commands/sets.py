"""The commands for sets. SSET, SHAS and SDEL are specific to tf-raft; SADD, SISMEMBER and SREM are the Redis names."""

from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import chain, filterfalse, islice

from tfraft.store import replies
from tfraft.store.arguments import empty_if_missing, option_pairs, to_count, to_key_count, to_limit
from tfraft.store.command import ALL_KEYS, COUNTED_KEYS, TWO_KEYS, Declarations
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.interruptible import allow_thread_switches
from tfraft.store.sampling import one_of, parse_sample, sample_of, several_of
from tfraft.store.scanning import parse_cursor, scan_members
from tfraft.store.state.database import Database
from tfraft.store.types.values import SetValue

command = Declarations("set")


def _set_at(database: Database, key: bytes) -> SetValue:
    """The set at `key`, read-only; empty if the key does not exist."""
    value = database.get(key)
    return value if isinstance(value, SetValue) else empty_if_missing(value, SetValue)


def _set_for_change(database: Database, key: bytes, names: Collection[bytes]) -> SetValue:
    """Like `_set_at`, but these members may be changed in place. After adding members, call `put_back`."""
    value = database.for_change(key, names)
    return value if isinstance(value, SetValue) else empty_if_missing(value, SetValue)


def _set_reply(names: Collection[bytes]) -> bytes:
    return b"~%d\r\n%b" % (len(names), b"".join(map(replies.bulk, names)))


# --- Single members ---


@command(
    "SSET set value [value …]",
    since=1,
    arity=-3,
    flags="write denyoom",
    access="RW insert",
    example="colours red Green",
)
def sset(database: Database, args: list[bytes]) -> bytes:
    """Add values to a set. Returns the number of new values."""
    return sadd(database, args)


@command("SHAS set value", since=1, arity=3, flags="readonly", access="RO", example="colours Green")
def shas(database: Database, args: list[bytes]) -> bytes:
    """Return whether a set contains a value."""
    return replies.boolean(args[2] in _set_at(database, args[1]))


@command("SDEL set value [value …]", since=1, arity=-3, flags="write", access="RW delete", example="colours red")
def sdel(database: Database, args: list[bytes]) -> bytes:
    """Remove values from a set. Returns the number of removed values."""
    return srem(database, args)


@command(
    "SADD set member [member …]",
    since=1,
    arity=-3,
    flags="write denyoom fast",
    access="RW insert",
    example="colours blue black white",
)
def sadd(database: Database, args: list[bytes]) -> bytes:
    """Add members to a set. Returns the number of new members."""
    members = _set_for_change(database, args[1], args[2:])
    size_before = len(members)
    members.update(dict.fromkeys(args[2:]))
    added = len(members) - size_before
    if added:
        database.put_back(args[1], members, b"sadd")
    return replies.integer(added)


@command(
    "SREM set member [member …]",
    since=1,
    arity=-3,
    flags="write fast",
    access="RW delete",
    example="colours white",
)
def srem(database: Database, args: list[bytes]) -> bytes:
    """Remove members from a set. Returns the number of removed members."""
    _set_at(database, args[1])  # Checks the type.
    return replies.integer(database.remove_members(args[1], args[2:], b"srem"))


@command(
    "SMOVE source destination member",
    since=1,
    arity=4,
    flags="write fast",
    keys=TWO_KEYS,
    access="RW access delete, RW insert",
    example="colours palette blue",
)
def smove(database: Database, args: list[bytes]) -> bytes:
    """Move a member from one set to another. Returns 1 if it was moved, else 0."""
    _, source, destination, member = args
    members = _set_at(database, source)
    if not members:
        return replies.integer(0)  # As in Redis, even if the destination has another type.
    others = _set_for_change(database, destination, [member])
    if member not in members or source == destination:
        return replies.integer(member in members)
    database.remove_members(source, [member], b"srem")
    if member not in others:  # Otherwise the destination has not changed, and must keep its version.
        others[member] = None
        database.put_back(destination, others, b"sadd")
    return replies.integer(1)


@command("SISMEMBER set member", since=1, arity=3, flags="readonly fast", access="RO", example="colours Green")
def sismember(database: Database, args: list[bytes]) -> bytes:
    """Return 1 if a set contains a member, else 0."""
    return replies.integer(args[2] in _set_at(database, args[1]))


@command("SMISMEMBER set member [member …]", since=1, arity=-3, flags="readonly fast", example="colours Green red")
def smismember(database: Database, args: list[bytes]) -> bytes:
    """Return 1 or 0 for each member, depending on whether the set contains it."""
    members = _set_at(database, args[1])
    return replies.integers([name in members for name in args[2:]])


# --- Whole sets ---


@command("SCARD set", since=1, arity=2, flags="readonly fast", access="RO", example="colours")
def scard(database: Database, args: list[bytes]) -> bytes:
    """Return the number of members in a set."""
    return replies.integer(len(_set_at(database, args[1])))


@command("SMEMBERS set", since=1, arity=2, flags="readonly", example="colours")
def smembers(database: Database, args: list[bytes]) -> bytes:
    """Return all members of a set."""
    return _set_reply(_set_at(database, args[1]))


@command("SPOP set [count]", since=1, arity=-2, flags="write fast", access="RW access delete", example="colours")
def spop(database: Database, args: list[bytes]) -> bytes:
    """Remove and return random members of a set."""
    if len(args) > 3:
        raise BadSyntax
    count = to_count(args[2]) if len(args) == 3 else None
    members = _set_at(database, args[1])
    if count is None and not members:
        return replies.NIL
    names = [one_of(database, members)] if count is None else several_of(database, members, count)
    if names:
        database.remove_members(args[1], names, b"spop")
    return replies.bulk(names[0]) if count is None else _set_reply(names)


@command("SRANDMEMBER set [count]", since=1, arity=-2, flags="readonly", example="colours 2")
def srandmember(database: Database, args: list[bytes]) -> bytes:
    """Return random members of a set. With a negative count, members can repeat."""
    if len(args) > 3:
        raise BadSyntax
    count = parse_sample(args[2:]) if len(args) == 3 else None
    members = _set_at(database, args[1])
    if count is None:
        return replies.bulk(one_of(database, members)) if members else replies.NIL
    return replies.bulks(sample_of(database, members, count, len))


@command(
    "SSCAN set cursor [MATCH pattern] [COUNT count]",
    since=1,
    arity=-3,
    flags="readonly",
    example="colours 0 MATCH b* COUNT 100",
)
def sscan(database: Database, args: list[bytes]) -> bytes:
    """Iterate over the members of a set. Start with cursor 0, and continue until it is 0 again."""
    return scan_members(database, args, parse_cursor(database, args[2]), _set_at(database, args[1]))


# --- Unions, intersections and differences ---
#
# Members are in the order of the first set that contains them, or of the smallest set. The order of a Python set would
# differ between servers, but stored sets and replies in a transaction must be the same on all of them.


def union(sets: list[SetValue]) -> Iterator[bytes]:
    """The members of any set, without duplicates."""
    return iter(dict.fromkeys(allow_thread_switches(chain.from_iterable(sets))))


def intersection(sets: list[SetValue]) -> Iterator[bytes]:
    """The members of all sets."""
    smallest, *others = sorted(sets, key=len)
    names = allow_thread_switches(smallest)
    for depth, other in enumerate(others, start=1):
        names = _shallow(filter(other.__contains__, names), depth)
    return names


def difference(sets: list[SetValue]) -> Iterator[bytes]:
    """The members of the first set that are not in any other."""
    first, *others = sets
    names = allow_thread_switches(first)
    for depth, other in enumerate(filter(None, others), start=1):
        names = _shallow(filterfalse(other.__contains__, names), depth)
    return names


def _shallow(names: Iterator[bytes], depth: int) -> Iterator[bytes]:
    """The same names, collected in a list at every 100th level: deeply nested filters would overflow the C stack."""
    return iter(list(names)) if depth % 100 == 0 else names


@command("SUNION set [set …]", since=1, arity=-2, flags="readonly", keys=ALL_KEYS, example="colours palette")
def sunion(database: Database, args: list[bytes]) -> bytes:
    """Return the union of sets."""
    return _set_reply(list(union(_sets_at(database, args[1:]))))


@command(
    "SUNIONSTORE destination set [set …]",
    since=1,
    arity=-3,
    flags="write denyoom expands",
    keys=ALL_KEYS,
    access="OW update, RO access",
    example="every colours palette",
)
def sunionstore(database: Database, args: list[bytes]) -> bytes:
    """Store the union of sets. Returns its number of members."""
    return _store(database, args[1], union(_sets_at(database, args[2:])), b"sunionstore")


@command(
    "SUNIONCARD numkeys set [set …] [APPROX] [LIMIT limit]",
    since=2,
    arity=-3,
    flags="readonly movablekeys",
    keys=COUNTED_KEYS,
    example="2 every colours",
)
def sunioncard(database: Database, args: list[bytes]) -> bytes:
    """Return the number of members in the union of sets, counting up to the limit.

    With APPROX, Redis returns an estimate. Here the number is exact."""
    return _count(database, args, union, takes_approx=True)


@command("SINTER set [set …]", since=1, arity=-2, flags="readonly", keys=ALL_KEYS, example="every colours")
def sinter(database: Database, args: list[bytes]) -> bytes:
    """Return the intersection of sets."""
    return _set_reply(list(intersection(_sets_at(database, args[1:]))))


@command.like(sunionstore, "SINTERSTORE destination set [set …]", since=1, example="shared every palette")
def sinterstore(database: Database, args: list[bytes]) -> bytes:
    """Store the intersection of sets. Returns its number of members."""
    return _store(database, args[1], intersection(_sets_at(database, args[2:])), b"sinterstore")


@command.like(sunioncard, "SINTERCARD numkeys set [set …] [LIMIT limit]", since=1, example="2 every colours LIMIT 10")
def sintercard(database: Database, args: list[bytes]) -> bytes:
    """Return the number of members in the intersection of sets, counting up to the limit."""
    return _count(database, args, intersection)


@command("SDIFF set [set …]", since=1, arity=-2, flags="readonly", keys=ALL_KEYS, example="every palette")
def sdiff(database: Database, args: list[bytes]) -> bytes:
    """Return the members of the first set that are in none of the others."""
    return _set_reply(list(difference(_sets_at(database, args[1:]))))


@command.like(sunionstore, "SDIFFSTORE destination set [set …]", since=1, example="rest every palette")
def sdiffstore(database: Database, args: list[bytes]) -> bytes:
    """Store the members of the first set that are in none of the others. Returns their number."""
    return _store(database, args[1], difference(_sets_at(database, args[2:])), b"sdiffstore")


@command.like(sunioncard, "SDIFFCARD numkeys set [set …] [LIMIT limit]", since=2, example="2 every colours")
def sdiffcard(database: Database, args: list[bytes]) -> bytes:
    """Return how many members of the first set are in none of the others, counting up to the limit."""
    return _count(database, args, difference)


def _sets_at(database: Database, keys: list[bytes]) -> list[SetValue]:
    """Like Redis, checks the types of all keys, even after a missing one."""
    first = _set_at(database, keys[0])
    others = {key: _set_at(database, key) for key in keys[1:]}  # Repeating a later key changes nothing.
    return [first, *others.values()]


def _store(database: Database, key: bytes, names: Iterable[bytes], event: bytes) -> bytes:
    """Replace any value and deadline of `key` with a set, and return its size. If it is empty, the key is removed."""
    members = SetValue(dict.fromkeys(names))
    if members:
        database.put(key, members, None, event)
    else:
        database.remove(key)
    return replies.integer(len(members))


def _count(
    database: Database,
    args: list[bytes],
    combine: Callable[[list[SetValue]], Iterator[bytes]],
    takes_approx: bool = False,
) -> bytes:
    """The size of the result of `combine`, counted only up to the last LIMIT unless that is 0."""
    keys_end = 2 + to_key_count(args[1])
    if keys_end > len(args):
        raise CommandFailed(b"ERR Number of keys can't be greater than number of args")
    options = args[keys_end:]
    if takes_approx and options and options[0].upper() == b"APPROX":
        options = options[1:]
    limit = 0
    for _, text in option_pairs(options, b"LIMIT"):
        limit = to_limit(text)
    names = combine(_sets_at(database, args[2:keys_end]))
    return replies.integer(sum(1 for _ in islice(names, limit or None)))
