"""TF.LOCK: the operations of client libraries that use keys as locks.

Old logs contain this command, and must replay to the same state. Never change what it does.

A client holds a lock if it has the token that is the value of the key. Times are in milliseconds. All operations
return the number of keys, or 0 if they failed.

    ACQUIRE  set all keys to the token for this time, if none of them exists
    RENEW    set the remaining time of all keys, if all have the token
    RESTART  like RENEW, but fails if one of the keys never expires
    PROLONG  like RESTART, but adds to the remaining time
    RELEASE  remove the keys that have the token
"""

from collections.abc import Callable, Sequence
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.command import Declarations
from tfraft.store.failures import CommandFailed, WrongType
from tfraft.store.long_string import StringValue, join_if_long
from tfraft.store.numbers import parse_integer
from tfraft.store.state.database import Database

command = Declarations("key")

Operation = Callable[[Database, Sequence[bytes], bytes, int], int]


@command("TF.LOCK operation numkeys key [key …] token [milliseconds]", since=1, arity=-5, flags="write", keys=None)
def tf_lock(database: Database, args: list[bytes]) -> bytes:
    """Release, extend or reacquire a lock, as the scripts of client libraries do."""
    name = args[1]
    count = parse_integer(args[2])
    if name not in _OPERATIONS or count is None or not 0 < count < len(args) - 3:
        raise CommandFailed(b"ERR TF.LOCK takes what to do, how many keys, the keys, a token and a time")
    keys = args[3 : 3 + count]
    token, *times = args[3 + count :]
    duration_ms = to_integer(times[0]) if times else 0
    if any(not isinstance(database.get(key) or b"", StringValue) for key in keys):
        raise WrongType
    return replies.integer(_OPERATIONS[name](database, keys, token, duration_ms))


def _acquire(database: Database, keys: Sequence[bytes], token: bytes, duration_ms: int) -> int:
    if any(database.get(key) is not None for key in keys):
        return 0
    for key in keys:
        database.put(key, token, database.time_ms + duration_ms)
    return len(keys)


def _renew(database: Database, keys: Sequence[bytes], token: bytes, duration_ms: int) -> int:
    if any(join_if_long(database.get(key)) != token for key in keys):
        return 0
    if duration_ms > 0:
        for key in keys:
            database.set_deadline(key, database.time_ms + duration_ms)
    return len(keys)


def _restart(database: Database, keys: Sequence[bytes], token: bytes, duration_ms: int) -> int:
    has_permanent_key = any(database.deadline_of(key) is None for key in keys)
    return 0 if has_permanent_key else _renew(database, keys, token, duration_ms)


def _prolong(database: Database, keys: Sequence[bytes], token: bytes, duration_ms: int) -> int:
    first_ms = min(database.deadline_of(key) or 0 for key in keys)
    return _restart(database, keys, token, first_ms - database.time_ms + duration_ms)


def _release(database: Database, keys: Sequence[bytes], token: bytes, duration_ms: int) -> int:
    released = 0
    for key in keys:
        if join_if_long(database.get(key)) == token:
            database.remove(key)
            released += 1
    return released


_OPERATIONS: Final[dict[bytes, Operation]] = {
    b"ACQUIRE": _acquire,
    b"RENEW": _renew,
    b"RESTART": _restart,
    b"PROLONG": _prolong,
    b"RELEASE": _release,
}
