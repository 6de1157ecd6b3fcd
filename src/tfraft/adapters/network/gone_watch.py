"""GoneWatch: detects that the process of a peer has ended (see `ports.notify_when_gone`).

When a connection to the peer ends, its owner reconnects at once. If the peer's machine refuses, no process listens
there any more. Followers can then replace a crashed leader without waiting for an election timeout.
"""

import asyncio
from collections.abc import Callable
from math import inf
from typing import Final

SKIP_EVERY_S: Final = 0.1
"""At most one pause is skipped in this time, because a server that closes every link would cause a busy loop."""
REPEAT_S: Final = 0.1
"""A report is repeated after this time: the peer's last messages may arrive after the first report, and cancel that
report."""


class GoneWatch:
    """Calls `on_gone` when an attempt to connect to the peer is refused, for the first time since the last link.

    An attempt that times out proves nothing: the peer may only be busy."""

    def __init__(self) -> None:
        self.on_gone: Callable[[], None] | None = None
        self._has_reported = False
        self._skipped_at = -inf
        self._repetition: asyncio.TimerHandle | None = None

    def note_opened(self) -> None:
        """Note that the peer has accepted a link."""
        self.stop()
        self._has_reported = False

    def try_skip_pause(self) -> bool:
        """Whether to reconnect without the usual pause, to find out whether the peer is gone. Records the time if
        so."""
        now = asyncio.get_running_loop().time()
        if self.on_gone is None or now < self._skipped_at + SKIP_EVERY_S:
            return False
        self._skipped_at = now
        return True

    def note_refused(self) -> None:
        """Note that the machine of the peer has refused a connection, or that a proxy has closed it."""
        if self.on_gone is None or self._has_reported:
            return
        self._has_reported = True
        self._repetition = asyncio.get_running_loop().call_later(REPEAT_S, self.on_gone)
        self.on_gone()

    def stop(self) -> None:
        """Do not repeat the last report."""
        if self._repetition is not None:
            self._repetition.cancel()
