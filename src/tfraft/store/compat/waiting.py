"""TF.WAIT, in which servers sent the commands of waiting clients before cluster version 3.

Old logs contain TF.WAIT and TF.DELIVERED, and must replay to the same state. Never change what they do, nor
`CONFIRMED_WITHIN_MS`, which decides when an item is put back.

A server may crash after TF.WAIT has taken an item, and before its client has the reply. That would lose the item, and
a job. So the state keeps what was taken, and puts it back unless TF.DELIVERED confirms it within
`CONFIRMED_WITHIN_MS` of log time. If the server crashes between the reply and the confirmation, which follows some
milliseconds later, another client gets the item, too.
"""

from itertools import takewhile
from typing import Final

from tfraft.store import codec, registry, replies
from tfraft.store.command import TWO_KEYS, Command, Declarations
from tfraft.store.state.database import Database, Shared
from tfraft.store.state.deliveries import Items, TakenItems
from tfraft.store.state.waiters import LATER

command = Declarations("key")

CONFIRMED_WITHIN_MS: Final = 10_000
"""Longer than a server waits for the answer to a write: after that time, the server tells the client that the outcome
is unknown."""


@command(
    "TF.WAIT command [argument …] ticket", since=2, arity=-5, flags="write", keys=None, wraps=lambda args: [args[1:-1]]
)
def tf_wait(database: Database, args: list[bytes]) -> bytes:
    """Execute a command that may wait, and record the items that it takes."""
    words = args[1:-1]
    ticket = args[-1]
    inner = registry.resolve(words, database.shared.version)
    if isinstance(inner, bytes):
        return inner
    reply = inner.run(database, words)
    if reply not in (replies.NIL, replies.NULL_ARRAY):
        if is_pop(inner) and not reply.startswith(b"-"):
            _note_taken(database, ticket, words, reply)
        return reply
    if inner.wait is None or inner.wait(words) is None:
        return replies.NIL
    command_to_repeat = words if inner.repeat_as is None else inner.repeat_as(database, words)
    return replies.NIL if command_to_repeat == words else LATER + codec.encode(command_to_repeat)


def is_pop(blocking: Command) -> bool:
    """Whether TF.WAIT records the items that this command takes. Items that move to another list are not recorded."""
    return blocking.taken is not None and blocking.keys != TWO_KEYS


def _note_taken(database: Database, ticket: bytes, words: list[bytes], reply: bytes) -> None:
    database.shared.old_taken[ticket] = TakenItems(
        database.time_ms + CONFIRMED_WITHIN_MS, database.number, words, reply
    )


def put_back_late(shared: Shared, time_ms: int) -> None:
    """Put back what was not confirmed in time. The earliest deadline comes first."""
    late = list(takewhile(lambda ticket: shared.old_taken[ticket].deadline_ms <= time_ms, shared.old_taken))
    put_back_taken(shared, late)


def put_back_taken(shared: Shared, tickets: list[bytes]) -> None:
    """Put back what TF.WAIT has taken for these tickets, if anything."""
    for ticket in tickets:
        taken = shared.old_taken.pop(ticket, None)
        taker = None if taken is None else registry.resolve(taken.words)
        if taken is not None and isinstance(taker, Command) and taker.taken is not None:
            items = taker.taken(taken.words, taken.reply)
            registry.run(shared.database(taken.database), _undo(items))


def _undo(items: Items) -> list[bytes]:
    """The command that puts the items back."""
    if items.scores is None:
        return [b"LPUSH" if items.from_start else b"RPUSH", items.key, *reversed(items.members)]
    words = [b"ZADD", items.key]
    for member, score in items.scores.items():
        words += [b"%.17g" % score, member]
    return words
