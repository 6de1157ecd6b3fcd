"""The server of a page, and the dashboard of a cluster, as context managers."""

from collections.abc import Callable, Sequence
from types import TracebackType
from typing import TYPE_CHECKING, Final, Self

from tfraft.clusters.cluster import Cluster
from tfraft.errors import SettingError
from tfraft.support.system.closing import uninterruptible
from tfraft.tools.dashboard.cluster_view import ClusterView, OwnCluster
from tfraft.tools.dashboard.http_listener import HttpListener, listen

if TYPE_CHECKING:
    from ssl import SSLContext

    from starlette.types import ASGIApp

    from tfraft.clusters.local.blocking import BlockingCluster

FIRST_ADDRESS: Final = "127.0.0.1:7070"
"""The default address. If the port is in use, the next free one is taken."""


class PageServer:
    """An async context manager that serves the page at `url`; uses TLS if `tls` is given.

    `make_app` is called in a thread on the first connection, because loading an application takes time and memory.

    It listens at `address`, or if that is None, on the first free port from 7070 on. Raises SettingError on entry if it
    cannot listen there. If `insecure`, other accounts of this machine count as ours."""

    def __init__(
        self,
        make_app: "Callable[[], ASGIApp]",
        address: str | None = None,
        tls: "Callable[[], SSLContext] | None" = None,
        *,
        insecure: bool = False,
    ) -> None:
        self._make_app = make_app
        self._insecure = insecure
        self._address = address
        self._tls = tls
        self._listener: HttpListener | None = None

    @property
    def url(self) -> str:
        """The URL of the page, after the start."""
        if self._listener is None:
            raise SettingError("the dashboard has not been started")
        return self._listener.url

    async def __aenter__(self) -> Self:
        listening = listen(self._address or FIRST_ADDRESS, or_next=self._address is None)
        self._listener = HttpListener(listening, self._make_app, self._tls, insecure=self._insecure)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        if self._listener is not None:
            await self._listener.close()


def _live(view: ClusterView) -> "ASGIApp":
    from tfraft.tools.dashboard.app import live_app

    return live_app(view)


class ClusterPageServer(PageServer):
    """Displays a running cluster, with controls for experiments."""

    def __init__(self, view: ClusterView, address: str | None, tls: "Callable[[], SSLContext] | None" = None) -> None:
        super().__init__(self._app, address, tls, insecure=view.guard.insecure)
        self._view = view

    def _app(self) -> "ASGIApp":
        return _live(self._view)

    @uninterruptible
    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._view.end_streams()
        await super().__aexit__(kind, error, traceback)  # Active requests still need the cluster, so it is closed last.
        await self._view.close()


class Dashboard(ClusterPageServer):
    """The dashboard of `cluster`. Use `async with`, or `start` and `stop`; for a `BlockingCluster`, use `blocking`.

    It shows the events since its creation. `hosts` are additional host names under which it can be reached. On Linux,
    other accounts of this machine are refused at a loopback address, unless the dashboard is `insecure`."""

    def __init__(
        self,
        cluster: "Cluster | BlockingCluster",
        address: str | None = None,
        name: str = "",
        hosts: Sequence[str] = (),
        *,
        insecure: bool = False,
    ) -> None:
        # Imported here, because the dashboard of a server process does not need the local clusters.
        from tfraft.clusters.local.blocking import BlockingCluster
        from tfraft.clusters.local.managed_cluster import ManagedCluster
        from tfraft.tools.dashboard.forks import forks_of

        self._blocking_cluster = None
        if isinstance(cluster, BlockingCluster):
            self._blocking_cluster = cluster
            cluster = cluster.asynchronous
        self._of_cluster = cluster.dashboard_stoppers if isinstance(cluster, ManagedCluster) else {}
        self.__is_stopped = False
        view = OwnCluster(cluster, name or "tf-raft", hosts, forks_of(cluster, hosts, _live), insecure=insecure)
        super().__init__(view, address)

    @property
    def _serves_page(self) -> bool:
        return self._listener is not None and not self.__is_stopped

    async def start(self) -> Self:
        """Serve the page at `url`, unless the dashboard already runs. Raises SettingError after `stop`."""
        if self._blocking_cluster is not None:
            raise SettingError("the dashboard of a blocking cluster starts with Dashboard(cluster).blocking()")
        await self.__start()
        return self

    async def __start(self) -> None:
        if self.__is_stopped:
            raise SettingError("the dashboard has been stopped, and can only be started once: create a new one")
        if not self._serves_page:
            await super().__aenter__()
            self._of_cluster[self.url] = self.stop

    async def stop(self) -> None:
        """Free the port, and leave the cluster running. Does nothing unless the dashboard runs."""
        if self._serves_page:
            self.__is_stopped = True
            del self._of_cluster[self.url]
            await super().__aexit__(None, None, None)

    def blocking(self) -> BlockingDashboard:
        """Start the dashboard of a `BlockingCluster`, in the thread of that cluster."""
        if self._blocking_cluster is None:
            raise SettingError("pass the result of cluster.blocking() to Dashboard, or use `await dashboard.start()`")
        self._blocking_cluster.run_in_loop(self.__start)
        return BlockingDashboard(self, self._blocking_cluster)

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self.stop()

    def __repr__(self) -> str:
        return f"<Dashboard: {self.url if self._serves_page else 'not running'}>"


class BlockingDashboard:
    """The result of `Dashboard.blocking`. It runs until `stop`, the end of its `with` block, or the cluster's end."""

    def __init__(self, dashboard: Dashboard, cluster: "BlockingCluster") -> None:
        self._dashboard = dashboard
        self._cluster = cluster

    @property
    def url(self) -> str:
        """The URL of the page."""
        return self._dashboard.url

    def stop(self) -> None:
        """Free the port, and leave the cluster running. Can be called twice."""
        if self._dashboard._serves_page:
            self._cluster.run_in_loop(self._dashboard.stop)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        return repr(self._dashboard)
