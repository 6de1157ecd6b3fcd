"""Tracks the roles of the nodes and the leader changes from the events of a cluster, and passes the events on."""

import asyncio
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from tfraft.clusters.cluster import Cluster, NodeState
from tfraft.clusters.remote.unsupported import UnsupportedOperations
from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import Event, EventKind

_ROLES = {
    EventKind.STARTED: "follower",
    EventKind.RETURNED: "follower",
    EventKind.FOLLOWER: "follower",
    EventKind.CANDIDATE: "candidate",
    EventKind.LEADER: "leader",
    EventKind.STOPPED: "",
    EventKind.STORAGE_FAILED: "",
}
"""The role of a node after each kind of event; empty if the node no longer runs."""
_MAX_LEADERS = 1000
_SAME_INCIDENT_S = 2.0
"""Events further apart than this belong to different incidents, such as two elections."""

OnEvent = Callable[[Event], None]


def is_failure(event: Event, cluster: Cluster) -> bool:
    """Whether the event says why a node of a local cluster has failed."""
    if event.kind is not EventKind.STOPPED or isinstance(cluster, UnsupportedOperations):
        return False
    return any(member.server_id == event.server_id and member.state is NodeState.FAILED for member in cluster.members)


class EventWatcher:
    """Receives events through `on_event`, which the caller passes to `Cluster.observe`.

    `roles` maps each running node to its latest known role. `since_s` is the time at which we began to observe the
    cluster. It is 0 if we have observed the cluster from its start."""

    def __init__(self, since_s: float = 0.0) -> None:
        self._since_s = since_s
        self.roles: dict[ServerId, str] = {}
        self.latest: deque[Event] = deque(maxlen=50)
        """The events of the latest incident that cite a section of the dissertation. WHY explains these sections."""
        self._leaders: deque[Event] = deque(maxlen=_MAX_LEADERS)
        self._observers: list[OnEvent] = []

    def on_event(self, event: Event) -> None:
        """Process an event and pass it on to the callbacks of `follow`."""
        if event.kind in _ROLES:
            self.roles[event.server_id] = _ROLES[event.kind]
        if event.kind is EventKind.LEADER:
            self._leaders.append(event)
        if event.section:
            if self.latest and event.at_s - self.latest[-1].at_s > _SAME_INCIDENT_S:
                self.latest.clear()
            self.latest.append(event)
        for observer in list(self._observers):
            observer(event)

    @property
    def last_leader(self) -> Event | None:
        """The latest event of a node that became leader."""
        return self._leaders[-1] if self._leaders else None

    def leader_changes(self, since_s: float) -> int | None:
        """The number of leader changes since `since_s`, or None if unknown. The very first leader does not count."""
        if since_s < self._since_s:
            return None
        return sum(event.at_s >= since_s for event in list(self._leaders)[1:])

    def follow(self, on_event: OnEvent) -> Callable[[], None]:
        """Pass every later event to `on_event`, until the returned function is called."""
        self._observers.append(on_event)
        return lambda: self._observers.remove(on_event)

    @contextmanager
    def events(self) -> Iterator[asyncio.Queue[Event]]:
        """A queue that receives every event during the block."""
        queue: asyncio.Queue[Event] = asyncio.Queue()
        stop = self.follow(queue.put_nowait)
        try:
            yield queue
        finally:
            stop()
