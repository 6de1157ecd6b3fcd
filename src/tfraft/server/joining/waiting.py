"""A server that waits to join a cluster: it pauses between its attempts, and says why to its log and to all callers."""

import asyncio
import logging
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Final

from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.network.links import Links
from tfraft.adapters.network.tcp.server import TcpServer
from tfraft.adapters.network.wire.names import host_of
from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest
from tfraft.errors import NOT_JOINED, Cause, Unavailable
from tfraft.node.reporting.status import NodeStatus
from tfraft.ports import OnAnswer, OnReply
from tfraft.server.config.addresses import port_of
from tfraft.server.config.settings import ServeSettings
from tfraft.server.moved_members import MovedMembers
from tfraft.server.node_host import ReadOnlyAdmin
from tfraft.support.backoff import Backoff

logger = logging.getLogger(__name__)

FIRST_PAUSE_S: Final = 0.1
LONGEST_PAUSE_S: Final = 5.0
"""The pause between two attempts doubles from the first value to the second."""
FOUNDER_PAUSE_S: Final = 0.25
"""The longest pause of a founder. It is short, because a new cluster accepts no write until all have joined."""


class RetryPauses:
    """The growing pauses between attempts. Logs each reason once."""

    def __init__(self, server_id: ServerId, *, is_founder: bool = False) -> None:
        self._server_id = server_id
        self._backoff = Backoff(FIRST_PAUSE_S, FOUNDER_PAUSE_S if is_founder else LONGEST_PAUSE_S)
        self._reason = "it is asking the other servers"

    def explain(self) -> str:
        """Why the last attempt has failed, for callers of the server."""
        return f"{self._server_id} {NOT_JOINED}: {self._reason}"

    def reset(self) -> None:
        """Begin with the shortest pause again."""
        self._backoff.reset()

    async def next(self, reason: str) -> None:
        """Log `reason`, unless it was the last reason logged, and wait before the next attempt."""
        reason = reason.rstrip(".")
        if reason != self._reason:
            logger.warning("%s has not joined yet: %s. It keeps trying", self._server_id, reason)
            self._reason = reason
        await asyncio.sleep(self._backoff.next_s())


@asynccontextmanager
async def report_not_joined(
    settings: ServeSettings, guard: Guard, on_ready: Callable[[], None]
) -> AsyncIterator[RetryPauses]:
    """Until the end of the block, listen and give callers the latest reason of the pauses that this yields."""
    pauses = RetryPauses(settings.id, is_founder=bool(settings.founders))
    waiting = _WaitingServer(settings.id, pauses)
    host = host_of(settings.listen)
    port = port_of(settings.listen)
    server = TcpServer(host, port, advertise=settings.address, server_id=settings.id, admin=waiting, guard=guard)
    await server.start(waiting)
    on_ready()
    try:
        yield pauses
    finally:
        await server.stop()


class _WaitingServer(ReadOnlyAdmin):
    """The Handler and the admin interface of a server that has no node yet."""

    def __init__(self, server_id: ServerId, pauses: RetryPauses) -> None:
        super().__init__(Links(server_id), MovedMembers())
        self._pauses = pauses

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        """Ignore the message: it was meant for another server that had this address before."""

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        on_answer(Answer(AnswerStatus.NOT_LEADER, reason=self._pauses.explain(), cause=Cause.NOT_JOINED))

    def status(self) -> NodeStatus:
        raise Unavailable(self._pauses.explain())
