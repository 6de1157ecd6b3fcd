"""All steps of the course in their order, including the final one, and the check for each."""

import hashlib
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Final

from tfraft.errors import SettingError
from tfraft.learn.course.final.command import CommandProgram
from tfraft.learn.course.final.milestones import HINTS
from tfraft.learn.course.final.program import FileProgram, NodeProgram
from tfraft.learn.course.final.scenarios.cost import COST_SCENES
from tfraft.learn.course.final.scenarios.scenes import NODE_SEEDS, SCENES, NodeScene
from tfraft.learn.course.final.scenarios.snapshot_scenes import SNAPSHOT_SCENES
from tfraft.learn.course.final.verdict import OnFailure, OnProgress, check_node
from tfraft.learn.course.own_modules import packages_imported_by
from tfraft.learn.course.steps.check import SEEDS, OnResult, Report, check
from tfraft.learn.course.steps.order import STEPS, CourseStep, StepFiles
from tfraft.support.record import record
from tfraft.support.system.shell import quoted


@record
class FinalStep(StepFiles):
    """The step in which students write the whole node."""

    name: str
    summary: str
    scenes: tuple[NodeScene, ...]
    hints: tuple[str, ...]


AnyStep = CourseStep | FinalStep

NODE: Final = FinalStep(
    "node",
    "the whole server, on messages, timers and a disk, as clients see it (§6.3)",
    SCENES,
    tuple(hint for hints in HINTS.values() for hint in hints),
)
NODE_WITH_SNAPSHOTS: Final = replace(NODE, scenes=(*SCENES, *SNAPSHOT_SCENES, *COST_SCENES))
SYLLABUS: Final[dict[str, AnyStep]] = {**STEPS, NODE.name: NODE}
_CALLS_OF_A_PART: Final = 20
"""The page of the course takes 5 s without `before_run` for an endless loop, but a correct node can need a minute for
one run. Parts are counted in calls, because the page repeats a check to find the line, and needs the same parts."""


def step_named(name: str, snapshots: bool = False) -> AnyStep:
    """The step of this name. Raises SettingError if there is none."""
    if name.lower() not in SYLLABUS:
        example = f"tf-raft learn check STEP {quoted(name)}" if Path(name).suffix else ""
        raise SettingError(f"there is no step {name!r}; the steps are {', '.join(SYLLABUS)}", remedy=example)
    step = SYLLABUS[name.lower()]
    return NODE_WITH_SNAPSHOTS if snapshots and step is NODE else step


def files_to_run(own: Mapping[str, Path], solutions: Mapping[str, Path]) -> dict[str, Path]:
    """The files for a live cluster: the student's own for the first five steps, and solutions for missing steps.

    Raises SettingError if there is no code for elections or for the log.

    The solution of step 3 is left out, because it would replace the student's code of the first two steps."""
    required = () if "persistence" in own else ("election", "log")
    files = {step: solutions[step] for step in (*required, "snapshots", "membership") if step in solutions}
    files |= {step: path for step, path in own.items() if step in STEPS}
    if missing := [step for step in required if step not in files]:
        raise SettingError(f"a cluster needs your code for {' and '.join(missing)}")
    return files


def milestones_of(step: AnyStep) -> dict[str, list[str]]:
    """The titles of the scenes of each milestone. Only the final step has milestones."""
    milestones: dict[str, list[str]] = {}
    if isinstance(step, FinalStep):
        for scene in step.scenes:
            milestones.setdefault(scene.milestone.name.lower(), []).append(scene.title)
    return milestones


def seeds_of(step: AnyStep) -> int:
    """The number of random clusters with which a step is checked by default."""
    return NODE_SEEDS if isinstance(step, FinalStep) else SEEDS


def time_factor_of(step: AnyStep) -> int:
    """The factor for the default time limits of a step. A whole node saves hundreds of entries for a write."""
    if step is NODE_WITH_SNAPSHOTS:
        return 90
    return 6 if step is NODE else 1


def first_seed_of(secret: str | None) -> int:
    """The seed of the first random cluster. With a secret, students cannot know it."""
    if not secret:
        return 1
    digest = hashlib.sha256(secret.encode(errors="replace")).digest()
    return int.from_bytes(digest[:6])


def program_of(
    path: Path, command: Sequence[str], build: Sequence[str] = (), before_run: Callable[[], None] = lambda: None
) -> AbstractContextManager[NodeProgram]:
    """The whole node that a command starts or, if there is none, the one in a Python file."""
    return CommandProgram(command, before_run, build) if command else nullcontext(FileProgram(path, before_run))


def check_step(
    step: AnyStep,
    path: Path,
    seeds: int,
    before_run: Callable[[], None] = lambda: None,
    on_result: OnResult = lambda title, passed: None,
    first_seed: int = 1,
    on_progress: OnProgress = lambda text: None,
    on_failure: OnFailure | None = None,
) -> Report:
    """Check a student's file in this process.

    `before_run` is called before each run, and for a whole node also before each part of a run."""
    calls = count(1)

    def before_call() -> None:
        if next(calls) % _CALLS_OF_A_PART == 0:
            before_run()

    if isinstance(step, FinalStep):
        program = FileProgram(path, before_run, before_call)
        report = check_node(program, seeds, on_result, first_seed, step.scenes, on_progress, on_failure)
    else:
        report = check(step, path, seeds, before_run, on_result, first_seed)
    return report if report.failure else replace(report, packages=packages_imported_by(path))
