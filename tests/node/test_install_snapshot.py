"""The node receives a snapshot from the leader piece by piece, and installs it if it is complete and valid (§5.1)."""

from dataclasses import replace

import pytest

from tests.node.snapshotlab import GET, SET, ThreePieceMachine, finish, write_pieces
from tests.support.node_lab import NOW_S, VOTERS, Lab, ManualSnapshotStore
from tfraft.core.base import Base, Snapshot
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, AppendEntriesReply, InstallSnapshot, InstallSnapshotReply
from tfraft.errors import CorruptSnapshot, SnapshotDoesNotFit, SnapshotNotWritten, StorageFailed, TfRaftError
from tfraft.node.reporting.status import EventKind
from tfraft.node.settings import NodeSettings
from tfraft.node.snapshotting.snapshots import FINISH_POLL_S, RECEIVE_AGAIN_S
from tfraft.ports import StateMachine
from tfraft.store import Store, codec
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.sessions import Sessions


def snapshot_of(index: int, value: bytes = b"theirs") -> tuple[Snapshot, bytes]:
    """A leader's snapshot at `index`, in which k has this value."""
    sessions = Sessions(Store())
    sessions.apply(CommandEnvelope(int(NOW_S * 1000), codec.encode([b"SET", b"k", value])).encode())
    data = b"".join(sessions.snapshot())
    return Snapshot(Base(index, 1, VOTERS), len(data), 1), data


def piece(snapshot: Snapshot, data: bytes, first: int, last: int | None = None) -> InstallSnapshot:
    """An InstallSnapshot with these bytes, from leader b."""
    part = data[first:last]
    return InstallSnapshot(1, "b", snapshot, first, len(part), part, "b:1")


def received() -> tuple[Lab, ManualSnapshotStore, InstallSnapshot]:
    """A server that has received a snapshot up to index 10 in one message, and has not written it yet."""
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store)
    whole = piece(*snapshot_of(10), 0)
    lab.receive(whole)
    lab.saved()
    return lab, store, whole


def test_a_leaders_snapshot_replaces_the_state_once_it_is_complete() -> None:
    """§5.1: each piece is acknowledged once it is written; the snapshot is checked and durable before it is used."""
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store)
    snapshot, data = snapshot_of(10)
    lab.receive(piece(snapshot, data, 0, 4))
    lab.saved()
    lab.receive(piece(snapshot, data, 4))
    writer = store.writers[0]
    assert (writer.base, writer.pieces, lab.take_sent()) == (snapshot.base, [data[:4]], [])
    writer.written()
    lab.loop.run()
    assert lab.take_sent() == [("b@b:1", InstallSnapshotReply(1, "a", 10, 4))]
    assert lab.node.status().snapshot_received == 4
    writer.written()
    lab.loop.run()
    assert (writer.expected, lab.node.status().last_applied) == (snapshot, 0)
    lab.take_sent()
    lab.events.clear()
    writer.finished()
    lab.loop.run()
    status = lab.node.status()
    assert (status.last_applied, status.first_index, status.snapshot_index) == (10, 11, 10)
    assert lab.take_events() == [
        (EventKind.SNAPSHOT, "a has installed the leader's snapshot up to index 10"),
    ]
    assert lab.node.machine.query(GET.query) == b"$6\r\ntheirs\r\n"
    lab.saved()
    assert lab.take_sent() == [("b@b:1", AppendEntriesReply(1, "a", True, match_index=10, prev_log_index=10))]


def test_pieces_that_arrive_while_the_disk_is_busy_are_written_in_order() -> None:
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store)
    snapshot, data = snapshot_of(10)
    lab.receive(*(piece(snapshot, data, first, first + 4) for first in range(0, 16, 4)))
    lab.saved()
    writer = store.writers[0]
    for _ in range(3):
        writer.written()
        lab.loop.run()
    assert b"".join(writer.pieces) == data[:16]


def test_a_damaged_snapshot_is_not_installed_and_is_sent_again() -> None:
    """Its checksum is compared before it is used."""
    lab, store, whole = received()
    store.writers[0].written()
    store.writers[0].finished(CorruptSnapshot("not what was promised"))
    lab.loop.run()
    assert (lab.node.status().last_applied, lab.node.status().snapshot_received) == (0, 0)
    lab.receive(whole)
    store.writers[1].written()
    store.writers[1].finished()
    lab.loop.run()
    assert lab.node.status().last_applied == 10


@pytest.mark.parametrize("at_the_end", [False, True])
def test_a_leaders_snapshot_that_cannot_be_written_stops_the_node(at_the_end: bool) -> None:
    lab, store, _ = received()
    lab.events.clear()
    error: TfRaftError = StorageFailed("disk full")
    if at_the_end:
        store.writers[0].written()
        store.writers[0].finished(error)
    else:
        store.writers[0].written(error)
    assert lab.take_events() == [(EventKind.STORAGE_FAILED, "a stops: disk full")]


def test_the_first_piece_of_a_newer_snapshot_aborts_the_previous_one() -> None:
    """The leader has a newer snapshot, so the pieces of the old one are useless."""
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store)
    old, old_data = snapshot_of(10)
    new, new_data = snapshot_of(20)
    lab.receive(piece(old, old_data, 0, 4))
    lab.saved()
    lab.receive(piece(old, old_data, 4), piece(new, new_data, 0))
    assert [writer.aborted for writer in store.writers] == [True, False]
    store.writers[0].written(StorageFailed("of a file that is given up"))
    store.writers[1].written()
    store.writers[1].finished()
    lab.loop.run()
    assert (store.writers[0].pieces, lab.node.status().last_applied) == ([old_data[:4]], 20)


def test_the_next_snapshot_does_not_wait_for_a_write_of_the_aborted_one():
    """The callback of a write is not called after the file is aborted."""
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store)
    (old, old_data), (new, new_data) = snapshot_of(10), snapshot_of(20)
    lab.receive(piece(old, old_data, 0, 4))
    lab.saved()
    lab.receive(piece(new, new_data, 0))
    assert [writer.pieces for writer in store.writers] == [[old_data[:4]], [new_data]]


def test_a_local_snapshot_in_progress_is_aborted_when_the_state_is_replaced() -> None:
    """Otherwise its pieces would come from two states."""
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store, settings=NodeSettings(snapshot_log_entries=1))
    entry = Entry(1, EntryKind.COMMAND, CommandEnvelope(1, SET.command).encode())
    lab.receive(AppendEntries(1, "b", 0, 0, Entries.of(entry)))
    lab.saved()
    lab.receive(AppendEntries(1, "b", 1, 1, leader_commit=1))
    own = store.writers[0]
    snapshot, data = snapshot_of(10)
    lab.receive(piece(snapshot, data, 0))
    store.writers[1].written()
    store.writers[1].finished()
    lab.loop.run()
    assert own.aborted
    own.written(StorageFailed("late"))
    lab.loop.run()
    assert lab.node.status().last_applied == 10
    assert EventKind.STORAGE_FAILED not in [kind for kind, _ in lab.take_events()]


def test_the_completion_of_an_aborted_snapshot_does_not_complete_the_next_one() -> None:
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store, settings=NodeSettings(snapshot_log_entries=1))
    entry = Entry(1, EntryKind.COMMAND, CommandEnvelope(1, SET.command).encode())
    lab.receive(AppendEntries(1, "b", 0, 0, Entries.of(entry)))
    lab.saved()
    lab.receive(AppendEntries(1, "b", 1, 1, leader_commit=1))
    first = store.writers[0]
    write_pieces(lab, first)
    snapshot, data = snapshot_of(10)
    lab.receive(piece(snapshot, data, 0))
    store.writers[1].written()
    store.writers[1].finished()
    lab.loop.run()
    lab.saved()
    lab.receive(AppendEntries(1, "b", 10, 1, Entries.of(entry), leader_commit=11))
    assert store.writers[2].base.index == 11
    first.finished(StorageFailed("of a file that was given up"))
    lab.loop.run()
    assert EventKind.STORAGE_FAILED not in [kind for kind, _ in lab.take_events()]
    finish(lab, store)
    assert lab.node.status().snapshot_index == 11


def test_a_node_that_halts_aborts_a_leaders_snapshot() -> None:
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store)
    snapshot, data = snapshot_of(10)
    lab.receive(piece(snapshot, data, 0))
    lab.node.halt()
    assert store.writers[0].aborted
    lab.events.clear()
    store.writers[0].written(StorageFailed("late"))
    assert lab.take_events() == []


@pytest.mark.parametrize("machine", [ThreePieceMachine(), Store()])
def test_a_node_stops_if_its_state_machine_cannot_restore_a_leaders_snapshot(machine: StateMachine) -> None:
    """It has neither the old state nor the new one, so its replies would be wrong."""
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store, machine=machine)
    snapshot, data = snapshot_of(10)
    damaged = data if isinstance(machine, ThreePieceMachine) else b"rubbish"
    snapshot = replace(snapshot, size_bytes=len(damaged))
    lab.receive(piece(snapshot, damaged, 0))
    lab.saved()
    lab.events.clear()
    store.writers[0].written()
    store.writers[0].finished()
    lab.loop.run()
    assert [kind for kind, _ in lab.take_events()] == [EventKind.STORAGE_FAILED]
    lab.ask(GET)
    assert lab.answers[-1].reason == "a is stopped"


def test_the_completion_of_a_leaders_snapshot_after_a_halt_has_no_effect() -> None:
    lab, store, _ = received()
    store.writers[0].written()
    lab.loop.run()
    lab.node.halt()
    store.writers[0].finished()
    assert lab.node.status().last_applied == 0


@pytest.mark.parametrize("error", [SnapshotDoesNotFit, SnapshotNotWritten])
def test_a_leaders_snapshot_that_is_not_written_is_received_again_after_a_pause(error):
    lab, store, whole = received()
    store.writers[0].written(error("disk full"))
    assert lab.take_events()[-1][1] == "a could not store the leader's snapshot, and will try again: disk full"
    lab.receive(whole)
    assert len(store.writers) == 1
    lab.loop.advance(lab.loop.now + RECEIVE_AGAIN_S)
    lab.receive(replace(whole, term=lab.node.raft.state.current_term))
    store.writers[1].written()
    store.writers[1].finished()
    lab.loop.run()
    assert lab.node.status().last_applied == 10


def test_a_new_server_completes_no_snapshot_before_its_first_save() -> None:
    """After a crash, a snapshot without a log would look like damage."""
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store)
    lab.receive(piece(*snapshot_of(10), 0))
    store.writers[0].written()
    was_finishing = store.writers[0].is_finishing
    lab.saved()
    lab.loop.advance(lab.loop.time() + FINISH_POLL_S)
    assert (was_finishing, store.writers[0].is_finishing) == (False, True)


def test_a_snapshot_is_not_completed_before_a_cancelled_one() -> None:
    """The cancelled one could otherwise replace its file just before it is installed."""
    lab, store, _ = received()
    store.writers[0].written()
    lab.receive(piece(*snapshot_of(8), 0))
    store.writers[1].written()
    was_finishing = store.writers[1].is_finishing
    store.writers[0].finished()
    lab.loop.advance(lab.loop.time() + FINISH_POLL_S)
    assert (was_finishing, store.writers[1].is_finishing) == (False, True)
