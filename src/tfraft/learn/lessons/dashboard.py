"""The dashboard of `tf-raft start`, which also serves the lessons."""

from collections.abc import Sequence
from types import TracebackType
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from tfraft.clusters.cluster import Cluster
from tfraft.learn.lessons.worker_pool import WorkerPool
from tfraft.server.config.addresses import is_loopback
from tfraft.tools.dashboard.page_server import Dashboard

if TYPE_CHECKING:
    from starlette.types import ASGIApp


class DashboardWithLessons(Dashboard):
    """A dashboard that links to the lessons. They have clusters of their own, and never use `cluster`."""

    def __init__(
        self, cluster: Cluster, address: str | None = None, hosts: Sequence[str] = (), *, insecure: bool = False
    ) -> None:
        super().__init__(cluster, address, hosts=hosts, insecure=insecure)
        self._workers = WorkerPool()

    @property
    def lessons_url(self) -> str:
        """The URL of the lessons. Empty if other machines can connect, because each visitor starts a process."""
        host = urlsplit(self.url).hostname or ""
        return f"{self.url}/learn/" if is_loopback(host) else ""

    def _app(self) -> "ASGIApp":
        from tfraft.learn.lessons.app import lessons_app
        from tfraft.tools.dashboard.app import live_app

        lessons = lessons_app(self._workers, self._view.hosts) if self.lessons_url else None
        return live_app(self._view, lessons)

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._workers.close()  # Otherwise the web server would wait for their responses.
        await super().__aexit__(kind, error, traceback)
