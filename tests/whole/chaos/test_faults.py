"""All faults of `tf-raft chaos`, a few at a time: no acknowledged data are lost, and all servers recover."""

import asyncio
from pathlib import Path
from random import Random

import pytest

from tests.whole.chaos.checked_runs import short_and_long
from tfraft.support.terminal.progress import ProgressDisplay
from tfraft.testing.chaos.checks import linearizability_errors
from tfraft.testing.chaos.faults import FAULTS, split_by_availability
from tfraft.testing.chaos.plan import ChaosPlan, disks_for, random_options
from tfraft.testing.chaos.run import run_chaos

uvloop = pytest.importorskip("uvloop", reason="needs Linux or macOS: Windows has no uvloop")

pytestmark = pytest.mark.process

GROUPS = {
    "processes": ("kill", "kill-most", "kill-all", "storm", "pause", "stop"),
    "networks": ("partition", "deaf", "mute", "cut-link", "delay", "lose", "kill"),
    "members": ("transfer", "transfer-kill", "replace", "replace-kill", "partition"),
    "disks": ("crash", "disk-error", "disk-slow", "disk-full", "power", "partition"),
    "damage": ("bit-flip", "cut-file", "lose-file", "wipe", "partition"),
    "machines": ("clock", "files", "memory", "partition"),
}


def test_each_fault_is_in_a_group() -> None:
    assert {name for names in GROUPS.values() for name in names} == set(FAULTS)


@short_and_long("seconds", 10.0, 120.0)
@pytest.mark.parametrize("group", GROUPS)
def test_replies_are_linearizable_under_each_group_of_faults(tmp_path: Path, group: str, seconds: float) -> None:
    faults, skipped = split_by_availability(FAULTS[name] for name in GROUPS[group])
    assert len(faults) > len(skipped), skipped
    seed = list(GROUPS).index(group)
    plan = ChaosPlan(
        duration_s=seconds,
        faults=faults,
        seed=seed,
        think_s=0.02 if seconds < 60 else 0.005,
        options=random_options(Random(seed)),
        disks=disks_for(faults),
    )
    with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
        result = runner.run(run_chaos(plan, tmp_path, ProgressDisplay(), asyncio.Event()))
    assert [*result.broken, *linearizability_errors(result.operations)] == []
    assert result.injected_faults
    assert result.answered.total() >= 10 * seconds
