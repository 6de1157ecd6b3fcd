"""Runs of a small cluster: scenes made for a step, random ones by seed, and the reduction of a run that fails."""

import random
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from tfraft.course.progress import GROUPS
from tfraft.course.server import LEADER, Server
from tfraft.course.student import Broken, Mistake, Rule, Student
from tfraft.course.world import EMPTY, Action, CourseWorld, Evidence, Logs, Observer
from tfraft.record import record

ACTIONS_OF_A_SEED: Final = 60
MAX_RUNS: Final = 300
"""Maximum number of runs that are tried to reduce a failing one."""

Play = Callable[[Any], None]
"""Performs actions on a cluster."""


@record
class CourseScene:
    """A situation that shows a typical mistake. `play` performs actions on a cluster that starts with these logs.

    The scene passes only if those in `also` pass, too."""

    title: str
    play: Play
    logs: Logs = EMPTY
    also: tuple["CourseScene", ...] = ()
    checks_progress: bool = True


@record
class Run:
    """Actions on a cluster that starts with these logs, and the first mistake in them, with its harm, if there was one.

    `rules` are the rule of this mistake and a rule of safety that was broken after it, if any."""

    logs: Logs
    actions: Sequence[Action]
    mistake: Mistake | None
    rules: tuple[Rule, ...] = ()
    evidence: Evidence | None = None
    harmed: Rule | None = None
    """The guarantee whose loss has ended the run."""


def run_actions(
    world: type[CourseWorld], student: Student, logs: Logs, play: Play, observer: Observer | None = None
) -> Run:
    """Run `play` with a new cluster."""
    try:
        cluster = world(student, logs, observer)
    except Broken as broken:
        return Run(logs, [], broken.mistake, (broken.mistake.rule,))
    end = None
    try:
        play(cluster)
    except Broken as broken:
        end = broken.mistake
    except (LookupError, TypeError):
        if not cluster.mistakes:  # After a mistake, a scene may not find the state that it expects.
            raise
    harmed = end.rule if end is not None and end.harm else None
    evidence = cluster.mistakes
    if not evidence and end is not None:
        call = student.last_call
        mistake = end if end.harm else replace(end, function=call.function)
        evidence = [Evidence(mistake, call, len(cluster.performed), cluster.reports)]
    if not evidence:
        return Run(logs, cluster.performed, None)
    rules = [found.mistake.rule for found in evidence]
    if harmed is not None and harmed.is_safety and not rules[-1].is_safety:
        rules.append(harmed)
    mistake = replace(evidence[0].mistake, harm=end.harm if end else "")
    return Run(logs, cluster.performed, mistake, tuple(rules), evidence[0], harmed)


def replayed(
    world: type[CourseWorld], student: Student, logs: Logs, actions: Sequence[Action], observer: Observer | None = None
) -> Run:
    """Run these actions again, as far as they are possible."""
    return run_actions(world, student, logs, lambda cluster: cluster.replay(actions), observer)


def run_scene(world: type[CourseWorld], student: Student, scene: CourseScene) -> Iterator[Run]:
    """The runs of a scene, each of which ends with the checks of progress."""

    def play(cluster: CourseWorld) -> None:
        scene.play(cluster)
        if scene.checks_progress and not any(found.mistake.rule.is_safety for found in cluster.mistakes):
            cluster.finish(*GROUPS)

    yield run_actions(world, student, scene.logs, play)
    for other in scene.also:
        yield from run_scene(world, student, other)


def random_run(world: type[CourseWorld], seed: int) -> tuple[Logs, Play]:
    """Random logs and random actions for a seed. They are reproducible if the student's code is deterministic."""
    rng = random.Random(seed)
    logs = tuple(() if world.starts_empty else _random_log(rng) for _ in range(rng.choice((3, 3, 4, 5))))

    def play(cluster: CourseWorld) -> None:
        # Single messages in any order find races. Whole moves get further, to logs that several leaders have written.
        share_of_moves = rng.choice((0, 0.1, 0.5))
        for _ in range(ACTIONS_OF_A_SEED):
            if len(cluster.performed) >= ACTIONS_OF_A_SEED:
                break
            if rng.random() < share_of_moves:
                random_move(cluster, rng)
            else:
                cluster.act(*cluster.random_action(rng))
        cluster.finish(rng.choice(GROUPS))

    return logs, play


def _random_log(rng: random.Random) -> tuple[int, ...]:
    """A log of terms 1 and 2. Entries with the same index and term are the same in all logs, as §3.5 requires."""
    later_term = rng.choice((1, 2))
    later_entries = rng.randrange(4)
    return (1,) + (later_term,) * later_entries


def random_move(cluster: CourseWorld, rng: random.Random) -> None:
    """Several actions that belong together, in a part of the cluster: an election, or a write and its replication."""
    leaders = [server for server in cluster.servers.values() if server.role == LEADER]
    chance = rng.random()
    if chance < 0.2 and (special := cluster.special_action(rng)):
        cluster.act(*special)
    elif chance < 0.3 and cluster.in_flight:
        cluster.deliver_among(rng.sample(list(cluster.servers), rng.randint(2, len(cluster.servers))))
    elif chance < 0.65 and leaders:
        leader = rng.choice(leaders) if rng.random() < 0.3 else max(leaders, key=lambda server: server.current_term)
        for _ in range(rng.choice((0, 1, 1, 1, 2))):
            cluster.write(leader.server_id)
        followers = _some_others(leader, rng)
        cluster.catch_up(leader.server_id, *followers[: rng.choice((0, 1, 9, 9))])
    elif others := [server for server in cluster.servers.values() if server.role != LEADER]:
        candidate = rng.choice(others)
        voters = _some_others(candidate, rng)
        # In a term that has a leader already, or in one that is new to its voters.
        term = 1 + max((cluster.servers[voter].current_term for voter in voters), default=0)
        if leaders and rng.random() < 0.5:
            term = rng.choice(leaders).current_term
        for _ in range(min(term - candidate.current_term - 1, 10)):
            cluster.timeout(candidate.server_id)
        cluster.elect(candidate.server_id, *voters)


def _some_others(server: Server, rng: random.Random) -> list[str]:
    """Just enough for a majority."""
    return rng.sample(server.others, min(server.others_for_majority, len(server.others)))


def shrink(world: type[CourseWorld], student: Student, run: Run) -> Run:
    """A shorter run that breaks the same rule, with the same kind of harm."""
    tries = MAX_RUNS

    def attempt(logs: Logs, actions: Sequence[Action]) -> bool:
        nonlocal run, tries
        tries -= 1
        if tries < 0:
            return False
        again = replayed(world, student, logs, actions)
        if again.rules[:1] != run.rules[:1] or again.harmed != run.harmed:
            return False
        run = again
        return True

    before = None
    while run is not before:
        before = run
        for size in (16, 4, 2, 1):
            for start in reversed(range(0, len(run.actions), size)):
                if start < len(run.actions):
                    attempt(run.logs, [*run.actions[:start], *run.actions[start + size :]])
        if len(run.logs) > 3:
            attempt(run.logs[:-1], run.actions)
        if any(run.logs) and not attempt(tuple(() for _ in run.logs), run.actions):
            for place in range(len(run.logs)):
                if run.logs[place]:
                    attempt((*run.logs[:place], run.logs[place][:-1], *run.logs[place + 1 :]), run.actions)
    return run
