"""Snapshot files: their encoding, their names, and the detection of damage."""

import asyncio
import stat
import struct
from pathlib import Path

import pytest

from tests.adapters.state.disks import FailingFiles, deletes_an_open_file
from tests.adapters.state.snapshot_runs import NAME, base_at, found, make, names_in, snapshot_of, write
from tests.support.systems import IS_WINDOWS, needs_unix
from tfraft.adapters.checksum import crc32c
from tfraft.adapters.state.base_json import encode_base
from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.errors import CorruptSnapshot, SettingError
from tfraft.testing.contracts.snapshot_store import made, run


def test_snapshot_file_has_the_documented_encoding(tmp_path: Path) -> None:
    make(tmp_path)
    base = encode_base(base_at(7))
    header = b"tf-raft snap 1\n\0" + struct.pack("<I", len(base)) + base
    footer = struct.pack("<QI", 4, crc32c(b"data"))
    parts = (header, struct.pack("<I", crc32c(header)), b"data", footer, struct.pack("<I", crc32c(footer)))
    assert (tmp_path / NAME).read_bytes() == b"".join(parts)


@needs_unix("Windows has no modes of files")
def test_snapshot_files_and_directories_are_private_to_their_owner(tmp_path: Path) -> None:
    make(tmp_path / "new")
    modes = [stat.S_IMODE(path.stat().st_mode) for path in (tmp_path / "new", tmp_path / "new" / NAME)]
    assert modes == [0o700, 0o600]


def test_older_snapshot_files_are_removed(tmp_path: Path) -> None:
    for index in (7, 8, 0x1234ABCD):
        make(tmp_path, index)
    assert names_in(tmp_path) == ["000000001234abcd.snapshot"]


@pytest.mark.parametrize("index", [7, 8])
def test_snapshot_can_be_replaced_while_it_is_being_read(tmp_path, index):
    data = bytes(range(256)) * 10_000

    async def use(store):
        pieces = store.pieces(await made(store, 7, data))
        first = next(pieces)
        await made(store, index, b"new")
        return first + b"".join(pieces)

    _, read = run(lambda: FileSnapshotStore(tmp_path), use)
    assert (read, found(tmp_path)) == (data, (snapshot_of(index, b"new"), b"new"))


def test_servers_in_one_directory_use_separate_snapshot_files(tmp_path: Path) -> None:
    """For example servers whose states are JSON files in the same directory."""
    servers = ["n1", "n1.0000000000000007", "NODE0" if IS_WINDOWS else "NODE0:55000", "0000000000000007"]
    (tmp_path / "n1.json").write_text("mine")
    for number, server in enumerate(servers):
        make(tmp_path, 7 + number, server.encode(), server)
    for number, server in enumerate(servers):
        assert found(tmp_path, server) == (snapshot_of(7 + number, server.encode()), server.encode())
    assert found(tmp_path) == (None, b"")
    assert len(names_in(tmp_path)) == 5


@pytest.mark.parametrize("name", [".", "../n1", "a/b", "a\x00", "-n1", "n 1", "n1\n", "ñ", "x" * 64])
def test_server_name_that_is_not_a_valid_file_name_is_refused(tmp_path: Path, name: str) -> None:
    with pytest.raises(SettingError, match="a server that stores snapshots in files"):
        FileSnapshotStore(tmp_path, name)


def test_only_unfinished_snapshots_of_a_crash_are_removed(tmp_path: Path) -> None:
    make(tmp_path)
    others = ["notes.txt", f"{NAME}.new", "n2.0000000000000001.snapshot.new-1", "0000000001.wal"]
    for name in [*others, f"{NAME}.new-1", "0000000000000009.snapshot.new-12", "0000000000000003.snapshot"]:
        (tmp_path / name).write_bytes(b"half of a f")
    assert found(tmp_path) == (snapshot_of(7, b"data"), b"data")
    assert names_in(tmp_path) == sorted([NAME, *others])


def test_aborted_and_unfinished_snapshots_leave_no_file(tmp_path: Path) -> None:
    async def run() -> None:
        store = FileSnapshotStore(tmp_path)
        store.load()
        aborted, begun = store.create(base_at(7)), store.create(base_at(8))
        await write(aborted, b"aborted")
        await write(begun, b"begun")
        assert len(names_in(tmp_path)) == 2
        aborted.abort()
        store.close()

    asyncio.run(run())
    assert names_in(tmp_path) == []


# --- Damage ---


def test_snapshot_file_with_any_flipped_bit_is_refused_by_name(tmp_path: Path) -> None:
    make(tmp_path, 7, b"some data")
    path = tmp_path / NAME
    text = path.read_bytes()
    data_at = text.index(b"some data")
    whats = set()
    for offset in range(len(text)):
        for bit in (0, 3, 7):
            path.write_bytes(text[:offset] + bytes([text[offset] ^ 1 << bit]) + text[offset + 1 :])
            with pytest.raises(CorruptSnapshot) as refusal:
                found(tmp_path)
            assert str(refusal.value).startswith(f"{path} is damaged: ")
            what = str(refusal.value).removeprefix(f"{path} is damaged: ")
            whats.add(what.partition(" ")[2][:12])
            assert ("its data has checksum" in what) == (data_at <= offset < data_at + 9)
    assert names_in(tmp_path) == [NAME]
    assert len(whats) == 4


@pytest.mark.parametrize("change", [-1, 1, -30, 512])
def test_snapshot_file_of_another_length_is_refused(tmp_path: Path, change: int) -> None:
    make(tmp_path, 7, b"some data" * 10)
    path = tmp_path / NAME
    text = path.read_bytes()
    for longer in (bytes(max(0, change)), text[-16:]):
        path.write_bytes((text[:change] if change < 0 else text) + longer)
        with pytest.raises(CorruptSnapshot, match=f"{NAME} is damaged"):
            found(tmp_path)


def test_snapshot_file_truncated_at_any_length_is_refused(tmp_path: Path) -> None:
    make(tmp_path, 7, b"some data")
    path = tmp_path / NAME
    text = path.read_bytes()
    for length in range(len(text)):
        path.write_bytes(text[:length])
        with pytest.raises(CorruptSnapshot, match=f"{NAME} is damaged"):
            found(tmp_path)


def test_renamed_snapshot_file_is_refused(tmp_path: Path) -> None:
    make(tmp_path)
    (tmp_path / NAME).rename(tmp_path / "0000000000000008.snapshot")
    with pytest.raises(CorruptSnapshot, match="it is the snapshot of index 7"):
        found(tmp_path)


def test_older_snapshot_does_not_replace_a_damaged_latest_one(tmp_path: Path) -> None:
    """The log may start after the latest one, and entries would be missing. Nothing is changed."""
    make(tmp_path)
    older = (tmp_path / NAME).read_bytes()
    make(tmp_path, 8)
    (tmp_path / NAME).write_bytes(older)
    (tmp_path / "0000000000000008.snapshot").write_bytes(b"")
    with pytest.raises(CorruptSnapshot, match=r"0000000000000008\.snapshot is damaged"):
        found(tmp_path)
    assert names_in(tmp_path) == [NAME, "0000000000000008.snapshot"]


def test_damage_during_the_read_of_a_snapshot_is_reported_at_the_end(tmp_path: Path) -> None:
    make(tmp_path, 7, b"some data")
    store = FileSnapshotStore(tmp_path)
    latest = store.load()
    assert latest is not None
    (tmp_path / NAME).write_bytes((tmp_path / NAME).read_bytes().replace(b"some", b"same"))
    pieces = store.pieces(latest)
    assert next(pieces) == b"same data"
    with pytest.raises(CorruptSnapshot, match="its data has checksum"):
        next(pieces)
    store.close()


@pytest.mark.parametrize(
    "lose", [pytest.param(Path.unlink, marks=deletes_an_open_file), lambda path: path.rename(path.with_name("moved"))]
)
def test_loss_of_a_loaded_snapshot_is_reported_by_the_next_read(tmp_path: Path, lose) -> None:
    make(tmp_path)
    store = FileSnapshotStore(tmp_path)
    latest = store.load()
    assert latest is not None
    lose(tmp_path / NAME)
    with pytest.raises(CorruptSnapshot, match="it cannot be read: No such file or directory"):
        next(store.pieces(latest))
    store.close()


def test_damaged_snapshots_are_set_aside(tmp_path: Path) -> None:
    make(tmp_path)
    (tmp_path / NAME).write_bytes(b"rot")
    (tmp_path / "aside").mkdir()
    store = FileSnapshotStore(tmp_path)
    with pytest.raises(CorruptSnapshot):
        store.load()
    store.set_aside(tmp_path / "aside")
    assert store.load() is None
    store.close()
    assert (tmp_path / "aside" / NAME).read_bytes() == b"rot"


def test_load_verifies_the_snapshot_data(tmp_path: Path) -> None:
    """Damage is detected before the log is trimmed to the snapshot."""
    make(tmp_path, 7, b"some data")
    (tmp_path / NAME).write_bytes((tmp_path / NAME).read_bytes().replace(b"some", b"same"))
    with pytest.raises(CorruptSnapshot, match="its data has checksum"):
        FileSnapshotStore(tmp_path).load()


def test_intact_snapshot_that_was_set_aside_is_no_longer_loaded(tmp_path: Path) -> None:
    """It is useless without its log. Both directories are synced: after a crash the file must be in one of them."""
    make(tmp_path)
    (tmp_path / "aside").mkdir()
    files = FailingFiles()
    store = FileSnapshotStore(tmp_path, files=files)
    assert store.load() == snapshot_of(7, b"data")
    files.told.clear()
    store.set_aside(tmp_path / "aside")
    assert files.told == ["rename", "sync_directory", "sync_directory"]
    assert store.load() is None
    store.close()


def test_another_snapshot_of_the_same_index_is_refused(tmp_path: Path) -> None:
    make(tmp_path)
    store = FileSnapshotStore(tmp_path)
    store.load()
    with pytest.raises(CorruptSnapshot, match="no longer has the snapshot of index 7"):
        store.pieces(snapshot_of(7, b"date"))
    store.close()


@deletes_an_open_file
@pytest.mark.parametrize("is_taken_over", [False, True])
def test_closing_writes_a_deleted_snapshot_again_unless_another_server_has_the_directory(tmp_path, is_taken_over):
    make(tmp_path)
    before = (tmp_path / NAME).read_bytes()
    (tmp_path / "LOCK").touch()
    store = FileSnapshotStore(tmp_path)
    store.load()
    (tmp_path / NAME).unlink()
    if is_taken_over:
        (tmp_path / "LOCK").unlink()
        (tmp_path / "LOCK").touch()
    store.close()
    assert [path.read_bytes() for path in tmp_path.glob("*.snapshot")] == ([] if is_taken_over else [before])
