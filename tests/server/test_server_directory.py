"""The data directory of one server: its owner, the recorded progress of the server, and what is refused."""

import asyncio
from pathlib import Path

import pytest

from tests.support.systems import IS_WINDOWS
from tfraft.errors import CorruptState, DataError, DataLocked, ForeignData, TfRaftError
from tfraft.server import serve
from tfraft.server.config.settings import ServeSettings
from tfraft.server.node_storage import StateKind, state_file
from tfraft.server.server_directory import SERVER_FILE, ServerDirectory, ServerFile, decode

CLUSTER = "0123456789abcdef" * 2


def state(path: Path) -> Path:
    """The file whose absence means that the state of n1 is lost."""
    return state_file(StateKind.WAL, path, "n1")


def prepared(path: Path, *, started: bool = True) -> Path:
    """The initialized data directory of n1, which has also run if `started`."""
    home = ServerDirectory.open(path, "n1")
    home.begin(CLUSTER, ("a:1",))
    if started:
        state(path).parent.mkdir()
        state(path).touch()
        home.record_started()
    home.close()
    return path


def file_of(path: Path) -> ServerFile | None:
    home = ServerDirectory.open(path, "n1")
    home.close()
    return home.file


def test_new_data_directory_is_created_without_a_server_file(tmp_path: Path) -> None:
    assert file_of(tmp_path / "a" / "b") is None
    assert IS_WINDOWS or (tmp_path / "a" / "b").stat().st_mode & 0o777 == 0o700
    assert file_of(tmp_path / "a" / "b") is None


def test_progress_of_a_server_is_recorded(tmp_path: Path) -> None:
    prepared(tmp_path)
    assert file_of(tmp_path) == ServerFile(CLUSTER, "n1", ("a:1",), started=True)
    home = ServerDirectory.open(tmp_path, "n1")
    home.record_joined()
    home.close()
    assert file_of(tmp_path) == ServerFile(CLUSTER, "n1", (), started=True)


def test_data_directory_of_a_server_is_locked_until_it_is_closed(tmp_path: Path) -> None:
    home = ServerDirectory.open(tmp_path, "n1")
    with pytest.raises(DataLocked, match="is in use by this same process"):
        ServerDirectory.open(tmp_path, "n1")
    home.close()
    home.close()
    ServerDirectory.open(tmp_path, "n1").close()


def test_server_that_has_run_refuses_to_start_without_its_state(tmp_path: Path) -> None:
    path = prepared(tmp_path)
    state(path).unlink()
    with pytest.raises(CorruptState, match="the state of n1 is lost"):
        ServerDirectory.open(path, "n1")
    state(path).parent.rmdir()
    with pytest.raises(CorruptState, match="the state of n1 is lost"):
        ServerDirectory.open(path, "n1")


def test_server_that_has_not_run_needs_no_state(tmp_path: Path) -> None:
    assert file_of(prepared(tmp_path, started=False)) == ServerFile(CLUSTER, "n1", ("a:1",))


def test_removed_server_refuses_to_start(tmp_path: Path) -> None:
    home = ServerDirectory.open(prepared(tmp_path), "n1")
    home.record_removed()
    home.close()
    with pytest.raises(DataError, match="n1 was removed from its cluster, and its id cannot be reused"):
        ServerDirectory.open(tmp_path, "n1")


def test_data_directory_of_another_server_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ForeignData, match="belongs to server n1, not to n2"):
        ServerDirectory.open(prepared(tmp_path), "n2")


def test_directory_with_unrelated_files_is_refused_and_not_changed(tmp_path: Path) -> None:
    (tmp_path / "thesis.txt").touch()
    with pytest.raises(ForeignData, match=r"has no server\.toml, but other files \(thesis\.txt\)"):
        ServerDirectory.open(tmp_path, "n1")
    assert [file.name for file in tmp_path.iterdir()] == ["thesis.txt"]
    with pytest.raises(DataError, match="is a file, not a directory"):
        ServerDirectory.open(tmp_path / "thesis.txt", "n1")


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        (b"", CorruptState),
        (b"\xff", CorruptState),
        (b"format = 1\n", CorruptState),
        (b"format = 2\nsomething = 1\n", ForeignData),
        (ServerFile(CLUSTER, "../n1").encode(), CorruptState),
        (ServerFile("short", "n1").encode(), CorruptState),
        (ServerFile(CLUSTER, "n1").encode() + b"more = 1\n", CorruptState),
        (ServerFile(CLUSTER, "n1").encode().replace(b"false", b"0"), CorruptState),
    ],
)
def test_damaged_server_file_is_named_and_not_changed(text: bytes, kind: type[TfRaftError], tmp_path: Path) -> None:
    (tmp_path / SERVER_FILE).write_bytes(text)
    with pytest.raises(kind, match=SERVER_FILE):
        ServerDirectory.open(tmp_path, "n1")
    assert (tmp_path / SERVER_FILE).read_bytes() == text


def test_server_file_round_trips() -> None:
    file = ServerFile(CLUSTER, "n1", ("a:1", "[::1]:2"), started=True, removed=True)
    assert decode(file.encode(), "") == file


def test_root_of_a_new_volume_can_be_a_data_directory(tmp_path):
    (tmp_path / "lost+found").mkdir()
    ServerDirectory.open(tmp_path, "n1").close()


def test_server_waits_until_its_predecessor_releases_the_data_directory(tmp_path, monkeypatch):
    monkeypatch.setattr(serve, "LOCK_TIMEOUT_S", 60.0)

    async def start():
        before = ServerDirectory.open(tmp_path, "n1")
        after = asyncio.create_task(serve.open_directory(ServeSettings("n1", str(tmp_path))))
        await asyncio.sleep(0)  # By now it has found the lock.
        assert not after.done()
        before.close()
        (await after).close()

    asyncio.run(start())
