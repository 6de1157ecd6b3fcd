"""The locks and elections of the Python client (`client/locking/contender.py`).

A lock is a hash with one expiring field for each contender, which holds it or waits for it. The name of the field is
chosen by the client. Its value is a fencing token in 20 digits, followed by data from the client. The contender with
the lowest token owns the lock. HDEL releases it, or leaves the queue.

Each token is higher than all earlier ones, so contenders become owners in the order in which they came, and never a
second time. A transaction that is fenced by a token is executed only while that token owns the lock. Clocks decide
when a lock ends, but only the order of the log decides whether a write comes before the end.
"""

from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.command import Declarations
from tfraft.store.commands.hash_expiry import MAX_DEADLINE_MS, expiring_for_change
from tfraft.store.commands.hashes import hash_at
from tfraft.store.failures import CommandFailed
from tfraft.store.state.database import Database
from tfraft.store.types.expiring_hash import ExpiringHashValue
from tfraft.store.types.values import HashValue, Value
from tfraft.support.record import record
from tfraft.version import FENCED_LOCKS_SINCE

command = Declarations("hash")

FENCE: Final = b"#"
"""In TF.EXEC, this and a token take the place of the version of a watched key."""
LEASE_LOST: Final = b"LEASELOST nothing was executed: the lease has ended"
_DIGITS: Final = 20


@record
class Ownership:
    """The token and the value of the owner of a lock. The token is 0 if there is none."""

    token: int = 0
    value: bytes = b""


def owner_of(database: Database, key: bytes) -> Ownership:
    """The owner of the lock at `key`. A key with other contents has none."""
    first = _first_entry(database.get(key))
    token = first[:_DIGITS]
    if not token.isdigit():
        return Ownership()
    return Ownership(token=int(token), value=first[_DIGITS:])


def _first_entry(contenders: Value | None) -> bytes:
    """The value of the field with the lowest token; empty if the key is not a hash."""
    if not isinstance(contenders, HashValue):
        return b""
    if not isinstance(contenders, ExpiringHashValue):
        return min(contenders.values())
    if contenders.least is None:
        contenders.least = min(contenders.values())
    return contenders.least


def check_fence(database: Database, key: bytes, fence: bytes) -> None:
    """Raise CommandFailed unless the token in `fence` owns the lock at `key`."""
    token = owner_of(database, key).token
    if not token or fence != b"%b%d" % (FENCE, token):
        raise CommandFailed(LEASE_LOST)


def next_token(database: Database) -> int:
    """A token above all earlier tokens: the sum of log time in microseconds and the revision.

    Neither part ever decreases, not even with FLUSHALL. The revision makes tokens differ. The time keeps them growing
    when a backup is restored, which turns the revision back."""
    return 1000 * database.time_ms + database.revision + 1


@command("TF.ACQUIRE lock contender milliseconds value", since=FENCED_LOCKS_SINCE, arity=5, flags="write denyoom")
def tf_acquire(database: Database, args: list[bytes]) -> bytes:
    """Append a contender to the queue of a lock. Returns its token, and that of the owner."""
    _, key, contender, duration, value = args
    token = next_token(database)
    entry = b"%0*d%b" % (_DIGITS, token, value)
    _put(database, key, contender, entry, duration, event=b"hset")
    return replies.integers([token, owner_of(database, key).token])


@command("TF.RENEW lock contender milliseconds", since=FENCED_LOCKS_SINCE, arity=4, flags="write")
def tf_renew(database: Database, args: list[bytes]) -> bytes:
    """Set the remaining time of a contender. Returns the token of the owner, or nil if the contender is gone.

    Unlike HPEXPIRE, it is accepted when memory or disk space is short."""
    _, key, contender, duration = args
    entry = hash_at(database, key).get(contender)
    if entry is None:
        return replies.NIL
    _put(database, key, contender, entry, duration, b"hexpire")  # Watches do not report this event.
    return replies.integer(owner_of(database, key).token)


def _put(database: Database, key: bytes, contender: bytes, entry: bytes, duration: bytes, event: bytes) -> None:
    deadline_ms = min(database.time_ms + to_integer(duration, minimum=1), MAX_DEADLINE_MS)
    first = _first_entry(database.get(key))
    contenders = expiring_for_change(database, key, [contender])
    # Unless an entry is replaced, `least` needs no search, which would make a long queue take quadratic time.
    replaces_entry = contender in contenders and contenders[contender] != entry
    if contenders and not replaces_entry:
        contenders.least = min(first, entry)
    contenders[contender] = entry
    contenders.deadlines.put(contender, deadline_ms)
    database.put_expiring(key, contenders, event, new_deadlines=1)
