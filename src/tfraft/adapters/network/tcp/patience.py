"""Limits how long a connection of our own protocol waits for the request budget.

All tasks of a Python client share one connection, so the renewal of a lock may be behind a large write. Its operating
system may also give up a connection that is not read for 4 s. So after `PATIENCE_S`, the server reads on. It discards
the requests for which it has no memory, and answers `NO_ROOM`, upon which the client sends them again.
"""

import asyncio
from collections.abc import Callable
from math import inf
from typing import Final

from tfraft.adapters.network.request_budget import RequestBudget, Share
from tfraft.core.requests import Answer, AnswerStatus

PATIENCE_S: Final = 2.0
"""The longest pause. For just as long afterwards there is no other, so that the requests behind it are reached."""
TINY_BYTES: Final = 4 * 1024
"""Requests up to this size are never discarded."""
NO_ROOM: Final = Answer(AnswerStatus.NOT_LEADER, reason="too many large requests are in progress")
"""Clients of all releases repeat a request after this status."""


class Patience:
    """The share of one connection. `on_change` is called when a pause ends; for `on_stalled`, see `Share`."""

    def __init__(self, budget: RequestBudget, on_change: Callable[[], None], on_stalled: Callable[[], None]) -> None:
        self._budget = budget
        self._on_change = on_change
        self._on_stalled = on_stalled
        self._loop = asyncio.get_running_loop()
        self.share: Share | None = None
        """None while the connection holds little memory."""
        self._timer: asyncio.TimerHandle | None = None
        self._discards_until = -inf

    @property
    def must_discard(self) -> bool:
        """Whether the connection is read although there is no memory for its requests."""
        return self.share is not None and self.share.is_waiting and self._loop.time() < self._discards_until

    def must_pause(self, held_bytes: int, *, is_executing: bool) -> bool:
        """Report the state of the connection to the budget. Returns whether reading has to pause."""
        if self.share is None:
            self.share = Share(self._on_change, self._on_stalled)
        self._budget.update(self.share, held_bytes, is_executing=is_executing)
        if not self.share.is_waiting or self.must_discard:
            self._stop_timer()
            return False
        if self._timer is None:
            self._timer = self._loop.call_later(PATIENCE_S, self._begin_to_discard)
        return True

    def release(self) -> None:
        """Give the share back."""
        if self.share is not None:
            self._budget.release(self.share)
            self.share = None
            self._stop_timer()

    def _begin_to_discard(self) -> None:
        self._timer = None
        self._discards_until = self._loop.time() + PATIENCE_S
        self._on_change()

    def _stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
