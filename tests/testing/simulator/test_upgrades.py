"""Clusters of the current release and an invented next one, with upgrades and rollbacks under all other faults."""

import pytest

from tfraft.errors import ForeignData
from tfraft.node.service.cluster_version import ClusterVersion
from tfraft.store import Store
from tfraft.testing.simulator.plan import draw_plan, limit_faults, with_upgrades
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.state_machine_checker import NEXT_VERSION, NextStore
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.world import World


def broken_rule(seed, duration_s=20.0):
    violation = run_plan(with_upgrades(draw_plan(seed, duration_s=duration_s)), Trace()).violation
    return None if violation is None else violation.rule


@pytest.mark.ci
@pytest.mark.parametrize(
    "seed", [1, 2, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(3, 5))], ids="seed {}".format
)
def test_upgrades_and_rollbacks_break_no_rule(seed):
    assert broken_rule(seed) is None


@pytest.mark.campaign(extends=test_upgrades_and_rollbacks_break_no_rule)
@pytest.mark.parametrize("first", range(1_000, 2_000, 100))
def test_campaign_of_upgrades(first):
    assert [seed for seed in range(first, first + 100) if broken_rule(seed, 60.0)] == []


def test_release_that_ignores_the_cluster_version_is_detected(monkeypatch):
    monkeypatch.setattr(NextStore, "version", property(lambda self: NEXT_VERSION, Store.version.fset), raising=False)
    assert broken_rule(1) == "state machine safety"


@pytest.mark.ci
def test_cluster_whose_version_never_moves_is_detected(monkeypatch):
    async def ask_no_one(self):
        pass

    monkeypatch.setattr(ClusterVersion, "ask_members", ask_no_one)
    assert broken_rule(1, 5.0) == "the cluster recovers"


def test_server_that_a_newer_version_stops_in_a_timer_has_not_given_up_a_repair():
    world = World(limit_faults(draw_plan(1), frozenset()), Trace())
    world.begin()
    world.loop.run(3.0)
    host = world.leader()
    host.call("timer", host.node._fail, ForeignData("the cluster has a newer version"))
    world.end()
    assert not host.running
    assert not host.has_given_up
