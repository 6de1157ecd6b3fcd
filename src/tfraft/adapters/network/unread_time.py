"""Measures how long requests have waited because the request budget kept their connection from being read.

That time is taken off their timeouts, so that the node knows how long their callers still wait. No I/O here.

A request says when it was sent, by the clock of its client. Clocks of two machines are never compared, only intervals:
if two requests were sent 1 s apart and are read 3 s apart, the second has waited 2 s longer than the first. The result
is never more than the recent pauses have taken together, whatever the client's clock does.
"""

from dataclasses import replace
from math import inf, isfinite
from typing import Final, cast

from tfraft.core.requests import ClientBatch, ClientQuery, ClientRequest, NodeRequest

CAUGHT_UP_S: Final = 1.0
"""A connection that has been read for this long without a pause has no requests left from before."""
EXPIRED_S: Final = 1e-6
"""What is left of a timeout that has passed, since 0 would mean that there is none."""


class UnreadTime:
    """The waiting times of one connection."""

    def __init__(self) -> None:
        self.paused_s = 0.0
        """The total length of the recent pauses. While it is 0, no request has waited."""
        self.waited_s = 0.0
        """How long the last request has waited."""
        self._offset_s = -inf
        """Our time minus the sending time, for a request that has not waited."""
        self._is_paused = False
        self._changed_at = -inf

    def set_paused(self, is_paused: bool, now: float) -> None:
        """Record whether the budget keeps the connection from being read."""
        if is_paused != self._is_paused:
            self._advance(now)
            self._is_paused = is_paused
            self._changed_at = now

    def measure(self, sent_at: float, now: float) -> float:
        """How long a request has waited that is read now. `sent_at` is 0 if the client does not state it."""
        self._advance(now)
        if not sent_at or not isfinite(sent_at):
            return 0.0
        later_s = now - sent_at - self._offset_s
        self.waited_s = min(max(later_s, 0.0), self.paused_s)
        self._offset_s = now - sent_at - self.waited_s
        return self.waited_s

    def _advance(self, now: float) -> None:
        if self._is_paused:
            self.paused_s += now - self._changed_at
            self._changed_at = now
        elif now - self._changed_at >= CAUGHT_UP_S:
            self.paused_s = 0.0
            self.waited_s = 0.0


def after_waiting[R: NodeRequest](request: R, waited_s: float) -> R:
    """`request` with what is left of its timeout."""
    if not waited_s:
        return request
    if isinstance(request, ClientBatch):
        calls = tuple(after_waiting(call, waited_s) for call in request.requests)
        return cast(R, replace(request, requests=calls))
    if isinstance(request, ClientRequest | ClientQuery) and request.timeout_s:
        return cast(R, replace(request, timeout_s=max(request.timeout_s - waited_s, EXPIRED_S)))
    return request
