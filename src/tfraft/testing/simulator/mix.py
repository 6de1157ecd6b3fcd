"""The mix of a seed: the optional features that its run has, in addition to its basic plan (`plan.py`).

As with faults, each seed has only some of the features. One feature may hide the effects of another, and all at once
would be slow.
"""

from dataclasses import replace
from typing import Final

from tfraft.core.config import RaftConfig
from tfraft.node.settings import MIN_SCRIPT_MEMORY_BYTES, NodeSettings
from tfraft.resp.gateway.deadlines import ANSWER_WAIT_S
from tfraft.store.scripting.runtime import has_lua
from tfraft.testing.simulator.checks.quorum import tolerates_a_failure
from tfraft.testing.simulator.plan import (
    FaultKind,
    Overload,
    Plan,
    SlowWork,
    Workload,
    limit_faults,
    remove_data_faults,
    with_locks,
    with_long_commands,
    with_shortages,
    with_upgrades,
    with_watch,
)
from tfraft.testing.simulator.random_streams import Draw, RandomStreams, pick, uniform

SHARES: Final = {
    "drills": 0.25,
    "narrow link": 0.2,
    "python": 0.6,
    "Redis programs": 0.6,
    "outage": 0.25,
    "overload": 0.2,
    "overload of commands": 0.16,
    "overload without faults": 0.6,
    "calm": 0.15,
    "upgrades": 0.2,
    "long commands": 0.15,
    "shortages": 0.25,
    "overlap": 0.3,
    "locks": 0.15,
    "watch": 0.15,
    "queues": 0.3,
    "scripts": 0.55,
    "objects": 0.25,
    "migrations": 0.2,
    "races": 0.4,
    "small limits": 0.4,
    "disconnects": 0.15,
    "bursts": 0.7,
    "rare cases": 0.5,
    "rare programs": 0.7,
    "founding": 0.25,
}
"""The probability that a seed has each feature. Of drills, overloads and calm, only the first that is drawn applies."""
DURATION_S: Final = 24.0
"""The default duration of a run. More seeds, each with another mix, find more than longer runs."""
PACED_LOG_BYTES: Final = 2_000
"""With this limit for the log, a few writes during a snapshot are enough to make the next ones wait for it."""
SLOW_CALLS_S: Final = (0.12, 0.2, 0.3)
FITTING_QUEUE_S: Final = (5.5, 8.0)
LONG_QUEUE_S: Final = (12.0, 35.0)
PIPELINE_S: Final = (6.0, 18.0)
"""The range of the total duration of the calls, for each kind of overload. Python clients time out after 10 s."""
SLOW_COMMANDS: Final = (SlowWork.WRITE, SlowWork.WRITE, SlowWork.BYTES, SlowWork.BYTES, SlowWork.READ, SlowWork.BULK)
"""Repeated kinds are more likely."""
ABANDONED_WORK: Final = 3 * (SlowWork.BULK,) + 3 * (SlowWork.READ,) + (SlowWork.WRITE, SlowWork.CODE)
GUESS_FACTORS: Final = (0.5, 1.25, 4.0)
LEAVES_AFTER_S: Final = (None, None, 2.0, 3.0)
"""A busy server reads its sockets only between slow calls, so it may take a shorter wait for none."""
NARROW_BYTES_PER_S: Final = 1e6
BANDWIDTHS: Final = (NARROW_BYTES_PER_S, 12.5e6, 125e6)
MIGRATED_BYTES: Final = 900
"""A limit for the effects of a script. A migration of the shop fits; scripts that should exceed the limit still do."""
SHORTEST_HEARTBEAT_S: Final = 0.125
"""The shortest heartbeat interval. With a shorter one, heartbeats would take most of the time of a run."""


def has(plan: Plan, feature: str) -> bool:
    """Whether the mix of the seed has this feature."""
    if feature in ("scripts", "races") and not has_lua():
        return False
    return RandomStreams(plan.seed).stream("mix?", feature)() < SHARES[feature]


def with_whole_servers(plan: Plan) -> Plan:
    """`plan` with Redis ports like those of `tf-raft serve`, and with fewer heartbeats and clients, for speed."""
    draw = RandomStreams(plan.seed).stream("mix", "servers")
    config = plan.config
    heartbeat_s = max(config.heartbeat_interval_s, min(SHORTEST_HEARTBEAT_S, config.election_timeout_s / 2))
    plan = replace(
        plan,
        has_whole_servers=True,
        has_small_limits=has(plan, "small limits"),
        answer_wait_s=pick(RandomStreams(plan.seed).stream("mix", "answer wait"), (0.3, 1.0, ANSWER_WAIT_S)),
        bytes_per_s=pick(RandomStreams(plan.seed).stream("mix", "bandwidth"), BANDWIDTHS),
        disconnects_on_outage=has(plan, "disconnects"),
        config=replace(config, heartbeat_interval_s=heartbeat_s),
        settings=replace(
            plan.settings,
            mark_every=pick(draw, (16, 128, 128)),
            script_memory_bytes=MIN_SCRIPT_MEMORY_BYTES,
            pings_leader=True,
        ),
        clients=min(plan.clients, 4),
        think_time_s=max(plan.think_time_s, 0.4),
    )
    if plan.has_small_limits and draw() < 0.5:
        return replace(plan, settings=replace(plan.settings, snapshot_log_bytes=PACED_LOG_BYTES))
    return plan


def with_drawn_clients(plan: Plan) -> Plan:
    """`plan` with the clients and the operations of its mix."""
    draw = RandomStreams(plan.seed).stream("mix", "clients")
    if has(plan, "scripts"):
        plan = replace(plan, workloads=(*plan.workloads, Workload.SCRIPTS), redis_clients=0, script_clients=4)
    if has(plan, "objects"):
        plan = replace(plan, workloads=(*plan.workloads, Workload.OBJECTS))
    if has(plan, "overlap"):
        config = replace(plan.config, overlap_from_s=pick(draw, (0.0001, RaftConfig().overlap_from_s)))
        plan = replace(plan, config=config, latency_s=0.005, redis_clients=6 - plan.script_clients)
    if has(plan, "bursts") or has(plan, "overlap"):
        plan = replace(plan, burst_every_s=uniform(draw, 1.5, 3.0))
    if has(plan, "migrations"):
        plan = with_migrations(plan)
    if has(plan, "locks"):
        plan = with_locks(plan)
    if has(plan, "watch"):
        plan = with_watch(plan)
    return replace(
        plan,
        queue_clients=3 if has(plan, "queues") else 0,
        has_races=has(plan, "races"),
        has_python_client=has(plan, "python"),
        redis_programs=2 if has(plan, "Redis programs") else 0,
    )


def with_migrations(plan: Plan) -> Plan:
    """`plan` with a client that has an object migrated again and again."""
    return replace(plan, has_migrations=True, settings=replace(plan.settings, script_effect_bytes=MIGRATED_BYTES))


def with_drawn_faults(plan: Plan) -> Plan:
    """`plan` with the upgrades, long commands, shortages and outage of its mix."""
    if has(plan, "outage"):
        draw = RandomStreams(plan.seed).stream("mix", "outage")
        plan = replace(plan, outage=pick(draw, (FaultKind.PAUSE, FaultKind.CRASH_ALL)))
    if has(plan, "upgrades"):
        plan = with_upgrades(plan)
    if has(plan, "shortages"):
        plan = with_shortages(plan)
    if has(plan, "long commands"):
        plan = with_long_commands(plan)
    return plan


def with_limits_only(plan: Plan) -> Plan:
    """`plan` with small limits, and without faults that could excuse a refusal or a stall."""
    plan = replace(plan, has_small_limits=True, change_every_s=None, transfer_every_s=None, priorities=False)
    return limit_faults(plan, frozenset())


def with_overload(plan: Plan, work: SlowWork = SlowWork.CODE) -> Plan:
    """`plan` with slow calls.

    These need the default time limit for scripts. Endless scripts would take too long to reach it, so the script
    clients are removed."""
    settings = replace(plan.settings, script_time_limit_s=NodeSettings().script_time_limit_s)
    draw = RandomStreams(plan.seed).stream("mix", "overload")
    load = draw_overload(draw, work)
    plan = replace(
        plan,
        overload=replace(load, guess_factor=pick(draw, GUESS_FACTORS)),
        settings=settings,
        workloads=tuple(workload for workload in plan.workloads if workload is not Workload.SCRIPTS),
        script_clients=0,
        redis_clients=2,
    )
    if work is SlowWork.BYTES:  # The drawn limits, such as snapshots in pieces of 64 bytes, are for short values.
        plan = replace(plan, bytes_per_s=NARROW_BYTES_PER_S)
    elif work is SlowWork.BULK:
        plan = replace(plan, bytes_per_s=max(BANDWIDTHS))
    elif not has(plan, "overload without faults"):
        return with_drawn_faults(plan)
    plan = limit_faults(with_healthy_cluster(plan), frozenset())
    return replace(plan, has_python_client=False, lock_clients=0, queue_clients=0, redis_programs=0, has_races=False)


def draw_overload(draw: Draw, work: SlowWork) -> Overload:
    """A queue that fits into the timeouts, one that does not, or a pipeline."""
    call_s = pick(draw, SLOW_CALLS_S)
    has_scripts = draw() < 0.5 and has_lua() and work is SlowWork.CODE
    range_s = pick(draw, (FITTING_QUEUE_S, LONG_QUEUE_S, PIPELINE_S))
    count = int(uniform(draw, *range_s) / call_s)
    if range_s is PIPELINE_S:
        return Overload(
            call_s, has_scripts, pipeline_length=count, work=work, leaves_after_s=pick(draw, LEAVES_AFTER_S)
        )
    clients = pick(draw, (1, 2, 3))
    return Overload(
        call_s, has_scripts, python_clients=clients, tasks=count // clients, repeats=draw() < 0.6, work=work
    )


def with_abandoned_pipeline(plan: Plan) -> Plan:
    """`plan` with a slow pipeline whose client leaves, or closes its sending side."""
    draw = RandomStreams(plan.seed).stream("mix", "abandoned pipeline")
    work = pick(draw, ABANDONED_WORK)
    leaves_after_s = None if work in (SlowWork.WRITE, SlowWork.CODE) else uniform(draw, 2.0, 3.0)
    load = Overload(max(SLOW_CALLS_S), has_lua(), pipeline_length=41, work=work, leaves_after_s=leaves_after_s)
    without_faults = with_overload(plan, SlowWork.BULK)
    return replace(without_faults, overload=load)


def with_drills(plan: Plan) -> Plan:
    """`plan` with one fault at a time in a healthy cluster."""
    redis_clients = max(plan.redis_clients, 4 - plan.script_clients)
    return replace(with_healthy_cluster(plan), has_drills=True, has_python_client=True, redis_clients=redis_clients)


def with_narrow_link_drill(plan: Plan, *, needs_snapshot: bool) -> Plan:
    """`plan`, which has drills, with a follower that returns behind a narrow link."""
    return replace(
        plan,
        has_narrow_link_drill=True,
        config=replace(plan.config, keep_entries=0) if needs_snapshot else plan.config,
        # The drawn limits cause a snapshot every few writes, and each would start the transfer again.
        settings=replace(
            plan.settings,
            snapshot_log_entries=NodeSettings().snapshot_log_entries,
            snapshot_log_bytes=NodeSettings().snapshot_log_bytes,
        ),
        # With random delays, a simulated disk would shuffle the pieces of a snapshot. A real one reads them in order.
        save_time_s=0.0,
    )


def with_healthy_cluster(plan: Plan) -> Plan:
    """`plan` without random faults, and with the default timeouts and limits, so that time can be checked."""
    config = RaftConfig(max_inflight=8, lease_reads=plan.config.lease_reads, overlap_from_s=plan.config.overlap_from_s)
    return replace(
        remove_data_faults(plan),
        has_small_limits=False,
        answer_wait_s=ANSWER_WAIT_S,
        config=config,
        settings=replace(plan.settings, session_timeout_s=3600.0, max_sessions=NodeSettings().max_sessions),
        fault_every_s={},
        strike_chance={},
        change_every_s=None,
        transfer_every_s=None,
        backup_every_s=None,
        priorities=False,
        clock_rates=(1.0, 1.0),
        jitter_s=min(plan.jitter_s, 0.002),
        turn_delay_s=min(plan.turn_delay_s, 0.0005),
        save_time_s=min(plan.save_time_s, 0.002),
        clients=1,
        readers=0,
    )


def apply_mix(plan: Plan, *, draws_clients: bool = True, draws_faults: bool = True, may_drill: bool = True) -> Plan:
    """`plan` with the mix of its seed.

    The flags leave out the clients of the mix, its faults, or the three special modes: drills, overload and calm."""
    plan = with_whole_servers(plan)
    if draws_clients:
        plan = with_drawn_clients(plan)
    if not draws_faults:
        return plan
    plan = replace(plan, has_rare_cases=draws_clients and has(plan, "rare cases"))
    if may_drill and tolerates_a_failure(plan.servers) and has(plan, "drills"):
        if has(plan, "narrow link"):
            needs_snapshot = RandomStreams(plan.seed).stream("mix", "narrow link")() < 0.5
            return with_narrow_link_drill(with_drills(plan), needs_snapshot=needs_snapshot)
        return with_drills(plan)
    has_overload = has(plan, "overload") or has(plan, "overload of commands")
    if may_drill and has_overload and plan.has_rare_cases:
        return with_abandoned_pipeline(plan)
    if may_drill and has(plan, "overload"):
        return with_overload(plan)
    if may_drill and has(plan, "overload of commands"):
        return with_overload(plan, pick(RandomStreams(plan.seed).stream("mix", "slow work"), SLOW_COMMANDS))
    if may_drill and has(plan, "calm"):
        return with_limits_only(plan)
    plan = replace(with_drawn_faults(plan), founds_in_turn=has(plan, "founding"))
    has_all_features = plan.upgrade_every_s is None
    return replace(plan, has_rare_programs=plan.has_rare_cases and has_all_features and has(plan, "rare programs"))
