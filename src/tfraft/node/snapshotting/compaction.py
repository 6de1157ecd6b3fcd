"""Log compaction on one node (ch. 5): takes snapshots, installs those from the leader, and trims the log."""

import logging
from collections.abc import Callable, Iterator
from dataclasses import replace
from math import inf
from pathlib import Path
from typing import Final

from tfraft.core.base import Base, Snapshot
from tfraft.core.config import RaftConfig
from tfraft.core.effects import Committed, Effects
from tfraft.core.log import Log
from tfraft.core.raft import Raft
from tfraft.errors import CorruptSnapshot, TfRaftError
from tfraft.node.reporting.event_reporter import EventReporter
from tfraft.node.reporting.memory_use import return_free_memory
from tfraft.node.reporting.status import EventKind, Sample, ServerReports, SetupProblem
from tfraft.node.settings import NodeSettings
from tfraft.node.snapshotting.pacing import LogPace
from tfraft.node.snapshotting.snapshot_watch import SnapshotWatch, WatchedWriter
from tfraft.node.snapshotting.snapshots import SnapshotReceiver, SnapshotTaker
from tfraft.ports import Scheduler, SnapshotStore, StateManager
from tfraft.store.sessions import Sessions
from tfraft.support.record import record

logger = logging.getLogger(__name__)

FILE_CHECK_S: Final = 1.0
RETRY_S: Final = 10.0
"""The pause between two checks of the snapshot's file, and the longer one while new snapshots fail."""
REPORT_DELETION_S: Final = 300.0
"""A deleted snapshot is reported for this long after it was replaced, because the cause is probably still there."""
LARGE_TRIM_BYTES: Final = 4 * 1024 * 1024
"""If trimming the log frees at least this much memory, it is returned to the operating system."""

_WAIT_FOR_REPLACEMENT: Final = (
    "Keep it running until it has written a new snapshot. If that fails, its log gives the reason."
)
_SAVE_THE_DATA: Final = (
    "It is not replaced automatically, since the node has no lock file there. Keep the node running, and have it take "
    "a snapshot: send SAVE to its Redis port, or call take_snapshot in Python. tf-raft backup also keeps the data. "
    "If the whole directory is gone or replaced, these fail: read the data with a client instead, and write nothing."
)


@record
class LostSnapshot:
    """A snapshot whose file is gone or was changed. The node `may_replace` it only while its own lock is there."""

    path: Path
    may_replace: bool


def _size_of(log: Log) -> int:
    return log.size_bytes(log.base_index + 1, log.last_index)


class Compaction:
    """Carries out the effects of a turn that concern snapshots. `fail` is called with errors that stop the node."""

    def __init__(
        self,
        store: SnapshotStore,
        state: StateManager,
        machine: Sessions,
        raft: Raft,
        limits: Callable[[], NodeSettings],
        events: EventReporter,
        loop: Scheduler,
        schedule_turn: Callable[[], None],
        fail: Callable[[TfRaftError], None],
        pace: LogPace,
    ) -> None:
        self._pace = pace
        self._store = store
        self._state = state
        self._machine = machine
        self._raft = raft
        self._events = events
        self._fail = fail
        self._stopped = False
        self._loop = loop
        self._lost: LostSnapshot | None = None
        self._missed_at = -inf
        self._schedule_turn = schedule_turn
        self._installing: Iterator[None] | None = None
        self.watch = SnapshotWatch(loop.time)
        self.taker = SnapshotTaker(
            create=self._create,
            machine=machine,
            raft=raft,
            limits=limits,
            call_soon=loop.call_soon,
            on_taken=self._on_taken,
            on_refused=self._on_refused,
            on_error=fail,
            pace=pace,
        )
        self._receiver = SnapshotReceiver(
            create=self._create,
            raft=raft,
            loop=loop,
            on_progress=schedule_turn,
            on_refused=self._on_not_received,
            on_error=fail,
        )

    @property
    def is_stuck(self) -> bool:
        """Whether a snapshot hangs, and the log has grown as far as it may meanwhile.

        The server then accepts no more entries, and transfers leadership. Otherwise it would run out of memory, and the
        cluster would refuse all writes."""
        return self.taker.is_busy and self._pace.is_behind and self.watch.hanging_s > 0

    def _create(self, base: Base) -> WatchedWriter:
        return WatchedWriter(self._store.create(base), self.watch)

    def received(self, effects: Effects) -> None:
        """Write the received pieces of a snapshot, and install a complete one before any other entry is applied."""
        if effects.pieces:
            self._receiver.take(effects.pieces)
        if effects.installed is not None:
            self.taker.start_over()
            self._install(effects.installed)

    def applied(self, committed: Committed) -> None:
        """Count the applied entries, and start a snapshot if one is due."""
        # A save that fails immediately stops the node in the middle of a turn.
        if not self._stopped:
            self.taker.applied(committed)

    def empty_log(self) -> None:
        """Remove all entries that the latest snapshot contains, also those that are kept for slow followers."""
        self._trim_again(replace(self._raft.state.config, keep_entries=0))

    def shorten_log(self, keep_bytes: int) -> None:
        """Keep about this much for slow followers, of the entries that the latest snapshot contains."""
        self._trim_again(replace(self._raft.state.config, keep_bytes=keep_bytes))

    def _trim_again(self, config: RaftConfig) -> None:
        state = self._raft.state
        if state.snapshots.latest is not None and not self._stopped:
            usual_config = state.config
            state.config = config
            self._trim(state.snapshots.latest)
            state.config = usual_config

    def read(self, snapshot: Snapshot) -> Iterator[bytes]:
        """The bytes of `snapshot`, which must be the latest one. Blocks. Raises `CorruptSnapshot`."""
        return self._store.pieces(snapshot)

    def samples(self) -> Iterator[Sample]:
        """The duration of the latest snapshot of this server."""
        yield "snapshot_duration_seconds", {}, self.taker.took_s

    def stop(self) -> None:
        """Abort snapshots in progress, and start no others."""
        self._stopped = True
        self._installing = None
        self.taker.cancel()
        self._receiver.cancel()
        self._pace.stop()

    def _install(self, snapshot: Snapshot) -> None:
        """Load the snapshot into the state machine. This cancels the installation of an earlier one."""
        self._installing = self._machine.restoring(self._store.pieces(snapshot))
        self._install_next(self._installing, snapshot)

    def _install_next(self, steps: Iterator[None], snapshot: Snapshot) -> None:
        """Run one step, and schedule the next. Turns run in between, so that the server still processes heartbeats."""
        if steps is not self._installing:
            return
        try:
            for _ in steps:  # Runs one step, if any is left.
                self._loop.call_soon(self._install_next, steps, snapshot)
                return
        except TfRaftError as error:
            self._fail(error)
            return
        except Exception as error:
            # The state machine may have been partly overwritten.
            self._fail(CorruptSnapshot(f"the state machine cannot restore the leader's snapshot: {error!r}"))
            return
        self._installing = None
        self.taker.note_installed()
        self._raft.snapshot_installed(snapshot)
        self._schedule_turn()
        self._report(f"has installed the leader's snapshot up to index {snapshot.base.index}")

    def _on_taken(self, taken: Snapshot) -> None:
        """Trim the log, as a snapshot of this server is durable."""
        if self._stopped:
            return
        self._report(f"has taken a snapshot up to index {taken.base.index} ({taken.size_bytes:,} bytes)")
        self._trim(taken)

    def _trim(self, taken: Snapshot) -> None:
        size_before = _size_of(self._raft.state.log)
        base = self._raft.snapshot_taken(taken, self._loop.time())
        if size_before - _size_of(self._raft.state.log) >= LARGE_TRIM_BYTES:
            self._loop.call_soon(return_free_memory)
        if base is not None:
            self._state.trim(base, self._on_trimmed)

    def _on_refused(self, why: str) -> None:
        """Report that the snapshot has failed. The log grows until the next one."""
        self._report(f"could not take a snapshot, and did not compact its log: {why}", is_fault=True)

    def _on_not_received(self, why: str) -> None:
        self._report(f"could not store the leader's snapshot, and will try again: {why}", is_fault=True)

    def _report(self, what: str, *, is_fault: bool = False) -> None:
        self._events.report(EventKind.SNAPSHOT, f"{self._raft.state.server_id} {what}", "§5.1", is_fault=is_fault)

    def _on_trimmed(self, error: TfRaftError | None) -> None:
        if error is not None and not self._stopped:
            self._fail(error)

    # --- A lost snapshot ---

    def watch_file(self, reports: ServerReports) -> None:
        """From now on, report a snapshot whose file is gone or changed: the log alone cannot restart the server."""
        reports.setup_checks.append(self._file_problems)
        self._check_file()

    def _check_file(self) -> None:
        if not self._stopped and hasattr(self._store, "find_missing"):
            self._store.find_missing(self._on_file_checked)

    def _on_file_checked(self, lost: LostSnapshot | TfRaftError | None) -> None:
        if lost is None:
            self._lost = None
        elif isinstance(lost, LostSnapshot) and not self._stopped:
            if lost != self._lost:
                step = "Taking a new snapshot." if lost.may_replace else _SAVE_THE_DATA
                logger.warning("%s was deleted, moved or changed, but a restart needs it. %s", lost.path, step)
            self._lost = lost
            self._missed_at = self._loop.time()
            if lost.may_replace:
                self.taker.take_early()
        self.taker.is_latest_lost = self._lost is not None
        pause_s = RETRY_S if self._lost and self.taker.failure else FILE_CHECK_S
        self._loop.call_at(self._loop.time() + pause_s, self._check_file)

    def _file_problems(self) -> Iterator[SetupProblem]:
        if self._lost is not None:
            why = f"Its snapshot {self._lost.path} was deleted, moved or changed."
            remedy = _WAIT_FOR_REPLACEMENT if self._lost.may_replace else _SAVE_THE_DATA
            yield SetupProblem("restart-fails", "would fail to restart", why, remedy)
        elif self._loop.time() < self._missed_at + REPORT_DELETION_S:
            why = "Its snapshot was deleted, moved or changed in the last 5 minutes. Only a running server replaces it."
            remedy = "Keep clean-up jobs out of its data directory."
            yield SetupProblem("snapshot-deleted", "has replaced a deleted snapshot", why, remedy)
