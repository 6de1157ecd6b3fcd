"""The timeouts of pipelines in the simulator: when a fault can excuse a refusal, and when a transfer extends them."""

from math import inf
from types import SimpleNamespace

import pytest

from tfraft.client.sending.leader_search import SlidingDeadline
from tfraft.client.sending.pipeline_batches import BatchWrite
from tfraft.errors import TOO_LATE_TO_BEGIN, OutcomeUnknown
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S, PythonClient
from tfraft.testing.simulator.mix import DURATION_S, apply_mix
from tfraft.testing.simulator.plan import draw_plan
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace

PARTLY_REFUSED = OutcomeUnknown(f"1 of 2 have failed, the first with Overloaded: {TOO_LATE_TO_BEGIN}")


@pytest.mark.parametrize(
    ("fastest_rate", "refused_at", "ended_at", "has_timed_out"),
    [
        pytest.param(1.0, 9.2, 9.5, True, id="shortly before the timeout"),
        pytest.param(1.0, 8.4, 8.7, False, id="too early for a correct clock"),
        pytest.param(1.4, 8.4, 8.7, True, id="in time for a fast clock"),
        pytest.param(1.4, 5.7, 6.0, False, id="too early even for a fast clock"),
        pytest.param(1.4, -inf, 8.7, False, id="no server has refused it"),
    ],
)
def test_refusal_is_judged_by_the_clock_of_the_server(fastest_rate, refused_at, ended_at, has_timed_out):
    world = SimpleNamespace(loop=SimpleNamespace(now=ended_at), plan=SimpleNamespace(clock_rates=(1.0, fastest_rate)))
    client = SimpleNamespace(_world=world, _late_at=refused_at)
    assert PythonClient._has_timed_out(client, PARTLY_REFUSED, 0.0, TIMEOUT_S) is has_timed_out


@pytest.mark.slow
def test_default_seeds_let_pipelines_wait_for_slow_transfers(monkeypatch):
    restart = SlidingDeadline.restart
    extensions = []

    def count(deadline, ago_s):
        extensions.extend(deadline.extended_by)
        restart(deadline, ago_s)

    monkeypatch.setattr(SlidingDeadline, "restart", count)
    for seed in range(1, 100):
        plan = apply_mix(draw_plan(seed, duration_s=DURATION_S))
        if plan.has_rare_cases and plan.has_python_client and not plan.has_drills and not extensions:
            assert run_plan(plan, Trace()).violation is None
    assert extensions


@pytest.mark.slow
def test_default_seeds_repeat_batches_whose_outcome_is_unknown(monkeypatch):
    next_request = BatchWrite.next_request
    repeated = []

    def count(write):
        repeated.append(write)
        return next_request(write)

    monkeypatch.setattr(BatchWrite, "next_request", count)
    for seed in range(1, 100):
        plan = apply_mix(draw_plan(seed, duration_s=DURATION_S))
        if plan.has_python_client and not plan.has_drills and not repeated:
            assert run_plan(plan, Trace()).violation is None
    assert repeated
