"""A failed run is reduced to a minimal one that violates the same rule."""

from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tfraft.learn.museum.registry import EXHIBITS
from tfraft.testing.judge.delta_debugging import minimize
from tfraft.testing.simulator.plan import FaultKind, PlannedFault, draw_plan, limit_faults
from tfraft.testing.simulator.replays import read_replay, write_replay
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.shrink import shrink
from tfraft.testing.simulator.trace import Trace

pytestmark = pytest.mark.slow


def test_fault_of_a_server_that_does_not_exist_is_skipped() -> None:
    """A server that is added only after another fault does not exist if that fault is removed."""
    faults = tuple((1.0, PlannedFault(kind, ("s1", "s9"), 1.0)) for kind in (FaultKind.CRASH_ALL, FaultKind.SPLIT))
    report = run_plan(replace(draw_plan(1, duration_s=2.0), schedule=faults), Trace())
    assert (report.violation, report.injected) == (None, ())


@given(st.sets(st.integers(0, 30), max_size=4), st.integers(0, 40))
def test_minimal_subset_contains_only_the_necessary_items(needed: set[int], count: int) -> None:
    items = tuple(range(max([count, *needed]) + 1))
    assert set(minimize(items, lambda some: needed <= set(some))) == needed


def test_minimal_subset_contains_all_items_if_all_are_necessary() -> None:
    assert minimize((1, 2, 3), lambda some: len(some) == 3) == (1, 2, 3)


@pytest.mark.parametrize("bug", ["any-log-is-good-enough", "followers-answer-reads"])
def test_minimal_run_violates_the_same_rule_and_is_smaller(bug: str) -> None:
    with EXHIBITS[bug].activated():
        reports = ((plan, run_plan(plan, Trace())) for plan in map(draw_plan, range(40)))
        plan, report = next(pair for pair in reports if pair[1].violation is not None)
        shrunk = shrink(plan, report, runs=25)
        again = run_plan(shrunk.plan, Trace())
    assert report.violation is not None
    assert again.violation is not None
    assert again.violation.rule == report.violation.rule
    assert again.checksum == shrunk.report.checksum
    assert len(again.injected) <= len(report.injected)
    assert shrunk.plan.duration_s <= plan.duration_s
    assert shrunk.runs <= 25
    assert run_plan(shrunk.plan, Trace()).violation is None, "the true code breaks nothing there"


def test_only_scheduled_faults_occur_at_their_times() -> None:
    plan = draw_plan(4, duration_s=20.0)
    drawn = run_plan(plan, Trace())
    assert drawn.injected
    scheduled = run_plan(replace(plan, schedule=drawn.injected[:2]), Trace())
    assert scheduled.injected == drawn.injected[:2]


def test_removing_a_kind_of_fault_does_not_change_the_others() -> None:
    plan = replace(draw_plan(4, duration_s=20.0), strike_chance={})
    first = run_plan(plan, Trace()).injected[0]
    others = frozenset(plan.fault_every_s) - {first[1].kind}
    alone = run_plan(limit_faults(plan, frozenset({first[1].kind})), Trace()).injected
    assert alone[0] == first
    assert all(fault.kind in others for _, fault in run_plan(limit_faults(plan, others), Trace()).injected)


def test_plan_round_trips_through_its_file(tmp_path: Path) -> None:
    plan = draw_plan(4, duration_s=5.0)
    for one in (
        plan,
        limit_faults(plan, frozenset({FaultKind.CRASH})),
        replace(plan, schedule=run_plan(plan, Trace()).injected),
    ):
        write_replay(tmp_path / "r.json", "a rule", one)
        kept = read_replay(tmp_path / "r.json")
        assert (kept.rule, kept.plan) == ("a rule", one)
