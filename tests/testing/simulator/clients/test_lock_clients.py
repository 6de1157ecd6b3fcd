"""Holders of a lock, and their fenced writes, under all faults."""

from dataclasses import replace

import pytest

from tfraft import LeaseLost
from tfraft.client.locking.contender import Contender
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.testing.simulator.checks.lease_checker import ONE_HOLDER
from tfraft.testing.simulator.clients.lock_clients import FENCING, LockClient
from tfraft.testing.simulator.plan import draw_plan, with_locks
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace


def broken_rule(seed, duration_s=20.0):
    violation = run_plan(with_locks(draw_plan(seed, duration_s=duration_s)), Trace()).violation
    return None if violation is None else violation.rule


@pytest.mark.slow
def test_some_fenced_writes_are_refused_and_no_rule_is_broken(monkeypatch):
    outcomes, record = [], LockClient._record_write
    monkeypatch.setattr(LockClient, "_record_write", lambda *given: outcomes.append(type(given[-1])) or record(*given))
    assert [broken_rule(seed) for seed in range(1, 7)] == [None] * 6
    assert set(outcomes) >= {list, LeaseLost}


def test_client_that_gives_the_lock_to_every_contender_is_detected(monkeypatch):
    note_owner = Contender._update_ownership
    monkeypatch.setattr(Contender, "_update_ownership", lambda contender, owner: note_owner(contender, contender.token))
    assert ONE_HOLDER in (broken_rule(seed, 3.0) for seed in range(1, 4))


@pytest.mark.campaign(extends=test_some_fenced_writes_are_refused_and_no_rule_is_broken)
@pytest.mark.parametrize("first", range(1_000, 1_500, 100))
def test_campaign_of_locks(first):
    assert [seed for seed in range(first, first + 100) if broken_rule(seed, 60.0)] == []


@pytest.mark.slow
def test_random_seeds_find_the_bug_of_the_museum():
    with EXHIBITS["only-the-holder-checks-its-lease"].activated():
        assert next(filter(None, map(broken_rule, range(1, 10))), None) == FENCING


def test_second_holder_is_detected_although_clocks_are_fast(monkeypatch):
    note_owner = Contender._update_ownership
    monkeypatch.setattr(Contender, "_update_ownership", lambda contender, owner: note_owner(contender, contender.token))
    plans = (replace(with_locks(draw_plan(seed, duration_s=3.0)), clock_rates=(1.4, 1.4)) for seed in range(1, 4))
    violations = (run_plan(plan, Trace()).violation for plan in plans)
    assert next(filter(None, violations)).rule == ONE_HOLDER
