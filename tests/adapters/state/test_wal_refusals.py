"""Directories that a write-ahead log refuses: those of others, in use, or with damaged metadata."""

from pathlib import Path

import pytest

from tests.adapters.state.disks import FILE_EXISTS
from tests.adapters.state.wal_runs import SMALL, STORED
from tests.support.state_runs import contents, loaded, saves
from tests.support.systems import needs_unix
from tfraft.adapters.checksum import crc32c
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.errors import CorruptState, DataError, DataLocked, ForeignData


def test_log_of_another_server_is_refused(directory: Path) -> None:
    before = contents(directory)
    with pytest.raises(ForeignData, match=r"metadata\.json belongs to the log of server n1, not of n2"):
        loaded(WalStateManager("n2", directory, cluster_id="c1"))
    assert contents(directory) == before


def test_log_of_another_cluster_is_refused(directory: Path) -> None:
    before = contents(directory)
    with pytest.raises(ForeignData, match=r"metadata\.json belongs to cluster c1, not to c2"):
        loaded(WalStateManager("n1", directory, cluster_id="c2"))
    assert contents(directory) == before
    assert loaded(WalStateManager("n1", directory)) == STORED


def test_log_without_a_cluster_id_is_refused_by_a_cluster(tmp_path: Path) -> None:
    saves(WalStateManager("n1", tmp_path), SMALL)
    with pytest.raises(ForeignData, match="belongs to cluster without an id, not to c1"):
        loaded(WalStateManager("n1", tmp_path, cluster_id="c1"))


def test_log_of_a_newer_format_is_refused(directory: Path) -> None:
    path = directory / "metadata.json"
    path.write_text(path.read_text().replace('"format": 1', '"format": 3, "more": true'))
    before = contents(directory)
    with pytest.raises(ForeignData, match=r"has format 3 of a newer tf-raft; this version reads format 2"):
        loaded(WalStateManager("n1", directory))
    assert contents(directory) == before


def test_second_manager_is_refused_until_the_first_is_closed(directory: Path) -> None:
    first, second = (WalStateManager("n1", directory) for _ in range(2))
    first.load()
    with pytest.raises(DataLocked, match=r"in use by this same process \d+"):
        second.load()
    first.close()
    assert second.load() == STORED
    second.close()


def test_manager_that_refused_its_directory_has_released_the_lock(directory: Path) -> None:
    with pytest.raises(ForeignData):
        WalStateManager("n1", directory, cluster_id="c2").load()
    assert loaded(WalStateManager("n1", directory)) == STORED


@pytest.mark.parametrize("planted", ["directory", "symbolic link"])
@needs_unix("on Windows, symbolic links need a privilege")
def test_directory_or_link_at_the_path_of_a_segment_is_an_error(directory: Path, planted: str) -> None:
    path = directory / "0000000001.wal"
    path.rename(directory / "elsewhere")
    if planted == "directory":
        path.mkdir()
    else:
        path.symlink_to(directory / "elsewhere")
    with pytest.raises(DataError, match=r"0000000001\.wal cannot be read: "):
        loaded(WalStateManager("n1", directory))


def test_file_at_the_path_of_the_directory_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "data").write_text("mine")
    with pytest.raises(DataError, match=f"data cannot be made a directory: {FILE_EXISTS}"):
        loaded(WalStateManager("n1", tmp_path / "data"))


# --- Metadata ---


@pytest.mark.parametrize(
    ("old", "new", "what"),
    [
        ('"format": 1', '"format": 0', "its format must be a number of at least 1, not 0"),
        ('"format": 1', '"format": "1"', "its format must be a number of at least 1, not '1'"),
        ('"last_segment": 1', '"last_segment": 2', "its checksum does not match its contents"),
        ('"checksum"', '"checksums"', "its checksum does not match its contents"),
        ("{", "[", "it is not a JSON object"),
        ("n1", "\udcff", "it is not a JSON object"),
    ],
)
def test_damaged_metadata_are_refused(directory: Path, old: str, new: str, what: str) -> None:
    path = directory / "metadata.json"
    path.write_text(path.read_text().replace(old, new), encoding="utf-8", errors="surrogateescape", newline="")
    with pytest.raises(CorruptState) as refusal:
        loaded(WalStateManager("n1", directory))
    assert str(refusal.value).startswith(f"{path} is damaged: {what}")


@pytest.mark.parametrize(
    ("old", "new", "what"),
    [
        ('"first_segment": 1', '"first_segment": 0', "$.first_segment"),
        ('"mark": "', '"mark": "0', "$.mark"),
        ('"term":0', '"term":-1', "$.base.term"),
        ('"voters":{}', '"voters":{"n1":1}', "$.base.configuration"),
        ('{"voters":{}}', "{}", "`voters`"),
        ('"cluster_id"', '"cluster"', "cluster"),
    ],
)
def test_error_for_wrong_metadata_with_a_matching_checksum_names_the_field(
    directory: Path, old: str, new: str, what: str
) -> None:
    path = directory / "metadata.json"
    body = path.read_text()
    assert old in body
    body = body[: body.index('"checksum"')].replace(old, new)
    path.write_text(body + f'"checksum": "crc32c:{crc32c(body.encode()):08x}"\n}}\n', newline="")
    with pytest.raises(CorruptState, match="its fields are wrong: ") as refusal:
        loaded(WalStateManager("n1", directory))
    assert what in str(refusal.value)
