"""The mix of features that each seed of `tf-raft simulate` draws."""

from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from tfraft.cli.app import run
from tfraft.cli.commands import simulate
from tfraft.errors import PackageMissing
from tfraft.testing.simulator.mix import DURATION_S, SHARES, mixed
from tfraft.testing.simulator.plan import FaultKind, Workload, draw_plan, with_locks, with_shortages
from tfraft.testing.simulator.replays import read_replay, write_replay
from tfraft.testing.simulator.seeds import run_plan
from tfraft.testing.simulator.trace import Trace

FEATURES = {
    *("upgrades", "long commands", "locks", "shortages", "overlapping round trips", "a watch", "queues", "drills"),
    *("scripts of Redis clients", "races at deadlines", "the Python client", "small limits", "scripts", "objects"),
    *("random pipelines of Redis clients", "an outage", "migrations", "an overload", "rare cases"),
}


def plan_of(seed, duration_s=DURATION_S):
    return mixed(draw_plan(seed, duration_s=duration_s))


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
    left = {"upgrades", "long commands", "shortages", "small limits", "an outage"}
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


ONCE_FAILED = {
    "pop at a server that does not know the cluster version yet": 5270423,
    "request whose connection is reset at each attempt": 5270334,
    "voter that needs a snapshot of many pieces": 5270395,
    "script that is refused behind slow ones": 6100211,
    "snapshot that is durable before the first save": 6500108,
    "slow cluster with the waiter of an earlier run": 6600182,
    "lagging server with the waiter of an earlier run": 6700054,
    "timeout of a waiter at a server that is cut off": 6700122,
    "call that writes the same value as the pipeline before it": 8300724,
    "slow snapshot that did not fit on a disk that has room again": 8400244,
    "slow read that outlasts the drills": 8700294,
    "drill that follows a congested link": 8800355,
    "more Python programs than a slow cluster with two sessions can serve": 5701257,
    "burst that takes longer than a shortened timeout": 5702094,
    "read before QUIT whose leader fails": 5702109,
    "callback that is cancelled during a pause": 9100340,
    "backlog of a leader that sends one entry at a time": 9200194,
}


@pytest.mark.slow
@pytest.mark.parametrize("seed", ONCE_FAILED.values(), ids=ONCE_FAILED)
def test_seeds_that_once_failed_break_no_rule(seed, monkeypatch):
    for later_feature in ("migrations", "overload", "overload of commands", "rare cases"):
        monkeypatch.setitem(SHARES, later_feature, 0.0)
    assert run_plan(plan_of(seed), Trace()).violation is None


@pytest.mark.slow
@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(9300130, id="two pipelines of a session"),
        pytest.param(9300218, id="overload that draws no fault"),
        pytest.param(9410171, id="snapshot after a pipeline was cut"),
        pytest.param(9410249, id="pipeline at a server that is cut off"),
        pytest.param(219, id="replaced leader whose old configuration fulfils a request"),
        pytest.param(9720368, id="retried pipeline that reports a refusal of its first attempt"),
        pytest.param(9720234, id="once key after an outage, with one entry per round trip"),
        pytest.param(7770310, id="once key after an outage, with 200 bytes per round trip"),
        pytest.param(9730060, id="Redis port that resends batches which are merely queued"),
        pytest.param(9730253, id="overtaken write whose retry ends with the refusal of another"),
        pytest.param(7770303, id="calls that fit into their timeout only without their commits"),
    ],
)
def test_later_seeds_that_once_failed_break_no_rule(seed, monkeypatch):
    monkeypatch.setitem(SHARES, "overload of commands", 0.0)
    monkeypatch.setitem(SHARES, "rare cases", 0.0)
    assert run_plan(plan_of(seed), Trace()).violation is None


@pytest.mark.slow
@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(95, id="Redis connection behind a chain of large batches"),
        pytest.param(171, id="Redis connection behind the large pipeline of another"),
        pytest.param(102, id="pipeline of slow built-in reads"),
        pytest.param(517, id="follower whose pings wait behind large entries"),
        pytest.param(9800104, id="combined call that loses its place in a long backlog"),
        pytest.param(9800121, id="turn whose scripts outlast the election timeout"),
        pytest.param(9810144, id="slow read that waits while the voters change"),
        pytest.param(9810247, id="small write that seems to commit a large message quickly"),
        pytest.param(9810548, id="built-in writes that barely fit into their timeout"),
        pytest.param(9810828, id="hanging disk that gets no save"),
        pytest.param(9811037, id="first write after the repair that waits behind a backlog"),
        pytest.param(9811433, id="write in a session that its client has closed"),
        pytest.param(9920113, id="server that ends in an event with a slow call"),
        pytest.param(9920891, id="winner that a second candidate deposes at once"),
        pytest.param(9920923, id="refused script whose once key outlives its session"),
        pytest.param(9920126, id="slow commands that a draft would execute for a renewal"),
        pytest.param(12301284, id="slow reads of one pipeline in several forwarded batches"),
        pytest.param(12301394, id="call from a cut batch that later calls overtake"),
        pytest.param(12301494, id="commits that always leave the same client the most room"),
        pytest.param(12310663, id="writes that clean up and time out again and again"),
        pytest.param(12311122, id="delayed call of a client that is not the next one when a turn begins"),
        pytest.param(12311170, id="rest of a pipeline behind an unknown outcome, at a node that is behind"),
        pytest.param(12312168, id="followers that replay slow commands only after their leader"),
        pytest.param(12330235, id="repetition that makes room in a full session within a pipeline"),
        pytest.param(12351316, id="pipeline whose SESSION commands need one trip after another"),
        pytest.param(12351426, id="such a pipeline after an election"),
        pytest.param(12360068, id="copy that joins its refused original in the turn of its commit"),
        pytest.param(12500176, id="pipeline of scripts while the leader may send only one entry at a time"),
        pytest.param(14000205, id="call that reaches the new leader just before its timeout"),
        pytest.param(14100428, id="bulk load that waits in the backlog of the leader when its client leaves"),
        pytest.param(14300486, id="claim of a job that waits long for its commit, with Python 3.14"),
        pytest.param(2, id="SESSION RUN with an old number that a gateway repeats in order"),
        pytest.param(267, id="renewal behind a script and a long tail"),
    ],
)
def test_seeds_with_slow_commands_or_narrow_links_break_no_rule(seed, monkeypatch):
    monkeypatch.setitem(SHARES, "rare cases", 0.0)
    assert run_plan(plan_of(seed), Trace()).violation is None


@pytest.mark.slow
def test_leader_with_a_late_wall_clock_can_be_ahead_of_a_predecessor_that_has_restarted(monkeypatch):
    monkeypatch.setitem(SHARES, "rare programs", 0.0)
    assert run_plan(plan_of(15100263), Trace()).violation is None


@pytest.mark.slow
def test_confirmed_read_stays_valid_when_its_leader_is_deposed():
    assert run_plan(plan_of(16100954), Trace()).violation is None


@pytest.mark.slow
def test_retried_command_stays_refused_if_a_later_one_of_its_pipeline_was_executed():
    assert run_plan(plan_of(16100788), Trace()).violation is None


@pytest.mark.slow
def test_answer_just_before_the_next_batch_does_not_double_the_window_of_a_follower():
    assert run_plan(plan_of(16101249), Trace()).violation is None


@pytest.mark.slow
def test_client_never_sees_that_its_write_was_recalled():
    assert run_plan(plan_of(16101408), Trace()).violation is None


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
def test_write_that_waits_for_the_cluster_version_is_followed_into_the_log():
    plans = (with_locks(draw_plan(seed, duration_s=1.5)) for seed in (36, 65, 94, 96))
    assert [plan.seed for plan in plans if run_plan(plan, Trace()).violation] == []


@pytest.mark.ci
@pytest.mark.parametrize("seed", [1, 2, 4])
def test_seed_with_scripts_runs_without_them_if_lua_is_missing(without_lua, seed):
    assert run_plan(mixed(draw_plan(seed, None, 10.0)), Trace()).violation is None


def test_plan_with_scripts_is_refused_if_lua_is_missing(without_lua):
    with pytest.raises(PackageMissing, match="pip install lupa"):
        run_plan(replace(draw_plan(1), script_clients=1), Trace())


def test_fixed_membership_changes_no_voter_and_loses_no_disk(plans_of):
    for plan in plans_of("--fixed-membership"):
        assert plan.change_every_s is None
        assert FaultKind.LOSE_DISK not in {*plan.allowed, *plan.fault_every_s}
