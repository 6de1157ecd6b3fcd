"""Checks a whole node: the scenes, then random runs, then the search for failures.

A failure never ends the search for a violation of safety, because an unsafe node must not outscore a safe one. A scene
does not fail for a symptom of a later milestone, such as a missing save in a scene about the log. Such a failure counts
against the first scene of the later milestone that is about this symptom. `__init__.py` defines symptom.

A check that gives no grade ends with the first milestone that is not written: later scenes can take minutes without it.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from tfraft.learn.course.final.advice import explain_failure
from tfraft.learn.course.final.command import STARTS
from tfraft.learn.course.final.failures import NodeRun, RunFailure, failures_of
from tfraft.learn.course.final.network import Handled
from tfraft.learn.course.final.program import NodeProgram
from tfraft.learn.course.final.scenarios.cost import write_cost
from tfraft.learn.course.final.scenarios.directed_network import STALL_TIMEOUT_MS, DirectedNetwork
from tfraft.learn.course.final.scenarios.scenes import SCENES, NodeScene, Play, random_play
from tfraft.learn.course.final.search.plan import FailureSearch
from tfraft.learn.course.final.symptoms import (
    FLOOD,
    TWO_LEADERS,
    UNBOUNDED,
    Milestone,
)
from tfraft.learn.course.printed import capture_output
from tfraft.learn.course.server import LEADER
from tfraft.learn.course.steps.check import FailedRun, OnResult, Report
from tfraft.learn.course.student import HAS_FUNCTIONS, IS_PYTHON, Guarantee, Mistake, Rule

_SHORT_STALL_TIMEOUT_MS: Final = 2_000
"""The time for an answer in a scene that has failed already. Its other runs only look for violations of safety."""
_MAX_ERRORS: Final = 2
"""The number of runs in which the code raises, after which the other runs of a scene are left out."""
NEARLY_ALL: Final = 0.75
"""If this fraction of its scenes pass, a milestone counts as written, although it may have a mistake."""

OnFailure = Callable[[Report], None]
"""Called after the first failed scene, with the report to show if a later scene runs out of time."""
OnProgress = Callable[[str], None]
"""Called with a line that says how far the search for failures is."""

DISCARDS_MEMORY: Final = Rule("The event `start` discards everything in memory, also global and static variables.")
OF_NO_SCENE: Final = frozenset((STARTS, IS_PYTHON, HAS_FUNCTIONS, DISCARDS_MEMORY))
"""The rules whose violations belong to no particular scene. Code that cannot run fails in any scene, and leftover
global variables show only after other scenes."""
_KEEPS_MEMORY: Final = Mistake(
    DISCARDS_MEMORY,
    "it fails here only in a process that has been another server before, so `start` must discard global variables",
    advice="The check uses each process for many servers. Keep all state in one object, and create that at each "
    "`start`. This includes maps and lists at the top of the file, and generators of random numbers.",
)
_DOES_NOT_REPEAT: Final = (
    "The node also behaves differently each time that this run is played, so the failure may come and go. Take the "
    "time and random numbers only from the check."
)


def check_node(
    program: NodeProgram,
    seeds: int,
    on_result: OnResult = lambda title, passed: None,
    first_seed: int = 1,
    scenes: Sequence[NodeScene] = SCENES,
    on_progress: OnProgress = lambda text: None,
    on_failure: OnFailure | None = None,
) -> Report:
    """Check a student's node. With `on_failure`, the check may leave out scenes, so its report is not for a grade."""
    with capture_output():
        check = NodeCheck(program, scenes, on_failure)
        check.play_all(seeds, first_seed, on_result, on_progress=on_progress)
        return check.report()


class NodeCheck:
    """Plays scenes, and keeps their failures by the title of the scene against which they count."""

    def __init__(self, program: NodeProgram, scenes: Sequence[NodeScene], on_failure: OnFailure | None = None) -> None:
        self._on_failure = on_failure
        self._early_report: Report | None = None
        self._left_out: Sequence[NodeScene] = ()
        self._program = program
        self._scenes = scenes
        self._failures: dict[str, list[RunFailure]] = {}
        self._failed: list[str] = []
        self._seeds = 0
        self._passed_seeds = 0
        self._searched = 0
        self._prepared: dict[Play, DirectedNetwork] = {}
        self._errors = 0
        """The number of runs after the scenes in which the code has raised."""
        self._has_never_answered = True
        """Whether no client has received an answer yet."""
        self._fatal: RunFailure | None = None
        """The failure after which the program could not be called any more."""
        self._has_flooded = False
        self._never_compacts = False
        self._shows: dict[str, bool] = {}
        """Whether the node shows its "log" and its "vote". A key is missing until the node must have had a log or a
        vote."""

    def play_all(
        self,
        seeds: int,
        first_seed: int,
        on_result: OnResult = lambda title, passed: None,
        *,
        stops_early: bool = False,
        on_progress: OnProgress = lambda text: None,
    ) -> None:
        """Play the scenes and random clusters, and search if all scenes pass. `stops_early` stops at any failure."""
        for played, scene in enumerate(self._scenes, 1):
            self.play_scene(scene)
            on_result(scene.title, scene.title not in self._failures)
            if stops_early and scene.title in self._failures:
                return
            if self._on_failure:
                self._left_out = self._scenes[played:]
                if self._early_report is None and scene.title in self._failures:
                    self._early_report = self.report()
                    self._on_failure(self._early_report)
                if self._ends_unwritten_milestone(scene):
                    return
        self._seeds = seeds
        for number in range(seeds):
            if self._has_seen_enough(stops_early):
                break
            scene = random_play(number + 1, first_seed + number)
            has_failed = bool(self._failures)
            self._errors += self._play(scene, first_seed + number, has_failed=has_failed)
            if not self._failures:
                self._passed_seeds += 1
            if not has_failed:
                on_result(scene.title, not self._failures)
        if not self._failed and all(scene in self._scenes for scene in SCENES):
            self._search(FailureSearch(has_snapshots=False), stops_early, on_progress)
            if any(scene.milestone is Milestone.SNAPSHOTS for scene in self._scenes):
                self._search(FailureSearch(has_snapshots=True), stops_early, on_progress)

    def _ends_unwritten_milestone(self, scene: NodeScene) -> bool:
        titles = [other.title for other in self._scenes if other.milestone is scene.milestone]
        passed = sum(title not in self._failures for title in titles)
        return scene.title == titles[-1] and passed < NEARLY_ALL * len(titles)

    def _has_seen_enough(self, stops_early: bool) -> bool:
        """Whether further runs cannot change the grade, or would take too long."""
        if self._has_never_answered or self._errors > 2 * _MAX_ERRORS:
            return True
        failures = [failure for of_scene in self._failures.values() for failure in of_scene]
        if stops_early:
            return bool(failures)
        return any(failure.finding.rule.is_safety for failure in failures)

    def _search(self, search: FailureSearch, stops_early: bool, on_progress: OnProgress) -> None:
        for scene in search.scenes():
            if self._has_seen_enough(stops_early):
                return
            on_progress(search.progress)
            self._errors += self._play(scene, 0, has_failed=bool(self._failures))
            self._searched += 1

    def play_scene(self, scene: NodeScene, seed: int = 0) -> None:
        """Play one of the scenes."""
        if self._never_compacts and scene.milestone is Milestone.SNAPSHOTS:
            self._failures[scene.title] = []  # It would take a thousand writes to fail in the same way.
        else:
            self._play(scene, seed)
        self._failed = [other.title for other in self._scenes if other.title in self._failures]

    @property
    def first(self) -> RunFailure | None:
        """The failure to explain."""
        failures = self._in_order()
        if self._fatal:
            return self._fatal
        return _clearest(failures) if failures else None

    def report(self) -> Report:
        """The result so far. It takes a few more runs. Scenes that were left out count as failed."""
        if self._fatal and self._early_report:
            return self._early_report
        titles = [scene.title for scene in self._scenes]
        first = self.first
        failures = self._in_order()
        cost = None if self._fatal or self._left_out else write_cost(self._program)
        not_shown = tuple(sorted(what for what, is_shown in self._shows.items() if not is_shown))
        passing = Report(
            passed=titles,
            failed=[],
            seeds=self._seeds,
            wanted_seeds=self._seeds,
            failure=None,
            cost=cost,
            searched=self._searched,
            not_shown=not_shown,
        )
        if first is None:
            return passing
        failed = [
            scene.title
            for scene in self._scenes
            if self._fatal or scene.title in self._failed or scene in self._left_out
        ]
        failure = self._explained(first)
        rules = [failure.mistake.rule, first.finding.rule]
        rules += [other.finding.rule for other in failures]
        unsafe = [other for other in failures if other.finding.rule.is_safety]
        unsafe_failure = None
        if unsafe and not first.finding.rule.is_safety and failure.mistake.rule is not DISCARDS_MEMORY:
            unsafe_failure = explain_failure(_clearest(unsafe))
        return replace(
            passing,
            passed=[title for title in titles if title not in failed],
            failed=failed,
            seeds=self._passed_seeds,
            failure=failure,
            broken_rules=tuple(dict.fromkeys(rules)),
            unsafe_failure=unsafe_failure,
        )

    def _in_order(self) -> list[RunFailure]:
        # Use the order of the scenes, because a failure can count against a scene before that scene is played.
        titles = dict.fromkeys([*self._failed, *self._failures])
        return [failure for title in titles for failure in sorted(self._failures[title], key=partial(_rank, title))]

    def _explained(self, failure: RunFailure) -> FailedRun:
        """Explain a failure.

        The run is played again in new processes, to distinguish a mistake in Raft from leftover global variables."""
        if failure is self._fatal or failure.finding.symptom is UNBOUNDED:
            return explain_failure(failure)
        remark = ""
        events, again = self._in_new_processes(failure)
        if again is None:
            if self._in_new_processes(failure) == (events, None):
                seen = failure.finding.symptom.name if failure.finding.symptom else failure.finding.facts
                facts = f"{_KEEPS_MEMORY.facts}. The failure: {seen}"
                return FailedRun(failure.scene.title, [], replace(_KEEPS_MEMORY, facts=facts))
            remark = _DOES_NOT_REPEAT
        run = explain_failure(again or failure)
        return replace(run, mistake=replace(run.mistake, advice=f"{run.mistake.advice} {remark}".strip()))

    def _in_new_processes(self, failure: RunFailure) -> tuple[object, RunFailure | None]:
        """Play the run again in new processes.

        Returns a summary for comparing such runs, and the failure with the same symptom, if it has occurred again."""
        assert failure.run is not None
        self._program.use_new_processes(True)
        try:
            world = failure.run.played(self._program)
            alike = (
                other for other in failures_of(failure.scene, world) if other.finding.symptom is failure.finding.symptom
            )
            timers = [list(host.timers.values()) for host in world.hosts.values()]
            return (world.now_ms, len(world.events), timers), next(alike, None)
        finally:
            self._program.use_new_processes(False)

    def _play(self, scene: NodeScene, seed: int, *, has_failed: bool = False) -> int:
        """Play the runs of a scene, and record their failures.

        Returns the number of runs in which the code has raised."""
        errors = 0
        for play in scene.plays:
            charged = self._failures.get(scene.title, [])
            own = [found for found in charged if found.scene.title == scene.title and not found.is_of_later_milestone]
            is_decided = has_failed or bool(own)
            if any(found.is_harm or found.finding.symptom is UNBOUNDED for found in own):
                break
            if errors >= _MAX_ERRORS or (is_decided and self._has_never_answered):
                break
            stall_timeout_ms = _SHORT_STALL_TIMEOUT_MS if is_decided else STALL_TIMEOUT_MS
            run = NodeRun(scene, play, seed, stall_timeout_ms, self._has_flooded)
            world = run.played(self._program, prepared=self._prepared)
            if FLOOD in world.findings:
                self._has_flooded = True
            if UNBOUNDED in world.findings and not world.findings[UNBOUNDED].advice:
                self._never_compacts = True
            if any(call.is_answered for call in world.calls):
                self._has_never_answered = False
            self._record_shown(world)
            if world.has_raised:
                errors += 1
            for failure in (replace(found, run=run) for found in failures_of(scene, world)):
                if self._fatal is None and failure.finding.error and failure.finding.error.is_fatal:
                    self._fatal = failure
                if failure.finding.rule.is_safety or not is_decided:
                    self._charge(failure)
        return errors

    def _record_shown(self, world: DirectedNetwork) -> None:
        """Update `_shows`. A log that stays empty, or a vote that is never given, counts as not shown."""
        if self._shows.get("log") and self._shows.get("vote"):
            return
        if any(call.is_answered for call in world.calls):
            self._shows.setdefault("log", False)
        for event in world.events:
            if isinstance(event, Handled) and (turn := event.turn) is not None:
                if turn.role == LEADER:
                    self._shows.setdefault("vote", False)
                if turn.voted_for and turn.voted_for != event.server:
                    self._shows["vote"] = True
                if turn.shown is not None and turn.shown.commit_index:
                    self._shows["log"] = True

    def _charge(self, failure: RunFailure) -> None:
        """Count a failure against its scene, or against a scene of the later milestone to which it belongs."""
        scene = failure.scene
        symptom = failure.finding.symptom
        later = [other for other in self._scenes if other.milestone is failure.milestone]
        if later and failure.is_of_later_milestone:
            about_symptom = (other for other in later if symptom and other.symptom in (symptom, symptom.leads_to))
            scene = next(about_symptom, later[0])
        known = self._failures.setdefault(scene.title, [])
        kind = symptom, failure.scene.title, failure.milestone
        if not any((earlier.finding.symptom, earlier.scene.title, earlier.milestone) == kind for earlier in known):
            known.append(failure)


def _rank(title: str, failure: RunFailure) -> tuple[bool, bool]:
    """A sort key that puts a scene's own runs first: they are made for its symptom, and have the shorter story."""
    return failure.scene.title != title, failure.is_of_later_milestone


def _clearest(failures: Sequence[RunFailure]) -> RunFailure:
    """The failure to explain, usually the first one.

    Within its milestone, a violation of safety replaces a stall, and a failure that shows harm replaces a sign."""
    first = failures[0]
    if first.finding.rule.guarantee is Guarantee.PROGRESS:
        unsafe = [
            failure for failure in failures if failure.finding.rule.is_safety and failure.milestone is first.milestone
        ]
        first = max(unsafe, key=lambda failure: failure.is_harm, default=first)
    harm = first.finding.symptom.leads_to if first.finding.symptom else None
    if harm is None:
        return first
    alike = [
        failure
        for failure in failures
        if failure.finding.symptom in (harm, TWO_LEADERS) and failure.milestone is first.milestone
    ]
    same_cause = (failure for failure in alike if failure.cause and failure.cause.symptom is first.finding.symptom)
    return next(same_cause, alike[0] if alike else first)
