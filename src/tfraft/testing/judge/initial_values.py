"""The values with which the registers of a Jepsen history begin.

They are part of the test's code, and not of its history: many tests begin with nil, and many with 0. So a read of a
value that no client had tried to write may be a fault of the store, or just the initial value. If the history is
linearizable with that initial value, only the user can tell which.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from math import inf
from typing import Any, Final

from tfraft.errors import SettingError
from tfraft.testing.judge.command_steps import commands_of
from tfraft.testing.judge.edn import text_of, values_in
from tfraft.testing.judge.history import Operation, Recording

NIL: Final = b"nil"
_CLIENT: Final = "at first"
"""The client that writes the initial values."""
_MAX_GUESSES: Final = 5
"""Maximum number of values to try as that of all registers. Each costs a check of the whole history."""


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


def with_initial_values(operations: Sequence[Operation], values: Mapping[bytes, bytes]) -> list[Operation]:
    """The operations by time of invocation, after a write of each value. That replaces an earlier initial value."""
    writes = {operation.commands[0][1]: operation for operation in operations if operation.client == _CLIENT}
    others = sorted((other for other in operations if other.client != _CLIENT), key=lambda other: other.invoked_at)
    began = others[0].invoked_at if others else 0.0
    for key, value in values.items():
        writes[key] = Operation(_CLIENT, ((b"SET", key, value),), began - 2, began - 1, replies=(b"OK",))
    return [*writes.values(), *others]


def with_other_initial_values(recording: Recording) -> Iterator[tuple[str, list[Operation]]]:
    """The history with each initial value that its operations suggest, and the argument of `--initial` for that."""
    if not recording.assumes_nil:
        return
    operations = recording.operations
    unwritten = list(dict.fromkeys(_unwritten_values(recording)))
    keys = dict.fromkeys(words[1] for operation in operations for words in operation.commands)
    for value, _ in Counter(value for _, value in unwritten).most_common(_MAX_GUESSES):
        yield value.decode(), with_initial_values(operations, dict.fromkeys(keys, value))
    if unwritten and len(keys) > 1:
        first_values = dict(reversed(unwritten))
        entries = b", ".join(b"%s %s" % entry for entry in sorted(first_values.items()))
        yield f"{{{entries.decode()}}}", with_initial_values(operations, first_values)


def _unwritten_values(recording: Recording) -> Iterator[tuple[bytes, bytes]]:
    """Each key and value that an operation has found, or may have, before anyone tried to write it. Earliest first."""
    operations = [operation for operation in recording.operations if operation.client != _CLIENT]
    tried_at = _first_attempts(operations, recording.refused)
    overwritten_at: dict[bytes, float] = {}
    for operation in sorted(operations, key=lambda operation: operation.returned_at):
        found_by = operation.returned_at if operation.has_returned else operation.invoked_at
        for (name, key, *args), _, reply in commands_of(operation):
            found = args[0] if name == b"CAS" and reply != 0 else reply
            if name == b"SET":
                overwritten_at.setdefault(key, operation.returned_at)
            elif isinstance(found, bytes) and found != NIL:
                may_be_first = operation.invoked_at < overwritten_at.get(key, inf)
                if may_be_first and found_by < tried_at.get((key, found), inf):
                    yield key, found


def _first_attempts(operations: Sequence[Operation], refused: Sequence[Operation]) -> dict[tuple[bytes, bytes], float]:
    """The time at which a client first tried to write each key and value.

    A refused write counts, since it is a fault if it shows. A failed CAS counts only if it expected nil: no other can
    have written to a register that is still nil, and most fail just because the register has another value.

    Of the writes of 0, only refused ones count. Otherwise a correct store that begins at 0 would fail about one test in
    a hundred, in which a write of 0 overlaps the first read."""
    tried_at: dict[tuple[bytes, bytes], float] = {}
    refused_ids = set(map(id, refused))
    for operation in sorted([*operations, *refused], key=lambda operation: operation.invoked_at):
        for (name, key, *args), _, reply in commands_of(operation):
            has_failed = reply == 0 or id(operation) in refused_ids
            may_swap = name == b"CAS" and args[0] != args[1] and (args[0] == NIL or not has_failed)
            if (name == b"SET" or may_swap) and (has_failed or args[-1] != b"0"):
                tried_at.setdefault((key, args[-1]), operation.invoked_at)
    return tried_at
