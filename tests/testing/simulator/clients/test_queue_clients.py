"""Queues in the simulator: each job is taken once and none is lost, while leaders and servers fail."""

from dataclasses import replace
from unittest.mock import patch

import pytest

from tfraft.resp.gateway.write_session import WriteSession
from tfraft.store.state.deliveries import Deliveries
from tfraft.testing.simulator.clients.queue_clients import AT_MOST_ONCE, DELETED, Confirmation, Job, Jobs
from tfraft.testing.simulator.plan import FaultKind, Workload, draw_plan, with_shortages
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.violation import Violation

SEEDS = 20


def plan_of(seed, duration_s=20.0):
    """A plan in which most requests come from queue clients, while leaders crash and stop."""
    plan = draw_plan(seed, duration_s=duration_s)
    return replace(
        plan,
        settings=replace(plan.settings, session_timeout_s=3600.0, max_sessions=10_000),
        fault_every_s={FaultKind.CRASH: 4.0, FaultKind.STOP: 4.0},
        strike_chance={},
        change_every_s=None,
        backup_every_s=None,
        workloads=(Workload.REGISTER,),
        clients=1,
        readers=0,
        redis_clients=0,
        queue_clients=8,
        think_time_s=0.05,
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_no_job_is_lost_or_taken_twice_while_servers_fail(seed):
    report = run_plan(plan_of(seed), Trace())
    assert report.violation is None


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
def test_no_job_is_lost_or_taken_twice_while_servers_are_full(seed):
    assert run_plan(with_shortages(plan_of(seed)), Trace()).violation is None


@pytest.mark.campaign(extends=test_no_job_is_lost_or_taken_twice_while_servers_fail)
def test_no_job_is_lost_or_taken_twice_in_hundreds_of_runs():
    failed = {seed: run_plan(plan_of(seed), Trace()).violation for seed in range(100, 500)}
    assert {seed: violation for seed, violation in failed.items() if violation is not None} == {}


def retried_write_with_a_new_sequence_number():
    request_for = WriteSession.request_for

    def request_with_new_number(self, pending):
        pending.in_session = None
        return request_for(self, pending)

    return patch.object(WriteSession, "request_for", request_with_new_number)


@pytest.mark.slow
def test_simulator_finds_a_bug_that_loses_jobs():
    with retried_write_with_a_new_sequence_number():
        found = (run_plan(plan_of(seed), Trace()).violation for seed in range(SEEDS))
        assert any(violation is not None for violation in found)


@pytest.mark.slow
def test_simulator_finds_a_bug_that_revives_a_deleted_queue():
    with patch.object(Deliveries, "forget_key", lambda self, place: None):
        # About one seed in ten finds it.
        found = (run_plan(plan_of(seed), Trace()).violation for seed in range(3 * SEEDS))
        assert any("what was deleted stays deleted" in str(violation) for violation in found)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_clean_shutdowns_cause_no_duplicates(seed):
    plan = replace(plan_of(seed), fault_every_s={FaultKind.STOP: 4.0})
    with patch.object(Confirmation, "may_be_late", lambda self: False):
        assert run_plan(plan, Trace()).violation is None


@pytest.mark.slow
def test_same_seed_gives_the_same_run():
    assert len({run_plan(plan_of(5), Trace()).checksum for _ in range(2)}) == 1


def jobs_with(**times):
    """Jobs by name, with the times when they were added and taken."""
    return Jobs({name.encode(): Job(b"queue 1", *found) for name, found in times.items()})


def test_queued_and_taken_jobs_are_not_lost():
    jobs = jobs_with(a=(1.0,), b=(1.0,), c=())
    jobs.take(b"a", 2.0)
    jobs.check([b"b"])


def test_job_may_be_taken_again_if_its_delivery_was_not_confirmed():
    jobs = jobs_with(a=(1.0,), b=(1.0,))
    jobs.take(b"a", 2.0, is_unconfirmed=lambda: True)
    jobs.take(b"b", 2.0, is_unconfirmed=lambda: True)
    jobs.take(b"a", 3.0)
    jobs.check([b"b"])


def test_job_that_is_delivered_at_most_once_is_never_taken_again():
    jobs = Jobs({b"a": Job(AT_MOST_ONCE, 1.0)})
    jobs.take(b"a", 2.0, is_unconfirmed=lambda: True)
    with pytest.raises(Violation, match="a job is taken once"):
        jobs.take(b"a", 3.0)


@pytest.mark.parametrize("revive", [lambda jobs: jobs.take(b"a", 4.0), lambda jobs: jobs.check([b"a"])])
def test_deleted_job_that_comes_back_is_found(revive):
    jobs = Jobs({b"a": Job(DELETED, 1.0)})
    jobs.delete(2.0, 3.0)
    with pytest.raises(Violation, match="what was deleted stays deleted"):
        revive(jobs)


def test_job_may_be_lost_with_an_unanswered_request():
    jobs = jobs_with(a=(1.0,))
    jobs.unanswered.append(2.0)
    jobs.check([])


@pytest.mark.parametrize(
    ("jobs", "left", "rule"),
    [
        (jobs_with(a=(1.0,)), [], "no job is lost"),
        (jobs_with(a=(1.0, 2.0)), [b"a"], "a job is taken once"),
        (jobs_with(a=(1.0,)), [b"a", b"a"], "a job is added once"),
    ],
)
def test_violated_guarantee_is_found_at_the_end(jobs, left, rule):
    with pytest.raises(Violation, match=rule):
        jobs.check(left)


def test_timeout_while_a_job_exists_is_found():
    jobs = jobs_with(a=(1.0,))
    jobs.timeouts.append((2.0, 3.0))
    with pytest.raises(Violation, match="a client does not wait while there is a job"):
        jobs.check([b"a"])


@pytest.mark.parametrize(
    ("job", "rule"), [(b"a", "a job is taken once"), (b"z", "only jobs are taken that were added")]
)
def test_invalid_delivery_of_a_job_is_found_immediately(job, rule):
    jobs = jobs_with(a=(1.0,))
    jobs.take(b"a", 2.0)
    with pytest.raises(Violation, match=rule):
        jobs.take(job, 3.0)
