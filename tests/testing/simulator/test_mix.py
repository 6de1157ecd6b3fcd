"""The mix of features that each seed of `tf-raft simulate` draws."""

from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from tests.support.systems import takes_long
from tfraft.cli.app import run
from tfraft.cli.commands import simulate
from tfraft.errors import PackageMissing
from tfraft.node.service.founding import FoundingWait
from tfraft.testing.simulator.mix import DURATION_S, SHARES, apply_mix
from tfraft.testing.simulator.plan import FaultKind, Workload, draw_plan, with_shortages
from tfraft.testing.simulator.replays import read_replay, write_replay
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace

FEATURES = {
    *("upgrades", "long commands", "locks", "shortages", "overlapping round trips", "a watch", "queues", "drills"),
    *("scripts of Redis clients", "races at deadlines", "the Python client", "small limits", "scripts", "objects"),
    *("random pipelines of Redis clients", "an outage", "migrations", "an overload", "rare cases"),
    "founders that join in turn",
}


def plan_of(seed, duration_s=DURATION_S):
    return apply_mix(draw_plan(seed, duration_s=duration_s))


@pytest.fixture
def plans_of(monkeypatch):
    """Returns the plans of the first 100 seeds of the command with these options."""

    def plans(*options):
        found = []
        monkeypatch.setattr(simulate, "simulate", lambda settings, trace, as_json: found.append(settings) or 0)
        assert run(["simulate", *options]) == 0
        return [*map(found[0].plan, found[0].seeds)]

    return plans


def features_in(plans):
    return {name for plan in plans for name in simulate.features(plan)} & FEATURES


@takes_long
@pytest.mark.lua
def test_plain_command_draws_every_feature(plans_of):
    assert features_in(plans_of()) == FEATURES


def test_basic_option_gives_the_plans_of_the_museum(plans_of):
    assert plans_of("--basic") == [draw_plan(seed) for seed in range(1, 101)]


@pytest.mark.ci
@pytest.mark.parametrize(
    ("option", "feature"),
    [
        ("--upgrades", "upgrades"),
        ("--long-commands", "long commands"),
        ("--locks", "locks"),
        ("--shortages", "shortages"),
        ("--overlap", "overlapping round trips"),
        ("--watch", "a watch"),
    ],
)
def test_option_adds_its_feature_to_every_mix(plans_of, option, feature):
    assert all(feature in simulate.features(plan) for plan in plans_of(option))


def test_list_of_faults_leaves_out_all_other_faults(plans_of):
    plans = plans_of("--faults", "crash")
    assert not features_in(plans) & {"upgrades", "long commands", "shortages", "drills", "an outage", "an overload"}
    assert {kind for plan in plans for kind in plan.fault_every_s} == {FaultKind.CRASH}


def test_list_of_workloads_leaves_out_all_other_operations(plans_of):
    left = {"upgrades", "long commands", "shortages", "small limits", "an outage", "founders that join in turn"}
    assert features_in(plans_of("--workload", "counters")) == left


def test_mixed_plan_is_saved_completely(tmp_path: Path):
    for plan in map(plan_of, range(20)):
        write_replay(tmp_path / "seed.json", "a rule", plan)
        assert read_replay(tmp_path / "seed.json").plan == plan


def test_replay_from_before_the_mix_has_the_basic_plan(tmp_path: Path):
    path = tmp_path / "seed.json"
    write_replay(path, "a rule", draw_plan(7))
    saved = msgspec.json.decode(path.read_bytes())
    for name in (
        "has_whole_servers",
        "script_clients",
        "has_races",
        "burst_every_s",
        "has_python_client",
        "has_small_limits",
        "has_drills",
        "redis_programs",
        "outage",
        "answer_wait_s",
        "disconnects_on_outage",
        "has_migrations",
        "overload",
        "bytes_per_s",
        "has_rare_cases",
        "has_rare_programs",
    ):
        del saved["plan"][name]
    path.write_bytes(msgspec.json.encode(saved))
    assert read_replay(path).plan == draw_plan(7)


@pytest.mark.parametrize("seed", [4, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(5, 20))])
def test_mixed_seeds_break_no_rule(seed):
    assert run_plan(plan_of(seed), Trace()).violation is None


@pytest.mark.slow
def test_lease_does_not_end_early_after_a_leader_that_has_restarted(monkeypatch):
    monkeypatch.setitem(SHARES, "rare programs", 0.0)
    assert run_plan(plan_of(15100263), Trace()).violation is None


@pytest.mark.slow
def test_confirmed_read_stays_valid_when_its_leader_is_deposed():
    assert run_plan(plan_of(16100954), Trace()).violation is None


@pytest.mark.slow
def test_retried_command_stays_refused_if_a_later_one_of_its_pipeline_was_executed():
    assert run_plan(plan_of(16100788), Trace()).violation is None


@pytest.mark.slow
@pytest.mark.parametrize("seed", [8, 10, 18])
def test_mixed_seed_gives_the_same_run_each_time(seed):
    assert len({run_plan(plan_of(seed, 8.0), Trace()).checksum for _ in range(2)}) == 1


@pytest.mark.campaign(extends=test_mixed_seeds_break_no_rule)
@pytest.mark.parametrize("first", range(1_000, 4_000, 100))
def test_campaign_of_mixed_seeds(first):
    assert [seed for seed in range(first, first + 100) if run_plan(plan_of(seed), Trace()).violation] == []


@pytest.mark.slow
def test_script_that_is_refused_for_lack_of_room_counts_as_not_executed():
    workloads = Workload.SCRIPTS, Workload.OBJECTS, Workload.COUNTERS, Workload.DEADLINES
    plan = replace(with_shortages(draw_plan(4313000, duration_s=20.0)), workloads=workloads)
    assert run_plan(plan, Trace()).violation is None


@pytest.mark.ci
@pytest.mark.parametrize("seed", [1, 2, 4])
def test_seed_with_scripts_runs_without_them_if_lua_is_missing(without_lua, seed):
    assert run_plan(apply_mix(draw_plan(seed, None, 10.0)), Trace()).violation is None


def test_plan_with_scripts_is_refused_if_lua_is_missing(without_lua):
    with pytest.raises(PackageMissing, match="pip install lupa"):
        run_plan(replace(draw_plan(1), script_clients=1), Trace())


@pytest.mark.parametrize("option", ["--upgrades", "--long-commands", "--locks", "--shortages", "--overlap", "--watch"])
def test_option_adds_its_feature_to_no_plan_with_bounds_on_time(plans_of, option):
    assert [plan.seed for plan in plans_of(option) if plan.overload or plan.has_drills] == []


def test_upgrades_exclude_the_rare_programs_as_in_a_mix(plans_of):
    assert [plan.seed for plan in plans_of("--upgrades") if plan.has_rare_programs] == []


def test_fixed_membership_changes_no_voter_and_loses_no_disk(plans_of):
    for plan in plans_of("--fixed-membership"):
        assert plan.change_every_s is None
        assert not plan.founds_in_turn
        assert FaultKind.LOSE_DISK not in {*plan.allowed, *plan.fault_every_s}


@pytest.mark.ci
@pytest.mark.lua
def test_write_before_all_founders_vote_is_found(monkeypatch):
    monkeypatch.setattr(FoundingWait, "is_pending", lambda self: False)
    plan = next(plan for seed in range(1, 101) if (plan := plan_of(seed, 3.0)).founds_in_turn and plan.servers > 2)
    assert run_plan(plan, Trace()).violation.rule == "a new cluster stores nothing until all founders vote"
