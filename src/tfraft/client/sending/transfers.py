"""Lets a pipeline or a watch wait for as long as a large request or answer is crossing a narrow link.

Megabytes can take longer than the timeout, and so would each copy of them. So a `SlidingDeadline` restarts while bytes
are moving. A server that is dead, frozen or busy moves none, and times out as usual. Smaller requests would not do
instead: they cost round trips on a wide link, and the size of an answer is not known beforehand.

All requests to a server share one connection, so any large transfer counts: the request may be waiting behind it.
"""

import asyncio
from typing import Final, Protocol

from tfraft.client.sending.leader_search import SlidingDeadline
from tfraft.core.requests import Answer, NodeRequest
from tfraft.ports import PeerConnection, partial_reads_of

CHECKS_PER_TIMEOUT: Final = 8
MAX_EXTENDED_ATTEMPTS: Final = 3
"""Maximum number of attempts in a row that restart the timeout without getting a result. Otherwise a pipeline would be
uploaded for ever to servers that have no leader, or over a connection that always breaks."""


class PatientPeer(PeerConnection, Protocol):
    """A connection that has `partial_reads`, and can extend the timeout of a request."""

    extensions_s: dict[int, float]
    """See `TcpRequester`."""


async def request_patiently(
    peer: PatientPeer, request: NodeRequest, timeout_s: float, deadline: SlidingDeadline
) -> Answer:
    """Like `peer.request`, but a transfer restarts `deadline`, and extends `timeout_s` by as much."""
    loop = asyncio.get_running_loop()
    interval_s = deadline.timeout_s / CHECKS_PER_TIMEOUT
    first_deadline_at = deadline.at
    attempt = object()
    timer: asyncio.TimerHandle

    def check(count_before: int | None) -> None:
        nonlocal timer
        count = partial_reads_of(peer)
        if count_before not in (None, count) and len(deadline.extended_by | {attempt}) <= MAX_EXTENDED_ATTEMPTS:
            deadline.extended_by.add(attempt)
            # The bytes may have stopped just after the previous check.
            deadline.restart(ago_s=interval_s)
            peer.extensions_s[id(request)] = deadline.at - first_deadline_at
        timer = loop.call_later(interval_s, check, count)

    # The first count is taken only at the first check, which saves a prompt request a system call.
    timer = loop.call_later(interval_s, check, None)
    try:
        return await peer.request(request, timeout_s)
    finally:
        timer.cancel()
        peer.extensions_s.pop(id(request), None)
