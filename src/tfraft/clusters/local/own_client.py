"""The client of a local cluster, which exists before that cluster has been started."""

from collections.abc import Callable
from typing import Final

from tfraft.client.sending.leader_search import Deadline
from tfraft.client.sending.routing import ClusterClient
from tfraft.clusters.local.blocking import STOPPED
from tfraft.errors import SettingError, Unavailable
from tfraft.ports import PeerFactory

NOT_STARTED: Final = (
    "the cluster has not been started: use `await cluster.start()`, `async with`, or the result of `cluster.blocking()`"
)


class NotStarted(SettingError, Unavailable):
    """The cluster was not started within the timeout of a request: its start is either missing or late."""


class OwnClient(ClusterClient):
    """Requests wait for the start of the cluster as they wait for a leader, because another task may start it.

    `check_loop` is called before each request."""

    def __init__(self, connect: PeerFactory, reachability: Callable[[], str], check_loop: Callable[[], None]) -> None:
        super().__init__(connect, {}, reachability)
        self.closed_reason = STOPPED
        self._check_loop = check_loop

    def _check_process(self) -> None:
        super()._check_process()
        self._check_loop()

    def _timeout_reason(self, deadline: Deadline) -> str:
        """Raises `NotStarted` instead if the cluster has no nodes yet."""
        if not self._members and not self._closed:
            raise NotStarted(NOT_STARTED)
        return super()._timeout_reason(deadline)
