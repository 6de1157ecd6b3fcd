"""Explains why a reply is impossible: a few operations that contradict it, and other replies that are possible."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import Final

from tfraft.support.record import record
from tfraft.testing.judge.command_steps import CommandStep, CommandSteps, Register
from tfraft.testing.judge.counterexample import STEPS, find_counterexample
from tfraft.testing.judge.groups import OperationSteps, groups_of
from tfraft.testing.judge.history import Operation, Reply
from tfraft.testing.judge.linearizability import ImpossibleReply, is_possible
from tfraft.testing.judge.linearization import Linearization, linearization_of
from tfraft.testing.judge.models import COMMANDS, Value
from tfraft.testing.judge.operation_text import MAX_MEMBERS, command_text, format_reply, reply_text
from tfraft.testing.judge.search import OrderSearch, OutOfSteps

MAX_ALTERNATIVES: Final = 3
"""Maximum number of alternative replies to report, starting with the latest written value."""
TRIES: Final = 12
"""Maximum number of alternative replies to try."""
_NAMES: Final = {model: name for name, model in COMMANDS.items()}
_NAMES[COMMANDS[b"SMEMBERS"]] = b"SISMEMBER"
_NAMES[COMMANDS[b"HGETALL"]] = b"HGET"
"""The command that performs a step at its register alone."""


@record
class Explanation:
    """Why the reply to `operation` is impossible.

    `counterexample` contains a few operations, including `operation`, that already contradict each other.
    `linearization` is a possible order of these without `operation`. `alternatives` contains replies that would have
    been possible. `detail` names the wrong member, if the operation reads a large hash or set."""

    operation: Operation
    counterexample: list[Operation]
    linearization: Linearization
    alternatives: list[Reply]
    detail: str = ""
    member: bytes | None = None
    """The wrong member. Long replies can be cut only if it is known, or else that could hide it."""

    @property
    def sentence(self) -> str:
        """The operation, its reply, and possible replies."""
        operation = self.operation
        alternatives = ""
        if self.alternatives:
            alternatives = "; possible replies: " + " or ".join(format_reply(reply) for reply in self.alternatives)
        return (
            f"no order of the operations explains the reply {reply_text(operation, self.member)} "
            f"to {command_text(operation)}, requested by {operation.client} "
            f"from {operation.invoked_at:.3f} to {operation.returned_at:.3f} s{self.detail}{alternatives}"
        )


def explain(impossible: ImpossibleReply) -> Explanation:
    """Find the explanation for an impossible reply."""
    operation = impossible.operation
    if explanation := explain_by_member(impossible):
        return explanation
    counterexample = find_counterexample(impossible)
    others = [other for other in counterexample if other is not operation]
    alternatives = list(islice(possible_replies(impossible), MAX_ALTERNATIVES))
    return Explanation(operation, counterexample, linearize(others), alternatives)


def explain_by_member(impossible: ImpossibleReply) -> Explanation | None:
    """Explain a read of a large hash or set by one member whose own history is not linearizable; None if there is none.

    Otherwise, the counterexample would contain the write of every member, and hide the one that is lost."""
    operation = impossible.operation
    steps = CommandSteps(impossible.history)
    own_steps = list(steps.of(operation))
    if len(operation.commands) > 1 or len(own_steps) <= MAX_MEMBERS // 2:
        return None
    # For each register, the operations that access it, and their steps there. They are found by their ids.
    at_register: dict[Register, dict[int, OperationSteps]] = defaultdict(dict)
    for other in impossible.history:
        for step in steps.of(other):
            _, steps_there = at_register[step.register].setdefault(id(other), (other, []))
            steps_there.append(step)

    def parts_at(register: Register) -> list[Operation]:
        return [with_steps_only(*access) for access in at_register[register].values()]

    wrong_steps = [step for step in own_steps if is_possible(parts_at(step.register), STEPS) is False]
    if not wrong_steps:
        return None
    step, *further_steps = wrong_steps
    parts = parts_at(step.register)
    originals = {id(part): other for part, (other, _) in zip(parts, at_register[step.register].values(), strict=True)}
    own_part = next(part for part in parts if originals[id(part)] is operation)
    found = explain(ImpossibleReply(own_part, parts))
    counterexample = [originals[id(part)] for part in found.counterexample]
    linearization = [(at, originals[id(part)]) for at, part in found.linearization]
    fault = "is missing" if step.reply in (0, None) else "is wrong"
    detail = f"; the member {format_reply(step.register[1])} {fault}"
    if further_steps:
        detail += f" (missing or wrong in all: {len(wrong_steps):,})"
    return Explanation(
        operation, counterexample, linearization, alternatives=[], detail=detail, member=step.register[1]
    )


def with_steps_only(operation: Operation, steps: Sequence[CommandStep]) -> Operation:
    """The operation, reduced to some of its steps."""
    commands = tuple((_NAMES[step.model], *step.register, *step.args) for step in steps)
    replies = tuple(step.reply for step in steps) if operation.replies else ()
    return replace(operation, commands=commands, replies=replies)


def linearize(operations: Sequence[Operation]) -> Linearization:
    """An order of `operations` that explains their replies."""
    linearization: Linearization = []
    for group in groups_of(operations):
        search = OrderSearch(group, STEPS)
        with suppress(OutOfSteps):
            search.run()
        linearization += linearization_of(search)
    return sorted(linearization, key=lambda point: point[0])


def possible_replies(impossible: ImpossibleReply) -> Iterator[Reply]:
    """Other possible replies to the operation; none if it has several commands, or reads a whole hash or set."""
    operation = impossible.operation
    history = impossible.history
    steps = CommandSteps(history)
    own_step = next(steps.of(operation))
    if len(operation.commands) > 1 or own_step.model.whole:
        return
    values: list[Value] = []
    for other in reversed(history):
        for step in steps.of(other):
            if step.register == own_step.register:
                values += values_of(step)
    values.append(None)
    # In order, without duplicates.
    replies = dict.fromkeys(own_step.model.reply_to(value, own_step.args) for value in values)
    for reply in islice(replies, TRIES):
        changed = replace(operation, replies=(reply,))
        changed_history = [changed if other is operation else other for other in history]
        if is_possible(changed_history, STEPS):
            yield reply


def values_of(step: CommandStep) -> Iterator[Value]:
    """Possible values of the step's register: the value that it writes, and the value in its reply."""
    yield step.model.value_after(None, step.args)
    if isinstance(step.reply, bytes):
        yield step.reply
    elif isinstance(step.reply, int):
        yield b"%d" % step.reply
