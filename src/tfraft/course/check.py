"""Checks the file of a student: the scenes of the step, then random clusters. Explains the first failure."""

import io
import textwrap
from collections.abc import Callable
from contextlib import redirect_stdout
from pathlib import Path
from typing import Final

from tfraft.course.observers import CourseStory
from tfraft.course.runs import Run, random_run, run_actions, shrink
from tfraft.course.steps import CourseStep
from tfraft.course.student import Broken, Mistake, Rule, Student
from tfraft.record import inspected, record

SEEDS: Final = 200
MAX_LINES: Final = 15
"""Maximum number of lines of an explanation. The beginning of a longer one is left out."""
_WIDTH: Final = 100


@record
class FailedRun:
    """The first failure, with the shortest run that reproduces it."""

    title: str
    story: list[str]
    mistake: Mistake
    printed: str = ""
    """What the student's code printed during this run."""
    trace: str = ""


@inspected
@record
class Report:
    """The result of a check. `passed` and `failed` have the titles of scenes.

    `seeds` is the number of random clusters that have passed. They are only tried if all scenes have passed.
    `broken_rules` has each rule that any run has broken, once, beginning with that of `failure`."""

    passed: list[str]
    failed: list[str]
    seeds: int
    wanted_seeds: int
    failure: FailedRun | None
    broken_rules: tuple[Rule, ...] = ()

    @property
    def is_unsafe(self) -> bool:
        """Whether any run has violated safety. A file that fails otherwise is incomplete, stalls or raises."""
        return any(rule.is_safety for rule in self.broken_rules)

    @property
    def grade(self) -> int:
        """From 0 to 100: the share of scenes that passed, where all random clusters together count as one more."""
        all_seeds = not self.failed and self.seeds == self.wanted_seeds
        return 100 * (len(self.passed) + all_seeds) // (len(self.passed) + len(self.failed) + 1)


OnResult = Callable[[str, bool], None]
"""Called with the title of a scene or a random cluster, and whether it has passed."""


def check(
    step: CourseStep,
    path: Path,
    seeds: int = SEEDS,
    before_run: Callable[[], None] = lambda: None,
    on_result: OnResult = lambda title, passed: None,
) -> Report:
    """Check a student's file. `before_run` is called before each run, which takes some milliseconds."""
    with redirect_stdout(io.StringIO()):
        return _check(step, path, seeds, before_run, on_result)


def _check(step: CourseStep, path: Path, seeds: int, before_run: Callable[[], None], on_result: OnResult) -> Report:
    student = Student(path, step.world.functions, before_run)
    passed: list[str] = []
    failed: list[str] = []
    failure: FailedRun | None = None
    rules: dict[Rule, None] = {}
    for scene in step.scenes:
        run = run_actions(step.world, student, scene.logs, scene.play)
        (passed if run.mistake is None else failed).append(scene.title)
        on_result(scene.title, run.mistake is None)
        if run.mistake is not None:
            rules[run.mistake.rule] = None
            failure = failure or _explained(step, student, scene.title, run)
    if failure is not None:
        return Report(passed, failed, 0, seeds, failure, tuple(rules))
    for seed in range(1, seeds + 1):
        title = f"random cluster {seed}"
        run = run_actions(step.world, student, *random_run(step.world, seed))
        on_result(title, run.mistake is None)
        if run.mistake is not None:
            return Report(passed, failed, seed - 1, seeds, _explained(step, student, title, run), (run.mistake.rule,))
    return Report(passed, failed, seeds, seeds, None)


def _explained(step: CourseStep, student: Student, title: str, run: Run) -> FailedRun:
    """Shorten the run, and repeat it to record what happens."""
    run = shrink(step.world, student, run)
    assert run.mistake is not None
    story = CourseStory()
    with redirect_stdout(io.StringIO()) as printed:
        try:
            step.world(student, run.logs, story).replay(run.actions)
        except Broken as broken:
            run = Run(run.logs, run.actions, broken.mistake)
    assert run.mistake is not None
    trace = story.trace(f"{step.name}: {title}", run.mistake).decode()
    return FailedRun(title, story.sentences, run.mistake, printed.getvalue(), trace)


def explanation(failure: FailedRun, path: Path, width: int = _WIDTH) -> list[str]:
    """What the student's code did, the rule that it broke, and the line that decided it, in at most 15 lines."""
    mistake = failure.mistake
    section = f" ({mistake.rule.section})" if mistake.rule.section else ""
    facts = mistake.facts if mistake.facts.endswith("?") else f"{mistake.facts}."
    lines = wrapped("Your code: ", facts, width) + wrapped("Rule:      ", mistake.rule.text + section, width)
    if mistake.line is not None:
        lines.append(f"Line {mistake.line}:".ljust(11) + _line_of(path, mistake.line))
    story = failure.story
    room = MAX_LINES - len(lines) - 1
    if len(story) > room:
        story = ["…", *story[-room + 1 :]]
    return [
        f"What happened in “{failure.title}”:" if story else f"In “{failure.title}”:",
        *(f"  {line}" for line in story),
        *lines,
    ]


def wrapped(label: str, text: str, width: int = _WIDTH) -> list[str]:
    """The text in lines for a terminal, indented below the label."""
    indent = " " * len(label)
    return textwrap.wrap(text, width, initial_indent=label, subsequent_indent=indent, break_on_hyphens=False)


def _line_of(path: Path, number: int) -> str:
    lines = path.read_text(encoding="utf-8", errors="replace").splitlines()
    return lines[number - 1].strip()[:89] if 0 < number <= len(lines) else ""
