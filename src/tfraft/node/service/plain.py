"""The interface between a node and what it replicates: the points at which `RaftNode` calls its service.

`Service` itself only admits writes and opens sessions. The key-value store has a subclass (see `store_service.py`).
"""

from collections.abc import Callable, Iterable

from tfraft.core.entry import Entries, EntryKind
from tfraft.core.requests import ClientQuery
from tfraft.node.admission.held_writes import HeldWrites
from tfraft.node.admission.rule import Admission
from tfraft.node.applying import DurationLog, ReadHolder
from tfraft.node.parts import NodeParts
from tfraft.node.reporting.status import NodeStatus, Sample
from tfraft.ports import OnAnswer


class Service:
    """The service for a state machine that only needs its commands in the order of the log."""

    def __init__(self, node: NodeParts) -> None:
        self.node = node
        self.after_applying: Callable[[], None] | None = None
        """Called in each turn, after `after_effects`."""
        self.admission = Admission(node, HeldWrites(node.raft.state, node.loop.time))
        self.slow_log = DurationLog()
        self.slow_reads = ReadHolder()
        self.own_queries: tuple[bytes, ...] = ()
        """The prefixes of the queries that go to `query` instead of the state machine."""

    # --- Input ---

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

    def after_effects(self) -> None:
        """The effects of the turn have been carried out."""

    def after_turn(self) -> None:
        """The turn ends. What is proposed now is sent in the next one."""

    # --- Start and stop ---

    def start(self) -> None:
        """Start the work that needs tasks or threads. Simulations do not call this."""
        self.node.peers.start()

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
