"""Manages all contenders (see `contender.py`) of one client for one lock.

Even thousands of contenders must not delay the client's other calls.

Only the first few can become the owner soon, so only they are active: they renew themselves, and each has a query at
the leader (see `contender.py`). All others are renewed in batches, one write at a time. Contenders also join only a few
at a time, and those that end at the same moment leave with one write.
"""

import asyncio
from bisect import bisect_left, insort
from collections.abc import Sequence
from contextlib import suppress
from operator import attrgetter
from typing import Any, Final, Protocol, Self

from tfraft.client.conversion import result_in
from tfraft.client.encoded_command import encode, transaction
from tfraft.client.sending.routing import ClusterClient
from tfraft.errors import TfRaftError

ACTIVE: Final = 3
"""How many contenders at the front of the queue are active."""
JOINING_AT_ONCE: Final = 32
RENEWED_AT_ONCE: Final = 200
DUE_AFTER: Final = 1 / 4
"""The fraction of the time to live after which an inactive contender is due for renewal."""
CHECKED_EVERY: Final = 1 / 12
"""The interval between checks for due contenders, as a fraction of the time to live.

The two fractions add up to a third, the time after which an active contender is renewed."""
LEAVING_S: Final = 60.0
"""The maximum timeout of the write that removes ended contenders from the store."""

_token_of: Final = attrgetter("token")


class QueueMember(Protocol):
    """What the queue needs of a contender."""

    name: bytes
    token: int

    @property
    def is_active(self) -> bool: ...

    @property
    def age_s(self) -> float: ...

    @property
    def remaining_s(self) -> float: ...

    def activate(self) -> None: ...

    def begin_renewal(self) -> bytes: ...

    def end_renewal(self, owner: Any) -> None: ...

    def end(self) -> None: ...


class LockQueue:
    """The contenders of `cluster` for the lock at `key` that have the same time to live."""

    def __init__(self, cluster: ClusterClient, key: bytes, ttl_s: float) -> None:
        self._cluster = cluster
        self._key = key
        self._ttl_s = ttl_s
        self._contender_count = 0
        self._members: list[QueueMember] = []
        """The contenders that have a token, sorted by it."""
        self._renewal_task: asyncio.Task[None] | None = None
        self._names_to_remove: list[bytes] = []
        self._removal_task: asyncio.Task[Any] | None = None
        self.joining = asyncio.Semaphore(JOINING_AT_ONCE)

    @classmethod
    def used(cls, cluster: ClusterClient, key: bytes, ttl_s: float) -> Self:
        """Get or create the queue, and count a new contender in it. That contender must call `leave` exactly once."""
        if (key, ttl_s) not in cluster.lock_queues:
            cluster.lock_queues[key, ttl_s] = cls(cluster, key, ttl_s)
        queue: Self = cluster.lock_queues[key, ttl_s]
        queue._contender_count += 1
        return queue

    def add(self, member: QueueMember) -> None:
        """Add a contender that has received its token, and keep it renewed."""
        insort(self._members, member, key=_token_of)
        self._activate_first()
        if not member.is_active and self._renewal_task is None:
            self._renewal_task = asyncio.create_task(self._renew_inactive(), name=f"waiters for {self._key!r}")

    def leave(self, member: QueueMember, *, is_removed: bool) -> asyncio.Task[Any] | None:
        """Forget a contender. With `is_removed`, also remove it from the store, and return the task that does that."""
        index = bisect_left(self._members, member.token, key=_token_of)
        if index < len(self._members) and self._members[index] is member:
            del self._members[index]
            self._activate_first()
        self._contender_count -= 1
        if not self._contender_count:
            del self._cluster.lock_queues[self._key, self._ttl_s]
            if self._renewal_task is not None:
                self._renewal_task.cancel()
        if not is_removed:
            return None
        # The task builds its command only when it starts, so it removes all names that are added until then.
        if not self._names_to_remove:
            self._removal_task = self._cluster.apply_in_background(
                self._take_removal_command, min(self._ttl_s, LEAVING_S)
            )
        self._names_to_remove.append(member.name)
        return self._removal_task

    def _take_removal_command(self) -> bytes:
        names = self._names_to_remove
        self._names_to_remove = []
        return encode([b"HDEL", self._key, *names])

    def _activate_first(self) -> None:
        for member in self._members[:ACTIVE]:
            member.activate()

    async def _renew_inactive(self) -> None:
        while True:
            await asyncio.sleep(CHECKED_EVERY * self._ttl_s)
            due_after_s = DUE_AFTER * self._ttl_s
            due = [member for member in self._members if not member.is_active and member.age_s >= due_after_s]
            with suppress(TfRaftError):
                for start in range(0, len(due), RENEWED_AT_ONCE):
                    await self._renew(due[start : start + RENEWED_AT_ONCE])
            for member in due:
                if not member.remaining_s:
                    member.end()

    async def _renew(self, members: Sequence[QueueMember]) -> None:
        members = [member for member in members if member.remaining_s and not member.is_active]
        if not members:
            return
        renewals = [member.begin_renewal() for member in members]
        timeout_s = max(member.remaining_s for member in members)
        reply = await self._cluster.apply(encode(transaction([], renewals)), timeout_s)
        for member, owner in zip(members, result_in(reply), strict=True):
            member.end_renewal(owner)
