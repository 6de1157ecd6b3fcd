"""Bounds the memory for large replies to reads, for all clients of a server together.

A leader may answer a hundred short reads at once, and each reply may have megabytes. The size of a reply is known only
once the read was executed, but a read can be repeated. So while `BUDGET_BYTES` of large replies wait to be sent,
further large replies are dropped. Their reads wait in a queue, and are executed again when memory is available. The
reply to a repeated read is always sent.

A client's unsent replies count against the budget only for `COUNTS_FOR_S` after its last large reply. So a client that
stops reading cannot block others.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Final, Protocol

from tfraft.core.requests import Answer
from tfraft.ports import OnAnswer
from tfraft.support.record import record

LARGE_REPLY_BYTES: Final = 256 * 1024
"""Smaller replies never wait."""
BUDGET_BYTES: Final = 32 * 1024 * 1024
COUNTS_FOR_S: Final = 1.0
CHECK_INTERVAL_S: Final = 0.005
"""The budget is polled, because asyncio does not report when buffered data have been sent."""


class Reader(Protocol):
    """The connection of a client."""

    @property
    def unread_bytes(self) -> int:
        """The size of the replies that are still in the write buffer of this connection."""


@record
class PostponedRead:
    """A read whose reply had `size_bytes`. `repeat` executes it again, and must call its argument with the answer."""

    reader: Reader
    size_bytes: int
    repeat: Callable[[OnAnswer], None]
    on_answer: OnAnswer


class ReplyBudget:
    """The budget of one port."""

    def __init__(self) -> None:
        self._counts_until: dict[Reader, float] = {}
        self._postponed: deque[PostponedRead] = deque()
        self._repeated_bytes = 0
        """The expected size of the replies to the repeated reads that are in progress."""
        self._timer: asyncio.TimerHandle | None = None

    def admit(self, reader: Reader) -> bool:
        """Whether `reader` may get a large reply now. If so, it counts against the budget; if not, call `postpone`."""
        if self._postponed or not self._has_free_memory():
            return False
        self._start_counting(reader)
        return True

    def postpone(self, read: PostponedRead) -> None:
        """Repeat `read` when memory is available."""
        self._postponed.append(read)
        self._check_later()

    def forget(self, reader: Reader) -> None:
        """Drop the reads of a connection that has ended."""
        self._counts_until.pop(reader, None)
        if self._postponed:
            self._postponed = deque(read for read in self._postponed if read.reader is not reader)

    def _start_counting(self, reader: Reader) -> None:
        self._counts_until[reader] = asyncio.get_running_loop().time() + COUNTS_FOR_S

    def _has_free_memory(self) -> bool:
        now = asyncio.get_running_loop().time()
        self._counts_until = {reader: until for reader, until in self._counts_until.items() if now < until}
        return self._repeated_bytes + sum(reader.unread_bytes for reader in self._counts_until) < BUDGET_BYTES

    def _check_later(self) -> None:
        if self._postponed and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(CHECK_INTERVAL_S, self._check)

    def _check(self) -> None:
        self._timer = None
        while self._postponed and self._has_free_memory():
            self._repeat(self._postponed.popleft())
        self._check_later()

    def _repeat(self, read: PostponedRead) -> None:
        def on_answer(answer: Answer) -> None:
            self._repeated_bytes -= read.size_bytes
            self._start_counting(read.reader)
            read.on_answer(answer)

        self._repeated_bytes += read.size_bytes
        read.repeat(on_answer)
