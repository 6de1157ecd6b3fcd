"""Limits the size of the writes that one client has in progress.

Without a limit, a burst of large writes fills the connection for seconds. Their attempts time out and are sent again,
and small requests, such as the renewal of a lock, wait behind them all.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import ExitStack
from typing import Final

from tfraft.client.leader_search import Deadline
from tfraft.errors import Unavailable

LARGE_BYTES: Final = 64 * 1024
"""Shorter writes never wait."""
MAX_OPEN_BYTES: Final = 16 * 1024 * 1024


class LargeWrites:
    """Lets large writes begin in the order of their calls, as far as they fit into `MAX_OPEN_BYTES`."""

    def __init__(self) -> None:
        self._room = asyncio.Semaphore(MAX_OPEN_BYTES // LARGE_BYTES)
        self._turn = asyncio.Lock()

    async def send(self, write: Callable[[float], Awaitable[bytes]], size_bytes: int, timeout_s: float) -> bytes:
        """Wait for room, then call `write` with the time that is left. Raises `Unavailable` if there is none."""
        deadline = Deadline(timeout_s)
        with ExitStack() as taken:
            try:
                async with asyncio.timeout_at(deadline.at), self._turn:
                    for _ in range(min(size_bytes, MAX_OPEN_BYTES) // LARGE_BYTES):
                        await self._room.acquire()
                        taken.callback(self._room.release)
            except TimeoutError:
                raise Unavailable(f"nothing was sent: earlier large writes took more than {timeout_s:g} s") from None
            return await write(max(0.0, deadline.left_s))
