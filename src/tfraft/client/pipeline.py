"""Pipelines: many commands sent at once.

    async with client.pipeline() as pipeline:
        pipeline.set("a", 1)
        a = pipeline.get("a")
    print(a.result)

They are executed in order, but commands of other clients may come between them. Use a `Transaction` for atomicity.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import chain, groupby
from typing import Any, Final

from tfraft.client.command_queue import AsyncQueue, BlockingQueue, CommandQueue, set_results
from tfraft.client.conversion import value_of
from tfraft.client.encoded_command import EncodedCommand
from tfraft.client.leader_search import Deadline
from tfraft.client.request import QueuedResult, T
from tfraft.client.retry_unknown import convert_retry
from tfraft.client.routing import ClusterClient
from tfraft.client.settings import CallSettings
from tfraft.core.requests import Consistency
from tfraft.errors import CommandError, OutcomeUnknown, Refused, TfRaftError, Unavailable

MAX_REQUEST_COMMANDS: Final = 250
"""Maximum number of commands in one request: a quarter of what a session permits."""
MAX_REQUEST_BYTES: Final = 4 * 1024 * 1024
"""Maximum size of a request with more than one command."""
MAX_LOGGED_READS: Final = 16


class Pipeline(CommandQueue):
    """Commands that are sent together; created by `client.pipeline`."""

    def __init__(self, cluster: ClusterClient, settings: CallSettings, raise_errors: bool) -> None:
        super().__init__(cluster, settings)
        self._raise_errors = raise_errors

    async def begin(self) -> None:
        """Nothing to prepare."""

    async def finish(self) -> None:
        """Send all commands and wait for the results. With `raise_errors`, raises an error if any command has failed.

        Each read sees all earlier writes, and no later ones."""
        values: list[Any] = []
        deadline, consistency = Deadline(self._call.left_s), self._call.consistency
        for commands in split_requests(with_logged_reads(self._commands)):
            values += await self._results_of(commands, max(0.0, deadline.left_s), consistency)
            if any(isinstance(value, OutcomeUnknown) for value in values[-len(commands) :]):
                why = "nothing was sent: an earlier command of the pipeline has an unknown outcome"
                values += [Unavailable(why) for _ in self._commands[len(values) :]]
                break
            if commands[0].writes and consistency is Consistency.STALE:
                consistency = Consistency.LINEARIZABLE
        for result, value in zip(self._results, values, strict=True):
            if isinstance(value, OutcomeUnknown):
                convert_retry(value, partial(_read_as, result), self._call.timeout_s)
        error = _error_of_the_whole(self._commands, values) if self._raise_errors else None
        set_results(self._results, values, raise_errors=self._raise_errors and error is None)
        if error is not None:
            raise error

    async def _results_of(
        self, commands: list[EncodedCommand], timeout_s: float, consistency: Consistency
    ) -> list[Any]:
        encoded = [command.encoded for command in commands]
        if commands[0].writes:
            deadline = Deadline(timeout_s)
            results = await self._cluster.reading_scripts.try_as_queries(commands, timeout_s)
            results += await self._cluster.apply_all(encoded[len(results) :], max(0.0, deadline.left_s))
        else:
            results = await self._cluster.query_all(encoded, timeout_s, consistency, self._call.max_staleness_s)
        return [result if isinstance(result, TfRaftError) else value_of(result) for result in results]


def _read_as(result: QueuedResult[T], reply: bytes) -> T:
    return result.read(value_of(reply))


def _error_of_the_whole(commands: list[EncodedCommand], values: list[Any]) -> OutcomeUnknown | None:
    """The error of a pipeline that may be executed in part; None if the first error of a command will do.

    That one could say that nothing was executed, or offer a `retry` that repeats only its own command."""
    failed = [value for value in values if isinstance(value, Refused | Unavailable | OutcomeUnknown)]
    results = (value for command, value in zip(commands, values, strict=True) if command.writes)
    if not failed or all(isinstance(value, Refused | Unavailable | CommandError) for value in results):
        return None
    if len(failed) == 1 and isinstance(failed[0], OutcomeUnknown):
        return failed[0]
    return OutcomeUnknown(
        f"the pipeline may be executed in part, see the result of each command: {len(failed)} of {len(values)} have "
        f"failed, the first with {type(failed[0]).__name__}: {failed[0]}"
    )


def with_logged_reads(commands: list[EncodedCommand]) -> list[EncodedCommand]:
    """The commands, with a few reads between two writes sent as writes: otherwise they cost two round trips."""
    runs = [list(run) for _, run in groupby(commands, key=lambda command: command.writes)]
    for run in runs[1:-1]:
        if not run[0].writes and len(run) <= MAX_LOGGED_READS:
            run[:] = [replace(command, writes=True) for command in run]
    return list(chain.from_iterable(runs))


def split_requests(commands: list[EncodedCommand]) -> Iterator[list[EncodedCommand]]:
    """Split the commands into requests: either writes or reads, and within the limits."""
    for _, run in groupby(commands, key=lambda command: command.writes):
        part: list[EncodedCommand] = []
        size = 0
        for command in run:
            if part and (len(part) == MAX_REQUEST_COMMANDS or size + len(command.encoded) > MAX_REQUEST_BYTES):
                yield part
                part, size = [], 0
            part.append(command)
            size += len(command.encoded)
        yield part


class AsyncPipeline(Pipeline, AsyncQueue):
    """The pipeline of an `AsyncClient`."""


class BlockingPipeline(Pipeline, BlockingQueue):
    """The pipeline of a `Client`."""
