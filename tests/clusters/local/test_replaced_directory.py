"""The directory of a local cluster, or its locks, are deleted while it runs."""

import shutil
from contextlib import closing

import pytest

from tests.support.cluster_lab import run
from tests.support.state_runs import contents
from tests.support.systems import needs_unix
from tfraft import MemoryCluster
from tfraft.clusters.cluster_file import ClusterKind
from tfraft.clusters.local.cluster_directory import ClusterDirectory, DirectorySettings
from tfraft.errors import DataError
from tfraft.tools.backup.offline_logs import logs_in, verify

pytestmark = needs_unix("deletes open files")


@pytest.mark.parametrize(
    "step", [lambda home: home.record_nodes([]), lambda home: home.check("n1")], ids=["record", "start"]
)
def test_cluster_does_not_use_the_directory_of_another(tmp_path, step):
    settings = DirectorySettings(ClusterKind.MEMORY, data=tmp_path)
    with closing(ClusterDirectory.for_settings(settings)) as old:
        shutil.rmtree(tmp_path)
        ClusterDirectory.for_settings(settings).close()
        before = contents(tmp_path)
        with pytest.raises(DataError, match="was replaced"):
            step(old)
    assert contents(tmp_path) == before


@pytest.mark.parametrize(("state", "lock"), [("json", "n1.lock"), ("wal", "n1/LOCK")])
def test_verifying_a_log_creates_no_lock_file(tmp_path, state, lock):
    async def main():
        async with MemoryCluster(1, data=tmp_path, state=state):
            (tmp_path / lock).unlink()

    run(main())
    verify(logs_in(tmp_path)[0])
    assert not (tmp_path / lock).exists()
