"""The data source of the dashboard: a cluster with its event feed, and the nodes of this process."""

import asyncio
import re
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from math import inf
from typing import TYPE_CHECKING, Final, Protocol

from tfraft.adapters.network.access.guard import Guard
from tfraft.clusters.cluster import Cluster
from tfraft.clusters.trace.feed import Feed
from tfraft.core.configuration import ServerId
from tfraft.node.node import RaftNode
from tfraft.node.reporting.status import NodeStatus, Sample
from tfraft.server.access import NO_GUARDS, Guards

if TYPE_CHECKING:
    from starlette.types import ASGIApp

    from tfraft.tools.doctor.self_examination import SelfExamination

Statuses = Mapping[ServerId, NodeStatus | None]

SERVER_LINGER_S: Final = 300.0
"""How long servers are still traced without a stream. A hidden page connects again within this time."""

FORK_PATH: Final = re.compile(r"/forks/([0-9]{1,9})(?=/)")
"""The start of each path that belongs to a fork."""


class Forks(Protocol):
    """The forks of a cluster, each with its own page. A fork is a copy that starts from an earlier state."""

    async def begin(self, at_s: float | None, name: str) -> str:
        """Start a new fork from the state at `at_s`; returns the path of its page, relative to that of the cluster."""

    def serve_with(self, app: "ASGIApp") -> "ASGIApp":
        """Serves the pages of the forks, and passes all other requests to `app`."""

    async def close(self) -> None:
        """End all forks."""


class ClusterView(Protocol):
    """A cluster that the dashboard shows under `name`.

    `hosts` are further host names under which the dashboard may be reached. `guard` is its access control. `forks` is
    None if the cluster cannot be forked. `lacks` names the operations that it does not support (see `ClusterInfo`)."""

    name: str
    hosts: Sequence[str]
    guard: Guard
    forks: Forks | None
    lacks: Sequence[str]

    async def cluster(self) -> tuple[Cluster, Feed]:
        """The cluster and its event feed. Raises `Unavailable` if there is none yet."""

    async def local_statuses(self) -> Statuses:
        """The nodes of this process, for metrics and the readiness check."""

    async def problems(self) -> Sequence[Sample]:
        """The metric for what `tf-raft doctor` would find. Only servers have it."""

    async def end_streams(self) -> None:
        """End the event streams, which never end on their own. Other requests continue."""

    async def close(self) -> None:
        """Release resources, after all requests have ended."""


class OwnCluster:
    """A cluster that was started by this process. Create this object before entering the cluster."""

    def __init__(
        self, cluster: Cluster, name: str, hosts: Sequence[str], forks: Forks | None = None, *, insecure: bool = False
    ) -> None:
        self.guard = Guard(insecure=insecure)
        self.name = name
        self.hosts = hosts
        self.forks = forks
        self.lacks: Sequence[str] = cluster.info.lacks
        self._cluster = cluster
        # A browser may suspend a hidden page for any time. It must still replay what was typed at the prompt meanwhile.
        self._feed = Feed(cluster, name, linger_s=inf)
        if hasattr(cluster, "around_outages"):  # Only local clusters have it.
            cluster.around_outages(self._feed.keeping_state_of)

    async def cluster(self) -> tuple[Cluster, Feed]:
        return self._cluster, self._feed

    async def local_statuses(self) -> Statuses:
        names = [member.server_id for member in self._cluster.members]
        statuses = await asyncio.gather(*map(self._cluster.status, names))
        return dict(zip(names, statuses, strict=True))

    async def problems(self) -> Sequence[Sample]:
        return ()

    async def end_streams(self) -> None:
        if self.forks is not None:
            await self.forks.close()
        self._feed.close()

    async def close(self) -> None:
        """Nothing to do: the cluster belongs to the caller."""


class ClusterOfNode:
    """The cluster of a node in this process. On the first request, we connect to that node at `address`.

    We then use all nodes of the cluster, so any of them may stop. `guards` are the access control of the node."""

    def __init__(self, node: RaftNode, address: str, hosts: Sequence[str], guards: Guards = NO_GUARDS) -> None:
        self.name = f"the cluster of {node.server_id}"
        self.hosts = hosts
        self.guard = guards.servers
        self.forks: Forks | None = None
        self.lacks: Sequence[str] = ()
        self._credentials = guards.credentials
        self._node = node
        self._address = address
        self._connect_lock = asyncio.Lock()
        self._connected: tuple[Cluster, Feed] | None = None
        self._examination: "SelfExamination | None" = None
        self._exit_stack = AsyncExitStack()

    async def cluster(self) -> tuple[Cluster, Feed]:
        # Imported here because it is slow to load, and needed only when the page is used.
        from tfraft.clusters.remote.cluster import RemoteCluster

        async with self._connect_lock:
            if self._connected is None:
                cluster = RemoteCluster([self._address], self._credentials)
                feed = Feed(cluster, self.name, linger_s=SERVER_LINGER_S)
                entered = await self._exit_stack.enter_async_context(cluster)
                self._connected = entered, feed
            return self._connected

    async def local_statuses(self) -> Statuses:
        return {self._node.server_id: self._node.status()}

    async def problems(self) -> Sequence[Sample]:
        from tfraft.tools.doctor.self_examination import SelfExamination  # It is slow to load, too.

        if self._examination is None:
            self._examination = SelfExamination(self._node, self._address, self._credentials)
            self._exit_stack.push_async_callback(self._examination.close)
        found = {(diagnosis.name, diagnosis.severity.value) for diagnosis in await self._examination.diagnoses()}
        server = self._node.server_id
        return [("problem", {"node": server, "problem": name, "severity": level}, 1) for name, level in sorted(found)]

    async def end_streams(self) -> None:
        if self._connected is not None:
            _, feed = self._connected
            feed.close()

    async def close(self) -> None:
        await self._exit_stack.aclose()
