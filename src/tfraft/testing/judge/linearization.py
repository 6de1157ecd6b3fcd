"""Extracts from a finished search (`search.py`) the order in which the operations can have taken effect."""

from collections.abc import Iterator

from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.search import OrderSearch
from tfraft.testing.judge.transitions import Transition

Linearization = list[tuple[float, Operation]]
"""Operations in an order that explains their replies, each with a time between its invocation and its response."""


def linearization_of(search: OrderSearch) -> Linearization:
    """The operations up to the last explained response, each with a time.

    Operations that need not have happened are left out."""
    trail = search.trail
    taken = []
    while trail is not None:
        trail, number, transition = trail
        taken.append((number, transition))
    linearization = []
    now = float("-inf")
    for transition in _in_order(search, taken[::-1]):
        now = max(now, transition.operation.invoked_at)
        linearization.append((now, transition.operation))
    return linearization


def _in_order(search: OrderSearch, taken: list[tuple[int, Transition]]) -> Iterator[Transition]:
    """The transitions in order: those that the search chose, and those that took effect without a choice.

    `taken` has the chosen ones, each with the number of the response that it helped to explain."""
    chosen = {transition for _, transition in taken}
    search_state = search.beginning
    for response in search.responses[: search.explained]:
        before = search_state
        search_state = response.begin(search_state)
        gained = search_state.freedom & ~before.freedom
        yield from (read for read in response.reads if read.optional_bit & gained)
        for number, transition in taken:
            if number == response.number:
                after = response.apply(transition, search_state)
                assert after is not None, "a transition that was possible once is possible again"
                gained = after.freedom & ~search_state.freedom
                search_state = after
                # Writes that were overwritten unseen took effect just before.
                yield from (write for write in response.writes if write.optional_bit & gained and write not in chosen)
                yield transition
                yield from (read for read in response.reads if read.optional_bit & gained)
        search_state = response.end(search_state)
