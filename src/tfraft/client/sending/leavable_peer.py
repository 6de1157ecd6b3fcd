"""Lets a client abandon its requests at a server that may never answer, for example after a change of leader."""

import asyncio
from typing import Protocol, runtime_checkable

from tfraft.client.retry import may_retry
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest
from tfraft.ports import PeerConnection


@runtime_checkable
class LeavablePeer(PeerConnection, Protocol):
    """A connection whose requests can be ended early."""

    def leave(self) -> None:
        """End all open requests that can be sent to another server. They get the answer TIMEOUT."""


def make_leavable(peer: PeerConnection) -> LeavablePeer:
    """`peer` itself if it has `leave`, or else a wrapper that adds it."""
    return peer if isinstance(peer, LeavablePeer) else _CancellingPeer(peer)


class _CancellingPeer:
    """Adds `leave` to a connection. Each request runs under an `asyncio.timeout`, which `leave` lets expire."""

    def __init__(self, peer: PeerConnection) -> None:
        self._peer = peer
        self._open: dict[asyncio.Timeout, NodeRequest] = {}

    def send(self, message: Message) -> None:
        self._peer.send(message)

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        attempt = asyncio.timeout(None)
        self._open[attempt] = request
        try:
            async with attempt:
                return await self._peer.request(request, timeout_s)
        except TimeoutError:
            return Answer(AnswerStatus.TIMEOUT)
        finally:
            del self._open[attempt]

    def leave(self) -> None:
        for attempt, request in self._open.items():
            is_ending = attempt.when() is not None
            if not is_ending and may_retry(request):
                attempt.reschedule(0)  # The timeout expires now.

    async def close(self) -> None:
        await self._peer.close()
