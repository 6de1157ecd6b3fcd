"""The order of disk operations of a write-ahead log: one write and one sync per save, and names after contents."""

import asyncio
import threading
from pathlib import Path

import pytest

from tests.adapters.state.disks import RecordingFiles
from tests.adapters.state.wal_runs import SMALL
from tests.support.state_runs import acknowledged, loaded, saves
from tfraft.adapters.state.files import Files, make_directory
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.core.effects import Save


def test_save_is_one_write_and_one_sync_before_the_acknowledgement(tmp_path: Path) -> None:
    saves(WalStateManager("n1", tmp_path, segment_size_bytes=512), SMALL)
    assert (tmp_path / "0000000002.wal").exists()
    told: list[str] = []

    async def run() -> list[str]:
        manager = WalStateManager("n1", tmp_path, files=RecordingFiles(told))
        manager.load()
        told.clear()
        for term in (2, 3):
            assert await acknowledged(manager, Save(term, None)) is None
            told.append("acknowledged")
        until_closed = told.copy()
        manager.close()
        return until_closed

    assert asyncio.run(run()) == [
        *("write at 192", "data synced", "acknowledged"),
        *("write at 256", "data synced", "acknowledged"),
    ]


class DelayedFiles(RecordingFiles):
    """Delays the creation of a new file until it is allowed."""

    def __init__(self, told: list[str], may_create: threading.Event) -> None:
        super().__init__(told)
        self.may_create = may_create

    def create(self, path: Path) -> int:
        assert self.may_create.wait(60)
        return super().create(path)


def test_next_segment_is_prepared_after_the_acknowledgement_of_the_save(tmp_path: Path) -> None:
    """The zeros of the segment are synced before its name, and its name before any reference to it."""
    told: list[str] = []
    may_create = threading.Event()
    may_create.set()

    async def run() -> None:
        manager = WalStateManager("n1", tmp_path, segment_size_bytes=512, files=DelayedFiles(told, may_create))
        manager.load()
        told.clear()
        may_create.clear()
        assert await acknowledged(manager, SMALL) is None
        told.append("acknowledged")
        may_create.set()
        manager.close()

    asyncio.run(run())
    assert told == [
        *("write at 64", "data synced", "acknowledged"),
        *("create 0000000002.wal.new", "write", "write", "synced"),
        *("renamed 0000000002.wal.new 0000000002.wal", "directory synced"),
        *("create metadata.json.new", "write", "synced"),
        *("renamed metadata.json.new metadata.json", "directory synced"),
        *("create end.json.new", "write", "synced"),
        *("renamed end.json.new end.json", "directory synced"),
    ]


def test_first_segment_is_created_before_the_metadata(tmp_path: Path) -> None:
    """The metadata prove that a missing segment existed."""
    told: list[str] = []
    loaded(WalStateManager("n1", tmp_path, segment_size_bytes=512, files=RecordingFiles(told)))
    assert told == [
        *("create 0000000001.wal.new", "write", "write", "synced"),
        *("renamed 0000000001.wal.new 0000000001.wal", "directory synced"),
        *("create metadata.json.new", "write", "synced"),
        *("renamed metadata.json.new metadata.json", "directory synced"),
        "directory synced",
    ]


def test_loaded_data_are_written_again_and_synced_before_use(directory: Path) -> None:
    """The previous process may have been killed before its sync."""
    told: list[str] = []
    loaded(WalStateManager("n1", directory, files=RecordingFiles(told)))
    assert told == ["write at 64", "data synced", "directory synced"]


def test_torn_end_is_copied_first_and_its_header_is_cleared_last(directory: Path) -> None:
    """While the header exists, a crash leaves an end that still looks torn; data without a header would be damage."""
    segment = directory / "0000000001.wal"
    text = segment.read_bytes()
    end = len(text.rstrip(b"\0"))
    segment.write_bytes(text[: end - 8] + bytes(len(text) - end + 8))
    (directory / "end.json").unlink()  # As after a crash.
    told: list[str] = []
    loaded(WalStateManager("n1", directory, files=RecordingFiles(told)))
    assert told == [
        *("create 0000000001.wal.torn-64.new", "write", "synced"),
        *("renamed 0000000001.wal.torn-64.new 0000000001.wal.torn-64", "directory synced"),
        *("write at 96", "data synced", "write at 64", "data synced"),
        "directory synced",
    ]


def test_new_directory_is_synced_in_its_parent_before_it_is_used(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise a power cut could remove the directory, with all synced data in it."""
    synced: list[Path] = []
    monkeypatch.setattr(Files, "sync_directory", lambda _, path: synced.append(path))
    make_directory(tmp_path / "one" / "two")
    assert synced == [tmp_path, tmp_path / "one"]
    make_directory(tmp_path / "one" / "two")
    assert len(synced) == 2, "it was there"
