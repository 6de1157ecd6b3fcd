"""Prepares the replies for the linearizability checker, and checks random results separately."""

from collections.abc import Iterable, Iterator, Sequence
from math import inf

from tfraft.testing.judge.history import Operation
from tfraft.testing.simulator.coverage import Coverage, RareState
from tfraft.testing.simulator.violation import Violation

RANDOM_KEYS = (b"urn", b"wheel")
"""Keys whose replies depend on random choices."""


def for_linearizability_check(operations: Iterable[Operation]) -> Iterator[Operation]:
    """The operations, converted to commands that the checker supports, without those that have random results.

    Expiry is modelled as an additional client that may delete the key at any time after its deadline was set. A key
    that expires too early is therefore not detected. It could not be, as the clocks of the servers differ by more than
    the lifetime of most keys."""
    for operation in operations:
        name, key, *others = operation.commands[0]
        if key in RANDOM_KEYS:
            continue
        if name == b"PEXPIRE" or b"PX" in others:
            words = (b"EXISTS", key) if name == b"PEXPIRE" else (name, key, others[0])
            yield Operation(operation.client, (words,), operation.invoked_at, operation.returned_at, operation.replies)
            yield Operation("time", ((b"DEL", key),), operation.invoked_at)
        else:
            yield operation


def check_random_results(operations: Sequence[Operation]) -> None:
    """Raise Violation if an item was drawn that did not exist, or was drawn twice. Each item is added only once."""
    added = {
        words[2]: operation
        for operation, words in _operations_named(operations, b"SADD", b"HSET")
        if words[1] in RANDOM_KEYS
    }
    drawn: dict[object, Operation] = {}
    for operation, _ in _operations_named(operations, b"SPOP"):
        for item in _items_in_reply(operation):
            if item in drawn:
                raise Violation("a member is drawn at random only once", f"{item!r} was drawn twice")
            drawn[item] = operation
    for operation, words in _operations_named(operations, b"SPOP", b"SRANDMEMBER", b"HRANDFIELD", b"SMEMBERS"):
        if words[1] not in RANDOM_KEYS:
            continue
        for item in _items_in_reply(operation):
            if item not in added or added[item].invoked_at > operation.returned_at:
                raise Violation("a member that is drawn at random exists", f"{item!r} was never added")
            if item in drawn and drawn[item].returned_at < operation.invoked_at:
                raise Violation("a member is drawn at random only once", f"{item!r} still exists after it was drawn")


def count_rare_states(operations: Iterable[Operation], coverage: Coverage) -> None:
    """Count the rare states that are visible in the history."""
    written_at: dict[bytes, float] = {}
    for operation in operations:
        name, key, *others = operation.commands[0]
        reply = operation.replies[0] if operation.replies else None
        if len(operation.commands) > 1 and not operation.has_returned:
            coverage[RareState.TRANSACTION_UNKNOWN] += 1
        if isinstance(reply, int) and reply < 0:
            coverage[RareState.NUMBER_BELOW_0] += 1
        if name == b"SPOP" and operation.has_returned and reply is None:
            coverage[RareState.URN_EMPTY] += 1
        if b"PX" in others:
            written_at[key] = min(written_at.get(key, inf), operation.returned_at)
        elif key in written_at and name == b"GET":
            found_nothing = operation.has_returned and reply is None
            if found_nothing and written_at[key] < operation.invoked_at:
                coverage[RareState.EXPIRED] += 1


def _operations_named(operations: Iterable[Operation], *names: bytes) -> Iterator[tuple[Operation, tuple[bytes, ...]]]:
    """The operations with these names, and their words."""
    for operation in operations:
        if operation.commands[0][0] in names:
            yield operation, operation.commands[0]


def _items_in_reply(operation: Operation) -> tuple[object, ...]:
    """The items in the reply, if there is one."""
    reply = operation.replies[0] if operation.replies else None
    if reply is None:
        return ()
    return reply if isinstance(reply, tuple) else (reply,)
