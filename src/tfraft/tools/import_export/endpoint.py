"""The interface of the source and the target of an import or export. Each executes batches of commands."""

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any, Final

from tfraft.errors import CommandError, MoveFailed
from tfraft.support.record import record
from tfraft.tools.import_export.parts import Words

Replies = Callable[[], list[Any]]
"""A function that waits for the replies to a batch. An error reply is returned as a CommandError, and not raised. The
reply to a successful write may be None."""

_STOPPING_ERRORS: Final = frozenset(
    ["OOM", "BUSY", "READONLY", "NOPERM", "MISCONF", "NOREPLICAS", "CLUSTERDOWN", "MASTERDOWN", "UNKNOWN"]
)


def code_of(error: CommandError) -> str:
    """The first word of an error reply."""
    return str(error).partition(" ")[0]


def is_stopping(reply: Any) -> bool:
    """Whether the reply is an error that concerns the server or the user, and not the data of one key."""
    return isinstance(reply, CommandError) and code_of(reply) in _STOPPING_ERRORS


@record
class KeyCount:
    """A number of keys, and how many of them have a deadline."""

    keys: int
    expiring: int


class Endpoint(ABC):
    """A source or a target. Its methods raise `Unavailable` if it does not answer."""

    name: str
    """The name for messages, which contains no password."""

    @abstractmethod
    def send(self, database: int, commands: list[Words], *, writes: bool) -> Replies:
        """Start to execute the commands in order. Wait for the replies before you send others."""

    @abstractmethod
    def key_counts(self) -> dict[int, KeyCount]:
        """The number of keys in each database that has any."""

    @abstractmethod
    def require_writable(self, *, flushes: bool) -> None:
        """Raise an error if writes would be refused; with `flushes`, also if FLUSHALL would. Changes nothing."""

    def key_count(self) -> KeyCount:
        """The number of keys in all databases."""
        counts = self.key_counts().values()
        return KeyCount(sum(count.keys for count in counts), sum(count.expiring for count in counts))

    def read(self, database: int, commands: list[Words]) -> list[Any]:
        """The replies to commands that only read."""
        wait_for_replies = self.send(database, commands, writes=False)
        return wait_for_replies()

    def execute(self, database: int, command: Words, *, writes: bool) -> Any:
        """The reply to one command, which may be an error."""
        wait_for_replies = self.send(database, [command], writes=writes)
        [reply] = wait_for_replies()
        return reply

    def require(self, database: int, command: Words, *, writes: bool = False) -> Any:
        """The reply to a command. Raises MoveFailed if it is an error."""
        reply = self.execute(database, command, writes=writes)
        if isinstance(reply, CommandError):
            raise MoveFailed(f"{self.name} refuses {command[0].decode()}: {reply}")
        return reply
