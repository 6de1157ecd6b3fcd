"""A rare state is counted only if it has occurred. Otherwise, a campaign that never reaches it would still pass.

Each test removes one cause from a run that has all the others, which might be mistaken for it."""

from dataclasses import replace
from functools import partial

import pytest

from tfraft.core.config import RaftConfig
from tfraft.testing.simulator.coverage import RareState
from tfraft.testing.simulator.mix import DURATION_S, apply_mix, with_whole_servers
from tfraft.testing.simulator.plan import FaultKind, Trigger, Workload, draw_plan, limit_faults
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace

CRASHES = (FaultKind.CRASH, FaultKind.CRASH_MAJORITY, FaultKind.CRASH_ALL, FaultKind.LOSE_DISK)
DISK_DELAYS = (FaultKind.STALL_DISK, FaultKind.SLOW_DISK)


def with_all_causes(seed):
    plan = with_whole_servers(draw_plan(seed, servers=3, duration_s=15.0))
    return replace(
        plan,
        config=replace(plan.config, election_timeout_s=0.25, heartbeat_interval_s=0.125, snapshot_piece_bytes=4096),
        settings=replace(plan.settings, snapshot_log_entries=20, session_timeout_s=2.0),
        fault_every_s=dict.fromkeys(FaultKind, 20.0),
        strike_chance=dict.fromkeys(Trigger, 0.1),
        change_every_s=3.0,
        fewest_voters=3,
        transfer_every_s=2.0,
        backup_every_s=3.0,
        upgrade_every_s=4.0,
        damaged_snapshots=0.2,
        sessions=0.5,
        redis_clients=2,
        workloads=tuple(workload for workload in Workload if workload is not Workload.SCRIPTS),
    )


def without(*kinds, **changes):
    """A function that removes these kinds of faults from a plan, and changes these fields."""
    return lambda plan: limit_faults(replace(plan, **changes), plan.allowed - set(kinds))


def with_config(plan, **changes):
    return replace(plan, config=replace(plan.config, **changes))


def with_settings(plan, **changes):
    return replace(plan, settings=replace(plan.settings, **changes))


without_transfers = without(
    FaultKind.STOP, transfer_every_s=None, change_every_s=None, upgrade_every_s=None, priorities=False
)


def without_elections(plan):
    return with_config(limit_faults(without_transfers(plan), frozenset()), election_timeout_s=1.0)


def without_limits(plan):
    defaults = RaftConfig()
    plan = with_config(plan, max_waiting=defaults.max_waiting, max_uncommitted_bytes=defaults.max_uncommitted_bytes)
    return replace(plan, has_small_limits=False)


def without_repetitions(plan):
    return replace(without_limits(without_elections(plan)), sessions=0.0, answer_wait_s=10.0)


CAUSES = {
    "a second election": (
        without_elections,
        "NEW_LEADER_WITH_UNCOMMITTED TRUNCATION READ_AT_STEP_DOWN WRITE_AT_STEP_DOWN ORPHAN_COMMITTED ORPHAN_REFUSED "
        "TWO_LEADERS RESTART_WITH_VOTE",
    ),
    "other servers": (
        without(
            FaultKind.STEP_CLOCK, FaultKind.CUT_LINK, *DISK_DELAYS, FaultKind.PAUSE, servers=1, change_every_s=None
        ),
        "SPLIT_VOTE FOLLOWER_READ FORWARDED CLOCK_BEHIND",
    ),
    "transfers": (
        without_transfers,
        "TRANSFER_DONE TRANSFER_GIVEN_UP LEADER_DIES_IN_TRANSFER WRITE_AFTER_TRANSFER HANDED_OVER",
    ),
    "membership changes": (
        without(FaultKind.LOSE_DISK, change_every_s=None),
        "CONFIGURATION_DROPPED LEADER_DIES_IN_CHANGE LEADER_REMOVED_ITSELF SERVER_ADDED SERVER_REMOVED CHANGE_REFUSED "
        "LEARNER_ADDED JOINT_CHANGE_DONE LEADER_DIES_IN_JOINT STOPPED_AS_REMOVED",
    ),
    "crashes": (
        without(*CRASHES, upgrade_every_s=None),
        "CRASH_IN_SAVE CRASH_BEFORE_INSTALLED CRASH_BEFORE_TRIM CRASH_IN_SNAPSHOT ALL_DOWN",
    ),
    "pauses": (without(FaultKind.PAUSE), "PAUSED_LEADER_RETURNS"),
    "disk errors": (without(FaultKind.DISK_ERROR), "DISK_FAILS_LEADER"),
    "slow disks": (without(*DISK_DELAYS, fault_every_s={FaultKind.PAUSE: 0.5}, save_time_s=0.03), "DISK_HANGS_LEADER"),
    "lost disks": (without(FaultKind.LOSE_DISK), "REPAIRED REPAIR_GIVEN_UP"),
    "snapshots": (
        lambda plan: with_settings(
            replace(plan, backup_every_s=None), snapshot_log_entries=10**6, snapshot_log_bytes=10**9
        ),
        "SNAPSHOT_RECEIVED SNAPSHOT_INSTALLED SNAPSHOT_KEEPS_LOG SNAPSHOT_BEGUN_ANEW",
    ),
    "damage": (
        without(damaged_snapshots=0.0, fault_every_s={FaultKind.DISK_ERROR: 0.5}, shortage_every_s=1.0),
        "SNAPSHOT_DAMAGED",
    ),
    "backups": (without(backup_every_s=None), "BACKUP_TAKEN"),
    "repetitions": (without_repetitions, "ANSWERED_FROM_SESSION"),
    "limits of sessions": (partial(with_settings, session_timeout_s=1e9, max_sessions=10_000), "SESSION_EXPIRED"),
    "limits of requests": (without_limits, "OVERLOADED"),
    "leases": (partial(with_config, lease_reads=False), "LEASE_READ"),
    "clients that choose a consistency": (without(clients=0, readers=0), "STALE_READ"),
    "Redis clients": (without(redis_clients=0), "WRITTEN_TOGETHER WATCH_FAILED"),
    "other workloads": (
        without(workloads=(Workload.REGISTER,), redis_clients=0),
        "TRANSACTION_UNKNOWN NUMBER_BELOW_0 EXPIRED URN_EMPTY",
    ),
}
"""For each cause, a function that removes it from a plan, and the states that need it."""


def reached(plan):
    result = run_plan(plan, Trace())
    assert result.violation is None
    return {state.name for state, count in result.coverage.items() if count}


def test_each_rare_state_has_a_cause():
    listed = [name for _, names in CAUSES.values() for name in names.split()]
    assert sorted(listed) == sorted(state.name for state in RareState)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.campaign) for seed in range(2, 6))])
@pytest.mark.parametrize("cause", CAUSES)
def test_rare_state_is_not_counted_without_its_cause(cause, seed):
    remove_cause, names = CAUSES[cause]
    assert reached(remove_cause(with_all_causes(seed))) & set(names.split()) == set()


@pytest.mark.slow
@pytest.mark.parametrize("name", ["WRITE_AFTER_TRANSFER", "SNAPSHOT_DAMAGED", "SESSION_EXPIRED"])
def test_rare_state_is_counted_with_its_cause(name):
    plans = (replace(with_all_causes(seed), transfer_every_s=0.5, damaged_snapshots=0.5) for seed in range(1, 11))
    assert any(name in reached(plan) for plan in plans)


@pytest.mark.ci
def test_write_in_a_backlog_does_not_count_as_one_that_waits_for_a_transfer():
    states = reached(apply_mix(draw_plan(5, duration_s=DURATION_S)))
    assert states & {"OVERLOADED", "WRITE_AFTER_TRANSFER"} == {"OVERLOADED"}
