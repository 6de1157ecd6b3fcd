"""Limits the size of the writes that one client has in progress, and the rate at which it repeats refused ones.

Without a limit, a burst of large writes fills the connection for seconds. Their attempts time out and are sent again,
and small requests, such as the renewal of a lock, wait behind them all.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, ExitStack, asynccontextmanager, nullcontext
from typing import Final

from tfraft.client.sending.leader_search import Deadline
from tfraft.errors import Unavailable

LARGE_REQUEST_BYTES: Final = 64 * 1024
"""Shorter writes never wait."""
MAX_OPEN_BYTES: Final = 16 * 1024 * 1024
"""Maximum total size of the large writes in progress."""
PAUSE_S: Final = 0.005
REPEATED_BYTES_PER_S: Final = 20e6
"""Writes that a full session (see `session_writes.py`) has refused are sent again at this rate, because each attempt
takes space in the log."""
MIN_REPEATED_BYTES: Final = 16 * 1024
"""A repeated write counts as at least this size. Otherwise a thousand short pops would keep the leader busy with
refusals."""


class LargeWrites:
    """Lets large writes begin in the order of their calls, as far as they fit into `MAX_OPEN_BYTES`."""

    def __init__(self) -> None:
        self._capacity = asyncio.Semaphore(MAX_OPEN_BYTES // LARGE_REQUEST_BYTES)
        """The free part of `MAX_OPEN_BYTES`, in units of `LARGE_REQUEST_BYTES`."""
        self._acquire_lock = asyncio.Lock()
        """Only one write at a time acquires units. Otherwise two writes could each hold some, and block each other."""
        self._refused_bytes = 0
        """The total size of the writes that are waiting in `pause`."""

    def room(self, size_bytes: int, deadline: Deadline) -> AbstractAsyncContextManager[None]:
        """Reserve `size_bytes` for the duration of an `async with` block. Raises `Unavailable` at the deadline."""
        return nullcontext() if size_bytes < LARGE_REQUEST_BYTES else self._reserve(size_bytes, deadline)

    @asynccontextmanager
    async def _reserve(self, size_bytes: int, deadline: Deadline) -> AsyncIterator[None]:
        with ExitStack() as taken:
            try:
                async with asyncio.timeout_at(deadline.at), self._acquire_lock:
                    for _ in range(min(size_bytes, MAX_OPEN_BYTES) // LARGE_REQUEST_BYTES):
                        await self._capacity.acquire()
                        taken.callback(self._capacity.release)
            except TimeoutError:
                reason = f"nothing was sent: earlier large writes took more than {deadline.timeout_s:g} s"
                raise Unavailable(reason) from None
            yield

    async def pause(self, size_bytes: int, deadline: Deadline) -> None:
        """Pause before refused writes of `size_bytes` are repeated. The pause grows with `_refused_bytes`."""
        backlog_s = self._refused_bytes / REPEATED_BYTES_PER_S
        longest_s = max(0.0, deadline.left_s) / 2
        pause_s = PAUSE_S + min(backlog_s, longest_s)
        size_bytes = max(size_bytes, MIN_REPEATED_BYTES)
        self._refused_bytes += size_bytes
        try:
            await asyncio.sleep(pause_s)
        finally:
            self._refused_bytes -= size_bytes
