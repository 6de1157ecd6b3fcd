"""Clients that call the methods of a replicated ledger, under all faults."""

from dataclasses import replace

import pytest

from tfraft.learn.museum.registry import EXHIBITS
from tfraft.testing.simulator.plan import Workload, draw_plan, with_upgrades
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace


def plan_of(seed, duration_s):
    plan = replace(draw_plan(seed, duration_s=duration_s), workloads=(Workload.OBJECTS,))
    return plan if seed % 4 else with_upgrades(plan)


@pytest.mark.ci
@pytest.mark.parametrize("seed", [2, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(3, 6))])
def test_methods_break_no_rule(seed):
    assert run_plan(plan_of(seed, 10.0), Trace()).violation is None


@pytest.mark.campaign(extends=test_methods_break_no_rule)
@pytest.mark.parametrize("first", range(1_000, 1_300, 50))
def test_campaign_of_methods(first):
    assert [seed for seed in range(first, first + 50) if run_plan(plan_of(seed, 60.0), Trace()).violation] == []


@pytest.mark.parametrize(
    "name", ["a-method-runs-before-earlier-writes-are-applied", "a-method-that-raises-keeps-its-writes"]
)
def test_the_workload_finds_the_bugs_of_the_museum(name):
    with EXHIBITS[name].activated():
        report = run_plan(replace(plan_of(2, 2.0), think_time_s=0.02, save_time_s=0.01), Trace())
    assert report.violation is not None
