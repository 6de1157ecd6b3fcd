"""The client's side of sessions (§6.3): opens them, assigns sequence numbers, and tracks unanswered requests."""

import asyncio
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Hashable
from typing import Final

from tfraft.client.encoded_command import encode
from tfraft.client.sending.leader_search import Deadline
from tfraft.core.requests import ClientRequest

MAX_UNANSWERED: Final = 1000
"""Maximum difference between a new sequence number and the lowest unanswered one. The store keeps the responses to a
few more requests than this."""
IDLE_S: Final = 1800.0
"""A session that was unused for this long, half of its default lifetime, is replaced before the next write. Otherwise
a write that is repeated after a change of leader could find its session expired, and its outcome would be unknown."""
PAUSED_S: Final = 0.5
POLLS_AFTER_PAUSE: Final = 8
"""After `PAUSED_S` without writes, the next write first lets the event loop run this many iterations.

The loop then detects a connection that was closed while the loop was not running. A write on that connection would have
to be repeated, with the same risk as described for `IDLE_S`."""
LEFT_BYTES: Final = 1024
"""A client that closes may leave this many bytes of responses in a session, rather than spend a log entry on them."""
NO_EFFECT: Final = encode([b"DBSIZE"])
"""A harmless command, which a leader accepts even if its memory is full."""


class ClientSession:
    """The open session `client_id` in the cluster `cluster_id`. Any number of requests may be active."""

    def __init__(self, client_id: int, cluster_id: str = "") -> None:
        self.client_id = client_id
        self.cluster_id = cluster_id
        self.next_number = 1
        self.acknowledged_below = 1
        """The highest `lowest_unanswered` of any request so far. The store may forget the responses below this
        number."""
        self.used_at = 0.0
        self.is_retired = False
        """Whether the session takes no new requests. It then acknowledges no more responses, so the store keeps
        them."""
        # Numbers only grow, so the first key is the lowest. A plain dict takes more and more time to find its first
        # key, because it has to skip the places of deleted ones.
        self._unanswered: OrderedDict[int, None] = OrderedDict()
        self._stored_bytes = 0
        """An upper bound for the size of the received responses that the store still keeps."""
        self._highest_answered = 0

    def has_room(self, count: int) -> bool:
        """Whether `count` further requests can be sent without waiting for the lowest unanswered one."""
        if self.is_retired:
            return False
        if not self._unanswered:
            return True
        last_number = self.next_number - 1 + count
        lowest_unanswered = next(iter(self._unanswered))
        return last_number - lowest_unanswered <= MAX_UNANSWERED

    def begin(self, command: bytes, in_order: bool = False) -> ClientRequest:
        """Assign the next sequence number to `command`. Returns the request, which may be sent repeatedly until
        `end`."""
        number = self.next_number
        self.next_number += 1
        self._unanswered[number] = None
        lowest_unanswered = next(iter(self._unanswered))
        self.acknowledged_below = lowest_unanswered
        return ClientRequest(command, self.client_id, number, lowest_unanswered, in_order)

    def end(self, request: ClientRequest) -> None:
        """Let the store forget the response to `request`."""
        self._unanswered.pop(request.sequence_num, None)

    def count_response(self, request: ClientRequest, response: bytes) -> None:
        """Record that the store has executed `request`, and keeps its response."""
        if request.lowest_unanswered > self._highest_answered:  # It has acknowledged all that were counted.
            self._stored_bytes = 0
        if request.sequence_num > self._highest_answered:
            self._highest_answered = request.sequence_num
        self._stored_bytes += len(response)

    def last_acknowledgement(self) -> ClientRequest | None:
        """A request that only lets the store forget the received responses; None if they are small, or must be kept.

        Its sequence number 0 counts as acknowledged, so the session refuses it, and no state machine sees it."""
        if self.is_retired or self._stored_bytes <= LEFT_BYTES:
            return None
        self._stored_bytes = 0
        self.acknowledged_below = next(iter(self._unanswered), self.next_number)
        return ClientRequest(NO_EFFECT, self.client_id, 0, self.acknowledged_below)

    def reserve(self, request: ClientRequest) -> None:
        """Retire the session, so that the store keeps the response to `request`. Does nothing after `end(request)`."""
        if request.sequence_num in self._unanswered:
            self.is_retired = True


class SessionLanes:
    """The sessions for new writes, one for each lane. Most clients only ever use one (see `session_writes.py`).

    `register` opens a session, or returns None if the cluster was replaced meanwhile."""

    def __init__(
        self, register: Callable[[Deadline], Awaitable[ClientSession | None]], clock: Callable[[], float]
    ) -> None:
        self._register = register
        self._clock = clock
        self._sessions: dict[Hashable, ClientSession] = {}
        self._lock = asyncio.Lock()

    @property
    def sessions(self) -> list[ClientSession]:
        """The current session of each lane."""
        return list(self._sessions.values())

    def clear(self) -> None:
        """Use none of the current sessions for new writes."""
        self._sessions.clear()

    def ready(self, lane: Hashable, count: int) -> ClientSession | None:
        """The session of `lane`, marked as used now; None if `count` requests cannot be sent in it without waiting."""
        session = self._sessions.get(lane)
        now = self._clock()
        if session is None or now - session.used_at > PAUSED_S or not session.has_room(count):
            return None
        session.used_at = now
        return session

    async def get(self, lane: Hashable, count: int, deadline: Deadline) -> ClientSession:
        """A session of `lane` with room for `count` requests. Raises TimeoutError, and the errors of `register`."""
        if (session := self.ready(lane, count)) is not None:
            return session
        # One request opens the session for all callers. Each waits at most for its own timeout.
        async with asyncio.timeout_at(deadline.at), self._lock:
            while (session := self.ready(lane, count)) is None:
                session = self._sessions.get(lane)
                if session is not None and session.has_room(count) and self._clock() - session.used_at < IDLE_S:
                    for _ in range(POLLS_AFTER_PAUSE):
                        await asyncio.sleep(0)
                    session.used_at = self._clock()
                else:
                    session = await self._register(deadline)
                    if session is not None:
                        session.used_at = self._clock()
                        self._sessions[lane] = session
            return session
