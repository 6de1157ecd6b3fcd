"""A watch under all faults."""

import pytest

from tfraft.learn.museum.registry import EXHIBITS
from tfraft.testing.simulator.clients.watch_clients import CounterWatch
from tfraft.testing.simulator.plan import draw_plan, with_watch
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace


def broken_rule(seed, duration_s=20.0):
    violation = run_plan(with_watch(draw_plan(seed, duration_s=duration_s)), Trace()).violation
    return None if violation is None else violation.rule


@pytest.mark.slow
def test_watch_gets_changes_and_resets_and_breaks_no_rule(monkeypatch):
    kinds, check = set(), CounterWatch._check_change
    monkeypatch.setattr(CounterWatch, "_check_change", lambda self, one: kinds.add(one.kind) or check(self, one))
    assert [broken_rule(seed) for seed in range(1, 9)] == [None] * 8
    assert kinds == {"changed", "reset"}


@pytest.mark.campaign(extends=test_watch_gets_changes_and_resets_and_breaks_no_rule)
@pytest.mark.parametrize("first", range(1_000, 1_500, 100))
def test_campaign_of_watches(first):
    assert [seed for seed in range(first, first + 100) if broken_rule(seed, 60.0)] == []


@pytest.mark.slow
@pytest.mark.timeout(900)  # The seeds bound the search. All of them take longer than the usual timeout.
@pytest.mark.parametrize(
    ("name", "rule"),
    [
        ("history-outlives-a-snapshot", "a watch misses no change"),
        ("changes-sorted-by-key", "a watch reports each change once and in order"),
    ],
)
def test_random_seeds_find_the_bugs_of_the_museum(name, rule):
    with EXHIBITS[name].activated():
        assert next(filter(None, map(broken_rule, range(1, 150))), None) == rule
