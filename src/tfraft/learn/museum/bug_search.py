"""Searches for a bug with the simulator, and shows the shortest run with it."""

import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Final
from unittest.mock import patch

from tfraft.learn.museum.exhibit import Exhibit
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.learn.museum.scripted_cluster import StoryLine
from tfraft.learn.museum.staging import play_own_scene
from tfraft.node.reporting.status import Event
from tfraft.support.record import record
from tfraft.testing.simulator.plan import Plan, draw_plan
from tfraft.testing.simulator.seeds import SeedResult, run_plan
from tfraft.testing.simulator.shrink import shrink
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.violation import Violation

MAX_SEEDS: Final = 100
"""A bug that is not found by this many seeds is only reproduced by its script."""


@record
class SearchResult:
    """The result of a search: the number of runs and events, and the violation, plan and report of the last run."""

    runs: int
    events: int
    violation: Violation
    plan: Plan
    report: SeedResult


def search_by_seeds(exhibit: Exhibit, seeds: Iterable[int]) -> SearchResult | None:
    """Search for the bug with random seeds. Returns None if none of them finds it."""
    events = 0
    with exhibit.activated():
        for runs, seed in enumerate(seeds, 1):
            plan = draw_plan(seed)
            report = run_plan(plan, Trace())
            events += report.events
            if report.violation is not None:
                return SearchResult(runs, events, report.violation, plan, report)
    return None


def search_by_script(exhibit: Exhibit) -> Violation | None:
    """Run the script of the bug, if it has one, and return the violation."""
    if exhibit.script is None:
        return None
    with exhibit.activated():
        return exhibit.script.play()


@record
class Finding:
    """What has found a bug: this number of `seeds`, or else its script or scene. `rule` is empty if nothing has."""

    seeds: int
    rule: str


def look_for(name: str, most_seeds: int = MAX_SEEDS) -> Finding:
    """Search for a bug with the seeds 0, 1, 2 …, and then with its script.

    Its scene counts only if no seeds are tried, since it says nothing about the simulator."""
    exhibit = EXHIBITS[name]
    if result := search_by_seeds(exhibit, range(most_seeds)):
        return Finding(result.runs, result.violation.rule)
    if violation := search_by_script(exhibit):
        return Finding(0, violation.rule)
    if exhibit.script is None and not most_seeds:
        _, verdict = play_own_scene(exhibit, lambda line: None)
        return Finding(0, verdict.outcome)
    return Finding(0, "")


@record
class ExhibitResult:
    """A run that shows a bug. `runs` is the number of seeds tried, 0 for a script; `plan` is the reduced failing plan.

    `truth` is the violation of the same run without the bug. It should be None; otherwise, the real code or the checks
    are wrong."""

    violation: Violation
    lines: list[StoryLine]
    truth: Violation | None
    runs: int = 0
    plan: Plan | None = None


def story_by_seeds(exhibit: Exhibit, seeds: Iterable[int], shrink_runs: int, trace: Trace) -> ExhibitResult | None:
    """Find the bug with random seeds, and reduce the failing run. Returns None if no seed finds it."""
    finding = search_by_seeds(exhibit, seeds)
    if finding is None:
        return None
    with exhibit.activated():
        shrunk = shrink(finding.plan, finding.report, shrink_runs)
        with recorded_events() as lines:
            violation = run_plan(shrunk.plan, trace).violation
    assert violation is not None, "the same plan gives the same run"
    lines += [StoryLine(at_s, fault.sentence) for at_s, fault in shrunk.report.injected]
    with_correct_code = run_plan(shrunk.plan, Trace())
    return ExhibitResult(
        violation, in_order(lines), truth=with_correct_code.violation, runs=finding.runs, plan=shrunk.plan
    )


def story_by_script(exhibit: Exhibit, trace: Trace) -> ExhibitResult | None:
    """Run the script of the bug. Returns None if it has none, or if there is no violation."""
    if exhibit.script is None:
        return None
    with exhibit.activated(), recorded_events() as lines:
        violation = exhibit.script.play(lines, trace)
    if violation is None:
        return None
    return ExhibitResult(violation, in_order(lines), truth=exhibit.script.play())


def in_order(lines: list[StoryLine]) -> list[StoryLine]:
    """The sentences in order of time, without repetitions."""
    kept: list[StoryLine] = []
    for line in sorted(lines, key=lambda line: line.at_s):
        if not kept or line.text != kept[-1].text:
            kept.append(line)
    return kept


@contextmanager
def recorded_events() -> Iterator[list[StoryLine]]:
    """Collects all events that nodes report within the block."""
    lines: list[StoryLine] = []
    original_on_event = SimulatedHost._on_event

    def record_and_handle(self: SimulatedHost, event: Event) -> None:
        # The start of the cluster is always the same, and a node that a check interrupts is no part of the story.
        if self._loop.now and not isinstance(sys.exception(), Violation):
            lines.append(StoryLine(self._loop.now, event.text, event.section))
        original_on_event(self, event)

    with patch.object(SimulatedHost, "_on_event", record_and_handle):
        yield lines
