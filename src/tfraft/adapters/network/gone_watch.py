"""GoneWatch: concludes from the connection to a peer that its process has ended (see `ports.notify_when_gone`)."""

import asyncio
from collections.abc import Callable
from typing import Final

STABLE_S: Final = 0.1
"""A link that has lasted this long is reopened without a pause. Others wait, or a faulty server would keep us busy."""
REPEAT_S: Final = 0.1
"""A report is repeated after this time: the last messages of the peer may arrive after the first, and cancel it."""


class GoneWatch:
    """Calls `on_gone` if a link to the peer has ended, and the attempt to open another one is refused.

    An attempt that times out proves nothing: the peer may only be busy."""

    def __init__(self) -> None:
        self.on_gone: Callable[[], None] | None = None
        self._opened_at: float | None = None
        """When the last link was opened; None if there was none since the last report."""
        self._repetition: asyncio.TimerHandle | None = None

    def note_opened(self) -> None:
        """Note that the peer has accepted a link."""
        self.stop()
        self._opened_at = asyncio.get_running_loop().time()

    def may_skip_pause(self) -> bool:
        """Whether the link that has just ended should be reopened at once, to find out whether the peer is gone."""
        if self.on_gone is None or self._opened_at is None:
            return False
        return asyncio.get_running_loop().time() - self._opened_at >= STABLE_S

    def note_refused(self) -> None:
        """Note that the machine of the peer has refused a connection, or that a proxy has closed it."""
        if self.on_gone is None or self._opened_at is None:
            return
        self._opened_at = None
        self._repetition = asyncio.get_running_loop().call_later(REPEAT_S, self.on_gone)
        self.on_gone()

    def stop(self) -> None:
        """Do not repeat the last report."""
        if self._repetition is not None:
            self._repetition.cancel()
