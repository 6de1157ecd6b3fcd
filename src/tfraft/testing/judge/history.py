"""The history of a run: the operations of all clients with their times and replies.

Operations that were definitely not executed are left out. An operation without a response may take effect at any time
after its invocation, or never: its return time is infinity.
"""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum
from math import inf
from typing import Final

from tfraft.support.record import record

Words = tuple[bytes, ...]
"""A command and its arguments."""


class NotRecorded(Enum):
    """The type of the placeholder for replies that were not recorded."""

    NOT_RECORDED = "untold"


NOT_RECORDED: Final = NotRecorded.NOT_RECORDED

Reply = bytes | int | None | tuple[bytes, ...] | NotRecorded
"""The reply to a command: OK as bytes, booleans as 1 and 0, sets and hashes as a flat tuple."""


@dataclass(slots=True)
class Operation:
    """An operation of a client: one command, or several that are executed atomically, with one reply for each.

    If there is no response, `replies` is empty, and `returned_at` is infinity."""

    client: str
    commands: tuple[Words, ...]
    invoked_at: float
    returned_at: float = inf
    replies: tuple[Reply, ...] = ()

    @property
    def has_returned(self) -> bool:
        """Whether the client has received a response."""
        return self.returned_at < inf


@record
class Recording:
    """What a history file says: the operations that were or may have been executed, sorted by invocation time."""

    operations: list[Operation]
    assumes_nil: bool = False
    """Whether the registers begin as nil only because the user has not stated their initial value."""
    has_strings: bool = False
    """Whether its values are stored as plain text, and not as EDN."""
    has_keys: bool = False
    """Whether each value of a Jepsen history was taken for a pair [key value]."""
    other_reading: Recording | None = None
    """The same file with the opposite of `has_keys`, if that fits too, and the user has not chosen."""


class History:
    """All operations of a run that were or may have been executed, sorted by invocation time."""

    def __init__(self, time: Callable[[], float]) -> None:
        self._time = time
        self._operations: dict[int, Operation] = {}
        self._invoked = 0

    def invoke(self, client: str, *commands: Words) -> int:
        """Record an invocation at the current time, and return its number."""
        self._invoked += 1
        self._operations[self._invoked] = Operation(client, commands, self._time())
        return self._invoked

    def set_invocation_time(self, number: int, at: float) -> None:
        """Correct the invocation time of an operation."""
        self._operations[number].invoked_at = at

    def complete(self, number: int, *replies: Reply) -> None:
        """Record the response to an operation, with a reply to each command."""
        operation = self._operations[number]
        operation.returned_at = self._time()
        operation.replies = replies

    def discard(self, number: int) -> None:
        """Remove an operation that was definitely not executed."""
        del self._operations[number]

    @property
    def operations(self) -> list[Operation]:
        """All operations that were or may have been executed."""
        return list(self._operations.values())
