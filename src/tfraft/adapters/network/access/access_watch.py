"""Closes the connections and calls of a user within seconds after that user is removed, or gets a new role or password.

A login is checked when a connection or a call begins, but a stream or a waiting request can last for days. So each port
checks the login again at intervals, whether or not anything is sent. The Redis port does that with its other periodic
checks.
"""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Final

from tfraft.adapters.network.access.guard import OUTDATED, AccessGrant, Guard
from tfraft.errors import OutcomeUnknown

CHECK_INTERVAL_S: Final = 1.0


class AccessEnded(OutcomeUnknown):
    """A request was interrupted, because its user has lost access. This is not a refusal: a write may still take
    effect."""


class AccessWatch:
    """Calls `on_outdated` once if the user of `admission` is removed or changed before `stop` is called."""

    def __init__(self, guard: Guard, admission: AccessGrant, on_outdated: Callable[[], None]) -> None:
        self._guard = guard
        self._admission = admission
        self._on_outdated = on_outdated
        self._timer: asyncio.TimerHandle | None = None
        if admission.user is not None:
            self._check_later()

    def stop(self) -> None:
        """End the checks."""
        if self._timer is not None:
            self._timer.cancel()

    def _check_later(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(CHECK_INTERVAL_S, self._check)

    def _check(self) -> None:
        if self._guard.is_outdated(self._admission):
            self._on_outdated()
        else:
            self._check_later()


@asynccontextmanager
async def while_admitted(guard: Guard, admission: AccessGrant) -> AsyncIterator[None]:
    """Cancel the block, and raise `AccessEnded`, if the user of `admission` is removed or changed meanwhile."""
    deadline = asyncio.timeout(None)
    watch = AccessWatch(guard, admission, lambda: deadline.reschedule(0))
    try:
        async with deadline:
            yield
    except TimeoutError:
        if deadline.expired():
            raise AccessEnded(OUTDATED) from None
        raise
    finally:
        watch.stop()
