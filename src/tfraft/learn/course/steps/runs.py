"""Runs a student's code on a small cluster, in scripted scenes and in random runs. Also shrinks a failing run.

A mistake is a broken rule, and its harm is what then happens to the cluster. The package `course` defines scene.
"""

import random
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from tfraft.learn.course.server import LEADER, Server
from tfraft.learn.course.steps.liveness import PARTICIPANT_SETS
from tfraft.learn.course.steps.world import EMPTY, Action, CourseWorld, Evidence, Logs, Observer
from tfraft.learn.course.student import Broken, Mistake, Rule, Student
from tfraft.support.record import record

ACTIONS_PER_RANDOM_RUN: Final = 60
MAX_SHRINK_ATTEMPTS: Final = 300
"""Maximum number of runs that `shrink` tries."""
_MAX_EXTRA_TIMEOUTS: Final = 10

Play = Callable[[Any], None]
"""Performs actions on a cluster."""


@record
class CourseScene:
    """A situation that shows a typical mistake. `play` performs actions on a cluster that starts with these logs.

    `also` lists further scenes that must pass. With `checks_progress`, the run ends with `liveness.py`'s checks."""

    title: str
    play: Play
    logs: Logs = EMPTY
    also: tuple[CourseScene, ...] = ()
    checks_progress: bool = True


@record
class Run:
    """The actions of a run, the logs that it began with, and its first mistake, if any.

    `rules[0]` is the rule that the mistake broke. `rules[1]`, if any, is a safety rule that was broken later.
    `evidence` says which call made the mistake, and when."""

    logs: Logs
    actions: Sequence[Action]
    mistake: Mistake | None
    rules: tuple[Rule, ...] = ()
    evidence: Evidence | None = None
    fatal_rule: Rule | None = None
    """The rule whose violation did harm, and so ended the run."""


def run_actions(
    cluster_class: type[CourseWorld], student: Student, logs: Logs, play: Play, observer: Observer | None = None
) -> Run:
    """Run `play` with a new cluster."""
    try:
        cluster = cluster_class(student, logs, observer)
    except Broken as broken:
        return Run(logs, [], broken.mistake, (broken.mistake.rule,))
    fatal_mistake = None
    try:
        play(cluster)
    except Broken as broken:
        fatal_mistake = broken.mistake
    except LookupError, TypeError:
        if not cluster.evidence:  # After a mistake, a scene may not find the state that it expects.
            raise
    fatal_rule = fatal_mistake.rule if fatal_mistake is not None and fatal_mistake.harm else None
    evidence = cluster.evidence
    if not evidence and fatal_mistake is not None:
        evidence = [_evidence_for(fatal_mistake, cluster)]
    if not evidence:
        return Run(logs, cluster.performed, None)
    rules = [found.mistake.rule for found in evidence]
    if fatal_rule is not None and fatal_rule.is_safety and not rules[-1].is_safety:
        rules.append(fatal_rule)
    mistake = replace(evidence[0].mistake, harm=fatal_mistake.harm if fatal_mistake else "")
    return Run(logs, cluster.performed, mistake, tuple(rules), evidence[0], fatal_rule)


def _evidence_for(fatal_mistake: Mistake, cluster: CourseWorld) -> Evidence:
    """The evidence for a mistake that has ended a run before any other mistake was recorded."""
    call = cluster.student.last_call
    # An error such as an exception comes from the last call. Harm may have its cause in any earlier call.
    mistake = fatal_mistake if fatal_mistake.harm else replace(fatal_mistake, function=call.function)
    return Evidence(mistake, call, len(cluster.performed), cluster.reports)


def replay_actions(
    cluster_class: type[CourseWorld],
    student: Student,
    logs: Logs,
    actions: Sequence[Action],
    observer: Observer | None = None,
) -> Run:
    """Run these actions again, as far as they are possible."""
    return run_actions(cluster_class, student, logs, lambda cluster: cluster.replay(actions), observer)


def run_scene(cluster_class: type[CourseWorld], student: Student, scene: CourseScene) -> Iterator[Run]:
    """The runs of a scene and of the scenes in its `also`.

    Each run ends with the liveness checks, unless the scene turns them off or safety is already broken."""

    def play(cluster: CourseWorld) -> None:
        scene.play(cluster)
        if scene.checks_progress and not any(found.mistake.rule.is_safety for found in cluster.evidence):
            cluster.finish(*PARTICIPANT_SETS)

    yield run_actions(cluster_class, student, scene.logs, play)
    for other in scene.also:
        yield from run_scene(cluster_class, student, other)


def random_run(cluster_class: type[CourseWorld], seed: int) -> tuple[Logs, Play]:
    """Random logs and random actions for a seed. They are reproducible if the student's code is deterministic."""
    rng = random.Random(seed)
    server_count = rng.choice((3, 3, 4, 5))  # Half of the clusters have three servers.
    logs = tuple(() if cluster_class.starts_empty else _random_log(rng) for _ in range(server_count))

    def play(cluster: CourseWorld) -> None:
        # Single messages in any order find races. Moves (a whole election or replication) reach deeper states, such as
        # logs that several leaders have written.
        move_probability = rng.choice((0, 0.1, 0.5))
        for _ in range(ACTIONS_PER_RANDOM_RUN):
            if len(cluster.performed) >= ACTIONS_PER_RANDOM_RUN:
                break
            if rng.random() < move_probability:
                random_move(cluster, rng)
            else:
                cluster.act(*cluster.random_action(rng))
        cluster.finish(rng.choice(PARTICIPANT_SETS))

    return logs, play


def _random_log(rng: random.Random) -> tuple[int, ...]:
    """A log of terms 1 and 2. Entries with the same index and term are the same in all logs, as §3.5 requires."""
    later_term = rng.choice((1, 2))
    later_entries = rng.randrange(4)
    return (1,) + (later_term,) * later_entries


def random_move(cluster: CourseWorld, rng: random.Random) -> None:
    """Several actions that belong together, in a part of the cluster: an election, or a write and its replication."""
    leaders = [server for server in cluster.servers.values() if server.role == LEADER]
    # The thresholds are cumulative. If a move is impossible, the next one is tried.
    chance = rng.random()
    if chance < 0.2 and (special := cluster.special_action(rng)):
        cluster.act(*special)
    elif chance < 0.3 and cluster.in_flight:
        cluster.deliver_among(rng.sample(list(cluster.servers), rng.randint(2, len(cluster.servers))))
    elif chance < 0.65 and leaders:
        _write_and_replicate(cluster, leaders, rng)
    elif others := [server for server in cluster.servers.values() if server.role != LEADER]:
        _hold_election(cluster, rng.choice(others), leaders, rng)


def _write_and_replicate(cluster: CourseWorld, leaders: Sequence[Server], rng: random.Random) -> None:
    leader = rng.choice(leaders) if rng.random() < 0.3 else max(leaders, key=lambda server: server.current_term)
    cluster.write(leader.server_id, times=rng.choice((0, 1, 1, 1, 2)))
    followers = _some_others(leader, rng)
    reached_count = rng.choice((0, 1, len(followers), len(followers)))
    cluster.catch_up(leader.server_id, *followers[:reached_count])


def _hold_election(cluster: CourseWorld, candidate: Server, leaders: Sequence[Server], rng: random.Random) -> None:
    voters = _some_others(candidate, rng)
    # Run in a term that is new to the voters, or sometimes in a term that has a leader already.
    term = 1 + max((cluster.servers[voter].current_term for voter in voters), default=0)
    if leaders and rng.random() < 0.5:
        term = rng.choice(leaders).current_term
    # Each timeout raises the candidate's term by one, and `elect` adds the last timeout.
    for _ in range(min(term - candidate.current_term - 1, _MAX_EXTRA_TIMEOUTS)):
        cluster.timeout(candidate.server_id)
    cluster.elect(candidate.server_id, *voters)


def _some_others(server: Server, rng: random.Random) -> list[str]:
    """Random other servers, just enough to form a majority with this server."""
    return rng.sample(server.others, min(server.others_for_majority, len(server.others)))


def shrink(cluster_class: type[CourseWorld], student: Student, run: Run) -> Run:
    """A shorter run that breaks the same rule, with the same kind of harm.

    It tries to remove actions, the last server, and entries of the initial logs."""
    attempts_left = MAX_SHRINK_ATTEMPTS

    def adopt_if_it_still_fails(logs: Logs, actions: Sequence[Action]) -> bool:
        nonlocal run, attempts_left
        attempts_left -= 1
        if attempts_left < 0:
            return False
        again = replay_actions(cluster_class, student, logs, actions)
        if again.rules[:1] != run.rules[:1] or again.fatal_rule != run.fatal_rule:
            return False
        run = again
        return True

    before = None
    while run is not before:  # Repeat until a whole pass has adopted no shorter run.
        before = run
        for size in (16, 4, 2, 1):
            for start in reversed(range(0, len(run.actions), size)):
                if start < len(run.actions):
                    adopt_if_it_still_fails(run.logs, [*run.actions[:start], *run.actions[start + size :]])
        if len(run.logs) > 3:
            adopt_if_it_still_fails(run.logs[:-1], run.actions)
        if any(run.logs) and not adopt_if_it_still_fails(tuple(() for _ in run.logs), run.actions):
            for position in range(len(run.logs)):
                if run.logs[position]:
                    adopt_if_it_still_fails(
                        (*run.logs[:position], run.logs[position][:-1], *run.logs[position + 1 :]), run.actions
                    )
    return run
