"""Simulated servers with the real log and snapshots: they keep all saved data, and a loss is detected."""

from dataclasses import replace

import pytest

from tfraft.adapters.state.replay import Replay
from tfraft.learn.museum.script import BugScript, quiet_plan
from tfraft.learn.museum.scripted_cluster import ScriptedCluster
from tfraft.testing.simulator.machine.real_storage import DIRECTORY
from tfraft.testing.simulator.plan import Plan, draw_plan
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.violation import Violation

pytestmark = pytest.mark.slow

PLAN: Plan = replace(quiet_plan(BugScript(lambda cluster: None)), real_files=True)


def staged() -> ScriptedCluster:
    return ScriptedCluster(PLAN, [], Trace())


@pytest.mark.parametrize("seed", [3, 6])
def test_seed_passes_with_real_files(seed: int) -> None:
    plan = replace(draw_plan(seed, duration_s=20.0), real_files=True)
    assert run_plan(plan, Trace()).violation is None


def test_about_one_third_of_the_seeds_use_real_files() -> None:
    assert 25 <= sum(draw_plan(seed).real_files for seed in range(100)) <= 45


def test_acknowledged_entries_survive_a_power_failure_of_all_servers() -> None:
    cluster = staged()
    cluster.elect("s1")
    cluster.write_many("s1", 5)
    cluster.crash("s1", "s2", "s3")
    cluster.start("s1", "s2", "s3")
    assert cluster.raft("s1").log.last_index == 6
    cluster.end()


@pytest.mark.parametrize("server", ["s1", "s3"])
def test_damaged_log_is_set_aside_and_repaired(server: str) -> None:
    cluster = staged()
    cluster.elect("s2")
    cluster.write_many("s2", 5)
    cluster.lose_disk(server)
    assert cluster.raft(server).repair.in_progress
    cluster.end()
    assert not cluster.raft(server).repair.in_progress


def test_log_that_returns_other_data_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = staged()
    cluster.elect("s1")
    cluster.write_many("s1", 5)
    cluster.crash("s2")
    monkeypatch.setattr(Replay, "apply", lambda self, save: None)
    with pytest.raises(Violation, match="a log returns everything that it has stored"):
        cluster.start("s2")


def test_damage_without_a_fault_is_a_violation() -> None:
    cluster = staged()
    cluster.elect("s1")
    cluster.crash("s2")
    device = cluster.world.hosts["s2"]._device
    assert device is not None
    device.files.flip(DIRECTORY / "metadata.json", 20, 3)
    with pytest.raises(Violation, match="a node starts from its disk"):
        cluster.start("s2")
