"""Finds the harm of a mistake, and the line that causes it.

To find the harm, the run continues from the mistake, with elections, writes and restarts in random parts of the
cluster, until there are two leaders, a write is lost, or the cluster is stuck.

Each rule names a suspect among the lines that ran, such as the last line that wrote the wrong field. But a
wrong value may come from an earlier line, or from another call. So small edits of the lines are tried, and if one
makes all scenes pass, its line is the cause. The student is told only the line, not the edit.

Both searches are limited by counts and not by time, so a file always gets the same explanation.
"""

import random
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from tfraft.learn.course.steps.edits import CodeEdit, edits_of
from tfraft.learn.course.steps.liveness import PARTICIPANT_SETS
from tfraft.learn.course.steps.runs import CourseScene, Run, random_move, replay_actions, run_actions, run_scene
from tfraft.learn.course.steps.world import Action, CourseWorld
from tfraft.learn.course.student import ENDS, Mistake, Student

_MAX_ACTIONS: Final = 10_000
"""Maximum number of actions in the search for harm."""
_MOVES_PER_CONTINUATION: Final = 10
_MAX_EDITS: Final = 300
_MAX_SCENE_RUNS: Final = 150
"""Maximum number of runs of scenes in the search for an edit."""


def with_harm(world: type[CourseWorld], student: Student, failed: Sequence[Run]) -> tuple[int, Run]:
    """Continue one of these runs, which all break the same rule, until harm is done.

    Returns its index in `failed` and the longer run. If no harm is found, returns the first run unchanged."""
    rule = failed[0].rules[0]
    if rule.guarantee is None:
        return 0, failed[0]
    is_unsafe = any(run.rules[-1].is_safety for run in failed)
    harmful_runs = [(position, run) for position, run in enumerate(failed) if run.fatal_rule is not None]
    for position, run in harmful_runs:
        if not is_unsafe or (run.fatal_rule is not None and run.fatal_rule.is_safety):
            return position, run
    rng = random.Random(0)
    actions = 0
    max_actions = _MAX_ACTIONS if is_unsafe else _MAX_ACTIONS / 5
    while actions < max_actions:
        position = rng.randrange(len(failed))
        run = _continued(world, student, failed[position], rng)
        if run.fatal_rule is not None and run.fatal_rule.is_safety and run.rules[0] == rule:
            return position, run
        actions += len(run.actions) + _MOVES_PER_CONTINUATION
    for position, run in enumerate(failed[:5]):
        # No safety violation was found. Try to get the cluster stuck: run the liveness checks, one entry per request.
        checks = [
            Action(number, "recover", (group, "1"))
            for number, group in enumerate(PARTICIPANT_SETS, len(run.actions) + 1)
        ]
        stuck = replay_actions(world, student, run.logs, [*_until_mistake(run), *reversed(checks)])
        if stuck.fatal_rule is not None and stuck.rules[0] == rule:
            return position, stuck
    return harmful_runs[0] if harmful_runs else (0, failed[0])


def _until_mistake(run: Run) -> Sequence[Action]:
    assert run.evidence is not None
    return run.actions[: run.evidence.actions]


def _continued(world: type[CourseWorld], student: Student, run: Run, rng: random.Random) -> Run:
    def play(cluster: CourseWorld) -> None:
        cluster.replay(_until_mistake(run))
        for _ in range(_MOVES_PER_CONTINUATION):
            random_move(cluster, rng)

    return run_actions(world, student, run.logs, play)


def with_cause(world: type[CourseWorld], scenes: Sequence[CourseScene], student: Student, run: Run) -> Mistake:
    """The mistake of a run, with the line that a small edit shows to be its cause. `scenes` begins with failed ones."""
    assert run.mistake is not None
    mistake = run.mistake
    # Facts that end with a question already name the cause, as in "did you mean voted_for?".
    if run.evidence is None or mistake.rule == ENDS or mistake.facts.endswith("?"):
        return mistake
    ran = set(run.evidence.call.ran)
    edits = list(edits_of(student.outline.tree, {*world.api._writable, *world.api._readable}))

    def priority(edit: CodeEdit) -> tuple[int, bool]:
        """Prefer lines that ran in the failed call, and among equal ranks the suspected line."""
        rank = edit.rank if edit.line in ran else edit.rank + 2
        return rank, edit.line != mistake.line

    edits.sort(key=priority)
    scenes = list(scenes)
    runs_left = _MAX_SCENE_RUNS
    for edit in edits[:_MAX_EDITS]:
        try:
            with edit.applied():
                edited = student.edited()
        except SyntaxError, TypeError, ValueError:
            continue
        if replay_actions(world, edited, run.logs, run.actions).mistake is not None:
            continue
        for scene in scenes:
            runs_left -= 1
            if any(result.mistake for result in run_scene(world, edited, scene)):
                # Move this scene to the front: it will probably refute the next edit, too.
                scenes.sort(key=lambda other: other is not scene)
                break
        else:
            located = run.evidence.call.mistake(mistake.rule, "", edit.line)
            return replace(mistake, line=edit.line, helper=located.helper)
        if runs_left <= 0:
            break
    return mistake
