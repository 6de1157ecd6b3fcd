"""Combines concurrent writes into one request, which costs the client and the servers far less than separate requests.

A call is sent at once if no other call is in progress. Otherwise the calls of one iteration of the event loop form a
batch. Only calls with the same timeout share a batch, so that they end at the same time. Batches are sent in order.

A call that is refused in a batch is sent again alone, and so gets the result that it would have had without the batch.
That costs it its place in the leader's backlog, so calls are not combined again until one is answered promptly.
Reads are not combined: they need no log entry, and a short reply would wait for a long one.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Final

from tfraft.client.encoded_command import count_words
from tfraft.client.retry import Result, result_or_raise
from tfraft.errors import TOO_LATE_TO_BEGIN, Overloaded, TfRaftError

MAX_BATCH_CALLS: Final = 64
MAX_BATCH_WORDS: Final = 8_000
"""The leader can refuse a batch, or let other clients pass, only before it begins. The time for applying it grows with
the number of words, as in a long ZADD, and hardly with their size."""
SAME_TIMEOUT_S: Final = 0.002
"""Timeouts that differ by less than this count as equal, so that calls with a common deadline can share a batch."""
MIN_FRACTION_LEFT: Final = 0.25
"""A call is sent again only if this fraction of its timeout is left. With less time, a busy leader could not even
refuse the call before it times out."""
PROMPT_S: Final = 0.5
"""A call that is answered within this time has not waited behind slow ones."""

type Outcomes = Sequence[Result | None]
"""The result of each call of a batch; None for one that was not executed, and must be sent alone."""


class Batch:
    """Calls that are sent together. Each call has a future, which is done as soon as the call has ended, or was
    cancelled."""

    __slots__ = ("commands", "futures", "task", "timeout_s", "word_count")

    task: asyncio.Task[None]

    def __init__(self, timeout_s: float) -> None:
        self.timeout_s = timeout_s
        self.commands: list[bytes] = []
        self.word_count = 0
        self.futures: list[asyncio.Future[Result | None]] = []


class Combiner:
    """Collects calls of one kind into batches. `send_alone` returns the response to one command, given its timeout."""

    def __init__(
        self, send_alone: Callable[[bytes, float], Awaitable[bytes]], send_batch: Callable[[Batch], Awaitable[Outcomes]]
    ) -> None:
        self._send_alone = send_alone
        self._send_batch = send_batch
        self._open_batch: Batch | None = None
        self._active_calls = 0
        self._are_calls_slow = False
        self.unsent: set[Batch] = set()
        """The batches that will be sent in the next iteration of the event loop."""

    async def call(self, command: bytes, timeout_s: float) -> bytes:
        """The response to `command`. Raises the errors of `send_alone`."""
        self._active_calls += 1
        try:
            if self._are_calls_slow and not self.unsent:  # It must not overtake a batch.
                return await self._send_slow_call(command, timeout_s)
            if self._active_calls == 1:
                return await self._send_alone(command, timeout_s)
            batch = self._batch_for(timeout_s)
            loop = asyncio.get_running_loop()
            began_at = loop.time()
            future = loop.create_future()
            batch.commands.append(command)
            batch.word_count += count_words(command)
            batch.futures.append(future)
            try:
                result: Result | None = await future
            except asyncio.CancelledError:
                if batch not in self.unsent and all(other.cancelled() for other in batch.futures):
                    batch.task.cancel()
                raise
            if result is not None:
                return result_or_raise(result)
            left_s = began_at + timeout_s - loop.time()
            if left_s < MIN_FRACTION_LEFT * timeout_s:
                raise Overloaded(f"{TOO_LATE_TO_BEGIN}: it has waited {timeout_s - left_s:.1f} s behind other requests")
            return await self._send_alone(command, left_s)
        finally:
            self._active_calls -= 1

    async def _send_slow_call(self, command: bytes, timeout_s: float) -> bytes:
        loop = asyncio.get_running_loop()
        began_at = loop.time()
        response = await self._send_alone(command, timeout_s)
        if loop.time() - began_at < PROMPT_S or self._active_calls == 1:
            self._are_calls_slow = False
        return response

    def close_batch(self) -> None:
        """Let the next call begin a new batch."""
        self._open_batch = None

    def _batch_for(self, timeout_s: float) -> Batch:
        batch = self._open_batch
        if batch is not None:
            has_space = len(batch.commands) < MAX_BATCH_CALLS and batch.word_count < MAX_BATCH_WORDS
            has_other_timeout = abs(batch.timeout_s - timeout_s) > SAME_TIMEOUT_S
            if has_space and not has_other_timeout:
                return batch
        batch = Batch(timeout_s)
        self._open_batch = batch
        self.unsent.add(batch)
        batch.task = asyncio.create_task(self._send(batch), name="calls of a tf-raft client")
        batch.task.add_done_callback(partial(self._end, batch))
        return batch

    async def _send(self, batch: Batch) -> None:
        if not batch.commands:  # An eager task starts before the first call has been added.
            await asyncio.sleep(0)
        self._close(batch)
        if all(future.cancelled() for future in batch.futures):
            return
        outcomes: Outcomes
        if len(batch.commands) > 1:
            outcomes = await self._send_batch(batch)
            self._are_calls_slow |= None in outcomes
        else:
            try:
                outcomes = [await self._send_alone(batch.commands[0], batch.timeout_s)]
            except TfRaftError as error:
                outcomes = [error]
        results = list(zip(batch.futures, outcomes, strict=True))
        if self._are_calls_slow:  # The refused calls continue first, so that new calls do not overtake them.
            results.sort(key=lambda result: result[1] is not None)
        for future, outcome in results:
            if not future.done():
                future.set_result(outcome)

    def _close(self, batch: Batch) -> None:
        self.unsent.discard(batch)
        if self._open_batch is batch:
            self._open_batch = None

    def _end(self, batch: Batch, task: asyncio.Task[None]) -> None:
        """End the calls of a batch whose task has failed or was cancelled, as when the event loop shuts down."""
        self._close(batch)
        if task.cancelled():
            for future in batch.futures:
                future.cancel()
        elif (error := task.exception()) is not None:
            for future in batch.futures:
                if not future.done():
                    future.set_exception(error)
