"""Roster: the nodes of a cluster with their states, and the current leader."""

import asyncio
import logging
import time
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Final

from tfraft.client.background import handle_outside_the_loop
from tfraft.clusters.cluster import Member, NodeState
from tfraft.clusters.health import ClusterHealth, Quorum
from tfraft.clusters.leadership import Leadership
from tfraft.core.configuration import Configuration, ServerId
from tfraft.errors import SettingError
from tfraft.node.reporting.status import Event, EventKind, NodeStatus
from tfraft.trace.step import Network

ALIVE: Final = (NodeState.RUNNING, NodeState.PAUSED)

_REFUSALS: Final = {
    NodeState.RUNNING: "is already running",
    NodeState.PAUSED: "is paused; resume it first",
    NodeState.STOPPED: "is not running: it was stopped",
    NodeState.KILLED: "is not running: it was killed",
    NodeState.FAILED: "is not running: it has failed",
}
"""The error for an action that needs a node in another state, by its current state."""

logger = logging.getLogger(__name__)
logger.addFilter(handle_outside_the_loop)


class Roster:
    """The nodes by id. The event `leads` is set once the first leader has been elected.

    `on_leader` is called with each new leader, and `on_stopped` with each node that stops running. The id of a new node
    is `prefix` followed by a number."""

    def __init__(self, on_leader: Callable[[ServerId], None], on_stopped: Callable[[ServerId], None]) -> None:
        self.leads = asyncio.Event()
        self.prefix = "n"
        self._members: dict[ServerId, Member] = {}
        self._on_leader = on_leader
        self._on_stopped = on_stopped
        self._leadership = Leadership()
        self._observers: list[Callable[[Event], None]] = []
        self._highest_number = 0
        self._configuration: Configuration | None = None
        self._recency = (0, 0)
        """The term and the index of the last entry in the log from which `_configuration` is."""

    # --- The nodes ---

    @property
    def members(self) -> tuple[Member, ...]:
        """All nodes, ordered by number."""
        if self._configuration is None:
            return tuple(self._members.values())
        voters = self._configuration.ids
        return tuple(replace(member, has_vote=member.server_id in voters) for member in self._members.values())

    @property
    def addresses(self) -> dict[ServerId, str]:
        """The address of each node, running or not."""
        return {member.server_id: member.address for member in self.members}

    @property
    def running(self) -> list[ServerId]:
        """The running nodes."""
        return [member.server_id for member in self.members if member.state is NodeState.RUNNING]

    @property
    def alive(self) -> list[ServerId]:
        """The nodes that are running or paused."""
        return [member.server_id for member in self.members if member.state in ALIVE]

    @property
    def leader(self) -> tuple[ServerId, int] | None:
        """The leader and its term, according to the events."""
        return self._leadership.leader

    def __contains__(self, server_id: object) -> bool:
        return server_id in self._members

    def require(self, server_id: ServerId, *states: NodeState) -> Member:
        """The node with this id. Raises SettingError if there is none, or its state is not among `states`."""
        member = self._members.get(server_id)
        if member is None:
            raise SettingError(f"there is no node {server_id}; the nodes are {' '.join(self._members)}")
        if states and member.state not in states:
            detail = f" ({member.detail})" if member.detail else ""
            raise SettingError(f"{server_id} {_REFUSALS[member.state]}{detail}")
        return member

    def next_name(self, removed: Iterable[ServerId] = ()) -> ServerId:
        """An id that no node of this cluster has had. `removed` are the ids of nodes removed in earlier runs."""
        numbers = [self._highest_number] + [self._number_in(server_id) for server_id in removed]
        return f"{self.prefix}{max(numbers) + 1}"

    def _number_in(self, server_id: ServerId) -> int:
        """The number in an id such as n2; 0 for ids of any other form."""
        number = server_id.removeprefix(self.prefix)
        return int(number) if number.isdecimal() else 0

    @property
    def configuration(self) -> Configuration:
        """The voters according to `note_status`; before that, all nodes."""
        return self._configuration or Configuration.of(list(self._members))

    def note_status(self, status: NodeStatus) -> None:
        """Take the voters from the status of a node, unless it is outdated."""
        recency = (status.last_term, status.last_index)
        if status.voters and recency >= self._recency:
            self._recency = recency
            self._configuration = Configuration.of(status.voters, old_voters=status.old_voters)

    def describe_missing(self, leader: ServerId | None = None, *, is_partitioned: bool = False) -> str:
        """Which nodes are not running, and whether the other voters are a quorum; empty if all nodes are running.

        If the network `is_partitioned`, the running nodes may still be no quorum, so the text does not claim one."""
        absent = [member.server_id for member in self.members if member.state is not NodeState.RUNNING]
        if not absent:
            return ""
        configuration = self.configuration
        voters = configuration.ids
        text = f"{' '.join(absent)} not running, {len(set(voters) & set(self.running))} of {len(voters)} left"
        # An error message cannot wait for statuses, so the running nodes are taken as one side.
        health = ClusterHealth(tuple(self.members), {}, Network(), is_local=True)
        quorum = Quorum(health, configuration, tuple(self.running), leader if leader in self.running else None)
        if not quorum.holds:
            if configuration.is_joint:
                return f"{text}: no quorum, which needs a majority of both the old and the new voters"
            return f"{text}: no quorum, which is {quorum.majority}"
        return text if is_partitioned else f"{text}: still a quorum"

    # --- State changes ---

    def enter(self, server_id: ServerId, address: str, redis: str = "") -> None:
        """Add a node, which is not running yet."""
        self._members[server_id] = Member(server_id, address, NodeState.STOPPED, redis=redis)
        self._highest_number = max(self._highest_number, self._number_in(server_id))

    def set_state(self, server_id: ServerId, state: NodeState, detail: str = "") -> None:
        """Set the state of a node. If it stops running, all observers receive an event."""
        was_alive = self._members[server_id].state in ALIVE
        self._members[server_id] = replace(self._members[server_id], state=state, detail=detail)
        if was_alive and state not in ALIVE:
            self._on_stopped(server_id)
            text = f"{server_id} {state.value}"
            if detail:
                text += f": {detail}"
            was_killed = state is NodeState.KILLED
            event = Event(time.time(), server_id, EventKind.STOPPED, self._leadership.term, text, is_fault=was_killed)
            self._publish(event)

    def remove(self, server_id: ServerId) -> None:
        """Remove a node."""
        del self._members[server_id]

    # --- Events ---

    def observe(self, on_event: Callable[[Event], None]) -> None:
        """Pass every later event to `on_event`."""
        self._observers.append(on_event)

    def on_event(self, event: Event) -> None:
        """Process an event of a node. Its STOPPED event may get lost, so we ignore it, and `set_state` creates one."""
        if event.kind is EventKind.STOPPED or event.server_id not in self._members:
            return
        self._publish(event)
        if event.kind is EventKind.STORAGE_FAILED:
            self.set_state(event.server_id, NodeState.FAILED, event.text)

    def on_failure(self, server_id: ServerId, detail: str) -> None:
        """Mark a node as failed after its unexpected end. Ignores nodes that have been removed."""
        if server_id in self._members:
            self.set_state(server_id, NodeState.FAILED, detail)

    def _publish(self, event: Event) -> None:
        self._leadership.observe(event)
        if event.kind is EventKind.LEADER and self._leadership.leader == (event.server_id, event.term):
            self.leads.set()
            self._on_leader(event.server_id)
        for on_event in self._observers:
            try:
                on_event(event)
            except Exception:
                # A failing observer must not affect the node.
                logger.exception("an observer of the cluster failed")
