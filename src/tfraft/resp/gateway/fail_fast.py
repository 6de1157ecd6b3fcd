"""Lets a pipeline wait for a leader once, instead of once for each of its commands.

Many commands are sent only after earlier commands have their replies, such as a write that follows a read. If each
waited for a leader in turn, a node that is cut off (see `resp/outage.py`) would hold a client for minutes, when the
client should try another server.
"""

import asyncio
from collections.abc import Callable

from tfraft.core.requests import Answer, AnswerStatus, Caller, ClientCall, ClientQuery, Consistency
from tfraft.ports import OnAnswer
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.gateway.leader_contact import LeaderContact

type ClientGateway = NodeGateway | FailFastGateway
"""Executes the commands of a client."""


class FailFastGateway:
    """Passes requests to `gateway`, but refuses those that need the leader while the node is cut off."""

    def __init__(self, gateway: NodeGateway, contact: LeaderContact, loop: asyncio.AbstractEventLoop) -> None:
        self._gateway = gateway
        self._contact = contact
        self._loop = loop

    def request(self, request: ClientCall, on_answer: OnAnswer, is_followed: Callable[[], bool] | None = None) -> None:
        """See `NodeGateway.request`."""
        is_stale_read = isinstance(request, ClientQuery) and request.consistency is Consistency.STALE
        if self._is_cut_off() and not is_stale_read:
            self._refuse(on_answer)
        else:
            self._gateway.request(request, on_answer, is_followed)

    def write(
        self,
        commands: list[bytes],
        on_answer: OnAnswer,
        values: int = 0,
        caller: Caller | None = None,
        is_read: bool = False,
    ) -> None:
        """See `WriteBatcher.write`."""
        if self._is_cut_off():
            self._refuse(on_answer)
        else:
            self._gateway.write(commands, on_answer, values, caller, is_read)

    def read(self, query: bytes, on_answer: OnAnswer, caller: Caller | None = None) -> None:
        """See `ReadBatcher.read`."""
        if self._is_cut_off():
            self._refuse(on_answer)
        else:
            self._gateway.read(query, on_answer, caller)

    def _is_cut_off(self) -> bool:
        return self._contact.is_cut_off(self._loop.time())

    def _refuse(self, on_answer: OnAnswer) -> None:
        self._loop.call_soon(on_answer, Answer(AnswerStatus.NOT_LEADER, reason=self._contact.cause))
