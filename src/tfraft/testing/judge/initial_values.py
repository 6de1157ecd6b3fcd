"""The values with which the registers of a Jepsen history begin.

They are part of the test's code, and not of its history: many tests begin with nil, many with 0, and some with another
value for each key. So a strange first read may be a fault of the store, or just the initial value. That is so even if a
client has also tried to write this value, at any time and with any outcome.

To check all initial values at once, each register gets its *candidates* as writes that overlap each other, and end
before the history begins. Any of them can be the last one. A value that is no candidate explains no more than these do.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from math import inf
from typing import Any, Final

from tfraft.errors import SettingError
from tfraft.testing.judge.command_steps import commands_of
from tfraft.testing.judge.edn import text_of, values_in
from tfraft.testing.judge.history import NOT_RECORDED, Operation
from tfraft.testing.judge.models import Value

NIL: Final = b"nil"
_CLIENT: Final = "at first"
"""The client that writes the initial values."""
_OTHER: Final = b":another-value"
"""Stands for all values that the history does not contain."""


def stated_values(initial: str, keys: Sequence[bytes]) -> dict[bytes, Any]:
    """The value of each key according to `--initial`: one for all, or a map from some of the keys to their values."""
    try:
        (value,) = values_in(initial)
    except ValueError:
        raise SettingError(f"--initial takes one value in EDN, such as 0, nil or [1 2], not {initial!r}") from None
    if isinstance(value, dict):
        by_key = {text_of(key).encode(): item for key, item in value.items()}
        if by_key.keys() & keys:
            return by_key
    return dict.fromkeys(keys, value)


def with_initial_values(operations: Sequence[Operation], values: Mapping[bytes, Value]) -> list[Operation]:
    """The operations by time of invocation, after a write of each value. That replaces an earlier initial value."""
    return with_candidates(operations, {key: [value] for key, value in values.items()})


def with_candidates(operations: Sequence[Operation], candidates: Mapping[bytes, Sequence[Value]]) -> list[Operation]:
    """Like `with_initial_values`, but each of these keys may begin with any of its candidates."""
    writes = [write for write in operations if write.client == _CLIENT and write.commands[0][1] not in candidates]
    others = sorted((other for other in operations if other.client != _CLIENT), key=lambda other: other.invoked_at)
    began = others[0].invoked_at if others else 0.0
    for key, values in candidates.items():
        for value in values:
            if value is None:
                writes.append(Operation(_CLIENT, ((b"DEL", key),), began - 2, began - 1, replies=(NOT_RECORDED,)))
            else:
                writes.append(Operation(_CLIENT, ((b"SET", key, value),), began - 2, began - 1, replies=(b"OK",)))
    return [*writes, *others]


def initial_values_in(order: Sequence[Operation]) -> dict[bytes, Value]:
    """The candidate with which each key begins if the operations take effect in this order."""
    values: dict[bytes, Value] = {}
    for operation in order:
        if operation.client == _CLIENT:
            name, key, *args = operation.commands[0]
            values[key] = args[0] if name == b"SET" else None
    return values


def candidates_in(operations: Sequence[Operation]) -> dict[bytes, list[Value]]:
    """For each register, the values that an operation may have found there before any write. None is a missing value.

    Once a read or a write has returned, later operations cannot be the first to find the initial value."""
    candidates: dict[bytes, dict[Value, None]] = defaultdict(dict)
    known_at: dict[bytes, float] = {}
    for operation in sorted(operations, key=lambda operation: operation.invoked_at):
        if operation.client == _CLIENT:
            continue
        accessed = set()
        for (name, key, *args), _, reply in commands_of(operation):
            may_be_first = key not in accessed and operation.invoked_at <= known_at.get(key, inf)
            accessed.add(key)
            if not may_be_first:
                continue
            if name == b"CAS" and reply == 0:  # It shows only which value the register did not have.
                candidates[key][_OTHER] = None
                continue
            known_at[key] = min(operation.returned_at, known_at.get(key, inf))
            if name == b"CAS":
                candidates[key][args[0]] = None
            elif name == b"GET" and isinstance(reply, bytes | None):
                candidates[key][reply] = None
    return {key: list(values) for key, values in candidates.items()}
