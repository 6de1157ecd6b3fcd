"""Recovery after the permanent loss of a quorum: one remaining server becomes a new cluster."""

import asyncio
import errno
import json
import os
import re
import shutil
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from tests.clusters.stored import FOUNDING, LOG, NO_OP, OLD, THREE, command, stored
from tests.support.cluster_lab import run
from tests.support.hosted import Hosted
from tests.support.logged_saves import read_saves
from tests.support.state_runs import contents
from tfraft.adapters.network.grpc.server import connector
from tfraft.adapters.state.files import Files
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.memory import MemoryDisk
from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.adapters.state.wal.check import read_log, verify
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.adapters.state.wal.new_cluster import NewCluster, change_cluster_id
from tfraft.adapters.state.wal.repair import write_note
from tfraft.adapters.state.wal.segments_on_disk import METADATA_NAME
from tfraft.clusters.local.data_directory import DataDirectory
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.base import Base
from tfraft.core.config import IN_PROCESS
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.requests import AnswerStatus, RegisterClient
from tfraft.errors import CorruptState, DataError, DataLocked, ForeignData, StorageFailed
from tfraft.node import opening
from tfraft.server.node_host import HostSettings, start_hosted_node
from tfraft.server.node_storage import StateKind, create_storage
from tfraft.server.server_directory import SERVER_FILE, ServerDirectory, ServerFile
from tfraft.tools.backup import recover
from tfraft.tools.backup.recover import Recovered, Recovery, Remains

LATER = Configuration.of({"n1": "h:1", "n2": "h:2"}, {"n4": "h:4"}, removed=["n0"])
REPAIRED = Entry(1, EntryKind.CONFIGURATION, THREE.with_incarnations({"n1": 1}).encode())


def test_recovery_describes_the_remaining_data_before_changing_anything(tmp_path: Path) -> None:
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    before = contents(log), contents_of_file(tmp_path)
    with Recovery.open(tmp_path, "n1") as recovery:
        assert recovery.remains == Remains(OLD, "n1", 3, 0, 5, LATER)
        assert (recovery.remains.address, recovery.remains.others) == ("h:1", ("n2", "n4"))
        assert recovery.remains.uncommitted == 5
    assert (contents(log), contents_of_file(tmp_path)) == before


def contents_of_file(directory: Path) -> bytes:
    return (directory / SERVER_FILE).read_bytes()


def test_entries_in_a_snapshot_count_as_committed(tmp_path: Path) -> None:
    base = Base(10, 2, THREE)
    stored(
        tmp_path, Save(2, None, 11, Entries.of(*[command(b"DEL", b"k", term=2)] * 5), base), snapshot=Base(12, 2, THREE)
    )
    with Recovery.open(tmp_path, "n1") as recovery:
        remains = recovery.remains
        assert (remains.known_committed, remains.last_index, remains.uncommitted) == (12, 15, 3)


@pytest.mark.parametrize(("index", "term"), [(20, 2), (12, 3)])
def test_log_that_does_not_match_the_snapshot_of_a_leader_is_ignored(index: int, term: int, tmp_path: Path) -> None:
    """§5.3: the server itself does the same, and so does `force_new_cluster`."""
    entries = Entries.of(*[command(b"DEL", b"k", term=2)] * 5)
    snapshot = Base(index, term, LATER, index)
    stored(tmp_path, Save(3, None, 11, entries, Base(10, 2, THREE)), snapshot=Base(10, 2, THREE))
    stored(tmp_path, snapshot=snapshot)
    with Recovery.open(tmp_path, "n1") as recovery:
        assert recovery.remains == Remains(OLD, "n1", 3, index, index, LATER)
        done = recovery.force_new_cluster("h:9")
    assert (done.new.index, done.new.uncommitted) == (index + 1, 0)


def test_recovered_server_is_the_only_member_of_a_cluster_with_a_new_id(tmp_path: Path) -> None:
    """Log and directory must agree on the new id, or the server refuses to run."""
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    with Recovery.open(tmp_path, "n1") as recovery:
        done = recovery.force_new_cluster("h:9")
    alone = Configuration.of({"n1": "h:9"}, removed=["n0", "n2", "n4"])
    assert done == Recovered(done.cluster_id, NewCluster(4, 6, alone, ("n2", "n4"), 5))
    assert done.cluster_id != OLD
    assert json.loads((log / METADATA_NAME).read_text())["cluster_id"] == done.cluster_id
    home = ServerDirectory.open(tmp_path, "n1")
    assert home.file == ServerFile(done.cluster_id, "n1", started=True)
    home.close()
    with pytest.raises(ForeignData, match=f"belongs to cluster {done.cluster_id}, not to {OLD}"):
        WalStateManager("n1", log, cluster_id=OLD).load()


def recovered(directory: Path, address: str) -> Recovered:
    with Recovery.open(directory, "n1") as recovery:
        return recovery.force_new_cluster(address)


def test_recovered_server_serves_all_its_data_and_refuses_former_members(tmp_path: Path) -> None:
    """Former members may still run, and their logs conflict with that of the new cluster."""
    log = Entries.of(NO_OP, command(b"SET", b"greeting", b"hello"))
    stored(tmp_path, Save(1, None, 1, log, FOUNDING))

    async def story() -> None:
        async with Hosted() as hosted:
            address = hosted.address("n1")
            cluster_id = (await asyncio.to_thread(recovered, tmp_path, address)).cluster_id
            state, snapshots = create_storage(StateKind.WAL, "n1", tmp_path, cluster_id, MemoryDisk())
            where = HostSettings("n1", cluster_id, address, config=IN_PROCESS)
            async with await start_hosted_node(where, state, snapshots, None, hosted.events.append):
                async with RemoteCluster([address]) as cluster:
                    assert await cluster.get("greeting") == b"hello"
                old = connector(OLD, "n2")("n1", address)
                answer = await old.request(RegisterClient(), 5.0)
                await old.close()
                assert (answer.status, "is a server of cluster" in answer.reason) == (AnswerStatus.REFUSED, True)

    run(story())


@pytest.mark.parametrize("step", ["install_new_log", "force_new_cluster", "change_cluster_id"])
def test_recovery_can_be_repeated_after_a_crash_and_no_server_starts_before(
    step: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A partial recovery would be a server that is alone under the id of the old cluster, or under two ids."""
    stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))

    def crash(*args: object) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as patched, Recovery.open(tmp_path, "n1") as recovery:
        patched.setattr(recover, step, crash)
        with pytest.raises(KeyboardInterrupt):
            recovery.force_new_cluster("h:9")
    home = ServerDirectory.open(tmp_path, "n1")
    assert home.file is not None
    state, _ = create_storage(StateKind.WAL, "n1", tmp_path, home.file.cluster_id, MemoryDisk())
    with pytest.raises(DataError, match="recover again" if step == "install_new_log" else "belongs to cluster"):
        state.load()
    state.close()
    home.close()
    with Recovery.open(tmp_path, "n1") as recovery:
        done = recovery.force_new_cluster("h:9")
    assert done.new.configuration.ids == ("n1",)
    state, _ = create_storage(StateKind.WAL, "n1", tmp_path, done.cluster_id, MemoryDisk())
    assert state.load() is not None
    state.close()


def test_recovery_refuses_a_path_that_is_not_a_data_directory_of_a_server(tmp_path: Path) -> None:
    with pytest.raises(DataError, match=r"has no server\.toml: it is not the data directory of a server"):
        Recovery.open(tmp_path / "nowhere", "n1")
    assert list(tmp_path.iterdir()) == []
    DataDirectory.open(tmp_path).close()
    with pytest.raises(DataError, match="belongs to a cluster of tf-raft start"):
        Recovery.open(tmp_path, "n1")


def test_recovery_refuses_the_directory_of_a_running_server(tmp_path: Path) -> None:
    stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    home = ServerDirectory.open(tmp_path, "n1")
    with pytest.raises(DataLocked):
        Recovery.open(tmp_path, "n1")
    home.close()
    with Recovery.open(tmp_path, "n1"), pytest.raises(DataLocked):
        Recovery.open(tmp_path, "n1")


def test_recovery_refuses_another_server_id_and_a_server_that_never_had_a_cluster(tmp_path: Path) -> None:
    stored(tmp_path / "1", Save(3, "n2", 1, LOG, FOUNDING))
    with pytest.raises(ForeignData, match="belongs to server n1, not to n2"):
        Recovery.open(tmp_path / "1", "n2")
    stored(tmp_path / "2", Save(1, None))
    with pytest.raises(DataError, match="n1 has not joined its cluster yet: there is nothing to recover"):
        Recovery.open(tmp_path / "2", "n1")
    ServerDirectory.open(tmp_path / "2", "n1").close()


def damage(path: Path, offset: int) -> None:
    text = bytearray(path.read_bytes())
    text[offset] ^= 1
    path.write_bytes(text)


def test_recovery_of_a_damaged_log_keeps_all_entries_before_the_damage(tmp_path: Path) -> None:
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING), Save(4, "n1", 6, LOG), Save(5, "n1"))
    second = list(read_saves(log))[1].offset
    damage(log / "0000000001.wal", second + 100)
    with Recovery.open(tmp_path, "n1") as recovery:
        place = f"byte {second} of 0000000001.wal"
        assert recovery.remains == Remains(OLD, "n1", 5, 0, 5, LATER, place)
        done = recovery.force_new_cluster("h:9")
    assert (done.new.current_term, done.new.index, done.new.uncommitted) == (6, 6, 5)
    with Recovery.open(tmp_path, "n1") as recovery:
        assert (recovery.remains.last_index, recovery.remains.damage) == (6, "")


def test_recovery_refuses_a_log_whose_snapshot_is_damaged(tmp_path: Path) -> None:
    log = stored(tmp_path, Save(2, None, 11, LOG, Base(10, 2, THREE)), snapshot=Base(10, 2, THREE))
    damage(next(log.glob("*.snapshot")), 40)
    with pytest.raises(CorruptState, match="is damaged"):
        Recovery.open(tmp_path, "n1")


def test_recovery_does_without_a_damaged_snapshot_if_the_log_has_all_entries(tmp_path):
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING), snapshot=Base(1, 1, THREE))
    damage(next(log.glob("*.snapshot")), 40)
    assert recovered(tmp_path, "h:9").new.index == 6
    assert (verify(log).problems, len(list(log.glob("before-recovery-1/*.snapshot")))) == ((), 1)


def test_recovery_refuses_an_unreadable_log_before_it_changes_anything(tmp_path):
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    damage(log / "0000000001.wal", 100)
    with pytest.raises(CorruptState, match="No cluster can be recovered"):
        Recovery.open(tmp_path, "n1")


def set_aside(log):
    """Do what a server does when it finds damage."""
    state = WalStateManager("n1", log, cluster_id=OLD)
    snapshots = FileSnapshotStore(log)
    opening.set_aside(state, snapshots)
    opening.close(state, snapshots)


@pytest.mark.parametrize("was_started", [False, True])
def test_recovery_keeps_the_snapshot_of_a_server_without_a_log(tmp_path, was_started):
    log = stored(tmp_path, Save(2, None, 11, LOG, Base(10, 1, THREE)), snapshot=Base(12, 1, THREE))
    (log / "0000000001.wal").unlink()
    if was_started:
        set_aside(log)
    recovered(tmp_path, "h:9")
    report = verify(log)
    assert (report.problems, report.is_repairing, report.base.index, report.last_index) == ((), False, 12, 13)


def end_repair(log):
    write_note(LogFiles(), log, replace(verify(log).repair_note, repairing=False))


def test_recovered_server_that_once_repaired_its_log_has_a_vote(tmp_path):
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    set_aside(log)
    stored(tmp_path, Save(3, "n2", 1, Entries.of(NO_OP, REPAIRED), FOUNDING))
    end_repair(log)
    assert recovered(tmp_path, "h:9").new.configuration.is_voter("n1", incarnation=1)


@pytest.mark.parametrize(("term", "last_index"), [(1, 5), (4, 1)])
def test_recovery_during_a_repair_uses_the_more_up_to_date_log(tmp_path, term, last_index):
    set_aside(stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING)))
    stored(tmp_path, Save(4, None, 1, Entries.of(command(b"DEL", b"k", term=term)), FOUNDING))
    assert recovered(tmp_path, "h:9").new.index == last_index + 1


def test_recovery_names_a_log_that_was_set_aside_and_is_unusable(tmp_path):
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    damage(log / "0000000001.wal", 100)
    set_aside(log)
    with pytest.raises(CorruptState, match=r"damaged-1\), .* No cluster can be recovered"):
        Recovery.open(tmp_path, "n1")


@pytest.mark.ci
@pytest.mark.parametrize("has_metadata", [True, False])
def test_recovery_of_a_log_that_was_set_aside_can_be_repeated_after_any_failed_sync(
    tmp_path, monkeypatch, has_metadata
):
    base = Base(10, 1, THREE)
    log = stored(tmp_path / "0", Save(3, None, 11, LOG, base), Save(3, "n2"), Save(4, None), snapshot=base)
    damage(log / "0000000001.wal", list(read_saves(log))[1].offset + 20)
    if not has_metadata:
        damage(log / METADATA_NAME, 20)
    set_aside(log)

    def sync(*args):
        nonlocal syncs_left
        syncs_left -= 1
        if syncs_left == 0:
            raise OSError("the disk has failed")

    monkeypatch.setattr(Files, "sync", sync)
    monkeypatch.setattr(Files, "sync_directory", sync)
    for crash_at in range(1, 100):
        home = shutil.copytree(tmp_path / "0", tmp_path / str(crash_at))
        syncs_left = crash_at
        with suppress(DataError, StorageFailed):
            recovered(home, "h:9")
        if syncs_left > 0:
            break
        configuration = recovered(home, "h:9").new.configuration
        report = verify(home / "n1")
        assert (report.problems, report.is_repairing) == ((), False)
        assert (configuration.is_voter("n1", incarnation=0), report.repair_note) == (True, None)
        assert [entry.data for entry in read_log(home / "n1")][:5] == list(LOG.data)
    assert 10 < crash_at < 99


def test_changing_the_cluster_id_of_a_log_changes_only_its_metadata(tmp_path: Path) -> None:
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    before = contents(log)
    change_cluster_id(log, "d" * 32)
    after = contents(log)
    assert {name for name in after if after[name] != before.get(name)} == {METADATA_NAME}
    manager = WalStateManager("n1", log, cluster_id="d" * 32)
    saved = manager.load()
    manager.close()
    assert saved is not None
    assert saved.entries == LOG
    with pytest.raises(DataError, match="is not a directory of a write-ahead log"):
        change_cluster_id(tmp_path, "d" * 32)


def test_other_members_include_both_sets_of_a_joint_configuration(tmp_path: Path) -> None:
    joint = THREE.joint_with({"n1": "h:1", "n5": "h:5"})
    entries = Entries.of(NO_OP, Entry(1, EntryKind.CONFIGURATION, joint.encode()))
    stored(tmp_path, Save(1, None, 1, entries, FOUNDING))
    with Recovery.open(tmp_path, "n1") as recovery:
        assert recovery.remains.others == ("n2", "n3", "n5")


@pytest.mark.parametrize("name", [SERVER_FILE, "n1/metadata.json", "n1/end.json", "n1/repair.json"])
@pytest.mark.parametrize("is_deleted", [False, True])
def test_recovery_needs_only_the_snapshot_and_the_records(tmp_path, name, is_deleted):
    log = stored(tmp_path, Save(2, None, 11, LOG, Base(10, 1, THREE)), snapshot=Base(10, 1, THREE))
    (tmp_path / name).write_bytes(b"")
    if is_deleted:
        (tmp_path / name).unlink()
    assert recovered(tmp_path, "h:9").cluster_id.endswith(OLD[16:])
    assert [entry.data for entry in read_log(log)][:-1] == list(LOG.data)


def test_recovery_does_not_need_the_padding_of_a_segment(tmp_path):
    segment = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING)) / "0000000001.wal"
    os.truncate(segment, segment.stat().st_size - 1)
    assert recovered(tmp_path, "h:9").new.index == 6


def test_recovery_prefers_a_log_with_damaged_metadata_to_an_outdated_one(tmp_path):
    set_aside(stored(tmp_path, Save(1, None, 1, Entries.of(NO_OP), FOUNDING)))
    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    damage(log / METADATA_NAME, 20)
    set_aside(log)
    assert recovered(tmp_path, "h:9").new.index == 6


@pytest.mark.parametrize("has_links", [True, False])
def test_recovery_keeps_the_old_files_unchanged(tmp_path, monkeypatch, has_links):
    def refuse(*paths):
        raise PermissionError

    if not has_links:
        monkeypatch.setattr(os, "link", refuse)
    log = stored(tmp_path, Save(2, None, 11, LOG, Base(10, 1, THREE)), snapshot=Base(10, 1, THREE))
    before = {name: data for name, data in contents(log).items() if name.endswith((".wal", ".json", ".snapshot"))}
    assert contents(recovered(tmp_path, "h:9").old_files) == before
    assert verify(log).problems == ()


def test_recovery_does_not_join_records_across_a_lost_one_that_replaced_entries(tmp_path):
    newer = Entries.of(command(b"DEL", b"k", term=2))
    log = stored(tmp_path, Save(1, None, 1, LOG, FOUNDING), Save(2, None, 5, newer), Save(2, None, 6, newer))
    damage(log / "0000000001.wal", list(read_saves(log))[1].offset + 40)
    assert recovered(tmp_path, "h:9").new.index == 6


@pytest.mark.parametrize("has_metadata", [True, False])
def test_recovery_ignores_a_log_that_an_earlier_cluster_has_set_aside(tmp_path, has_metadata):
    log = stored(tmp_path, Save(9, None, base=Base(50, 9, THREE)), snapshot=Base(50, 9, THREE))
    set_aside(log)
    change_cluster_id(log / "damaged-1", "d" * 32)
    if not has_metadata:
        damage(log / "damaged-1" / METADATA_NAME, 20)
    set_aside(stored(tmp_path, Save(9, None, 1, LOG, FOUNDING)))
    assert recovered(tmp_path, "h:9").new.index == 6


def test_recovery_refuses_the_segment_of_another_log(tmp_path):
    log = stored(tmp_path / "ours", Save(1, None, 1, LOG, FOUNDING), snapshot=Base(2, 1, THREE))
    shutil.copy(stored(tmp_path / "other", Save(1, None, 1, LOG, FOUNDING)) / "0000000001.wal", log)
    with pytest.raises(CorruptState, match="belong to different logs"):
        Recovery.open(tmp_path / "ours", "n1")


def test_recovery_refuses_segments_of_two_logs_if_no_metadata_tell_them_apart(tmp_path):
    saves = Save(1, None, 1, LOG, FOUNDING), Save(1, None, 6, Entries.of(command(b"DEL", bytes(1 << 20))))
    log = stored(tmp_path / "ours", saves[0])
    shutil.copy(stored(tmp_path / "other", *saves) / "0000000002.wal", log)
    (log / METADATA_NAME).unlink()
    with pytest.raises(CorruptState, match="belong to different logs"):
        Recovery.open(tmp_path / "ours", "n1")


def test_recovery_refuses_a_snapshot_with_other_members_than_the_log_has_at_that_entry(tmp_path):
    stored(tmp_path, Save(1, None, 1, LOG, FOUNDING), snapshot=Base(4, 1, THREE, 4))
    with pytest.raises(CorruptState, match="belong to different clusters"):
        Recovery.open(tmp_path, "n1")


def test_recovery_without_space_for_the_new_log_changes_nothing(tmp_path, monkeypatch):
    def refuse(*arguments):
        raise OSError("No space left on device")

    log = stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING))
    before = sorted(log.iterdir()), contents_of_file(tmp_path)
    monkeypatch.setattr(LogFiles, "write_at", refuse)
    with pytest.raises(DataError, match="No space"):
        recovered(tmp_path, "h:9")
    assert (sorted(log.iterdir()), contents_of_file(tmp_path)) == before


def test_recovery_without_space_names_enough_for_the_new_log(tmp_path, monkeypatch):
    def refuse(*arguments):
        raise OSError(errno.ENOSPC, "No space left on device")

    # On a nearly full disk, each of these entries takes a segment of twice its size.
    entries = Entries.of(*[command(b"SET", b"k", bytes(520 << 10))] * 12)
    log = stored(tmp_path, Save(1, None, 1, entries, FOUNDING))
    monkeypatch.setattr(LogFiles, "free_bytes", lambda files, directory: 0)
    with monkeypatch.context() as full_disk:
        full_disk.setattr(LogFiles, "write_at", refuse)
        with pytest.raises(DataError, match=r"No space left on device\. recover needs up to") as refusal:
            recovered(tmp_path, "h:9")
    named_mib = int(re.search(r"(\d+) MiB of free space", str(refusal.value))[1])
    recovered(tmp_path, "h:9")
    used_mib = sum(path.stat().st_size for path in log.iterdir()) / (1 << 20)
    assert used_mib <= named_mib <= 2 * used_mib


def test_verify_reports_a_snapshot_that_the_log_of_a_lone_server_does_not_reach(tmp_path):
    log = stored(tmp_path, Save(1, None, 1, LOG, FOUNDING), snapshot=Base(9, 1, Configuration.of(["n1"])))
    assert verify(log).problems == ("the log does not reach its own snapshot of index 9",)
