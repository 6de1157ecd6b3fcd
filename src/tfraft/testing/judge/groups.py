"""Divides a history into groups that can be checked independently.

A *place* holds one value (see `models.py`). Operations belong to the same group if they access the same place, or
places that a transaction or a read of a whole hash or set connects. A history is linearizable if each group is
linearizable (Herlihy and Wing: locality).
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from tfraft.record import record
from tfraft.testing.judge.command_steps import CommandStep, CommandSteps, Place
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.seen_values import SeenValues
from tfraft.testing.judge.transitions import PlacedCommand, Transition

OperationSteps = tuple[Operation, list[CommandStep]]
"""An operation and its steps."""


@record
class OperationGroup:
    """Operations that must be checked together, and the number of places that they access."""

    transitions: list[Transition]
    places: int


def groups_of(operations: Sequence[Operation]) -> list[OperationGroup]:
    """The smallest possible groups of operations. Raises SettingError for unsupported commands."""
    steps = CommandSteps(operations)
    connected = ConnectedPlaces()
    operation_steps = [(operation, list(steps.of(operation))) for operation in operations]
    for _, own_steps in operation_steps:
        for step in own_steps[1:]:
            connected.merge(own_steps[0].place, step.place)
    groups: dict[Place, list[OperationSteps]] = defaultdict(list)
    for operation, own_steps in operation_steps:
        # Reads without a response reveal nothing, nor do reads of a set that was always empty.
        only_reads = all(step.model.reads for step in own_steps)
        if own_steps and (operation.has_returned or not only_reads):
            representative = connected.representative(own_steps[0].place)
            groups[representative].append((operation, own_steps))
    return [group_of(operation_steps) for operation_steps in groups.values()]


class ConnectedPlaces:
    """A union-find structure of connected places. Each set is represented by one of its places."""

    def __init__(self) -> None:
        self._parents: dict[Place, Place] = {}

    def representative(self, place: Place) -> Place:
        """The representative of the set that contains `place`."""
        while (parent := self._parents.get(place, place)) != place:
            self._parents[place] = self._parents.get(parent, parent)
            place = parent
        return place

    def merge(self, one: Place, other: Place) -> None:
        """Merge the sets of two places."""
        self._parents[self.representative(one)] = self.representative(other)


def group_of(operation_steps: Iterable[OperationSteps]) -> OperationGroup:
    """Convert operations to functions of the state of their places."""
    at_place: dict[Place, list[CommandStep]] = defaultdict(list)
    for _, own_steps in operation_steps:
        for step in own_steps:
            at_place[step.place].append(step)
    numbers = {place: number for number, place in enumerate(at_place)}
    seen_values = [SeenValues(steps) for steps in at_place.values()]
    kinds: dict[tuple[PlacedCommand, ...], int] = {}
    transitions = []
    for operation, own_steps in operation_steps:
        parts = tuple(part_of(step, numbers[step.place], seen_values[numbers[step.place]]) for step in own_steps)
        kind = kinds.setdefault(parts, len(kinds))
        transitions.append(Transition(operation, parts, kind))
    return OperationGroup(transitions, len(numbers))


def part_of(step: CommandStep, place: int, seen_values: SeenValues) -> PlacedCommand:
    """`step` as a command at place number `place`. A value that appears in no reply is replaced by a placeholder."""
    args = step.args
    if step.model.stores:
        stored = seen_values.canonical(args[-1]) or b""
        args = (*args[:-1], stored)
    return PlacedCommand(place, step.model, args, step.reply, seen_values)
