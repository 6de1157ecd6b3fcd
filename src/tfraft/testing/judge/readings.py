"""The verdict on a file that can be read in several ways.

A Jepsen history leaves two things to the code of its test: the initial values (see `initial_values.py`), and whether a
value such as [1 2] is a key with its value, or the value of a single register. A *reading* is one answer to both. The
first reading is the usual one: nil, and keys if the invocations show them.

A history passes if its first reading does. It fails only if all readings do, since a correct store must never be
blamed. Otherwise it gets no verdict, and the user is asked to state the reading.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from tfraft.support.record import record
from tfraft.testing.judge.edn import text_of
from tfraft.testing.judge.groups import groups_of
from tfraft.testing.judge.history import Operation, Recording
from tfraft.testing.judge.initial_values import (
    NIL,
    candidates_in,
    initial_values_in,
    with_candidates,
    with_initial_values,
)
from tfraft.testing.judge.linearizability import Verdict, is_possible, judge
from tfraft.testing.judge.linearization import linearization_of
from tfraft.testing.judge.models import Value
from tfraft.testing.judge.search import OrderSearch

_MAX_GUESSES: Final = 5
"""Maximum number of values to try as that of all registers. Each costs a check of the whole history."""


@record
class Reading:
    """A reading and its verdict. The other fields say how it differs from the first reading."""

    verdict: Verdict
    has_keys: bool | None = None
    initial: str | None = None
    """The argument of `--initial`. It is `SOME_VALUE` if the steps did not suffice to find one."""

    @property
    def is_first(self) -> bool:
        """Whether it is the usual reading."""
        return self.has_keys is None and self.initial is None


SOME_VALUE: Final = "VALUE"


def best_reading(recording: Recording, steps: int) -> Reading:
    """A reading that does not fail. If all fail, the one that fails last: an earlier failure blames the reading."""
    first = _with_best_initial_values(recording, steps)
    if first.verdict.impossible is None or recording.other_reading is None:
        return first
    other = _with_best_initial_values(recording.other_reading, steps)
    if _is_better(other.verdict, first.verdict):
        return replace(other, has_keys=recording.other_reading.has_keys)
    return first


def _is_better(verdict: Verdict, failure: Verdict) -> bool:
    assert failure.impossible is not None
    if verdict.impossible is None:
        return True
    return verdict.impossible.operation.returned_at > failure.impossible.operation.returned_at


def _with_best_initial_values(recording: Recording, steps: int) -> Reading:
    operations = recording.operations
    with_nil = judge(operations, steps)
    if with_nil.impossible is None or not recording.assumes_nil:
        return Reading(with_nil)
    candidates = _candidates_that_matter(operations, steps)
    if not candidates:
        return Reading(with_nil)
    with_any = judge(with_candidates(operations, candidates), steps)
    if with_any.impossible is not None:
        is_same_failure = with_any.impossible.operation is with_nil.impossible.operation
        return Reading(with_nil if is_same_failure else with_any)
    keys = {words[1] for operation in operations for words in operation.commands}
    for value in _common_values(candidates):
        verdict = judge(with_initial_values(operations, dict.fromkeys(keys, value)), steps)
        if verdict.is_linearizable or (verdict.undecided and with_any.undecided):
            return Reading(verdict, initial=_as_edn(value, recording))
    if with_any.undecided:
        return Reading(with_any, initial=SOME_VALUE)
    values = _fitting_values(operations, candidates, steps)
    stated = {key.decode(): _as_edn(value, recording) for key, value in sorted(values.items())}
    if len(keys) == 1:
        return Reading(with_any, initial=next(iter(stated.values())))
    entries = ", ".join(f"{key} {value}" for key, value in stated.items())
    return Reading(with_any, initial=f"{{{entries}}}")


def _as_edn(value: bytes, recording: Recording) -> str:
    return text_of(value.decode()) if recording.has_strings else value.decode()


def _candidates_that_matter(operations: Sequence[Operation], steps: int) -> dict[bytes, list[Value]]:
    """The candidates of the keys that may need another initial value than nil."""
    candidates: dict[bytes, list[Value]] = {}
    groups = groups_of(operations)
    for group in groups:
        own_operations = [transition.operation for transition in group.transitions]
        others = {key: values for key, values in candidates_in(own_operations).items() if set(values) - {None, NIL}}
        if others and not is_possible(own_operations, steps // len(groups)):
            candidates |= others
    return candidates


def _common_values(candidates: Mapping[bytes, Sequence[Value]]) -> Iterator[bytes]:
    counts = Counter(value for values in candidates.values() for value in values if value and value != NIL)
    return (value for value, _ in counts.most_common(_MAX_GUESSES))


def _fitting_values(
    operations: Sequence[Operation], candidates: Mapping[bytes, Sequence[Value]], steps: int
) -> dict[bytes, bytes]:
    """Candidates with which the history is linearizable, without those that are nil. There must be some."""
    values: dict[bytes, Value] = {}
    for group in groups_of(with_candidates(operations, candidates)):
        search = OrderSearch(group, steps)
        search.run()
        values |= initial_values_in([operation for _, operation in linearization_of(search)])
    return {key: value for key, value in values.items() if value and value != NIL}
