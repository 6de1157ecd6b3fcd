"""A simulated connection at which pipelines wait for a slow transfer (see `client/sending/transfers.py`)."""

import asyncio
from collections.abc import Callable
from math import inf

from tfraft.client.sending.leavable_peer import LeavablePeer
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest


class SimulatedPatientPeer:
    """Adds timeouts that can be extended to `peer`. The result of `progress_count` grows during a transfer."""

    def __init__(self, peer: LeavablePeer, progress_count: Callable[[], int]) -> None:
        self.extensions_s: dict[int, float] = {}
        self.leave = peer.leave
        self.close = peer.close
        self._peer = peer
        self._progress_count = progress_count

    @property
    def partial_reads(self) -> int:
        """See `ports.partial_reads_of`."""
        return self._progress_count()

    def send(self, message: object) -> None:
        """Do nothing: a client sends only requests."""

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        """The answer, or TIMEOUT after `timeout_s` and its extension."""
        loop = asyncio.get_running_loop()
        timeout = asyncio.timeout(None)
        timer: asyncio.TimerHandle

        def end_unless_extended(used_s: float) -> None:
            nonlocal timer
            extension_s = self.extensions_s.get(id(request), 0.0)
            if extension_s > used_s:
                timer = loop.call_later(extension_s - used_s, end_unless_extended, extension_s)
            else:
                timeout.reschedule(0)

        timer = loop.call_later(timeout_s, end_unless_extended, 0.0)
        try:
            async with timeout:
                return await self._peer.request(request, inf)
        except TimeoutError:
            return Answer(AnswerStatus.TIMEOUT, reason="no answer in time")
        finally:
            timer.cancel()
