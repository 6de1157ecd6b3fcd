"""Lets a connection of our own protocol wait for the request budget without a long pause.

All tasks of a Python client share one connection, so the renewal of a lock may be behind a large write. Its operating
system may also give up a connection that is not read for 4 s. So after `PATIENCE_S`, the server reads on, and discards
the requests for which it has no memory.

The connection keeps its place in the queue. When it is its turn, the discarded requests get the answer `NO_ROOM`, and
their memory is reserved while the client sends them again. If `NO_ROOM` were sent at once, the waiting clients would
resend their requests over and over.
"""

import asyncio
from collections.abc import Callable
from typing import Final

from tfraft.adapters.network.request_budget import BUDGET_BYTES, SMALL_BYTES, RequestBudget, Share
from tfraft.core.requests import Answer, AnswerStatus

PATIENCE_S: Final = 2.0
"""The longest pause, and the longest reservation."""
TINY_BYTES: Final = 4 * 1024
"""Requests up to this size are never discarded."""
NO_ROOM: Final = Answer(AnswerStatus.NOT_LEADER, reason="too many large requests are in progress")
"""Clients of all releases repeat a request after this status."""


class Patience:
    """The share of one connection. `on_change` must call `must_pause` again; for `on_stalled`, see `Share`."""

    def __init__(self, budget: RequestBudget, on_change: Callable[[], None], on_stalled: Callable[[], None]) -> None:
        self._budget = budget
        self._on_change = on_change
        self._on_stalled = on_stalled
        self._loop = asyncio.get_running_loop()
        self.share: Share | None = None
        """None while the connection holds little memory."""
        self.must_discard = False
        """Whether the connection is read although there is no memory for its requests."""
        self._refusals: list[Callable[[], None]] = []
        self._reserved_bytes = 0
        self._pause_timer: asyncio.TimerHandle | None = None
        self._reservation_timer: asyncio.TimerHandle | None = None

    def must_pause(self, open_bytes: int, arriving_bytes: int, *, is_executing: bool) -> bool:
        """Report the state of the connection to the budget. Returns whether reading has to pause."""
        held_bytes = open_bytes + max(arriving_bytes, self._reserved_bytes)
        if held_bytes <= SMALL_BYTES:
            self.release()
            return False
        if self.share is None:
            self.share = Share(self._on_change, self._on_stalled)
        if self._refusals and self.share.is_waiting and open_bytes <= SMALL_BYTES:
            self.share.has_begun = False  # It holds no memory yet.
        self._budget.update(self.share, held_bytes, is_executing=is_executing)
        if not self.share.is_waiting:
            self._end_wait()
        elif self._pause_timer is None:
            self._pause_timer = self._loop.call_later(PATIENCE_S, self._begin_to_discard)
        return self.share.is_waiting and not self.must_discard

    def note_discarded(self, size_bytes: int, refuse: Callable[[], None]) -> None:
        """Call `refuse` when there is memory for another copy of a request of this size."""
        self._refusals.append(refuse)
        self._reserved_bytes = min(self._reserved_bytes + size_bytes, BUDGET_BYTES)

    def end_reservation(self) -> None:
        """Stop waiting for the copies of discarded requests."""
        self._reserved_bytes = 0
        if self._reservation_timer is not None:
            self._reservation_timer.cancel()
            self._reservation_timer = None

    def release(self) -> None:
        """Give the share back."""
        if self.share is not None:
            self._budget.release(self.share)
            self.share = None
            self._end_wait()
            self.end_reservation()

    def _begin_to_discard(self) -> None:
        self.must_discard = True
        self.end_reservation()
        self._on_change()

    def _end_wait(self) -> None:
        self.must_discard = False
        if self._pause_timer is not None:
            self._pause_timer.cancel()
            self._pause_timer = None
        if self._refusals:
            self._reservation_timer = self._loop.call_later(PATIENCE_S, self._on_reservation_expired)
        for refuse in self._refusals:
            self._loop.call_soon(refuse)
        self._refusals.clear()

    def _on_reservation_expired(self) -> None:
        self.end_reservation()
        self._on_change()
