"""How `transact` backs off after a watched key has changed.

Of the callers that try at the same time, only one succeeds, so each success could cost an attempt of every caller.
After a conflict, the callers of one client for the same keys therefore take turns. The one whose turn it is competes
with other clients: it pauses for a random time, whose range follows the duration of an attempt, and keeps growing.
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

MAX_SHARE: Final = 0.2
MAX_PAUSE_S: Final = 2.0
"""A pause takes at most this share of the timeout, and this time."""
_is_inside: Final = ContextVar("is inside transact", default=False)


class _Conflicts:
    """The attempts of one call, which begins now and may take `timeout_s`. Its turn ends with the `with` block."""

    def __init__(self, cluster: ClusterClient, watch: Sequence[Text], timeout_s: float, lock: Any) -> None:
        self._clock = cluster.clock
        self._random = cluster.random
        self._turns = cluster.conflict_turns
        self._turn = lock
        self._keys = type(lock), *words_of(each_of(watch))
        self._has_turn = self._has_tried = False
        self._attempted_at = self._clock()
        self._ends_at = self._attempted_at + timeout_s
        self._longest_s = min(MAX_SHARE * timeout_s, MAX_PAUSE_S)
        self._range_s = 0.0

    @property
    def left_s(self) -> float:
        """The time until the timeout; 0 after it."""
        return max(0.0, self._ends_at - self._clock())

    def _joins_queue(self) -> bool:
        """A queue begins with a conflict, and exists as long as it has callers. A nested call would wait for itself."""
        if self._has_turn or self._is_nested:
            return False
        if joins := self._has_tried or self._keys in self._turns:
            self._turn = self._turns.setdefault(self._keys, self._turn)
        return joins

    def _pause_s(self) -> float:
        self._range_s = min(2 * max(self._range_s, self._clock() - self._attempted_at), self._longest_s)
        return min(self._random.random() * self._range_s, self.left_s)

    def __enter__(self) -> Self:
        self._is_nested = _is_inside.get()
        _is_inside.set(True)
        return self

    def __exit__(self, *error: object) -> None:
        if self._has_turn:
            self._turn.release()
        del self._turn
        _is_inside.set(self._is_nested)


class AsyncConflicts(_Conflicts):
    """For a task."""

    def __init__(self, cluster: ClusterClient, watch: Sequence[Text], timeout_s: float) -> None:
        super().__init__(cluster, watch, timeout_s, asyncio.Lock())

    async def wait(self) -> None:
        """Call this before each attempt."""
        if self._joins_queue():
            with suppress(TimeoutError):
                async with asyncio.timeout(self.left_s):
                    self._has_turn = await self._turn.acquire()
        elif self._has_tried:
            await asyncio.sleep(self._pause_s())
        self._has_tried, self._attempted_at = True, self._clock()


class BlockingConflicts(_Conflicts):
    """For a thread."""

    def __init__(self, cluster: ClusterClient, watch: Sequence[Text], timeout_s: float) -> None:
        super().__init__(cluster, watch, timeout_s, threading.Lock())

    def wait(self) -> None:
        """Call this before each attempt."""
        if self._joins_queue():
            self._has_turn = self._turn.acquire(timeout=min(self.left_s, threading.TIMEOUT_MAX))
        elif self._has_tried:
            time.sleep(self._pause_s())
        self._has_tried, self._attempted_at = True, self._clock()
