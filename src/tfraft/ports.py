"""The interfaces between a node and its environment. Adapters implement them; `testing/contracts/` tests them.

    Server          receives messages and requests for this node
    PeerConnection  sends messages and requests to another node
    StateManager    stores term, vote and log durably
    SnapshotStore   stores the latest snapshot durably
    StateMachine    the application that the cluster replicates
    Scheduler       tells the time and runs callbacks

Methods that may block, such as `load` and `close`, are called on any thread, and all others on the node's event loop.
All callbacks must be called on that loop, and those for a result exactly once. That may be before the method that
accepts the callback returns.
"""

from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, Final, Protocol, Self, runtime_checkable

from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save, Saved
from tfraft.core.messages import Message, Reply
from tfraft.core.requests import Answer, NodeRequest
from tfraft.errors import TfRaftError

OnAnswer = Callable[[Answer], None]
"""Receives the answer to a request."""
OnReply = Callable[[Reply], None]
"""Receives the reply to a message."""
OnSaved = Callable[[TfRaftError | None], None]
"""Receives None after a write, or the error, usually `StorageFailed`."""


class ScheduledCall(Protocol):
    """A callback that a `Scheduler` has yet to run."""

    def cancel(self) -> None:
        """Prevent it from running."""


class Scheduler(Protocol):
    """The part of asyncio's event loop that a node may use. The simulator and slow motion have loops of their own."""

    def time(self) -> float:
        """The time of a monotonic clock, in seconds."""

    def call_soon(self, callback: Callable[..., object], /, *args: Any) -> object:
        """Run `callback` in the next iteration."""

    def call_at(self, when: float, callback: Callable[..., object], /, *args: Any) -> ScheduledCall:
        """Run `callback` when `time` reaches `when`."""


class Handler(Protocol):
    """The node, to which a Server passes everything that it receives."""

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        """Process a message from another server. It may be delayed, duplicated or out of order.

        The reply is sent over the PeerConnection to the sender, or passed to `on_reply` if given (for a unary call).
        `on_reply` is called at most once, and not at all if the term has changed meanwhile."""

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        """Process a request from a client or an operator. The answer is passed to `on_answer`.

        There is no timeout: a request that cannot be committed waits. The caller must limit the time."""


class Server(Protocol):
    """Receives messages and requests for a node, and passes them to a `Handler`.

    A server with its own clients may also have a method `drain(patience_s)`, which is called before the node stops. It
    accepts no new clients, and returns when all existing ones have their answers, or after `patience_s` seconds."""

    @property
    def address(self) -> str:
        """The address at which others can reach this server, in the format of the network adapter."""

    async def start(self, handler: Handler) -> None:
        """Start passing everything that arrives to `handler`. Raises TfRaftError if the address is in use."""

    async def stop(self) -> None:
        """Stop receiving and release the address. Further calls have no effect.

        Answers that were already given still arrive. Other pending requests end at once with TIMEOUT."""


class PeerConnection(Protocol):
    """A connection to another node. Connects automatically, and reconnects when the connection is lost.

    It may also have a method `notify_when_gone(on_gone)`, which the node calls once. Reconnect at once when the
    connection ends, and call `on_gone()` if that is refused, but not if it times out. Followers then replace a crashed
    leader without waiting for an election timeout. A wrong call cannot cause a loss of data or a stale read."""

    def send(self, message: Message) -> None:
        """Send a message without waiting. It may be lost, for example if the queue is full, but never altered.

        Messages of one connection arrive in order, and never before this method has returned."""

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        """Send a request to this node, without following leader hints. Raises only asyncio.CancelledError.

        Returns within about `timeout_s` seconds: the node's answer, NOT_LEADER if the node certainly did not receive
        the request, or TIMEOUT if that is unknown."""

    async def close(self) -> None:
        """Close the connection, and end its pending requests at once with TIMEOUT. Further calls have no effect.

        After that, `send` has no effect, and `request` returns NOT_LEADER."""


def partial_reads_of(connection: PeerConnection | None) -> int:
    """A number that changes while a large answer or request is in transit, if the connection has `partial_reads`.

    It distinguishes a slow network from a server that does not answer."""
    return getattr(connection, "partial_reads", 0)


def notify_when_gone(connection: PeerConnection, on_gone: Callable[[], None]) -> None:
    """Have `on_gone` called when the process of the server seems to have ended, if the connection can tell."""
    if hasattr(connection, "notify_when_gone"):
        connection.notify_when_gone(on_gone)


class PeerFactory(Protocol):
    """The type of a function `(server_id, address) -> PeerConnection`. `peer_factory` returns one for our networks."""

    def __call__(self, server_id: ServerId, address: str, /) -> PeerConnection:
        """Create the connection to a server."""

    def __new__(cls, *args: object, **kwargs: object) -> Self:
        if cls is PeerFactory:  # In the TypeScript tf-raft, this is the name of the function.
            raise TypeError(
                'PeerFactory is only a type: write peers = peer_factory("MEMORY", network) or peer_factory("RPC"), '
                "then peers(server_id, address)"
            )
        return super().__new__(cls)


class StateManager(Protocol):
    """Stores the persistent state of Figure 3.1 for one server. Terms and indexes are unsigned 64-bit numbers."""

    def load(self) -> Saved | None:
        """Read the state from disk; None if this server has never run. Called once, before `save`.

        Runs on another thread, and may block. Acquires exclusive use of the files. Raises `DataError`, without changing
        anything, if they are damaged, locked or foreign. A file that has been emptied is damaged."""

    def save(self, save: Save, on_saved: OnSaved) -> None:
        """Make `save` durable, then call `on_saved(None)`. Must not block the event loop while writing.

        Only one save is in progress at a time. After a crash, the disk contains either the complete old state or the
        complete new one. If the save fails, `on_saved` receives the error, the save is not repeated, and the state on
        disk is undefined until the next `load`. A save after `close` fails with `StorageFailed`, and so does one whose
        entries would start before the base or leave a gap."""

    def wait(self) -> None:
        """Called while others are waiting for the save in progress. May block for up to a millisecond to let it finish.

        If it finishes, its `on_saved` is called before this method returns. Doing nothing is also correct."""

    def trim(self, base: Base, on_trimmed: OnSaved) -> None:
        """Remove the log up to `base`, whose state is in a durable snapshot. Executed in order with the saves.

        After `on_trimmed(None)`, `load` returns `base` and the entries after it. A crash before that leaves the old
        base or the new one. If `base` is not higher than the current one, nothing changes. Errors are reported as in
        `save`."""

    def repaired(self) -> None:
        """Record durably that the disk is no longer `repairing`, before returning. May be slow.

        Only called if `load` has returned a state that is `repairing`. If this fails, the server is repaired again
        after the next `load`."""

    def close(self) -> None:
        """Wait for the save in progress, then release the files. Runs on any thread. Further calls have no effect."""


@runtime_checkable
class CountsSyncs(Protocol):
    """A StateManager whose saves may wait for several syncs. The count tells a slow disk from one that hangs."""

    @property
    def syncs(self) -> int:
        """The number of syncs that have finished so far."""


@runtime_checkable
class TimesSaves(Protocol):
    """A StateManager that measures its saves. A busy event loop notices their end late, as if the disk were slow."""

    @property
    def last_save_s(self) -> float:
        """How long the disk has taken for the last save that is durable."""


@runtime_checkable
class Repairable(Protocol):
    """A StateManager that can move a damaged log away, so that the server starts empty and can be repaired."""

    def is_alone(self) -> bool:
        """After `load` has raised CorruptState: whether the readable data show that there are no other servers.
        Blocks."""

    def set_aside(self) -> Path:
        """After `load` has raised CorruptState: move the log durably to a separate directory, and return its path.

        Blocks. Afterwards, `load` returns an empty log that is `repairing`, with a higher incarnation."""


@runtime_checkable
class HasSnapshotFiles(Protocol):
    """A SnapshotStore whose files can be moved away together with a damaged log."""

    def set_aside(self, directory: Path) -> None:
        """Move all snapshots durably into `directory`. Blocks."""


@runtime_checkable
class PassesOverSnapshots(Protocol):
    """A SnapshotStore that can give up a snapshot which is ahead of the log (see `node/unreached_snapshots.py`).

    Both methods are called before `load`, and may block."""

    def stored(self) -> list[Base]:
        """The bases of all complete snapshots, in any order. Raises `CorruptSnapshot` if the latest is damaged."""

    def pass_over(self, base: Base) -> str:
        """Durably stop counting this snapshot as stored. Returns where its data are kept; empty if they are not."""


class SnapshotWriter(Protocol):
    """Writes a snapshot to disk, piece by piece. It becomes visible only with `finish`.

    Each call must wait for the callback of the previous one. All callbacks are called on the event loop."""

    def write(self, data: bytes, on_written: OnSaved) -> None:
        """Append `data`. After an error, the writer is only aborted, and nothing is retried.

        An error, also of `finish`, stops the node, unless it is `SnapshotNotWritten`."""

    def finish(self, expected: Snapshot | None, on_finished: OnSnapshot) -> None:
        """Make the written data the latest snapshot, durably and atomically, and pass it to `on_finished`.

        If `expected` is given and its size or checksum differs, `on_finished` receives `CorruptSnapshot`, and the
        latest snapshot does not change. If there is already a snapshot with a higher index, that one remains, and is
        passed to `on_finished`."""

    def abort(self) -> None:
        """Discard the written data. Has no effect if called again, or after `finish`.

        Later calls of `write` and `finish` pass `StorageFailed` to their callback."""


class SnapshotStore(Protocol):
    """Stores the latest snapshot of a server (ch. 5), in its own files next to those of the StateManager.

    It should also have two methods that are called before `load`, and may block. `stored()` returns a list with the
    `Base` of each complete snapshot. `pass_over(base)` durably removes or renames one that is ahead of the log, and
    returns where it is kept, or "". Without them, a server starts from such a snapshot. That is safe after a crash, but
    not after an older copy of the log was put back."""

    def load(self) -> Snapshot | None:
        """The latest complete snapshot; None if there is none. May block. Called once, after `StateManager.load`.

        Removes unfinished files left by a crash, and verifies the checksum. Raises `CorruptSnapshot` if the latest one
        is damaged."""

    def create(self, base: Base) -> SnapshotWriter:
        """Start writing a snapshot of the state at `base`. At most two are open: a local one, and a received one."""

    def read(self, snapshot: Snapshot, offset: int, size_bytes: int, on_read: OnRead) -> None:
        """Pass this part of `snapshot` to `on_read`; None if it is no longer the latest one or cannot be read.

        Answer in the order of the calls. Otherwise a follower drops the early parts, and they must be sent again."""

    def pieces(self, snapshot: Snapshot) -> Iterator[bytes]:
        """The verified data of `snapshot`, the latest one, in pieces of any size. Blocks.

        Raises `CorruptSnapshot` if they are damaged, or if it is no longer the latest one."""

    def close(self) -> None:
        """Wait for operations in progress, then release the files. Further calls have no effect.

        Afterwards, writers pass `StorageFailed` to their callbacks."""


OnSnapshot = Callable[[Snapshot | TfRaftError], None]
"""Receives a durable snapshot, or the error."""
OnRead = Callable[[bytes | None], None]
"""Receives a part of a snapshot, or None."""


class OwnNetwork(Protocol):
    """Creates your network adapters, for `NetworkContract`, `MemoryCluster` and `tf-raft start`."""

    def server(self, address: str) -> Server:
        """A new server that has not started yet, at `address`, or at any free one if that is empty."""

    def connect(self, server_id: ServerId, address: str) -> PeerConnection:
        """A new connection to the server at `address`."""


class OwnState(Protocol):
    """Creates your state adapters, for `StateManagerContract`, `MemoryCluster` and `tf-raft start`."""

    def create(self, directory: Path) -> StateManager:
        """A new manager that has not loaded yet. Each call with the same `directory` is a restart of one server."""


@runtime_checkable
class OwnSnapshots(Protocol):
    """An `OwnState` that also creates your snapshot stores. Without this method, nodes use a `FileSnapshotStore`."""

    def create_snapshots(self, directory: Path) -> SnapshotStore:
        """A new store that has not loaded yet. Its `directory` is not that of the state manager."""


@runtime_checkable
class StateMachine(Protocol):
    """The application that the cluster replicates.

    It must be deterministic: the same commands in the same order must lead to the same state on every server. It should
    accept any bytes, and report errors in the result instead of raising. If `apply` raises nevertheless, the client
    gets `ExecutionFailed`, and the changes made so far remain; so it must raise at the same point on all servers. The
    same applies to a result that is not bytes. No method may be `async`."""

    def apply(self, command: bytes) -> bytes:
        """Execute a committed command and return its result."""

    def query(self, query: bytes) -> bytes:
        """Answer a query without changing the state."""

    def snapshot(self) -> Iterator[bytes]:
        """The whole state, as pieces of bytes from which `restore` creates an equal state.

        The result must be the state at the moment when the first piece is requested, although commands are applied
        between the pieces. To avoid long delays, divide a large state into pieces of about 64 KiB. Only one
        snapshot is created at a time. Closing the iterator abandons it."""

    def restore(self, pieces: Iterable[bytes]) -> None:
        """Replace the whole state with that of a snapshot. The pieces may be split anywhere.

        Raises TfRaftError, and changes nothing, if the snapshot is damaged."""


PIECE_BYTES: Final = 64 * 1024
"""The usual size of the pieces in which snapshots are created and read."""
