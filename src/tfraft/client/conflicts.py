"""How `transact` backs off after a watched key has changed.

If several callers run a transaction on the same keys at the same time, only one succeeds, and all others must retry.
After a conflict, the callers of one client that watch the same keys therefore take turns, using a shared lock. The
holder of that lock still competes with other clients, so it backs off for a random time. The range of this pause is at
least twice the duration of an attempt, and doubles with each conflict.
"""

import asyncio
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from contextvars import ContextVar
from typing import Any, Final, Self

from tfraft.client.conversion import Text, each_of, words_of
from tfraft.client.sending.routing import ClusterClient

MAX_PAUSE_FRACTION: Final = 0.2
MAX_PAUSE_S: Final = 2.0
"""A pause takes at most `MAX_PAUSE_FRACTION` of the timeout, and at most `MAX_PAUSE_S`."""
_is_inside_transact: Final = ContextVar("is inside transact", default=False)


class _Conflicts:
    """The back-off state of one `transact` call, which begins now and may take `timeout_s`.

    If the call holds the shared lock, it releases the lock at the end of the `with` block."""

    def __init__(self, cluster: ClusterClient, watch: Sequence[Text], timeout_s: float, lock: Any) -> None:
        self._clock = cluster.clock
        self._random = cluster.random
        self._shared_locks = cluster.conflict_locks
        self._lock = lock
        self._queue_key = (type(lock), *words_of(each_of(watch)))
        """Identifies the queue. Tasks and threads have separate queues, since their locks differ."""
        self._holds_lock = False
        self._has_tried = False
        self._attempted_at = self._clock()
        self._ends_at = self._attempted_at + timeout_s
        self._max_pause_s = min(MAX_PAUSE_FRACTION * timeout_s, MAX_PAUSE_S)
        self._pause_range_s = 0.0

    @property
    def left_s(self) -> float:
        """The time until the timeout; 0 after it."""
        return max(0.0, self._ends_at - self._clock())

    def _join_queue_if_needed(self) -> bool:
        """Join the queue of callers that watch the same keys, if necessary. Returns whether to wait for `_lock`.

        The queue is a shared lock. A conflict creates it, and it exists as long as it has callers."""
        if self._holds_lock or self._is_nested:  # A nested call would wait for the call around it.
            return False
        if not self._has_tried and self._queue_key not in self._shared_locks:
            return False
        self._lock = self._shared_locks.setdefault(self._queue_key, self._lock)
        return True

    def _next_pause_s(self) -> float:
        attempt_s = self._clock() - self._attempted_at
        self._pause_range_s = min(2 * max(self._pause_range_s, attempt_s), self._max_pause_s)
        return min(self._random.random() * self._pause_range_s, self.left_s)

    def __enter__(self) -> Self:
        self._is_nested = _is_inside_transact.get()
        _is_inside_transact.set(True)
        return self

    def __exit__(self, *error: object) -> None:
        if self._holds_lock:
            self._lock.release()
        # `_shared_locks` holds weak references, so the queue disappears with its last caller.
        del self._lock
        _is_inside_transact.set(self._is_nested)


class AsyncConflicts(_Conflicts):
    """The back-off for an asyncio task."""

    def __init__(self, cluster: ClusterClient, watch: Sequence[Text], timeout_s: float) -> None:
        super().__init__(cluster, watch, timeout_s, asyncio.Lock())

    async def wait(self) -> None:
        """Call this before each attempt."""
        if self._join_queue_if_needed():
            with suppress(TimeoutError):
                async with asyncio.timeout(self.left_s):
                    self._holds_lock = await self._lock.acquire()
        elif self._has_tried:
            await asyncio.sleep(self._next_pause_s())
        self._has_tried = True
        self._attempted_at = self._clock()


class BlockingConflicts(_Conflicts):
    """The back-off for a thread."""

    def __init__(self, cluster: ClusterClient, watch: Sequence[Text], timeout_s: float) -> None:
        super().__init__(cluster, watch, timeout_s, threading.Lock())

    def wait(self) -> None:
        """Call this before each attempt."""
        if self._join_queue_if_needed():
            self._holds_lock = self._lock.acquire(timeout=min(self.left_s, threading.TIMEOUT_MAX))
        elif self._has_tried:
            time.sleep(self._next_pause_s())
        self._has_tried = True
        self._attempted_at = self._clock()
