"""Checks the file of a student: the scenes of the step, then random clusters. Explains the first failure.

The package `course` defines scene.
"""

import re
import textwrap
from collections.abc import Callable, Sequence
from dataclasses import field, replace
from itertools import islice
from pathlib import Path
from typing import Final

from tfraft.learn.course.printed import capture_output
from tfraft.learn.course.source import source_of
from tfraft.learn.course.steps.diagnosis import with_cause, with_harm
from tfraft.learn.course.steps.observers import CourseStory
from tfraft.learn.course.steps.order import CourseStep
from tfraft.learn.course.steps.runs import Run, random_run, replay_actions, run_actions, run_scene, shrink
from tfraft.learn.course.student import Mistake, Rule, Student
from tfraft.support.record import prepare_decoding, record

SEEDS: Final = 200
"""The default number of random clusters."""
MAX_LINES: Final = 15
"""Maximum number of lines of an explanation up to the mistake. A longer story loses its first lines."""
MAX_LINES_AFTER: Final = 12
"""Maximum number of lines of the story from the mistake to its harm."""
UNSCORED_SCENE: Final = "followers copy the log"
"""This scene of the final step only guides students. It does not count for a grade, because clients see none of it."""
_MAX_FAILURES: Final = 8
"""The number of failed runs after which the other runs of a scene are left out."""
_WIDTH: Final = 100
_LOOK_AT: Final = "Look at:   "


@record
class FailedRun:
    """The first failure, with the shortest run that reproduces it."""

    title: str
    story: list[str]
    mistake: Mistake
    printed: str = ""
    """What the student's code printed during this run."""
    trace: str = ""
    aftermath: Sequence[str] = ()
    """What happened between the mistake, with which `story` ends, and its harm."""
    messages: Sequence[str] = ()
    """The messages that have arrived just before the mistake."""


@record
class WriteCost:
    """The messages between the servers for one write, on average, and their size in JSON."""

    messages: float
    size_bytes: int


@prepare_decoding
@record
class Report:
    """The result of a check. `passed` and `failed` list the titles of scenes.

    `seeds` is the number of random clusters that have passed, out of `wanted_seeds`. They are only tried if all scenes
    have passed. `broken_rules` lists each broken rule once, beginning with the rule of `failure`. If `failure` does not
    violate safety but another run does, `unsafe_failure` may describe that run.

    Three fields are set only in the final step. `cost` is the traffic of one write. `searched` is the number of runs of
    the fault search (`final/search/`). `not_shown` contains "log" or "vote" if the node must have had a log or a vote,
    but has never reported it to the check."""

    passed: list[str]
    failed: list[str]
    seeds: int
    wanted_seeds: int
    failure: FailedRun | None
    broken_rules: tuple[Rule, ...] = ()
    unsafe_failure: FailedRun | None = None
    cost: WriteCost | None = None
    searched: int = 0
    not_shown: tuple[str, ...] = ()
    packages: Sequence[str] = ()
    """The packages that a passed file imports, although a teacher's sandbox lacks them."""
    mistakes: dict[str, str] = field(default_factory=dict)
    """For each function in which a scene has failed, one such mistake in words. `failure` is in only one of them."""
    worked: Sequence[str] = ()
    """The functions that a failed check has called without finding an exception or another mistake in them."""

    @property
    def is_unsafe(self) -> bool:
        """Whether any run has violated safety. A file that fails otherwise is incomplete, stalls or raises."""
        return any(rule.is_safety for rule in self.broken_rules)

    @property
    def cannot_run(self) -> bool:
        """Whether the code fails before anything happens, with an error that needs no advice, as a syntax error."""
        if self.passed or self.failure is None or self.failure.story:
            return False
        return self.failure.mistake.rule.guarantee is None and not self.failure.mistake.advice

    @property
    def scored(self) -> Report:
        """This report with only the scenes that count for the grade."""
        passed = [title for title in self.passed if title != UNSCORED_SCENE]
        failed = [title for title in self.failed if title != UNSCORED_SCENE]
        return replace(self, passed=passed, failed=failed)

    @property
    def grade(self) -> int:
        """From 0 to 100: the percentage of scenes that passed. All other runs together count as one more scene.

        An unsafe file gets 0, because it must not outscore a safe file, even a very incomplete one."""
        if self.is_unsafe:
            return 0
        scored = self.scored
        points = len(scored.passed)
        if not self.failed and self.seeds == self.wanted_seeds and self.failure is None:
            points += 1
        return 100 * points // (len(scored.passed) + len(scored.failed) + 1)


OnResult = Callable[[str, bool], None]
"""Called with the title of a scene or a random cluster, and whether it has passed."""


def check(
    step: CourseStep,
    path: Path,
    seeds: int = SEEDS,
    before_run: Callable[[], None] = lambda: None,
    on_result: OnResult = lambda title, passed: None,
    first_seed: int = 1,
) -> Report:
    """Check a student's file. `before_run` is called before each run, which takes some milliseconds."""
    with capture_output():
        return _check(step, Student(path, step.world.functions, before_run), seeds, on_result, first_seed)


def _check(step: CourseStep, student: Student, seeds: int, on_result: OnResult, first_seed: int) -> Report:
    passed: list[str] = []
    failed: dict[str, list[Run]] = {}
    for scene in step.scenes:
        failing = (run for run in run_scene(step.world, student, scene) if run.mistake is not None)
        if runs := list(islice(failing, _MAX_FAILURES)):
            failed[scene.title] = runs
        else:
            passed.append(scene.title)
        on_result(scene.title, not runs)
    titles = list(failed)
    passed_seeds = 0
    while not failed and passed_seeds < seeds:
        title = f"random cluster {passed_seeds + 1}"
        run = run_actions(step.world, student, *random_run(step.world, first_seed + passed_seeds))
        on_result(title, run.mistake is None)
        if run.mistake is None:
            passed_seeds += 1
        else:
            failed[title] = [run]
    if not failed:
        return Report(passed, failed=[], seeds=seeds, wanted_seeds=seeds, failure=None)
    has_returned = dict(student.has_returned)  # Copy it now, because the explanation also runs edited code.
    failure, first_rules = _explained(step, student, failed)
    rules = (rule for runs in failed.values() for run in runs for rule in run.rules)
    broken_rules = tuple(dict.fromkeys((*first_rules, *rules)))
    mistakes: dict[str, str] = {}
    for title, runs in failed.items():
        for mistake in filter(None, (run.mistake for run in runs)):
            mistakes.setdefault(mistake.function, f"In “{title}”: {mistake.facts.rstrip('.?')}. {mistake.rule.text}")
    worked = [name for name in has_returned if has_returned[name] and name not in mistakes]
    return Report(passed, titles, passed_seeds, seeds, failure, broken_rules, mistakes=mistakes, worked=worked)


def _explained(step: CourseStep, student: Student, failed: dict[str, list[Run]]) -> tuple[FailedRun, Sequence[Rule]]:
    """Continue the first failed run until harm is done, shrink it, and record its story.

    Returns the failure, and the rules that the run breaks."""
    world = step.world
    first = next(iter(failed.values()))[0]
    same_rule = [(title, run) for title, runs in failed.items() for run in runs if run.rules[0] == first.rules[0]]
    position, run = with_harm(world, student, [run for _, run in same_rule])
    title = same_rule[position][0]
    run = shrink(world, student, run)
    story = CourseStory()
    with capture_output() as output:
        again = replay_actions(world, student, run.logs, run.actions, story)
        printed = output.take()
    if again.mistake is not None:  # The mistake may not repeat if the student's code depends on the clock.
        run = again
    # `with_cause` looks for an edit that repairs the failed scenes. To save time, it plays only every fifth variant of
    # the passed scenes.
    scenes = [scene for scene in step.scenes if scene.title in failed]
    scenes += [replace(scene, also=scene.also[::5]) for scene in step.scenes if scene.title not in failed]
    mistake = with_cause(world, scenes, student, run)
    reports = run.evidence.reports if run.evidence else 0
    before, after = story.split(reports)
    if run.fatal_rule is None or not run.fatal_rule.is_safety:
        after = []  # A stuck cluster only repeats the same attempts, which makes no useful story.
    trace = story.trace(f"{step.name}: {title}", mistake, reports).decode()
    return FailedRun(title, story=before, mistake=mistake, printed=printed, trace=trace, aftermath=after), run.rules


def explanation(failure: FailedRun, path: Path, width: int = _WIDTH) -> list[str]:
    """What the student's code did, the rule that it broke, the line that caused it, and the harm that follows."""
    mistake = failure.mistake
    section = f" ({mistake.rule.section})" if mistake.rule.section else ""
    facts = mistake.facts if mistake.facts.endswith("?") else f"{mistake.facts}."
    lines = wrap_text("Symptom:   " if mistake.symptom else "Your code: ", facts, width)
    lines += wrap_text("Rule:      ", mistake.rule.text + section, width)
    if mistake.line is not None:
        lines.append(f"Line {mistake.line}:".ljust(11) + _line_of(path, mistake.line))
    elif mistake.function and mistake.rule.guarantee is not None:
        where = f"{mistake.helper}(), called by " if mistake.helper else ""
        lines += wrap_text("Look at:   ", f"{where}{mistake.function}(). Something seems to be missing there.", width)
    max_lines = len(failure.story) if mistake.symptom else MAX_LINES - len(lines) - 1
    story = _shortened(failure.story, max_lines)
    heading = f"What happened in “{failure.title}”:" if story else f"In “{failure.title}”:"
    lines = [heading, *story, *lines]
    if failure.aftermath:
        lines += ["What this leads to:", *_shortened(failure.aftermath, MAX_LINES_AFTER)]
    if mistake.harm and mistake.harm != mistake.facts:
        lines += wrap_text("Harm:      ", f"{mistake.harm}.", width)
    lines += advice_lines(mistake.advice, width)
    if failure.messages:
        lines.append("The last messages before the mistake:")
        for message in failure.messages:
            lines += textwrap.wrap(message, width + 20, initial_indent="  ", subsequent_indent="      ")
    return lines


def advice_lines(advice: str, width: int = _WIDTH) -> list[str]:
    """The advice, wrapped for a terminal. Each sentence begins a line, and its further lines are indented."""
    indent = " " * (len(_LOOK_AT) + 2)
    lines: list[str] = []
    for sentence in re.split(r"(?<=[.?]) (?=[A-Z])", advice):
        label = " " * len(_LOOK_AT) if lines else _LOOK_AT
        lines += textwrap.wrap(sentence, width, initial_indent=label, subsequent_indent=indent, break_on_hyphens=False)
    return lines


def _shortened(story: Sequence[str], max_lines: int) -> list[str]:
    """The indented lines of a story. If they do not fit, "…" replaces the first ones."""
    if len(story) > max_lines:
        kept = max(max_lines, 3) - 1
        story = ["…", *story[-kept:]]
    return [f"  {line}" for line in story]


def wrap_text(label: str, text: str, width: int = _WIDTH) -> list[str]:
    """The text in lines for a terminal, indented below the label."""
    indent = " " * len(label)
    return textwrap.wrap(text, width, initial_indent=label, subsequent_indent=indent, break_on_hyphens=False)


def _line_of(path: Path, number: int) -> str:
    lines = source_of(path).split("\n")
    return lines[number - 1].strip()[:89] if 0 < number <= len(lines) else ""
