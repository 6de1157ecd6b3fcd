"""A power failure during writes: acknowledged data are on the disks of a majority (§3.8).

The file system is shut down without writing its buffers. After that, the log on ext4 often ends with zeros, while xfs
truncates it after the last synced byte.
"""

import asyncio
import os
from pathlib import Path

import pytest

from tests.support.programs import needs_program
from tests.support.recorder import eventually, run
from tests.whole.chaos.checked_runs import SMALL, answered, checked_run, short_and_long
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.disk_faults import power_failure_obstacle, power_failure_of
from tfraft.testing.chaos.disks import Disk, FileSystem, is_in_use
from tfraft.testing.chaos.plan import ChaosPlan
from tfraft.testing.chaos.run_recorder import RunRecorder

pytestmark = [pytest.mark.process, needs_program("xfs_io", "mkfs.ext4")]


@short_and_long("times", 1, 10)
@pytest.mark.parametrize("kind", [FileSystem.EXT4, FileSystem.XFS])
def test_power_failure_of_all_servers_loses_no_acknowledged_data(tmp_path: Path, kind: FileSystem, times: int) -> None:
    if why := power_failure_obstacle():
        pytest.skip(why)

    async def scenario(cluster: ChaosCluster, recorder: RunRecorder) -> None:
        for _ in range(times):
            await answered(recorder, 300)
            await power_failure_of(cluster, cluster.rng, list(cluster.servers))
        await answered(recorder, 300)

    checked_run(ChaosPlan(options=SMALL, disks=(kind,)), tmp_path, scenario, least_operations=300 * times)


def test_power_is_restored_only_after_all_mounts_of_the_file_system_are_released(tmp_path: Path) -> None:
    """A process with a new mount namespace, such as a container, keeps a copy of the mount until it ends."""
    if why := power_failure_obstacle():
        pytest.skip(why)
    place, image = tmp_path / "n1", tmp_path / "n1.ext4"

    async def scenario() -> None:
        disk = Disk(place, FileSystem.EXT4)
        await disk.prepare()
        other = await asyncio.create_subprocess_exec("unshare", "--mount", "sleep", "1000")
        try:
            ours = os.readlink("/proc/self/ns/mnt")
            await eventually(lambda: os.readlink(f"/proc/{other.pid}/ns/mnt") != ours)
            await disk.cut_power()
            coming_back = asyncio.create_task(disk.restore_power())
            back, _ = await asyncio.wait([coming_back], timeout=1.0)
            assert (back, is_in_use(image)) == (set(), True)
            other.kill()
            await coming_back
            (place / "file").write_text("there is power")
        finally:
            if other.returncode is None:
                other.kill()
            await other.wait()
            await disk.remove()

    run(scenario())
