"""Data directories of clusters whose nodes have already run."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from tests.support.state_runs import loaded
from tfraft.adapters.state.json import LocalStateManager
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.clusters.cluster_file import NodeRecord
from tfraft.clusters.local.data_directory import DataDirectory

NODES = [NodeRecord("n1", "127.0.0.1:50051"), NodeRecord("n2", "127.0.0.1:50061"), NodeRecord("n3", "[::1]:50053")]


@contextmanager
def opened(path: Path, **options: object) -> Iterator[DataDirectory]:
    with closing(DataDirectory.open(path, **options)) as directory:  # type: ignore[arg-type]
        yield directory


def run_nodes(directory: DataDirectory, *server_ids: str) -> None:
    """Run these nodes once as a cluster does: load the state, which creates the file, then record the start."""
    for server_id in server_ids:
        directory.check_state(server_id)
        loaded(LocalStateManager(server_id, directory.path, cluster_id=directory.cluster_id))
    directory.record_started(*server_ids)


def run_nodes_with_wal(directory: DataDirectory, *server_ids: str) -> None:
    """Run these nodes once with a write-ahead log."""
    for server_id in server_ids:
        loaded(WalStateManager(server_id, directory.path / server_id, cluster_id=directory.cluster_id))
    directory.record_started(*server_ids)


def files_in(path: Path) -> dict[str, bytes]:
    """The content of all files below `path`, except lock files, which contain the id of the last process."""
    files = [file for file in path.rglob("*") if file.is_file() and file.name != "LOCK"]
    return {str(file.relative_to(path)): file.read_bytes() for file in files}
