"""The data directory of a cluster: what it records, and its files."""

import stat
from pathlib import Path

import pytest

from tests.clusters.data_directories import NODES, files_in, opened, run_nodes
from tests.support.systems import needs_unix
from tfraft.clusters.cluster_file import ClusterKind, NodeRecord
from tfraft.errors import DataError, SettingError
from tfraft.server.node_storage import StateKind


def test_new_data_directory_has_a_random_128_bit_cluster_id(path: Path) -> None:
    with opened(path) as first, opened(path.with_name("other")) as other:
        assert (first.kind, first.state, first.nodes) == (ClusterKind.MEMORY, StateKind.JSON, ())
        assert len(bytes.fromhex(first.cluster_id)) == 16
        assert first.cluster_id != other.cluster_id


def test_data_directory_records_kind_state_nodes_ports_and_id(path: Path) -> None:
    with opened(path, kind=ClusterKind.RPC, nodes=NODES, cluster_id="5a0c") as directory:
        assert directory.nodes == tuple(NODES)
    with opened(path) as directory:
        assert (directory.kind, directory.state, directory.cluster_id) == (ClusterKind.RPC, StateKind.WAL, "5a0c")
        assert directory.nodes == tuple(NODES)
    # The same command again, as from the shell history: recorded nodes take precedence over requested ones.
    with opened(path, kind=ClusterKind.RPC, state=StateKind.WAL, nodes=NODES[:1], cluster_id="new") as directory:
        assert (directory.cluster_id, directory.nodes) == ("5a0c", tuple(NODES))


def test_data_directory_records_later_changes_of_the_nodes(path: Path) -> None:
    with opened(path, nodes=NODES[:2]) as directory:
        directory.record_nodes(NODES[1:])
        assert directory.nodes == tuple(NODES[1:])
    with opened(path) as directory:
        assert directory.nodes == tuple(NODES[1:])


@pytest.mark.parametrize("server_id", ["../n1", "", "a/b"])
def test_node_id_that_is_not_a_valid_file_name_is_not_recorded(path: Path, server_id: str) -> None:
    with opened(path) as directory:
        before = files_in(path)
        with pytest.raises(SettingError, match="needs an id"):
            directory.record_nodes([NodeRecord(server_id)])
        assert files_in(path) == before


def test_failed_write_of_the_cluster_file_raises_and_keeps_the_recorded_nodes(path: Path) -> None:
    with opened(path, nodes=NODES) as directory:
        (path / "cluster.toml.new").mkdir()
        with pytest.raises(DataError, match=r"cluster\.toml cannot be written: (Is a directory|Access (is )?denied)"):
            directory.record_nodes([])
        assert directory.nodes == tuple(NODES)
        (path / "cluster.toml.new").rmdir()
    with opened(path) as directory:
        assert directory.nodes == tuple(NODES)


@needs_unix("modes of files")
def test_data_directory_and_its_files_are_private_to_the_owner(path: Path) -> None:
    with opened(path / "deeper") as directory:
        modes = {
            file.name: stat.S_IMODE(file.stat().st_mode) for file in [path, directory.path, *directory.path.iterdir()]
        }
    assert modes == {"demo": 0o700, "deeper": 0o700, "cluster.toml": 0o600, "LOCK": 0o600}


def test_state_path_is_where_the_state_manager_stores_the_state(path: Path) -> None:
    with opened(path, nodes=NODES) as directory:
        run_nodes(directory, "n1")
        assert directory.state_path("n1").read_bytes().startswith(b"{")


@needs_unix("modes of files")
def test_empty_directory_is_accepted_and_keeps_its_mode(path: Path) -> None:
    path.mkdir(mode=0o750)
    with opened(path):
        assert stat.S_IMODE(path.stat().st_mode) == 0o750


@pytest.mark.parametrize("left", [["LOCK"], ["LOCK", "cluster.toml.new"]])
def test_directory_after_a_crash_during_the_first_start_is_accepted(path: Path, left: list[str]) -> None:
    path.mkdir()
    for name in left:
        (path / name).write_text("")
    with opened(path):
        assert sorted(file.name for file in path.iterdir()) == ["LOCK", "cluster.toml"]


@pytest.mark.parametrize("name", ["lost+found", ".DS_Store", ".snapshot", ".Trash-1000", "System Volume Information"])
def test_directory_with_only_files_of_the_operating_system_counts_as_empty(path, name):
    (path / name).mkdir(parents=True)
    with opened(path):
        pass
    with opened(path, fresh=True):
        pass
    assert (path / name).is_dir()
