"""Applies the request budget to one connection of our own protocol, without a long pause in reading.

The request budget (`request_budget.py`) limits the memory for the requests of all clients. When that memory is used up,
the server stops reading connections with large requests, and they wait in a queue.

A long pause would do harm. All tasks of a Python client share one connection, so the renewal of a lock may be queued
behind a large write. And the client's operating system may close a connection that is not read for 4 s (see
`enable_keepalive` in `network/sockets.py`). So once requests have waited unread for `MAX_PAUSE_S`, in one pause or in
many (`unread_time.py`), the server resumes reading. It executes small requests, and discards the large ones. It tells
the client so at once: if their time runs out, it is certain that they were not executed.

The connection stays in the queue meanwhile. When its turn comes, the discarded requests get the answer `RESEND`, and
memory is reserved while the client sends them again. If `RESEND` were sent at once, the waiting clients would resend
their requests over and over.
"""

import asyncio
from collections.abc import Callable
from typing import Final

from tfraft.adapters.network.request_budget import BUDGET_BYTES, SMALL_BYTES, RequestBudget, Share
from tfraft.adapters.network.unread_time import UnreadTime
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import Cause

MAX_PAUSE_S: Final = 2.0
"""How long reading may pause, and how long memory stays reserved for requests that the client has to resend."""
NEVER_DISCARD_BYTES: Final = 4 * 1024
"""`PeerSession` executes requests up to this size even while `must_discard` is set."""
RESEND: Final = Answer(AnswerStatus.NOT_LEADER, reason="too many large requests are in progress", cause=Cause.DISCARDED)
"""The status is NOT_LEADER even on a leader, because clients of all releases repeat a request after that status."""


class ConnectionBudget:
    """Tracks how much of the request budget one connection uses.

    `on_change` is called when reading may have to pause or resume, and must call `update_and_check_pause`. `on_stalled`
    is called if the client has stopped sending while others need its memory, and must free that memory."""

    def __init__(self, budget: RequestBudget, on_change: Callable[[], None], on_stalled: Callable[[], None]) -> None:
        self._budget = budget
        self._on_change = on_change
        self._on_stalled = on_stalled
        self._loop = asyncio.get_running_loop()
        self.share: Share | None = None
        """The connection's entry in the budget; None while its requests take at most `SMALL_BYTES`."""
        self.must_discard = False
        """Whether reading has resumed although there is still no memory, so that large requests must be discarded."""
        self.unread = UnreadTime()
        self._resend_callbacks: list[Callable[[], None]] = []
        self._reserved_bytes = 0
        self._pause_timer: asyncio.TimerHandle | None = None
        self._reservation_timer: asyncio.TimerHandle | None = None

    def update_and_check_pause(self, unanswered_bytes: int, arriving_bytes: int, *, is_executing: bool) -> bool:
        """Report the connection's memory use to the budget, and start or end its wait. Returns whether to pause
        reading.

        `unanswered_bytes` is the size of the complete requests that have no answer yet. `arriving_bytes` is what has
        arrived of an incomplete request. For `is_executing`, see `Share`."""
        held_bytes = unanswered_bytes + max(arriving_bytes, self._reserved_bytes)
        if held_bytes <= SMALL_BYTES:
            self.release()
            return False
        if self.share is None:
            self.share = Share(self._on_change, self._on_stalled)
        if self._resend_callbacks and self.share.is_waiting and unanswered_bytes <= SMALL_BYTES:
            # Its large requests were discarded, so the connection does not count against the budget until its next
            # turn.
            self.share.is_counted = False
        self._budget.update(self.share, held_bytes, is_executing=is_executing)
        must_pause = self.share.is_waiting and not self.must_discard
        self.unread.set_paused(must_pause, self._loop.time())
        if not self.share.is_waiting:
            self._end_wait()
        elif self._pause_timer is None:
            self._pause_timer = self._loop.call_later(MAX_PAUSE_S - self.unread.waited_s, self._begin_to_discard)
        return must_pause

    def note_discarded(self, size_bytes: int, ask_to_resend: Callable[[], None]) -> None:
        """Remember a discarded request. Once there is memory for `size_bytes`, `ask_to_resend` is called."""
        self._resend_callbacks.append(ask_to_resend)
        self._reserved_bytes = min(self._reserved_bytes + size_bytes, BUDGET_BYTES)

    def end_reservation(self) -> None:
        """Stop reserving memory for the requests that the client has to resend."""
        self._reserved_bytes = 0
        if self._reservation_timer is not None:
            self._reservation_timer.cancel()
            self._reservation_timer = None

    def release(self) -> None:
        """Stop counting this connection in the budget."""
        if self.share is not None:
            self._budget.release(self.share)
            self.share = None
            self.unread.set_paused(False, self._loop.time())
            self._end_wait()
            self.end_reservation()

    def _begin_to_discard(self) -> None:
        self.must_discard = True
        self.unread.waited_s = 0.0  # What is sent again has not waited yet.
        self.end_reservation()
        self._on_change()

    def _end_wait(self) -> None:
        self.must_discard = False
        if self._pause_timer is not None:
            self._pause_timer.cancel()
            self._pause_timer = None
        if self._resend_callbacks:
            self._reservation_timer = self._loop.call_later(MAX_PAUSE_S, self._on_reservation_expired)
        for ask_to_resend in self._resend_callbacks:
            self._loop.call_soon(ask_to_resend)
        self._resend_callbacks.clear()

    def _on_reservation_expired(self) -> None:
        self.end_reservation()
        self._on_change()
