"""The simulated snapshot store: its guarantees, and what a crash loses."""

import pytest

from tests.testing.simulator.test_disk import Watch
from tfraft.adapters.checksum import crc32c
from tfraft.core.base import Base, Snapshot
from tfraft.errors import CorruptSnapshot, StorageFailed, TfRaftError
from tfraft.testing.simulator.loops.virtual_loop import VirtualLoop
from tfraft.testing.simulator.machine.disk import DiskAccess, VirtualDisk
from tfraft.testing.simulator.machine.snapshots import PIECE_BYTES, SimulatedSnapshots, SimulatedWriter
from tfraft.testing.simulator.violation import Violation

DATA = bytes(range(256))
BASE = Base(7, 2)
WHOLE = Snapshot(BASE, len(DATA), crc32c(DATA))


class Machine:
    """A disk with one run of a node, and the results of its operations."""

    def __init__(self, survives: float = 0.0) -> None:
        self.loop = VirtualLoop()
        self.disk = VirtualDisk("s1", Watch())
        self.results: list[object] = []
        self.kinds: list[str] = []
        self.damaged = False
        access = DiskAccess(self.disk, self.loop, self.run, lambda: 0.01)
        self.store = SimulatedSnapshots(access, lambda: survives, lambda: self.damaged)

    def run(self, kind: str, callback: object, *args: object) -> None:
        self.kinds.append(kind)
        assert callable(callback)
        callback(*args)

    def written(self, base: Base = BASE) -> SimulatedWriter:
        """A writer that has received all of `DATA`."""
        writer = self.store.create(base)
        for first in range(0, len(DATA), 100):
            writer.write(DATA[first : first + 100], self.results.append)
            self.loop.run(until=self.loop.now + 1.0)
        assert self.results == [None, None, None]
        self.results.clear()
        return writer

    def finished(self, base: Base = BASE, expected: Snapshot | None = None) -> object:
        """The result of finishing a snapshot of `DATA`."""
        self.written(base).finish(expected, self.results.append)
        self.loop.run(until=self.loop.now + 1.0)
        return self.results.pop()


def test_snapshot_is_loaded_only_after_it_is_finished() -> None:
    machine = Machine()
    assert machine.store.load() is None
    machine.written().finish(None, machine.results.append)
    assert machine.store.load() is None
    machine.loop.run(until=machine.loop.now + 1.0)
    assert machine.results == [WHOLE]
    assert machine.store.load() == WHOLE
    assert machine.kinds[-1] == "snapshot finished"


def test_snapshot_is_read_in_pieces_and_at_any_offset() -> None:
    machine = Machine()
    machine.finished()
    pieces = list(machine.store.pieces(WHOLE))
    assert b"".join(pieces) == DATA
    assert len(pieces[0]) == PIECE_BYTES
    machine.store.read(WHOLE, 10, 5, machine.results.append)
    machine.store.read(Snapshot(Base(8, 2), 1, 1), 10, 5, machine.results.append)
    machine.loop.run(until=machine.loop.now + 1.0)
    assert machine.results == [DATA[10:15], None]


def test_reading_an_outdated_snapshot_is_a_violation() -> None:
    with pytest.raises(Violation, match="only the latest snapshot is read"):
        Machine().store.pieces(WHOLE)


def test_damaged_received_snapshot_is_refused_and_a_different_one_is_a_violation() -> None:
    machine = Machine()
    machine.damaged = True
    assert isinstance(machine.finished(expected=WHOLE), CorruptSnapshot)
    assert machine.store.load() is None
    assert machine.kinds[-1] == "snapshot failed"
    machine.damaged = False
    with pytest.raises(Violation, match="a snapshot arrives unchanged"):
        machine.finished(expected=Snapshot(BASE, len(DATA), 1))
    assert machine.finished(expected=WHOLE) == WHOLE
    assert machine.kinds[-1] == "snapshot received"


def test_older_snapshot_does_not_replace_a_later_one() -> None:
    machine = Machine()
    machine.finished()
    assert machine.finished(base=Base(6, 2)) == WHOLE
    assert machine.store.load() == WHOLE


@pytest.mark.parametrize(("survives", "kept"), [(0.1, True), (0.9, False)])
def test_crash_keeps_or_loses_the_complete_snapshot_that_is_being_finished(survives: float, kept: bool) -> None:
    machine = Machine(survives)
    machine.written().finish(None, machine.results.append)
    machine.store.crash()
    machine.loop.run(until=machine.loop.now + 1.0)
    assert machine.results == []
    assert (machine.store.load() == WHOLE) is kept


def test_crash_loses_a_snapshot_that_is_being_written() -> None:
    machine = Machine(survives=0.1)
    writer = machine.written()
    machine.store.crash()
    writer.write(b"more", machine.results.append)
    machine.loop.run(until=machine.loop.now + 1.0)
    assert machine.results == []
    assert machine.store.load() is None


def test_close_finishes_the_snapshot_in_progress() -> None:
    machine = Machine()
    machine.written().finish(None, machine.results.append)
    machine.store.close()
    assert machine.store.load() == WHOLE


def test_snapshot_store_uses_a_slow_stalled_or_failing_disk() -> None:
    machine = Machine()
    writer = machine.written()
    machine.disk.slowness, now = 50.0, machine.loop.now
    writer.write(b"", machine.results.append)
    machine.loop.run(until=now + 0.49)
    assert machine.results == []
    machine.loop.run(until=now + 0.51)
    machine.disk.heal()
    machine.disk.stalled_until = now + 3.0
    writer.write(b"", machine.results.append)
    machine.loop.run(until=now + 2.9)
    assert machine.results == [None]
    machine.loop.run(until=now + 3.0)
    assert machine.results == [None, None]
    machine.disk.failing = True
    writer.finish(None, machine.results.append)
    machine.loop.run(until=now + 4.0)
    assert isinstance(machine.results[-1], StorageFailed)
    assert isinstance(machine.results[-1], TfRaftError)
    assert machine.store.load() is None


def test_disk_failure_after_an_aborted_write_is_not_reported() -> None:
    machine = Machine()
    writer = machine.written()
    writer.write(b"", machine.results.append)
    writer.abort()
    machine.disk.failing = True
    machine.loop.run(until=machine.loop.now + 1.0)
    assert machine.results == [None]
    assert machine.disk.failing
