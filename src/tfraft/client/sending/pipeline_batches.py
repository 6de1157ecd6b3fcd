"""Sends neighbouring writes of a pipeline as one batch (see `support/batch_format.py`), as the Redis port does.

A log entry costs the servers several times as much as a SET in it. A batch has one entry and one sequence number, and
its session stores the replies to all of its commands. So it is repeated like any other write.

Only the store is sure to know batches. Another state machine might raise, or take a batch for one of its commands, and
trying first is no remedy: by then, later writes of the pipeline have overtaken the batch. So a client sends batches
only after a server has answered a query that only the store knows. No write waits for that answer.
"""

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from itertools import pairwise
from typing import Final

from tfraft.client.encoded_command import EncodedCommand
from tfraft.client.retry import Result
from tfraft.client.sending.session import ClientSession
from tfraft.client.sending.write import Write
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest, Consistency
from tfraft.errors import REFUSAL_REPLIES, REFUSED_PART, Overloaded, Refused
from tfraft.support.batch_format import CUT_REPLY, VERSION_QUERY, join_commands, replies_in

BATCH_BYTES: Final = 32 * 1024
"""A batch takes further commands until it has this size. On a narrow link, heartbeats wait for a whole entry."""
_VERSIONS: Final = re.compile(rb"\+\d+ \d+")
_SPLIT: Final = Answer(AnswerStatus.OVERLOADED, reason="the leader had no time for the rest of a batch")


class BatchSupport:
    """Finds out whether the state machine of a cluster knows batches."""

    def __init__(self, ask: Callable[[ClientQuery, float], Awaitable[Answer]]) -> None:
        self._ask = ask
        self.is_confirmed = False
        self._is_answered = False

    @contextmanager
    def asking(self, commands: Sequence[EncodedCommand], timeout_s: float) -> Iterator[None]:
        """Ask the cluster while the block runs, unless it has answered before, or `commands` would form no batch."""
        if self._is_answered or not any(first.is_quick and second.is_quick for first, second in pairwise(commands)):
            yield
            return
        task = asyncio.create_task(self._find_out(timeout_s), name="query of a tf-raft client")
        try:
            yield
        finally:
            task.cancel()

    async def _find_out(self, timeout_s: float) -> None:
        answer = await self._ask(ClientQuery(VERSION_QUERY, Consistency.STALE, max_staleness_s=1e9), timeout_s)
        if answer.status in (AnswerStatus.OK, AnswerStatus.REFUSED):
            self._is_answered = True
            self.is_confirmed = _VERSIONS.match(answer.response) is not None


class BatchWrite(Write):
    """Several commands in one write. If the leader splits it, the write waits again, with the remaining commands."""

    __slots__ = ("_first_results", "_remaining")

    def __init__(self, commands: list[bytes]) -> None:
        super().__init__(join_commands(commands))
        self._first_results: list[Result] = []
        self._remaining = commands

    @property
    def results(self) -> list[Result]:
        return self._first_results + [self.result] * len(self._remaining)

    @property
    def has_reply(self) -> bool:
        return any(isinstance(result, bytes) for result in self.results)

    def first_request(self, session: ClientSession, *, in_order: bool) -> ClientRequest:
        # Even if it is sent alone. Otherwise the leader would take its commands for those of concurrent calls.
        return super().first_request(session, in_order=True)

    def settle(self, result: Result) -> None:
        if isinstance(result, bytes) and not result.startswith(b"-"):  # An error applies to all remaining commands.
            replies = [reply for reply in replies_in(result) if reply != CUT_REPLY]
            self._first_results += map(_reply_or_refusal, replies)
            self._remaining = self._remaining[len(replies) :]
            if self._remaining:
                self._wait_again()
                return
        super().settle(result)

    def _wait_again(self) -> None:
        self.command = join_commands(self._remaining)
        self.answer = _SPLIT
        self.is_in_doubt = False
        self.release()


def _reply_or_refusal(reply: bytes) -> Result:
    """A leader refuses a part of a batch with an error reply. Returns the error that the command would get alone."""
    if reply.startswith(REFUSED_PART):
        return Refused(reply.removeprefix(REFUSED_PART).decode().strip())
    if reply.startswith(REFUSAL_REPLIES):
        _code, _, reason = reply.partition(b" ")
        return Overloaded(reason.decode().strip())
    return reply


def writes_in_batches(commands: Sequence[EncodedCommand]) -> list[Write]:
    """The writes that execute `commands` in order. Quick neighbours share a write."""
    groups: list[list[bytes]] = []
    free_bytes = 0
    for command in commands:
        if free_bytes <= 0 or not command.is_quick:
            groups.append([])
            free_bytes = BATCH_BYTES if command.is_quick else 0
        groups[-1].append(command.encoded)
        free_bytes -= len(command.encoded)
    return [BatchWrite(group) if len(group) > 1 else Write(group[0]) for group in groups]
