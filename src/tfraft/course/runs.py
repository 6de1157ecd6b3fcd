"""Runs of a small cluster: scenes made for a step, random actions by seed, and the reduction of a run that fails."""

import random
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

from tfraft.course.student import Broken, Mistake, Student
from tfraft.course.world import EMPTY, Action, CourseWorld, Logs
from tfraft.record import record

ACTIONS_OF_A_SEED: Final = 150
MAX_RUNS: Final = 400
"""Maximum number of runs that are tried to reduce a failing one."""


@record
class CourseScene:
    """A situation that shows a typical mistake. `play` performs actions on a cluster that starts with these logs."""

    title: str
    play: Callable[[Any], None]
    logs: Logs = EMPTY


@record
class Run:
    """Actions on a cluster that starts with these logs, and the mistake that has ended the run, if there was one."""

    logs: Logs
    actions: Sequence[Action]
    mistake: Mistake | None


def run_actions(world: type[CourseWorld], student: Student, logs: Logs, play: Callable[[Any], None]) -> Run:
    """Run `play` with a new cluster."""
    actions: list[Action] = []
    try:
        cluster = world(student, logs)
        actions = cluster.performed
        play(cluster)
    except Broken as broken:
        return Run(logs, actions, broken.mistake)
    return Run(logs, actions, None)


def random_run(world: type[CourseWorld], seed: int) -> tuple[Logs, Callable[[CourseWorld], None]]:
    """Random logs and random actions for a seed. They are reproducible if the student's code is deterministic."""
    rng = random.Random(seed)
    logs = tuple(() if world.starts_empty else _random_log(rng) for _ in range(rng.choice((3, 3, 4, 5))))

    def play(cluster: CourseWorld) -> None:
        for _ in range(ACTIONS_OF_A_SEED):
            cluster.act(*cluster.random_action(rng))

    return logs, play


def _random_log(rng: random.Random) -> tuple[int, ...]:
    """A log of terms 1 and 2. Entries with the same index and term are the same in all logs, as §3.5 requires."""
    return (1,) + (rng.choice((1, 2)),) * rng.randrange(4)


def shrink(world: type[CourseWorld], student: Student, run: Run) -> Run:
    """A shorter run that breaks the same rule."""
    tries = MAX_RUNS
    assert run.mistake is not None
    rule = run.mistake.rule
    found = True
    while found and tries > 0:
        found = False
        for logs, actions in _shorter(run):
            tries -= 1
            again = run_actions(world, student, logs, lambda cluster, actions=actions: cluster.replay(actions))  # type: ignore[misc]
            if again.mistake is not None and again.mistake.rule == rule:
                run, found = again, True
                break
            if tries == 0:
                break
    return run


def _shorter(run: Run) -> Iterator[tuple[Logs, Sequence[Action]]]:
    """Smaller versions of the run: without a server, some entries of a log, or some actions, starting with many."""
    if len(run.logs) > 3:
        yield run.logs[:-1], run.actions
    if any(run.logs):
        yield tuple(() for _ in run.logs), run.actions
    size = len(run.actions) // 2
    while size:
        for start in range(len(run.actions) - size, -1, -size):
            yield run.logs, [*run.actions[:start], *run.actions[start + size :]]
        size //= 2
    for place, log in enumerate(run.logs):
        if log:
            yield (*run.logs[:place], log[:-1], *run.logs[place + 1 :]), run.actions
