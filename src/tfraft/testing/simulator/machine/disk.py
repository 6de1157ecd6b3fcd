"""The simulated disk of a server. A save takes time; in a crash, it is either lost or kept completely.

The disk outlives the node. The checks compare it with what the server claims to have saved.

A save writes term, vote and new entries. The base of a log is the index and term before its first entry, and a trim
removes the entries up to a new base.
"""

from array import array
from collections import deque
from collections.abc import Callable
from copy import copy
from dataclasses import dataclass
from typing import Final, Protocol

from tfraft.core.base import NO_BASE, Base, Snapshot
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries
from tfraft.errors import StorageFailed
from tfraft.ports import OnSaved
from tfraft.testing.simulator.loops.node_loop import Run
from tfraft.testing.simulator.loops.virtual_loop import Timer, VirtualLoop
from tfraft.testing.simulator.random_streams import Draw
from tfraft.testing.simulator.violation import Violation

KEPT_IN_A_CRASH: Final = 0.5
"""The probability that a save in progress is on disk after a crash or an error."""
SYNC_S: Final = 0.05
"""A long save is taken to consist of syncs of this duration, unless the disk is stalled."""


class DiskObserver(Protocol):
    """Called before each change of a disk. Raises if the change is not allowed."""

    def before_write(self, disk: VirtualDisk, save: Save) -> None: ...

    def before_trim(self, disk: VirtualDisk, base: Base) -> None: ...

    def before_snapshot(self, disk: VirtualDisk, snapshot: Snapshot) -> None: ...


class VirtualDisk:
    """The saved state and the latest snapshot of a server, and the current condition of its disk."""

    def __init__(self, server_id: ServerId, watcher: DiskObserver) -> None:
        self.server_id = server_id
        self.current_term = 0
        self.voted_for: ServerId | None = None
        self.base = NO_BASE
        self.snapshot: Snapshot | None = None
        self.snapshot_data = b""
        self.votes: dict[int, ServerId] = {}
        """Every vote that was ever on this disk, by term. A vote may be counted later."""
        self.past: list[VirtualDisk] = []
        """A copy of the disk from just before each loss of its data, by incarnation."""
        self.slowness = 1.0
        """The factor by which all operations are slowed down."""
        self.stalled_until = 0.0
        """No operation completes before this time."""
        self.failing = False
        """Whether the current or next operation fails."""
        self.lacks = ""
        """The resource that is short: `memory` or `disk`; empty if the server has enough of both."""
        self.spare_bytes = -1
        """What is left of that resource."""
        self.incarnation = 0
        """How often the disk has lost its data."""
        self.repairing = False
        """Whether the disk has lost its data, and the other servers have not restored them yet."""
        self._syncs = 0
        self._observer = watcher
        self._written = False
        self._terms = array("Q")
        self._kinds = bytearray()
        self._data: list[bytes] = []

    def as_of(self, incarnation: int) -> VirtualDisk:
        """The disk in the given incarnation: now, or when it lost its data."""
        return self if incarnation == self.incarnation else self.past[incarnation]

    def syncs_at(self, now: float) -> int:
        """The number of finished syncs."""
        if now >= self.stalled_until:
            self._syncs = int(now / SYNC_S)
        return self._syncs

    def heal(self) -> None:
        """Restore the normal condition of the disk."""
        self.slowness = 1.0
        self.stalled_until = 0.0
        self.failing = False

    @property
    def last_index(self) -> int:
        """The index of the last entry of the log on disk, or of its base if there are no entries."""
        return self.base.index + len(self._data)

    @property
    def covered(self) -> int:
        """The state up to this index is in a snapshot on disk, whatever the log contains."""
        return max(self.base.index, self.snapshot.base.index if self.snapshot else 0)

    def term_at(self, index: int) -> int:
        """The term of the entry at `index`, or of the base; 0 below the base and after the last entry."""
        row = index - self.base.index
        if row <= 0:
            return self.base.term if row == 0 else 0
        return self._terms[row - 1] if row <= len(self._terms) else 0

    def read(self) -> Saved | None:
        """A copy of the saved state; None if nothing was ever saved."""
        if not self._written:
            return None
        entries = Entries(self._terms[:], bytes(self._kinds), self._data[:])
        return Saved(self.current_term, self.voted_for, self.base, entries, self.incarnation, self.repairing)

    def write(self, save: Save) -> None:
        """Apply `save`."""
        self._observer.before_write(self, save)
        self._written = True
        self.current_term = save.current_term
        self.voted_for = save.voted_for
        if save.voted_for is not None:
            self.votes[save.current_term] = save.voted_for
        if save.base is not None:
            self.base = save.base
            del self._terms[:], self._kinds[:], self._data[:]
        if save.first_index:
            kept = save.first_index - 1 - self.base.index
            if not 0 <= kept <= len(self._data):
                facts = f"a log from {self.base.index} to {self.last_index} cannot go on at {save.first_index}"
                raise Violation("a log has no gaps", f"{self.server_id}: {facts}")
            del self._terms[kept:], self._kinds[kept:], self._data[kept:]
            self._terms.extend(save.entries.terms)
            self._kinds += save.entries.kinds
            self._data += save.entries.data

    def trim(self, base: Base) -> None:
        """Remove the log up to `base`. Has no effect if `base` is not higher than the current one."""
        if base.index <= self.base.index:
            return
        self._observer.before_trim(self, base)
        rows = base.index - self.base.index
        del self._terms[:rows], self._kinds[:rows], self._data[:rows]
        self.base = base

    def take(self, work: Save | Base) -> None:
        """Apply a save, or trim the log to a base."""
        if isinstance(work, Save):
            self.write(work)
        else:
            self.trim(work)

    def lose(self) -> None:
        """Lose all data. The empty disk has a record of the loss: a new incarnation."""
        self.past.append(copy(self))
        self.current_term = 0
        self.voted_for = None
        self.votes = {}
        self.base = NO_BASE
        self.drop_snapshot()
        self._terms = array("Q")
        self._kinds = bytearray()
        self._data = []
        self.incarnation += 1
        self._written = True
        self.repairing = True

    def wipe(self) -> None:
        """Lose all data, and leave no record of the loss: the disk looks new."""
        self.lose()
        self.past.clear()
        self.incarnation = 0
        self._written = False
        self.repairing = False

    def keep(self, snapshot: Snapshot, data: bytes) -> None:
        """Replace the latest snapshot."""
        self._observer.before_snapshot(self, snapshot)
        self.snapshot = snapshot
        self.snapshot_data = data

    def drop_snapshot(self) -> None:
        """Give up the latest snapshot."""
        self.snapshot = None
        self.snapshot_data = b""


@dataclass(slots=True)
class DiskAccess:
    """The way of a node to its disk during one life, for its log or for its snapshots.

    `run` runs a callback of the node, and `duration_s` draws the time of an operation on a healthy disk."""

    disk: VirtualDisk
    loop: VirtualLoop
    run: Run
    duration_s: Callable[[], float]
    _timer: Timer | None = None

    def begin(self, complete: Callable[[], None]) -> None:
        """Call `complete` after the time of an operation, but not while the disk is stalled."""
        self._timer = self.loop.call_later(self.duration_s() * self.disk.slowness, self._end, complete)

    def _end(self, complete: Callable[[], None]) -> None:
        if self.loop.now < self.disk.stalled_until:
            self._timer = self.loop.call_at(self.disk.stalled_until, self._end, complete)
        else:
            complete()

    def cancel(self) -> None:
        """Never complete the operation that was begun last."""
        if self._timer is not None:
            self._timer.cancel()


class SimulatedState:
    """The StateManager of a node between a start and a crash."""

    def __init__(self, access: DiskAccess, survives: Draw) -> None:
        self._access = access
        self._disk = access.disk
        self._run = access.run
        self._survives = survives
        self._under_way: deque[tuple[Save | Base, OnSaved]] = deque()
        """Saves, and bases for trimming, in order of arrival."""

    @property
    def syncs(self) -> int:
        """See `CountsSyncs`."""
        return self._disk.syncs_at(self._access.loop.now)

    @property
    def trims(self) -> bool:
        """Whether a trim of the log is in progress."""
        return any(isinstance(work, Base) for work, _ in self._under_way)

    def load(self) -> Saved | None:
        """The state on the disk."""
        return self._disk.read()

    def save(self, save: Save, on_saved: OnSaved) -> None:
        """Make `save` durable after a delay, or fail."""
        assert not any(isinstance(work, Save) for work, _ in self._under_way), "two saves at once"
        self._put(save, on_saved)

    def wait(self) -> None:
        """No effect: virtual time does not advance during a call."""

    def trim(self, base: Base, on_trimmed: OnSaved) -> None:
        """Remove the log up to `base` after a delay, or fail."""
        self._put(base, on_trimmed)

    def _put(self, work: Save | Base, on_saved: OnSaved) -> None:
        self._under_way.append((work, on_saved))
        if len(self._under_way) == 1:
            self._access.begin(self._complete)

    def _complete(self) -> None:
        disk = self._disk
        work, on_saved = self._under_way[0]
        if disk.failing:
            disk.failing = False
            self.crash()
            self._run("failed", on_saved, StorageFailed("the simulated disk failed"))
            return
        self._under_way.popleft()
        self._disk.take(work)
        if self._under_way:
            self._access.begin(self._complete)
        self._run("saved" if isinstance(work, Save) else "trimmed", on_saved, None)

    def crash(self) -> None:
        """Lose the operations in progress from a random point on."""
        while self._under_way and self._survives() < KEPT_IN_A_CRASH:
            self._disk.take(self._under_way.popleft()[0])
        self._under_way.clear()
        self.close()

    def repaired(self) -> None:
        """Record that the lost data are restored."""
        self._disk.repairing = False

    def close(self) -> None:
        """Complete the operations in progress. The disk does not change afterwards."""
        self._access.cancel()
        while self._under_way:
            self._disk.take(self._under_way.popleft()[0])
