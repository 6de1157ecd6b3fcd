"""The request budget: limits the memory for arriving and unanswered requests, for all clients of a server together.

A connection whose requests take at most `SMALL_BYTES` is not counted, and never waits. A connection that needs more
gets a `Share`, its entry in the budget, and is read only while it has a grant: the permission to read another
`GRANT_BYTES`. Between two grants, the rest of the data waits in the socket and at the client.

1. Grants go to the oldest share that waits, as long as the shares hold less than `BUDGET_BYTES`. A share that has got
   an answer counts as new, so that an endless pipeline cannot stay first in the queue.
2. A request frees its memory only after it has arrived completely. So if nothing is arriving or being executed, the
   oldest share gets a grant beyond the budget.
3. A client may be slow, or stop in the middle of a request or transaction. A share that does not use its grant in time
   is slow: the first two rules ignore it, until all shares together hold `MAX_BYTES`.
4. At `MAX_BYTES`, a client that keeps others waiting and sends nothing is stalled. Its requests are dropped.

Time is counted in checks, one per `CHECK_INTERVAL_S`. It is not measured in seconds, so that clients do not seem slow
when the server itself was delayed.
"""

import asyncio
import logging
from collections.abc import Callable
from typing import Final

logger = logging.getLogger(__name__)

SMALL_BYTES: Final = 128 * 1024
GRANT_BYTES: Final = 512 * 1024
BUDGET_BYTES: Final = 16 * 1024 * 1024
"""Four times what a leader sends to a follower in one round trip. On its way to the log, a request is copied several
times."""
MAX_BYTES: Final = 48 * 1024 * 1024

CHECK_INTERVAL_S: Final = 0.1
SLOW_CHECKS: Final = 2
"""A share is slow if its grant lasts for this many checks."""
STALLED_CHECKS: Final = 30
"""A client counts as stalled if it has sent nothing for this many checks."""


class Share:
    """The part of a `RequestBudget` that one connection holds.

    `on_grant` is called when a waiting connection may be read again. `on_stalled` is called if the client is stalled,
    and must free the connection's memory, for example by closing it."""

    def __init__(self, on_grant: Callable[[], None], on_stalled: Callable[[], None]) -> None:
        self.on_grant = on_grant
        self.on_stalled = on_stalled
        self.held_bytes = 0
        self.grant_bytes = 0
        """How many more bytes may be read in the current grant."""
        self.is_executing = False
        """Whether the connection has requests that will be answered without the help of the client."""
        self.is_counted = False
        """Set with the first grant. Until then, the share does not count against the budget: the data that many clients
        have sent before their first grant could otherwise fill it."""
        self.checks_in_grant = 0
        self.silent_checks = 0

    @property
    def is_waiting(self) -> bool:
        """Whether the connection must not be read."""
        return self.grant_bytes == 0

    @property
    def depends_on_client(self) -> bool:
        """Whether the server is waiting for the client, and not the client for the server."""
        return not (self.is_waiting or self.is_executing)

    def count_received(self, size_bytes: int) -> None:
        """Record a read from the connection. `RequestBudget.update` must follow."""
        self.grant_bytes = max(self.grant_bytes - size_bytes, 0)
        self.silent_checks = 0


class RequestBudget:
    """The budget of one server, for all its ports."""

    def __init__(self) -> None:
        self._shares: dict[Share, None] = {}
        """Used as an ordered set. The oldest share comes first."""
        self._is_scheduled = False
        self._timer: asyncio.TimerHandle | None = None

    def update(self, share: Share, held_bytes: int, *, is_executing: bool) -> None:
        """Add `share`, or record its new state. Afterwards, `is_waiting` says whether its connection must pause."""
        if held_bytes < share.held_bytes:  # A request was answered: move the share to the end (rule 1).
            self._shares.pop(share, None)
        self._shares[share] = None
        share.held_bytes = held_bytes
        share.is_executing = is_executing
        if share.is_waiting and self._next_share() is share:
            _give_grant(share)
        if share.is_waiting or self._timer is not None:
            self._distribute_soon()

    def release(self, share: Share) -> None:
        """Remove `share`, because its connection has become small again or has ended."""
        self._shares.pop(share, None)
        if self._timer is not None:
            self._distribute_soon()

    def _next_share(self) -> Share | None:
        """The share that may have a grant now, if any."""
        oldest = next((share for share in self._shares if share.is_waiting), None)
        counted = [share for share in self._shares if share.is_counted]
        if sum(share.held_bytes for share in counted) < MAX_BYTES:
            counted = [share for share in counted if share.checks_in_grant < SLOW_CHECKS]
        has_room = sum(share.held_bytes + share.grant_bytes for share in counted) < BUDGET_BYTES
        is_stuck = all(share.is_waiting and not share.is_executing for share in counted)
        return oldest if has_room or is_stuck else None

    def _distribute_soon(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            asyncio.get_running_loop().call_soon(self._distribute)

    def _distribute(self) -> None:
        """Give out all grants that are possible. The checks run as long as a share is left waiting."""
        self._is_scheduled = False
        while (share := self._next_share()) is not None:
            _give_grant(share)
            share.on_grant()
        if any(share.is_waiting for share in self._shares):
            if self._timer is None:
                self._timer = asyncio.get_running_loop().call_later(CHECK_INTERVAL_S, self._check)
        elif self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _check(self) -> None:
        self._timer = None
        counted = [share for share in self._shares if share.is_counted]
        total_bytes = sum(share.held_bytes for share in counted)
        for share in counted:
            if share.depends_on_client:
                share.checks_in_grant += 1
                share.silent_checks += 1
            else:
                share.checks_in_grant = 0
                share.silent_checks = 0
            if total_bytes >= MAX_BYTES and share.silent_checks >= STALLED_CHECKS:
                logger.warning("dropped the unfinished requests of a stalled client, because others need the memory")
                self.release(share)
                share.on_stalled()
        self._distribute()


def _give_grant(share: Share) -> None:
    share.grant_bytes = GRANT_BYTES
    share.is_counted = True
    share.checks_in_grant = 0
