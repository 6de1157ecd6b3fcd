"""Simulated servers pass over a snapshot that is ahead of their log, as real ones do."""

from dataclasses import replace

import pytest

from tfraft.learn.museum.script import quiet_plan
from tfraft.learn.museum.scripted_cluster import ScriptedCluster
from tfraft.learn.museum.snapshots import a_crash_comes_between_snapshot_and_log
from tfraft.testing.simulator.trace import Trace


@pytest.mark.parametrize("real_files", [False, True])
def test_server_that_crashes_before_it_has_installed_its_first_snapshot_gets_it_again(real_files):
    plan = replace(quiet_plan(a_crash_comes_between_snapshot_and_log), real_files=real_files)
    cluster = ScriptedCluster(plan, [], Trace())
    disk = cluster.world.disks["s3"]
    cluster.elect("s1")
    cluster.write_many("s1", 2)
    cluster.crash("s3")
    cluster.write_many("s1", 12)
    cluster.start("s3")
    cluster.slow_down("s3")
    cluster.run_until(lambda: disk.snapshot is not None, "the snapshot is on the disk")
    cluster.crash("s3")
    cluster.start("s3")
    assert (disk.snapshot, cluster.raft("s3").log.base_index) == (None, 0)
    cluster.end()
