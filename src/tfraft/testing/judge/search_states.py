"""The states of a search: the value of each register, and what the pending operations can and must still do.

The search is fast because there are few different states. The freedom of a search state has two bits for each pending
operation: whether it may still take effect, and whether it no longer needs to. If the registers have the same values in
two search states, the one with more freedom includes all possibilities of the other. Freedom can increase without any
choice:

* A read takes effect as soon as its reply is correct.
* A write that is overwritten need not be seen: all other pending SETs can take effect just before a SET, for example.
* An operation without a response need not have happened.
"""

from typing import NamedTuple

from tfraft.testing.judge.transitions import State, Transition

Trail = tuple["Trail", int, Transition] | None
"""The transitions so far, as a linked list: (earlier trail, number of the response, transition that explains it)."""


class SearchState(NamedTuple):
    """The values of all registers, the freedom, and the transitions that led to them."""

    state: State
    freedom: int
    trail: Trail


class VisitedStates:
    """The visited states, except those that are included in another one."""

    def __init__(self) -> None:
        self._freedoms: dict[State, list[int]] = {}

    def add(self, search_state: SearchState) -> bool:
        """Add `search_state` unless it is included in another one. Returns whether it was added."""
        freedom = search_state.freedom
        known = self._freedoms.setdefault(search_state.state, [])
        # One freedom is included in another if it has no bit that the other lacks.
        if any((freedom & ~other) == 0 for other in known):
            return False
        known[:] = [other for other in known if (other & ~freedom) != 0]
        known.append(freedom)
        return True
