"""Loading the state of a node: log and snapshot must match, so that no promise is forgotten (§3.8)."""

import asyncio

import pytest

from tests.support.node_lab import VOTERS, ManualDisk, ManualSnapshotStore
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.errors import CorruptSnapshot, CorruptState, SettingError
from tfraft.node.opening import LoadedState, check_consistency, open_state
from tfraft.node.settings import NodeSettings
from tfraft.ports import OnSaved
from tfraft.store import Store, codec
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.sessions import Sessions

GET = codec.encode([b"GET", b"k"])


class DiskWithState(ManualDisk):
    """A disk with a saved state, on which every save succeeds immediately."""

    def __init__(self, saved: Saved | None) -> None:
        super().__init__()
        self.saved = saved

    def load(self) -> Saved | None:
        return self.saved

    def save(self, save: Save, on_saved: OnSaved) -> None:
        super().save(save, on_saved)
        on_saved(None)


def snapshot_at(index: int) -> ManualSnapshotStore:
    """A snapshot at this index, in which k is v."""
    sessions = Sessions(Store())
    sessions.apply(CommandEnvelope(1, codec.encode([b"SET", b"k", b"v"])).encode())
    data = b"".join(sessions.snapshot())
    return ManualSnapshotStore(Snapshot(Base(index, 1, VOTERS), len(data), 1), data)


def opened(disk: DiskWithState, snapshots: ManualSnapshotStore | None, sessions: Sessions) -> LoadedState:
    """The result of `open_state` for these, with three voters as founders."""
    return asyncio.run(open_state(disk, snapshots, sessions, VOTERS))


def test_a_server_starts_with_the_state_of_its_snapshot_and_the_log_after_it() -> None:
    """§5.1: the log need not contain the first command."""
    saved = Saved(3, "b", Base(5, 1, VOTERS), Entries.of(Entry(3, EntryKind.NO_OP)))
    snapshots, sessions = snapshot_at(5), Sessions(Store())
    assert opened(DiskWithState(saved), snapshots, sessions) == LoadedState(saved, snapshots.latest)
    assert sessions.query(GET) == b"$1\r\nv\r\n"


def test_a_log_that_begins_before_the_end_of_the_snapshot_is_accepted() -> None:
    """This is the result of a crash between taking the snapshot and trimming the log (§5.1)."""
    saved = Saved(1, None, Base(0, 0, VOTERS), Entries.of(*[Entry(1, EntryKind.NO_OP)] * 6))
    assert opened(DiskWithState(saved), snapshot_at(5), Sessions(Store())).saved == saved


def test_the_initial_configuration_is_saved_before_a_new_server_starts() -> None:
    disk = DiskWithState(None)
    assert opened(disk, ManualSnapshotStore(), Sessions(Store())) == LoadedState(
        Saved(base=Base(configuration=VOTERS)), None
    )
    assert [save for save, _ in disk.saves] == [Save(0, None, base=Base(configuration=VOTERS))]


@pytest.mark.parametrize(
    ("saved", "index", "why"),
    [
        (None, 5, "there is a snapshot through index 5, but the log is lost"),
        (Saved(base=Base(7, 1)), 5, "the log begins after index 7, but the snapshot of what is before is lost"),
        (Saved(base=Base(7, 1)), 0, "the log begins after index 7, but the snapshot of what is before is lost"),
    ],
)
def test_a_log_without_its_snapshot_or_a_snapshot_without_its_log_is_refused(
    saved: Saved | None, index: int, why: str
) -> None:
    """The server may have voted, or acknowledged entries, that are now missing."""
    disk, snapshots = DiskWithState(saved), snapshot_at(index) if index else ManualSnapshotStore()
    with pytest.raises(CorruptState, match=why):
        opened(disk, snapshots, Sessions(Store()))
    assert (disk.saves, disk.closed, snapshots.closed) == ([], 1, 1)


def test_a_log_and_a_snapshot_that_match_are_accepted() -> None:
    check_consistency(None, None)
    check_consistency(Saved(), None)
    check_consistency(Saved(base=Base(5, 1)), Snapshot(Base(5, 1), 1, 1))
    check_consistency(Saved(base=Base(5, 1)), Snapshot(Base(9, 1), 1, 1))


def test_a_snapshot_without_a_valid_state_is_refused_and_all_files_are_closed() -> None:
    snapshots = ManualSnapshotStore(Snapshot(Base(5, 1, VOTERS), 7, 1), b"rubbish")
    disk, sessions = DiskWithState(Saved(base=Base(5, 1, VOTERS))), Sessions(Store())
    with pytest.raises(CorruptState):
        opened(disk, snapshots, sessions)
    assert (disk.closed, snapshots.closed, sessions.query(GET)) == (1, 1, b"_\r\n")


def test_all_files_are_closed_if_the_snapshot_cannot_be_read() -> None:
    class Damaged(ManualSnapshotStore):
        def load(self) -> Snapshot | None:
            raise CorruptSnapshot("bad bytes")

    disk, snapshots = DiskWithState(Saved(current_term=1)), Damaged()
    with pytest.raises(CorruptSnapshot, match="bad bytes"):
        opened(disk, snapshots, Sessions(Store()))
    assert (disk.closed, snapshots.closed) == (1, 1)


@pytest.mark.parametrize(
    ("setting", "value"),
    [
        ("snapshot_log_bytes", 0),
        ("snapshot_log_entries", 0),
        ("max_sessions", 0),
        ("session_timeout_s", 0),
        ("session_timeout_s", float("inf")),
        ("session_timeout_s", float("nan")),
    ],
)
def test_the_error_for_an_invalid_node_setting_contains_its_name(setting: str, value: float) -> None:
    with pytest.raises(SettingError, match=f"{setting} must be .*, not {value:g}"):
        NodeSettings(**{setting: value})  # type: ignore[arg-type]


def test_snapshot_of_a_lone_server_must_not_be_ahead_of_its_log():
    latest = Snapshot(Base(9, 1, Configuration.of(["a"])), 1, 1)
    check_consistency(Saved(1), latest, "joiner")
    check_consistency(Saved(1, repairing=True), latest, "a")
    with pytest.raises(CorruptState, match="does not reach its own snapshot of index 9"):
        check_consistency(Saved(1), latest, "a")
