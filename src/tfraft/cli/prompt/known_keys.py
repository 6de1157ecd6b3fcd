"""The keys that TAB completion offers: those used in this session, and those of a cluster with few keys."""

import asyncio
from collections.abc import Iterable, Iterator

from tfraft.clusters.cluster import Cluster
from tfraft.errors import TfRaftError
from tfraft.store import replies
from tfraft.support.system.futures import cancel_and_wait

# The maximum number of keys to request: a longer list is no help, and would take long to transfer.
_MAX_KEYS = 2_000
_PAUSE_S = 1.0
_TIMEOUT_S = 0.5


class KnownKeys:
    """Iterates over the known keys without blocking. `refresh` requests more keys in the background."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._used: dict[bytes, None] = {}
        self._stored: list[bytes] = []
        self._request: asyncio.Task[None] | None = None
        self._requested_at_s = float("-inf")

    def add(self, keys: Iterable[bytes]) -> None:
        """Remember the keys of a command; drops the oldest if there are too many."""
        for key in keys:
            self._used.pop(key, None)
            self._used[key] = None
        while len(self._used) > _MAX_KEYS:
            del self._used[next(iter(self._used))]

    def __iter__(self) -> Iterator[bytes]:
        """The known keys, sorted."""
        return iter(sorted({*self._used, *self._stored}))

    def refresh(self) -> None:
        """Request the keys from the cluster in the background, at most once a second."""
        loop = asyncio.get_running_loop()
        if self._request is None and loop.time() >= self._requested_at_s + _PAUSE_S:
            self._requested_at_s = loop.time()
            self._request = loop.create_task(self._request_keys())

    async def close(self) -> None:
        """Cancel a pending request."""
        await cancel_and_wait(self._request)

    async def _request_keys(self) -> None:
        try:
            async with asyncio.timeout(_TIMEOUT_S):
                count = replies.parse(await self._cluster.execute([b"DBSIZE"], _TIMEOUT_S))
                if isinstance(count, int) and count <= _MAX_KEYS:
                    keys = replies.parse(await self._cluster.execute([b"KEYS", b"*"], _TIMEOUT_S))
                    self._stored = [key for key in keys if isinstance(key, bytes)] if isinstance(keys, list) else []
        except TfRaftError, TimeoutError:
            return  # Completion works without the keys of a busy cluster.
        finally:
            self._request = None
