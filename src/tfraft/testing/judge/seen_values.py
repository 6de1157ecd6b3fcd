"""Determines which values of a register (see `models.py`) appear in replies. Clients cannot tell other values apart.

Treating all unseen values as equal keeps the search small: a history with a hundred lost writes that no client has seen
has no more possibilities than a history with one such write.
"""

from bisect import bisect_left
from collections.abc import Iterable

from tfraft.testing.judge.command_steps import CommandStep
from tfraft.testing.judge.models import Value


class SeenValues:
    """The values of a register that appear in replies, given all steps at this register."""

    def __init__(self, steps: Iterable[CommandStep]) -> None:
        replies = {step.reply for step in steps if isinstance(step.reply, bytes)}
        # The expected value of a CAS counts as seen, too.
        replies.update(value for step in steps if step.model.stores for value in step.args[:-1])
        self._replies = sorted(replies)
        first_bytes = {reply[:1] for reply in replies}
        all_bytes = (bytes([number]) for number in range(256))
        unused_bytes = (byte for byte in all_bytes if byte not in first_bytes)
        is_counter = any(step.model.counts for step in steps)
        self._placeholder = b"" if is_counter else next(unused_bytes, b"")
        """A byte with which no reply starts; empty if values must not be replaced."""
        self._has_length = any(step.model.measures for step in steps)
        self.is_predictable = not any(step.model.grows or step.model.counts for step in steps)
        """Whether the effect of a command does not depend on the previous value."""
        self.reads = {step.model for step in steps if step.model.reads}
        """The models of all reads."""

    def canonical(self, value: Value) -> Value:
        """`value`, or a common placeholder if no reply equals it or starts with it.

        The start matters because APPEND extends strings. The placeholder keeps the length if commands return it. If
        commands use the value as a number, it is never replaced."""
        if not value or not self._placeholder:
            return value
        position = bisect_left(self._replies, value)
        if position < len(self._replies) and self._replies[position].startswith(value):
            return value
        return self._placeholder * len(value) if self._has_length else self._placeholder

    def is_placeholder(self, value: Value) -> bool:
        """Whether `value` is a placeholder that `canonical` has returned, or starts with one."""
        if value is None or not self._placeholder:
            return False
        return value.startswith(self._placeholder)
