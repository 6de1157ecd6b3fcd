"""The interface between a node and what it replicates: the points at which `RaftNode` calls its service.

For most state machines, the service has nothing to do. The key-value store has a subclass (see `store_service.py`).
"""

from collections.abc import Callable, Iterable, Sized
from dataclasses import replace

from tfraft.core.entry import Entries, EntryKind
from tfraft.core.raft import Raft
from tfraft.core.requests import ClientQuery, ClientRequest, NodeRequest
from tfraft.node.applying import DurationLog, ReadHolder
from tfraft.node.busy import BusyWatch
from tfraft.node.clock import LogClock
from tfraft.node.peers import Peers
from tfraft.node.reporting.counters import Sample
from tfraft.node.reporting.event_reporter import EventReporter
from tfraft.node.reporting.status import NodeStatus
from tfraft.node.settings import NodeSettings
from tfraft.node.snapshotting.pacing import LogPace
from tfraft.node.snapshotting.snapshots import SnapshotTaker
from tfraft.node.write_order import WriteOrder
from tfraft.ports import OnAnswer, Scheduler
from tfraft.record import record
from tfraft.store.sessions import Sessions

Write = tuple[ClientRequest, OnAnswer]


@record
class NodeParts:
    """The parts of a node that its service may use. `work_clock` measures how long work takes, in seconds."""

    raft: Raft
    sessions: Sessions
    settings: NodeSettings
    loop: Scheduler
    clock: LogClock
    work_clock: Callable[[], float]
    peers: Peers
    events: EventReporter
    busy: BusyWatch
    pace: LogPace
    snapshot_taker: SnapshotTaker | None
    request: Callable[[NodeRequest, OnAnswer], None]
    schedule_turn: Callable[[], None]


class Service:
    """The service for a state machine that only needs its commands in the order of the log."""

    def __init__(self, node: NodeParts) -> None:
        self.node = node
        self._order = WriteOrder(node.raft.state, node.sessions)
        self.slow_log = DurationLog()
        self.slow_reads = ReadHolder()
        self.own_queries: tuple[bytes, ...] = ()
        """The prefixes of the queries that go to `query` instead of the state machine."""
        self.pending_writes: Sized = ()
        """The writes that `before_turn` has yet to propose. While there are any, each input is followed by a turn."""

    # --- Input ---

    def admit(self, request: ClientRequest, on_answer: OnAnswer) -> Write | None:
        """The write that the leader should propose now; None if the service has answered the request, or will propose
        it later."""
        if (objection := self._order.objection(request)) is not None:
            self.node.raft.state.settle(on_answer, objection.status, objection.reason)
            return None
        if request.in_order:
            request = replace(request, in_order=False)
        return request, on_answer

    def register(self, data: bytes, on_answer: OnAnswer) -> None:
        """Propose the entry that opens a session (§6.3)."""
        self.node.raft.propose(data, on_answer, EntryKind.REGISTER_CLIENT)

    def query(self, request: ClientQuery, on_answer: OnAnswer) -> None:
        """Answer one of the `own_queries`."""

    def check_received(self, entries: Entries) -> None:
        """Raise ForeignData if this server could not apply these entries of the leader."""

    def tick(self, now: float, *, is_behind: bool) -> None:
        """Do periodic work. `is_behind` means that the node lags, so that its clients are better served by another
        node."""

    # --- The turn ---

    def before_turn(self, *, is_stopping: bool) -> None:
        """A turn begins. What is proposed now is sent in this turn."""

    def before_applying(self) -> None:
        """Committed entries are about to change the state machine."""

    def after_effects(self) -> None:
        """The effects of the turn have been carried out."""

    def after_turn(self, *, is_stopping: bool) -> None:
        """The turn ends. What is proposed now is sent in the next one."""

    # --- Start and stop ---

    def start(self) -> None:
        """Start the work that needs tasks or threads. Simulations do not call this."""

    def end_writes(self) -> None:
        """The node has halted: refuse the writes that were not proposed."""

    def end_queries(self) -> None:
        """The node has halted, and answered its own requests: answer the queries that wait."""

    async def wait_closed(self) -> None:
        """After the node has halted, wait for the end of all tasks."""

    # --- Status ---

    @property
    def cluster_version(self) -> int:
        """The cluster version that all servers are known to support; 0 if the state machine has no versions."""
        return 0

    def added_to(self, status: NodeStatus) -> NodeStatus:
        """`status` with the fields that the service provides."""
        return status

    def samples(self) -> Iterable[Sample]:
        """The metrics of the service."""
        return ()
