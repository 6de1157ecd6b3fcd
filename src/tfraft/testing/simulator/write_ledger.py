"""Compares the replies to the writes of clients with the applied log.

Each write has a unique value: an argument that no other write has, such as the value of a SET. Calls with the same
`once` key have the same value. The linearizability check finds a wrong reply only if a read happens to come at the
right moment. This check needs no read.
"""

from collections.abc import Iterator, Sequence

from tfraft.errors import CommandError
from tfraft.store import codec
from tfraft.store.command import AS_NULL_ARRAY
from tfraft.store.selection import IN
from tfraft.store.transactions import EXEC, commands_in
from tfraft.support.batch_format import EACH, replies_in
from tfraft.testing.simulator.loops.processor import SLOW_VALUE
from tfraft.testing.simulator.violation import Violation


class WriteLedger:
    """The values that were written, in the order of the log, and the outcomes that their clients have received."""

    def __init__(self) -> None:
        self._values: set[bytes] = set()
        self._positions: dict[bytes, int] = {}
        self._repeated: list[bytes] = []
        self._refused: list[bytes] = []
        self._pipelines: list[Sequence[bytes]] = []

    def record_sent(self, values: Sequence[bytes]) -> None:
        """Record the writes of one pipeline, or a single write. As far as they are executed, it must be in this
        order."""
        self._values.update(values)
        self._pipelines.append(values)

    def record_executed(self, command: bytes, response: bytes) -> None:
        """Record that the command of an entry was executed. Call this only for the first server that executes it."""
        if not self._values:
            return
        # The writes of several methods are merged, so slow calls are found by their replies.
        slow_calls = [found[0] for found in SLOW_VALUE.finditer(response)]
        others = [word for word in executed_arguments(command, response) if word not in slow_calls]
        for value in slow_calls + others:
            if value not in self._values:
                continue
            if value in self._positions:
                self._repeated.append(value)
            self._positions.setdefault(value, len(self._positions))

    def record_refused(self, value: bytes) -> None:
        """Record that a write was refused: its client received the reply that it was not executed."""
        self._refused.append(value)

    def is_executed(self, value: bytes) -> bool:
        """Whether any server has executed this write."""
        return value in self._positions

    def check_acknowledged(self, values: Sequence[bytes]) -> None:
        """Raise Violation unless these acknowledged writes of one pipeline were executed, in this order."""
        if missing := [value for value in values if value not in self._positions]:
            raise Violation("acknowledged requests were executed", f"the log has no write with {missing}")
        executed = sorted(values, key=lambda value: self._positions[value])
        if list(values) != executed:
            raise Violation("a pipeline is executed in order", f"{values} were written in the order {executed}")

    def check(self) -> None:
        """Raise Violation if a write was executed twice, out of order, or although it was refused."""
        if self._repeated:
            raise Violation("a write is executed once", f"{self._repeated} were written twice")
        if executed := [value for value in self._refused if value in self._positions]:
            raise Violation("refused requests are never executed", f"{executed} were written")
        for values in self._pipelines:
            self.check_acknowledged([value for value in values if value in self._positions])


def executed_arguments(command: bytes, reply: bytes = b"") -> Iterator[bytes]:
    """The arguments of all commands in `command` that have taken effect, given its reply."""
    try:
        words = codec.decode(command)
    except CommandError:
        return
    # Skip the prefixes that wrap a command. IN has one argument.
    while words[0] in (IN, AS_NULL_ARRAY):
        prefix_length = 2 if words[0] == IN else 1
        words = words[prefix_length:]
    if words[0] == EACH:
        for part, own_reply in zip(words[1:], replies_in(reply), strict=True):
            yield from executed_arguments(part, own_reply)
    elif words[0] == EXEC:
        is_executed = reply.startswith(b"*") and not reply.startswith(b"*-")
        if is_executed:
            for part in commands_in(words):
                yield from executed_arguments(part)
    elif words[0] == b"TF.EFFECTS":  # A script keeps its writes, whatever it replies.
        for part in words[4:]:
            yield from executed_arguments(part)
    elif not reply.startswith(b"-"):
        yield from words[1:]
