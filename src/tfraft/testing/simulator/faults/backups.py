"""Takes backups of random servers at random times, and checks that each contains all writes acknowledged before.

Uses the same code as the server and the client of `tf-raft backup`.
"""

from collections.abc import AsyncGenerator, Iterable, Iterator
from functools import partial
from typing import Final

from tfraft.adapters.network.backups import PART_TIMEOUT_S, receive_backup, send_backup
from tfraft.core.base import Snapshot
from tfraft.core.configuration import ServerId
from tfraft.errors import CorruptSnapshot, Unavailable
from tfraft.node.node import RaftNode
from tfraft.ports import OnSnapshot
from tfraft.store.sessions import Sessions
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.coverage import RareState
from tfraft.testing.simulator.random_streams import exponential, pick
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.state_machine_checker import NextStore
from tfraft.testing.simulator.violation import Violation

SECOND_PROBABILITY: Final = 0.3
"""The probability that a second backup is requested shortly after the first."""
SECOND_WITHIN_S: Final = 0.01


class BackupSource:
    """A host's node as the source of a backup. The promised snapshot may already have been replaced by a later one."""

    def __init__(self, host: SimulatedHost, node: RaftNode) -> None:
        self._host = host
        self._node = node

    def take_snapshot(self, on_taken: OnSnapshot) -> None:
        """Pass a new snapshot to `on_taken`, or the error if that fails."""
        self._node.take_snapshot(on_taken)

    def read_snapshot(self, snapshot: Snapshot) -> Iterator[bytes]:
        """The data of `snapshot`."""
        if self._host.disk.snapshot != snapshot:
            raise CorruptSnapshot("there is a later one")
        return self._node.read_snapshot(snapshot)


class BackupOperator:
    """Takes backups, restores each, and compares the result with the states of the servers at the same index."""

    def __init__(self, world: BareWorld) -> None:
        self._world = world
        self._every_s = world.plan.backup_every_s
        self._draw = world.streams.stream("backups")
        self._stopped = False

    def begin(self) -> None:
        """Start taking backups, if the plan includes them."""
        if self._every_s is not None:
            self._world.loop.call_later(exponential(self._draw, self._every_s), self._send_periodically)

    def stop(self) -> None:
        """Stop taking backups."""
        self._stopped = True

    def _send_periodically(self) -> None:
        if self._stopped:
            return
        host = pick(self._draw, list(self._world.hosts.values()))
        self._start_backup(host)
        if self._draw() < SECOND_PROBABILITY:
            self._world.loop.call_later(self._draw() * SECOND_WITHIN_S, self._start_backup, host)
        self.begin()

    def _start_backup(self, host: SimulatedHost) -> None:
        if host.running:
            host.begin("backup", partial(self._take, host))

    async def _take(self, host: SimulatedHost) -> None:
        """Take a backup of this server, if it can provide one."""
        assert host.node is not None
        committed_before = len(self._world.oracle.invariants.committed)
        try:
            parts = [part async for part in send_backup(BackupSource(host, host.node))]
        except Unavailable:
            return
        received = [piece async for piece in receive_backup(as_async(parts), PART_TIMEOUT_S)]
        snapshot, *pieces = received
        assert isinstance(snapshot, Snapshot), "the description comes first"
        self._world.coverage[RareState.BACKUP_TAKEN] += 1
        self._check(host.server_id, snapshot, [piece for piece in pieces if isinstance(piece, bytes)], committed_before)

    def _check(self, server: ServerId, snapshot: Snapshot, pieces: list[bytes], committed_before: int) -> None:
        """Raise Violation if the backup lacks entries committed earlier, or differs from the state at its index."""
        index = snapshot.base.index
        if index < committed_before:
            facts = f"{server} returns one up to index {index}, but {committed_before} was committed before"
            raise Violation("a backup contains all acknowledged writes", facts)
        sessions = Sessions(NextStore())
        sessions.restore(pieces)
        applied = self._world.state_machine_checker.commands_through(index)
        self._world.state_machine_checker.record_state(f"a backup of {server}", applied, sessions.digest())
        self._world.state_machine_checker.check()


async def as_async[T](parts: Iterable[T]) -> AsyncGenerator[T]:
    """An async iterator over `parts`."""
    for part in parts:
        yield part
