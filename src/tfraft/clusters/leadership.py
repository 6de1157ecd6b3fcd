"""Tracks the current leader from the events of the nodes."""

from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import Event, EventKind


class Leadership:
    """The current leader and its term. Events of different nodes may arrive in any order, and more than once."""

    def __init__(self) -> None:
        self.term = 0
        """The latest term in which a leader was seen."""
        self.leader: tuple[ServerId, int] | None = None
        """The leader of the latest term and that term; None after it has stepped down or stopped."""

    def observe(self, event: Event) -> None:
        """Process an event: a new leader, or the end of the current one."""
        if event.kind is EventKind.LEADER and event.term > self.term:
            self.leader = (event.server_id, event.term)
            self.term = event.term
        elif self.leader is not None:
            leader_id, leader_term = self.leader
            steps_down = event.kind is EventKind.FOLLOWER and event.term >= leader_term
            stops = event.kind in (EventKind.STOPPED, EventKind.STORAGE_FAILED)
            if event.server_id == leader_id and (steps_down or stops):
                self.leader = None
