"""Runs forks of the displayed cluster. A fork is a copy that starts from an earlier state (`clusters/local/fork.py`).

Each fork has its own dashboard with its own token, at /forks/NUMBER/.
"""

import asyncio
from collections.abc import Callable, Sequence
from itertools import count
from typing import TYPE_CHECKING, Final

from tfraft.clusters.cluster import Cluster
from tfraft.clusters.local.fork import Fork
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.errors import SettingError
from tfraft.tools.dashboard.cluster_view import FORK_PATH, ClusterView, Forks, OwnCluster

if TYPE_CHECKING:
    from starlette.types import ASGIApp, Receive, Scope, Send

MAX_FORKS: Final = 3
IDLE_TIMEOUT_S: Final = 3600.0
"""A fork without active requests ends after this time. A visible page always has one, a hidden page only rarely."""

MakeApp = Callable[[ClusterView], "ASGIApp"]


def forks_of(cluster: Cluster, hosts: Sequence[str], make_app: MakeApp) -> Forks | None:
    """The manager of the forks of `cluster`, or None unless that is a cluster in memory that records its past.

    A fork cannot be forked again, since that would get around `MAX_FORKS`."""
    if isinstance(cluster, MemoryCluster) and cluster.remembers and not isinstance(cluster, Fork):
        return MemoryForks(cluster, hosts, make_app)
    return None


class MemoryForks(Forks):
    """The forks of `cluster` by number. Their count is limited, because they use the memory of this process.

    They accept the same `hosts` as the cluster. `make_app` creates the dashboard of each."""

    def __init__(self, cluster: MemoryCluster, hosts: Sequence[str], make_app: MakeApp) -> None:
        self._cluster = cluster
        self._make_app = make_app
        self._hosts = hosts
        self._numbers = count(1)
        self._open: dict[int, ForkDashboard] = {}
        self._lock = asyncio.Lock()
        self._end_tasks: set[asyncio.Task[None]] = set()

    async def begin(self, at_s: float | None, name: str) -> str:
        """Start a fork, and return the path of its page. If there are too many forks, an unused one is ended first.

        Raises SettingError if all forks are in use, or if the state at `at_s` is no longer known."""
        async with self._lock:
            moment = self._cluster.moment(at_s)
            if len(self._open) >= MAX_FORKS:
                await self._end(self._find_idle())
            number = next(self._numbers)
            cluster = Fork(self._cluster, moment)
            fork = ForkDashboard(cluster, name, self._hosts, self._make_app, lambda: self._end_soon(number))
            await cluster.__aenter__()
            self._open[number] = fork
            return f"forks/{number}/"

    def serve_with(self, app: "ASGIApp") -> "ASGIApp":
        async def serve(scope: "Scope", receive: "Receive", send: "Send") -> None:
            path_match = FORK_PATH.match(scope.get("path", ""))
            fork = self._open.get(int(path_match[1])) if path_match else None
            if path_match is None or fork is None:
                await app(scope, receive, send)
            else:
                await fork.serve({**scope, "root_path": scope.get("root_path", "") + path_match[0]}, receive, send)

        return serve

    async def close(self) -> None:
        async with self._lock:
            for number in list(self._open):
                await self._end(number)
        await asyncio.gather(*self._end_tasks)

    def _find_idle(self) -> int:
        """The oldest fork without active requests."""
        for number, fork in self._open.items():
            if not fork.active_requests:
                return number
        raise SettingError(f"the limit is {MAX_FORKS} forks, since each needs memory: close the page of one")

    def _end_soon(self, number: int) -> None:
        task = asyncio.get_running_loop().create_task(self._end(number), name=f"end of fork {number}")
        self._end_tasks.add(task)
        task.add_done_callback(self._end_tasks.discard)

    async def _end(self, number: int) -> None:
        fork = self._open.pop(number, None)
        if fork is not None:
            await fork.close()


class ForkDashboard:
    """A fork with its dashboard. Create this object before entering the fork.

    `on_idle` is called when there has been no request for `IDLE_TIMEOUT_S`."""

    def __init__(
        self, cluster: Fork, name: str, hosts: Sequence[str], make_app: MakeApp, on_idle: Callable[[], None]
    ) -> None:
        self.active_requests = 0
        """The number of active requests, including event streams."""
        self._cluster = cluster
        self._view = OwnCluster(cluster, name, hosts)
        self._app = make_app(self._view)
        self._on_idle = on_idle
        self._idle_timer = self._start_idle_timer()

    async def serve(self, scope: "Scope", receive: "Receive", send: "Send") -> None:
        """Handle a request; meanwhile the fork does not end."""
        self._idle_timer.cancel()
        self.active_requests += 1
        try:
            await self._app(scope, receive, send)
        finally:
            self.active_requests -= 1
            if not self.active_requests:
                self._idle_timer = self._start_idle_timer()

    async def close(self) -> None:
        """Close the event streams and end the nodes."""
        await self._view.end_streams()
        await self._cluster.__aexit__(None, None, None)
        self._idle_timer.cancel()

    def _start_idle_timer(self) -> asyncio.TimerHandle:
        return asyncio.get_running_loop().call_later(IDLE_TIMEOUT_S, self._on_idle)
