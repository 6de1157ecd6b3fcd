"""A sequential model of the store, and the definition of linearizability, as simple as possible."""

from dataclasses import replace

from tfraft.testing.judge.history import NOT_RECORDED, Operation, Reply, Words
from tfraft.testing.judge.models import COMMANDS

State = dict[tuple[bytes, ...], bytes]


def execute(state: State, words: Words) -> Reply:
    """Apply the command to `state`, and return its reply."""
    model = COMMANDS[words[0]]
    if model.whole:
        inside = sorted((register[1], value) for register, value in state.items() if register[0] == words[1])
        return tuple(word for part, value in inside for word in ((part,) if words[0] == b"SMEMBERS" else (part, value)))
    register = words[1 : 1 + model.name_words]
    value, reply = model.run(state.get(register), words[1 + model.name_words :])
    state.pop(register, None)
    if value is not None:
        state[register] = value
    return reply


def is_linearizable(operations: list[Operation], state: State | None = None) -> bool:
    """Whether an order of the operations exists that respects time and explains each known reply.

    Operations with a reply must all be in it."""
    if not any(one.has_returned for one in operations):
        return True
    for number, first in enumerate(operations):
        others = operations[:number] + operations[number + 1 :]
        if all(first.invoked_at <= other.returned_at for other in others):
            after = dict(state or {})
            replies = tuple(execute(after, words) for words in first.commands)
            if has_replies(first, replies) and is_linearizable(others, after):
                return True
    return False


def has_replies(operation: Operation, replies: tuple[Reply, ...]) -> bool:
    """Whether these replies match the known ones."""
    return not operation.replies or all(
        recorded in (NOT_RECORDED, reply) for recorded, reply in zip(operation.replies, replies, strict=True)
    )


def without_reply(operation: Operation) -> Operation:
    """The same operation with unknown outcome."""
    return replace(operation, returned_at=float("inf"), replies=())
