"""Backups of a running cluster, and restoring one as the first server of a new cluster."""

import asyncio
import os
import re
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path
from uuid import uuid4

import pytest

from tests.support.cluster_lab import run
from tests.support.hosted import CLUSTER, Hosted
from tests.support.recorder import DEADLINE_S
from tests.support.systems import TAKES_SECONDS, needs_unix
from tfraft.adapters.network.grpc.server import connector
from tfraft.adapters.state.backup_file import Backup, BackupReader, file_bytes
from tfraft.adapters.state.backup_places import BackupPlace, LocalFile, LocalSink, place_of
from tfraft.adapters.state.memory import MemoryDisk
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.config import IN_PROCESS
from tfraft.core.configuration import Configuration
from tfraft.core.requests import AnswerStatus, ClientRequest, RegisterClient
from tfraft.errors import CorruptState, DataError, DataLocked, SettingError, StorageFailed, TfRaftError, Unavailable
from tfraft.server.health.survey import Survey
from tfraft.server.node_host import HostSettings, start_hosted_node
from tfraft.server.node_storage import StateKind, create_storage
from tfraft.server.server_directory import SERVER_FILE, ServerDirectory, ServerFile
from tfraft.store import codec
from tfraft.tools.backup.backup import take_backup
from tfraft.tools.backup.backup_stream import followers_first
from tfraft.tools.backup.of_cluster import stream_backup
from tfraft.tools.backup.restore import Restored, check, restore

pytestmark = TAKES_SECONDS


async def backup_with(hosted: Hosted, place: BackupPlace, **values: str) -> Backup:
    """Write these values, then take a backup."""
    await hosted.leader()
    async with RemoteCluster(hosted.addresses) as cluster:
        for key, value in values.items():
            await cluster.set(key, value)
    return await take_backup(hosted.addresses, place)


def backup_of_one_server(place: BackupPlace, **values: str) -> Backup:
    """Start a cluster of one server, write these values, take a backup, and stop the cluster."""

    async def story() -> Backup:
        async with Hosted("n1") as hosted:
            return await backup_with(hosted, place, **values)

    return run(story())


@pytest.fixture
def place(tmp_path: Path) -> LocalFile:
    return LocalFile(tmp_path / "monday")


def contents(directory: Path) -> dict[str, bytes | None]:
    """The content of each file in a directory, except the lock file."""
    found = {path: path.read_bytes() if path.is_file() else None for path in directory.rglob("*")}
    return {str(path.relative_to(directory)): data for path, data in found.items() if path.name != "LOCK"}


# --- backup ---


def backup_of_cluster(cluster_id, place):
    async def story():
        async with Hosted("n1", cluster_id=cluster_id) as hosted:
            return await backup_with(hosted, place)

    return run(story())


@pytest.mark.parametrize("scheme", ["", "memory://"])
def test_backup_of_an_unrelated_cluster_is_not_replaced(tmp_path, scheme):
    place = place_of(f"{scheme}{(tmp_path / 'monday').as_posix()}")
    backup_of_cluster("a" * 32, place)
    good = b"".join(place.read())
    with pytest.raises(SettingError, match="is the backup of another cluster"):
        backup_of_cluster("b" * 32, place)
    assert b"".join(place.read()) == good


@pytest.mark.parametrize("later_id", ["a" * 32, "b" * 16 + "a" * 16], ids=["same", "restored"])
def test_backup_of_a_cluster_with_the_same_origin_is_replaced(place, later_id):
    backup_of_cluster("a" * 32, place)
    later = backup_of_cluster(later_id, place)
    assert BackupReader(place.read(), "").backup == later


def test_file_that_is_no_backup_is_replaced(place):
    Path(place.name).touch()
    taken = backup_of_cluster(CLUSTER, place)
    assert BackupReader(place.read(), "").backup == taken


async def test_backup_contains_all_answered_writes_and_describes_its_cluster(place: LocalFile) -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        leader = await hosted.leader()
        backup = await backup_with(hosted, place, greeting="hello")
        assert backup.cluster_id == CLUSTER
        assert backup.server_id in hosted.nodes
        assert backup.server_id != leader, "a leader has enough to do"
        base = backup.snapshot.base
        assert base.index == hosted.nodes[leader].status().commit_index
        assert base.configuration.ids == ("n1", "n2", "n3")
        assert check(place) == backup


def test_backup_can_be_streamed_to_another_file(place: LocalFile) -> None:
    async def story() -> tuple[Backup, bytes]:
        async with Hosted("n1", "n2", "n3") as hosted:
            leader = await hosted.leader()
            async with RemoteCluster(hosted.addresses) as cluster:
                await cluster.set("greeting", "hello")
                backup, pieces = await stream_backup(cluster)
                data = b"".join([piece async for piece in pieces])
            assert (backup.cluster_id, backup.server_id != leader) == (CLUSTER, True)
            return backup, data

    backup, data = run(story())
    assert len(data) == file_bytes(backup)
    Path(place.name).write_bytes(data)
    assert check(place) == backup


def test_backup_is_written_to_any_fsspec_url() -> None:
    place = place_of(f"memory://{uuid4()}/monday")
    backup = backup_of_one_server(place, a="1")
    assert check(place) == backup


async def test_backup_skips_a_server_that_cannot_provide_one(place: LocalFile, monkeypatch: pytest.MonkeyPatch) -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        leader = await hosted.leader()
        for name, node in hosted.nodes.items():
            if name != leader:
                monkeypatch.setattr(node, "_compaction", None)
        backup = await take_backup(hosted.addresses, place)
        assert backup.server_id == leader


def test_failed_backup_names_the_reason_of_each_server_and_leaves_no_file(place: LocalFile, tmp_path: Path) -> None:
    async def story() -> None:
        async with Hosted("n1", "n2", "n3") as hosted:
            await hosted.leader()
            address = hosted.address("n1")
            await hosted.stop("n2")
            await hosted.stop("n3")
            with pytest.raises(Unavailable, match=r"^there is no backup: n1: .*"):
                await take_backup([address], place)
        with pytest.raises(Unavailable, match=f"there is no backup: no server answers at {address}"):
            await take_backup([address], place)

    run(story())
    assert list(tmp_path.iterdir()) == []


def test_unwritable_backup_path_is_reported_without_trying_other_servers(tmp_path: Path) -> None:
    with pytest.raises(StorageFailed, match="No such file or directory"):
        backup_of_one_server(LocalFile(tmp_path / "nowhere" / "monday"))
    with pytest.raises(SettingError, match="is a directory"):
        backup_of_one_server(LocalFile(tmp_path))


@pytest.mark.parametrize("method", ["create", "write", "commit"])
def test_cancelled_backup_leaves_no_partial_file(method: str, tmp_path: Path) -> None:
    async def story() -> None:
        async with Hosted("n1") as hosted:
            await hosted.leader()
            held = BlockedFile(tmp_path / "monday", method)
            task = asyncio.create_task(take_backup(hosted.addresses, held))
            await asyncio.to_thread(held.begun.wait, DEADLINE_S)
            task.cancel()
            asyncio.get_running_loop().call_soon(held.go_on.set)
            with pytest.raises(asyncio.CancelledError):
                await task

    run(story())
    assert [path.name for path in tmp_path.iterdir()] == (["monday"] if method == "commit" else [])


def test_backup_cancelled_twice_leaves_no_partial_file(tmp_path):
    async def story():
        async with Hosted("n1") as hosted:
            await hosted.leader()
            held = BlockedFile(tmp_path / "monday", "write")
            task = asyncio.create_task(take_backup(hosted.addresses, held))
            await asyncio.to_thread(held.begun.wait, DEADLINE_S)
            task.cancel()
            for _ in range(10):  # Until it waits for the disk again.
                await asyncio.sleep(0)
            # Checked before the cancellation, because the end of the backup blocks the event loop until the disk
            # operation returns.
            asyncio.get_running_loop().call_soon(held.go_on.set)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task

    run(story())
    assert list(tmp_path.iterdir()) == []


class BlockedFile(LocalFile):
    """A file on which one disk operation blocks until the test releases it."""

    def __init__(self, path: Path, method: str) -> None:
        super().__init__(path)
        self.begun = threading.Event()
        self.go_on = threading.Event()
        self._method = method

    def create(self) -> LocalSink:
        sink = super().create()
        if self._method == "create":
            self.wait()
        else:
            act = getattr(sink, self._method)
            setattr(sink, self._method, lambda *args: (self.wait(), act(*args)))
        return sink

    def wait(self) -> bool:
        self.begun.set()
        return self.go_on.wait(DEADLINE_S)


async def test_backup_is_requested_from_the_leader_last() -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        leader = await hosted.leader()
        survey = Survey(hosted.addresses)
        try:
            order = followers_first(await survey.query())
        finally:
            await survey.close()
        assert (sorted(order), order[-1]) == (["n1", "n2", "n3"], leader)


# --- restore ---


def restored(place: BackupPlace, directory: Path, address: str = "127.0.0.1:7001") -> Restored:
    return asyncio.run(restore(place, directory, "m1", address))


async def test_restored_server_has_the_data_and_is_the_only_member(place: LocalFile, tmp_path: Path) -> None:
    """The new cluster has an id of its own, so that members of the old one cannot replicate to it."""
    old, directory = place, tmp_path / "m1"
    async with Hosted("n1", "n2") as hosted:
        backup = await backup_with(hosted, old, greeting="hello")
        address = hosted.address("m1")
        made = await restore(old, directory, "m1", address)
        assert made == Restored(backup, made.cluster_id, "m1", address)
        assert made.cluster_id != CLUSTER
        home = ServerDirectory.open(directory, "m1")
        assert home.file == ServerFile(made.cluster_id, "m1", started=True)
        home.close()

        state, snapshots = create_storage(StateKind.WAL, "m1", directory, made.cluster_id, MemoryDisk())
        node = await start_hosted_node(
            HostSettings("m1", made.cluster_id, address, config=IN_PROCESS),
            state,
            snapshots,
            None,
            hosted.events.append,
        )
        async with node, RemoteCluster([address]) as cluster:
            assert await cluster.get("greeting") == b"hello"
            await cluster.set("greeting", "again")
            assert node.raft.state.configuration == Configuration.of({"m1": address})
            # Servers of the old cluster are refused, whatever cluster they believe they belong to.
            stranger = connector(CLUSTER, "n1")("m1", address)
            answer = await stranger.request(RegisterClient(), 5.0)
            await stranger.close()
            assert (answer.status, "is a server of cluster" in answer.reason) == (AnswerStatus.REFUSED, True)
        async with RemoteCluster(hosted.addresses[:1]) as cluster:
            assert await cluster.get("greeting") == b"hello"


async def test_request_answered_before_the_backup_is_not_executed_again_after_the_restore(
    place: LocalFile, tmp_path: Path
) -> None:
    """Client sessions are part of the state; without them, a retried write would be applied twice (§6.3)."""
    append = codec.encode([b"SSET", b"s", b"x"])

    async with Hosted("n1") as hosted:
        await hosted.leader()
        connect = connector(CLUSTER, "")
        peer = connect("n1", hosted.address("n1"))
        client_id = int((await peer.request(RegisterClient(), 5.0)).response)
        request = ClientRequest(append, client_id, 1)
        first = await peer.request(request, 5.0)
        assert first.response == b":1\r\n"
        await peer.close()
        await take_backup(hosted.addresses, place)
        address = hosted.address("m1")
        made = await restore(place, tmp_path / "m1", "m1", address)
        state, snapshots = create_storage(StateKind.WAL, "m1", tmp_path / "m1", made.cluster_id, MemoryDisk())
        where = HostSettings("m1", made.cluster_id, address, config=IN_PROCESS)
        async with await start_hosted_node(where, state, snapshots, None, hosted.events.append):
            async with RemoteCluster([address]) as cluster:
                await cluster.sdel("s", "x")
            peer = connector(made.cluster_id, "")("m1", address)
            again = await peer.request(request, 5.0)
            assert (again.status, again.response) == (first.status, first.response)
            await peer.close()
            async with RemoteCluster([address]) as cluster:
                assert not await cluster.shas("s", "x")


def test_each_restore_of_a_backup_creates_a_cluster_with_its_own_id(place: LocalFile, tmp_path: Path) -> None:
    backup_of_one_server(place, a="1")
    assert restored(place, tmp_path / "1").cluster_id != restored(place, tmp_path / "2").cluster_id


def test_backup_is_restored_from_any_fsspec_url(tmp_path: Path) -> None:
    place = place_of(f"memory://{uuid4()}/monday")
    backup = backup_of_one_server(place, a="1")
    assert restored(place, tmp_path / "m1").backup == backup


def test_damaged_backup_is_refused_before_anything_is_written(place: LocalFile, tmp_path: Path) -> None:
    """Damage at each byte is tested in tests/adapters/state/test_backup_file.py."""
    backup_of_one_server(place, a="1" * 1000)
    path, directory = tmp_path / "monday", tmp_path / "m1"
    whole = path.read_bytes()
    damages = [whole[:10], whole[:-1], whole + b"x", b"", b"PK" + whole]
    damages += [whole[:place] + bytes([whole[place] ^ 1]) + whole[place + 1 :] for place in range(0, len(whole), 97)]
    for damaged in damages:
        path.write_bytes(damaged)
        with pytest.raises(CorruptState, match=f"^{re.escape(str(path))} is not a complete backup of tf-raft: "):
            restored(place, directory)
        assert not directory.exists()


@pytest.mark.parametrize("file", ["x", "n1.json", "server.toml", "cluster.toml"])
def test_restore_refuses_a_directory_that_is_not_empty_and_leaves_it_unchanged(
    file: str, place: LocalFile, tmp_path: Path
) -> None:
    backup_of_one_server(place, a="1")
    directory = tmp_path / "m1"
    directory.mkdir()
    (directory / file).write_bytes(b"mine")
    with pytest.raises(
        DataError, match=f"m1 is not empty .{re.escape(str(file))}.: a backup is restored to an empty directory"
    ):
        restored(place, directory)
    assert contents(directory) == {file: b"mine"}


def test_restore_refuses_a_directory_that_is_in_use(place: LocalFile, tmp_path: Path) -> None:
    backup_of_one_server(place, a="1")
    home = ServerDirectory.open(tmp_path / "m1", "m1")
    with pytest.raises(DataLocked):
        restored(place, tmp_path / "m1")
    home.close()
    restored(place, tmp_path / "m1")


def test_missing_backup_is_reported_before_anything_is_written(tmp_path: Path) -> None:
    with pytest.raises(DataError, match="cannot be read: No such file or directory"):
        restored(LocalFile(tmp_path / "monday"), tmp_path / "m1")
    assert list(tmp_path.iterdir()) == []


class ChangingBackup(LocalFile):
    """A backup that is replaced between the two times that it is read."""

    def __init__(self, path: Path, *versions: bytes) -> None:
        super().__init__(path)
        self._versions = list(versions)

    def read(self) -> Iterator[bytes]:
        yield self._versions.pop(0)


def test_backup_that_changes_during_a_restore_leaves_the_directory_empty(tmp_path: Path) -> None:
    one, other = LocalFile(tmp_path / "1"), LocalFile(tmp_path / "2")
    backup_of_one_server(one, a="1")
    backup_of_one_server(other, a="2")
    changing = ChangingBackup(tmp_path / "1", b"".join(one.read()), b"".join(other.read()))
    with pytest.raises(TfRaftError, match="was not installed"):
        restored(changing, tmp_path / "m1")
    assert contents(tmp_path / "m1") == {}
    restored(one, tmp_path / "m1")


class Counter:
    """A state machine other than the store."""

    def apply(self, command: bytes) -> bytes:
        return b""

    def query(self, query: bytes) -> bytes:
        return b""

    def snapshot(self) -> Iterator[bytes]:
        yield b"7"

    def restore(self, pieces: Iterable[bytes]) -> None:
        if (seen := b"".join(pieces)) != b"7":
            raise CorruptState(f"no number: {seen[:4]!r}")


def test_intact_backup_of_another_state_machine_is_not_reported_as_damage(place: LocalFile, tmp_path: Path) -> None:
    backup_of_one_server(place, a="1")
    with pytest.raises(CorruptState, match="monday is intact, but contains another kind of state: no number"):
        check(place, Counter())
    with pytest.raises(CorruptState, match="contains another kind of state"):
        asyncio.run(restore(place, tmp_path / "m1", "m1", "127.0.0.1:7001", Counter))
    assert not (tmp_path / "m1").exists()


def test_restore_that_crashed_leaves_a_directory_that_is_refused(
    place: LocalFile, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An incomplete state must never be served."""
    backup_of_one_server(place, a="1")

    def crash(*args: object) -> ServerFile:
        raise KeyboardInterrupt

    monkeypatch.setattr(ServerDirectory, "begin", crash)
    with pytest.raises(KeyboardInterrupt):
        restored(place, tmp_path / "m1")
    monkeypatch.undo()
    with pytest.raises(DataError, match=f"has a log, but no {SERVER_FILE}"):
        ServerDirectory.open(tmp_path / "m1", "m1")
    with pytest.raises(DataError, match="is not empty"):
        restored(place, tmp_path / "m1")


def test_backup_header_is_read_without_the_data(place: LocalFile) -> None:
    backup = backup_of_one_server(place, a="1")
    reader = BackupReader(place.read(), "monday")
    assert (reader.backup, reader.is_complete) == (backup, False)


@needs_unix("Windows has no FIFOs")
def test_restore_refuses_a_pipe_before_reading_it(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    with pytest.raises(SettingError, match=r"must be read twice, but .*pipe can only be read once"):
        restored(LocalFile(tmp_path / "pipe"), tmp_path / "m1")


def test_backup_is_restored_to_the_root_of_a_new_volume(place, tmp_path):
    backup_of_one_server(place, a="1")
    (tmp_path / "volume" / "lost+found").mkdir(parents=True)
    assert restored(place, tmp_path / "volume").server_id == "m1"
