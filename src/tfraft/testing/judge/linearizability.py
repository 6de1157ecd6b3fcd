"""Decides whether a history is linearizable.

It is if each operation can have taken effect at one moment between its invocation and its response. The history is
divided into independent groups (`groups.py`), and an order is searched for each group (`search.py`).
"""

from bisect import bisect_left
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Final

from tfraft.support.record import record
from tfraft.testing.judge.groups import OperationGroup, groups_of
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.search import OrderSearch, OutOfSteps
from tfraft.testing.judge.transitions import Transition

STEPS: Final = 5_000_000
"""Default limit on search steps. A step takes about 10 µs, and most operations need one to ten."""


@record
class ImpossibleReply:
    """`operation` has a reply that cannot be explained, although all earlier replies can.

    `history` contains the operations of its group, including `operation`, as they were known at the time of the
    reply."""

    operation: Operation
    history: list[Operation]


@record
class Verdict:
    """The result: an impossible reply, or the number of groups that could not be decided within the limit."""

    impossible: ImpossibleReply | None = None
    undecided: int = 0

    @property
    def is_linearizable(self) -> bool:
        """Whether the history is certainly linearizable."""
        return self.impossible is None and not self.undecided


def judge(operations: Sequence[Operation], steps: int = STEPS) -> Verdict:
    """Check a history in at most `steps` search steps. Raises SettingError for unsupported commands.

    The steps are divided among the groups, so that a difficult group does not hide an error in another one."""
    waiting = groups_of(operations)
    while waiting:
        steps_per_group = steps // len(waiting)
        if steps_per_group == 0:
            break
        undecided = []
        for group in waiting:
            search = OrderSearch(group, steps_per_group)
            try:
                if not search.run():
                    return Verdict(first_impossible(group, steps_per_group))
            except OutOfSteps:
                undecided.append(group)
            steps -= steps_per_group - search.steps
        waiting = undecided
    return Verdict(undecided=len(waiting))


def first_impossible(group: OperationGroup, steps: int) -> ImpossibleReply:
    """The first reply in a history that cannot be explained, as far as it can be found within `steps`.

    This search does not look ahead. A search that does may fail too early: it detects that no write will produce the
    value of a pending read, although at that time the reply to the write is not known yet."""
    search = OrderSearch(group, steps, look_ahead=False)
    with suppress(OutOfSteps):
        search.run()
    responses = [response.transition for response in search.responses]
    # The candidates for the smallest number of responses that cannot be explained together.
    counts = [
        count
        for count in range(search.explained + 1, len(responses) + 1)
        if responses[count - 1].operation.has_returned
    ]

    def is_impossible(count: int) -> bool:
        return not is_possible(known_after(group.transitions, responses[:count]), steps)

    count = counts[0]
    if not is_impossible(count):
        count = counts[bisect_left(counts, True, key=is_impossible)]
    return ImpossibleReply(responses[count - 1].operation, known_after(group.transitions, responses[:count]))


def is_possible(operations: Sequence[Operation], steps: int) -> bool | None:
    """Whether the history is linearizable; None if a group needs more than `steps`."""
    try:
        return all(OrderSearch(group, steps).run() for group in groups_of(operations))
    except OutOfSteps:
        return None


def known_after(transitions: Collection[Transition], answered: Sequence[Transition]) -> list[Operation]:
    """The history as known just after these responses: without later responses and invocations."""
    known = set(answered)
    now = answered[-1].returned_at
    history = []
    for transition in transitions:
        operation = transition.operation
        if operation.invoked_at > now:
            continue
        if transition in known:
            history.append(operation)
        else:
            history.append(Operation(operation.client, operation.commands, operation.invoked_at))
    return history
