"""Tries script calls as queries, so that read-only scripts need no log entry (see `store/reading_scripts.py`)."""

from collections.abc import Awaitable, Callable, Sequence
from itertools import takewhile
from typing import Final

from tfraft.client.encoded_command import EncodedCommand
from tfraft.client.retry import Result
from tfraft.client.sending.leader_search import Deadline

MAX_REMEMBERED: Final = 4096
"""Maximum number of entries in the set of scripts that are known to write."""


def is_refused_write(reply: Result) -> bool:
    """Whether the server refused a query because it would write."""
    return isinstance(reply, bytes) and reply.startswith(b"-") and reply.endswith(b" a query may only read\r\n")


class ReadingScripts:
    """Remembers which scripts and functions of a cluster write, so that each is tried as a query only once."""

    def __init__(self, query_all: Callable[[Sequence[bytes], Deadline], Awaitable[list[Result]]]) -> None:
        self._query_all = query_all
        self._known_to_write: set[tuple[bytes, ...]] = set()

    async def try_as_queries(self, commands: Sequence[EncodedCommand], deadline: Deadline) -> list[Result]:
        """Send the leading script calls of `commands` as queries. Returns the results up to the first one that writes.

        The remaining commands have had no effect, and must be sent as writes."""
        tried = list(takewhile(self._may_be_read, commands))
        if not tried:
            return []
        results = await self._query_all([command.encoded for command in tried], deadline)
        if len(self._known_to_write) >= MAX_REMEMBERED:
            self._known_to_write.clear()
        for command, result in zip(tried, results, strict=True):
            # An EVAL has an empty name, and is not remembered: a server refuses it as a query only until the script is
            # stored.
            if is_refused_write(result) and any(command.scripts):
                self._known_to_write.add(command.scripts)
        return list(takewhile(lambda result: not is_refused_write(result), results))

    def _may_be_read(self, command: EncodedCommand) -> bool:
        return bool(command.scripts) and command.scripts not in self._known_to_write
