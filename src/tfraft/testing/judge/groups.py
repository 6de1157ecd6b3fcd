"""Divides a history into groups that can be checked independently.

Operations belong to the same group if they access the same register (see `models.py`), or registers that a transaction
or a read of a whole hash or set connects. A history is linearizable if each group is linearizable (Herlihy and Wing:
locality).
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from tfraft.support.record import record
from tfraft.testing.judge.command_steps import CommandStep, CommandSteps, Register
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.seen_values import SeenValues
from tfraft.testing.judge.transitions import RegisterCommand, Transition
from tfraft.testing.judge.unanswered_writes import limit_unanswered_writes

OperationSteps = tuple[Operation, list[CommandStep]]
"""An operation and its steps."""


@record
class OperationGroup:
    """Operations that must be checked together, and the number of registers that they access."""

    transitions: list[Transition]
    registers: int


def groups_of(operations: Sequence[Operation]) -> list[OperationGroup]:
    """The smallest possible groups of operations. Raises SettingError for unsupported commands."""
    steps = CommandSteps(operations)
    connected = ConnectedRegisters()
    operation_steps = [(operation, list(steps.of(operation))) for operation in operations]
    for _, own_steps in operation_steps:
        for step in own_steps[1:]:
            connected.merge(own_steps[0].register, step.register)
    groups: dict[Register, list[OperationSteps]] = defaultdict(list)
    for operation, own_steps in operation_steps:
        # Reads without a response reveal nothing, nor do reads of a set that was always empty.
        only_reads = all(step.model.reads for step in own_steps)
        if own_steps and (operation.has_returned or not only_reads):
            representative = connected.representative(own_steps[0].register)
            groups[representative].append((operation, own_steps))
    return [group_of(operation_steps) for operation_steps in groups.values()]


class ConnectedRegisters:
    """A union-find structure of connected registers. Each set is represented by one of its registers."""

    def __init__(self) -> None:
        self._parents: dict[Register, Register] = {}

    def representative(self, register: Register) -> Register:
        """The representative of the set that contains `register`."""
        while (parent := self._parents.get(register, register)) != register:
            self._parents[register] = self._parents.get(parent, parent)
            register = parent
        return register

    def merge(self, one: Register, other: Register) -> None:
        """Merge the sets of two registers."""
        self._parents[self.representative(one)] = self.representative(other)


def group_of(operation_steps: Iterable[OperationSteps]) -> OperationGroup:
    """Convert operations to functions of the state of their registers."""
    at_register: dict[Register, list[CommandStep]] = defaultdict(list)
    for _, own_steps in operation_steps:
        for step in own_steps:
            at_register[step.register].append(step)
    numbers = {register: number for number, register in enumerate(at_register)}
    seen_values = [SeenValues(steps) for steps in at_register.values()]
    kinds: dict[tuple[RegisterCommand, ...], int] = {}
    transitions = []
    for operation, own_steps in operation_steps:
        parts = tuple(part_of(step, numbers[step.register], seen_values[numbers[step.register]]) for step in own_steps)
        kind = kinds.setdefault(parts, len(kinds))
        transitions.append(Transition(operation, parts, kind))
    limit_unanswered_writes(transitions)
    return OperationGroup(transitions, len(numbers))


def part_of(step: CommandStep, register: int, seen_values: SeenValues) -> RegisterCommand:
    """`step` as a command at the register with this number. A placeholder replaces a value that appears in no reply."""
    args = step.args
    if step.model.stores:
        stored = seen_values.canonical(args[-1]) or b""
        args = (*args[:-1], stored)
    return RegisterCommand(register, step.model, args, step.reply, seen_values)
