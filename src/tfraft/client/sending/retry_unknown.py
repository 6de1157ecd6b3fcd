"""Implements `error.retry()`, which continues the call that raised the error and returns that call's result.

The layer that owns the writes of a call stores a function in `error.again` that sends those writes again (`Retries`).
Each layer above wraps this function as it wrapped the first attempt: `convert_reply` converts the reply, and
`run_blocking` waits for it in a program without asyncio.
"""

import asyncio
import os
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from tfraft.client.background import BackgroundLoop
from tfraft.client.sending.leader_search import Deadline
from tfraft.errors import OutcomeUnknown, TfRaftError, Unavailable

type Resume = Callable[[float], Awaitable[Any]]
"""Continues a call with the given timeout, and returns its result."""


class Retries:
    """The retries of one call, whose timeout was `timeout_s`. They run one at a time, since they share its writes."""

    def __init__(self, timeout_s: float, is_closed: Callable[[], bool]) -> None:
        self._timeout_s = timeout_s
        self._is_closed = is_closed
        self._process_id = os.getpid()
        self._lock = asyncio.Lock()

    def offer[E: TfRaftError](self, error: E, resume: Resume) -> E:
        """Let the `retry` of `error` call `resume`, unless the client is closed. Returns `error`."""
        if not self._is_closed():
            error.again = partial(self._retry, error, resume)
        return error

    async def _retry(self, error: TfRaftError, resume: Resume, timeout_s: float | None) -> Any:
        if self._process_id != os.getpid():
            raise OutcomeUnknown(f"an earlier attempt may have been executed, in process {self._process_id}")
        deadline = Deadline(timeout_s or self._timeout_s)
        has_to_wait = self._lock.locked()
        try:
            async with asyncio.timeout_at(deadline.at):
                await self._lock.acquire()
        except TimeoutError:
            raise self.offer(OutcomeUnknown("another retry of this call has no answer yet"), resume) from None
        try:
            left_s = max(0.0, deadline.left_s) if has_to_wait else deadline.timeout_s
            return await resume(left_s)
        except TfRaftError as new_error:
            is_final = isinstance(new_error, OutcomeUnknown) and not new_error.can_retry
            if self._is_closed() or is_final:
                error.again = None
            raise
        finally:
            self._lock.release()


async def convert_reply[A, T](reply: Awaitable[A], read: Callable[[A], T], timeout_s: float | None = None) -> T:
    """Apply `read` to a reply, also after a retry. The default timeout of a retry is that of the first attempt."""
    try:
        return read(await reply)
    except OutcomeUnknown as error:
        if (again := error.again) is not None:
            error.again = lambda given_s: convert_reply(again(given_s or timeout_s), read, timeout_s)
        raise


@contextmanager
def without_retry() -> Iterator[None]:
    """Remove `retry` from errors that are raised in the block, which is one step of a larger call.

    A retry would finish only that step, but look as if the whole call had succeeded."""
    try:
        yield
    except TfRaftError as error:
        error.again = None
        raise


def run_blocking[T](background: BackgroundLoop, work: Callable[[], Coroutine[Any, Any, T]]) -> T:
    """Run `work` on the background loop, as well as any retry, and return its result."""
    try:
        return background.run(work)
    except TfRaftError as error:
        block_retry(error, background)
        raise


def block_retry(error: TfRaftError, background: BackgroundLoop) -> None:
    """Make `error.retry` a blocking call, which runs on the background loop."""
    if error.again is not None:
        error.again = partial(_retry_blocking, background, error.again)


def _retry_blocking(background: BackgroundLoop, again: Callable[[float | None], Any], timeout_s: float | None) -> Any:
    async def result_or_error() -> Any:
        try:
            return await again(timeout_s)
        except TfRaftError as error:
            block_retry(error, background)
            return error

    try:
        result = background.run(result_or_error)
    except Unavailable as error:  # The client is closed, which says nothing about the first attempt.
        raise OutcomeUnknown(f"an earlier attempt may have been executed, but {error}") from None
    if isinstance(result, TfRaftError):
        raise result
    return result
