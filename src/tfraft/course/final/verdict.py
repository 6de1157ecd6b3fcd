"""Checks a whole node: the scenes, then random runs, then the search for failures.

A failure never ends the hunt for a violation of safety, because an unsafe node must not outscore a safe one. A scene
does not fail for a symptom of a later milestone, such as a missing save in a scene about the log. That counts against
the first scene of the later milestone which is about this symptom.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from tfraft.course.check import FailedRun, OnResult, Report
from tfraft.course.final.advice import explained
from tfraft.course.final.command import STARTS
from tfraft.course.final.failures import NodeRun, RunFailure, failures_of
from tfraft.course.final.network import Handled
from tfraft.course.final.program import NodeProgram
from tfraft.course.final.scenarios.cost import write_cost
from tfraft.course.final.scenarios.moves import PATIENCE_MS, DirectedNetwork
from tfraft.course.final.scenarios.scenes import SCENES, NodeScene, Play, random_play
from tfraft.course.final.search.plan import FailureSearch
from tfraft.course.final.symptoms import (
    FLOOD,
    TWO_LEADERS,
    UNBOUNDED,
    Milestone,
)
from tfraft.course.printed import capturing
from tfraft.course.server import LEADER
from tfraft.course.student import HAS_FUNCTIONS, IS_PYTHON, Guarantee, Mistake, Rule

_IMPATIENCE_MS: Final = 2_000
"""The time for an answer in a scene that has failed already. Its other runs only look for violations of safety."""
_MAX_ERRORS: Final = 2
"""The number of runs in which the code raises, after which the other runs of a scene are left out."""

OnProgress = Callable[[str], None]
"""Called with a line that says how far the search for failures is."""

DISCARDS_MEMORY: Final = Rule("The event `start` discards everything in memory, also global and static variables.")
OF_NO_SCENE: Final = frozenset((STARTS, IS_PYTHON, HAS_FUNCTIONS, DISCARDS_MEMORY))
"""Code that cannot run fails in any scene, and global variables show only after other scenes."""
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
) -> Report:
    """Check a student's node."""
    with capturing():
        check = NodeCheck(program, scenes)
        check.play_all(seeds, first_seed, on_result, on_progress=on_progress)
        return check.report()


class NodeCheck:
    """Plays scenes, and keeps their failures by the title of the scene against which they count."""

    def __init__(self, program: NodeProgram, scenes: Sequence[NodeScene]) -> None:
        self._program = program
        self._scenes = scenes
        self._failures: dict[str, list[RunFailure]] = {}
        self._failed: list[str] = []
        self._seeds = self._passed_seeds = 0
        self._searched = 0
        self._prepared: dict[Play, DirectedNetwork] = {}
        self._errors = 0
        """The number of runs after the scenes in which the code has raised."""
        self._is_mute = True
        """Whether no client has received an answer yet."""
        self._fatal: RunFailure | None = None
        """The failure after which the program could not be called any more."""
        self._has_flooded = False
        self._never_compacts = False
        self._shows: dict[str, bool] = {}
        """Whether the node shows its "log" and its "vote", once it must have had them."""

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
        for scene in self._scenes:
            self.play_scene(scene)
            on_result(scene.title, scene.title not in self._failures)
            if stops_early and scene.title in self._failures:
                return
        self._seeds = seeds
        for number in range(seeds):
            if self._has_seen_enough(stops_early):
                break
            scene = random_play(number + 1, first_seed + number)
            has_failed = bool(self._failures)
            self._errors += self._play(scene, first_seed + number, has_failed=has_failed)
            self._passed_seeds += not self._failures
            if not has_failed:
                on_result(scene.title, not self._failures)
        if not self._failed and all(scene in self._scenes for scene in SCENES):
            self._search(FailureSearch(has_snapshots=False), stops_early, on_progress)
            if any(scene.milestone is Milestone.SNAPSHOTS for scene in self._scenes):
                self._search(FailureSearch(has_snapshots=True), stops_early, on_progress)

    def _has_seen_enough(self, stops_early: bool) -> bool:
        """Whether further runs cannot change the grade, or would take too long."""
        if self._is_mute or self._errors > 2 * _MAX_ERRORS:
            return True
        return any(stops_early or one.finding.rule.is_safety for some in self._failures.values() for one in some)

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
            self._failures[scene.title] = []  # Each would take a thousand writes to find the same.
        else:
            self._play(scene, seed)
        self._failed = [one.title for one in self._scenes if one.title in self._failures]

    @property
    def first(self) -> RunFailure | None:
        """The failure to explain."""
        failures = self._in_order()
        return self._fatal or (_clearest(failures) if failures else None)

    def report(self) -> Report:
        """The result so far. It takes a few more runs."""
        titles = [scene.title for scene in self._scenes]
        first = self.first
        failures = self._in_order()
        cost = None if self._fatal else write_cost(self._program)
        not_shown = tuple(sorted(what for what, is_shown in self._shows.items() if not is_shown))
        if first is None:
            return Report(titles, [], self._seeds, self._seeds, None, (), None, cost, self._searched, not_shown)
        failed = titles if self._fatal else self._failed
        failure = self._explained(first)
        rules = tuple(dict.fromkeys((failure.mistake.rule, *(one.finding.rule for one in (first, *failures)))))
        unsafe = [one for one in failures if one.finding.rule.is_safety and not first.finding.rule.is_safety]
        hidden = explained(_clearest(unsafe)) if unsafe and failure.mistake.rule is not DISCARDS_MEMORY else None
        passed = [title for title in titles if title not in failed]
        seeds = self._passed_seeds
        return Report(passed, failed, seeds, self._seeds, failure, rules, hidden, cost, self._searched, not_shown)

    def _in_order(self) -> list[RunFailure]:
        # In the order of the scenes, because one can be charged with a failure before it is played.
        titles = dict.fromkeys([*self._failed, *self._failures])
        return [one for title in titles for one in sorted(self._failures[title], key=partial(_rank, title))]

    def _explained(self, failure: RunFailure) -> FailedRun:
        """The run is played again in new processes, to tell a mistake in Raft from variables that a process keeps."""
        if failure is self._fatal or failure.finding.symptom is UNBOUNDED:
            return explained(failure)
        remark = ""
        events, again = self._in_new_processes(failure)
        if again is None:
            if self._in_new_processes(failure) == (events, None):
                seen = failure.finding.symptom.name if failure.finding.symptom else failure.finding.facts
                facts = f"{_KEEPS_MEMORY.facts}. The failure: {seen}"
                return FailedRun(failure.scene.title, [], replace(_KEEPS_MEMORY, facts=facts))
            remark = _DOES_NOT_REPEAT
        run = explained(again or failure)
        return replace(run, mistake=replace(run.mistake, advice=f"{run.mistake.advice} {remark}".strip()))

    def _in_new_processes(self, failure: RunFailure) -> tuple[object, RunFailure | None]:
        """A fingerprint of the same run, and the same kind of failure if it has one."""
        assert failure.run is not None
        self._program.use_new_processes(True)
        try:
            world = failure.run.played(self._program)
            alike = (one for one in failures_of(failure.scene, world) if one.finding.symptom is failure.finding.symptom)
            timers = [list(host.timers.values()) for host in world.hosts.values()]
            return (world.now_ms, len(world.events), timers), next(alike, None)
        finally:
            self._program.use_new_processes(False)

    def _play(self, scene: NodeScene, seed: int, *, has_failed: bool = False) -> int:
        """Returns the number of runs in which the code has raised."""
        errors = 0
        for play in scene.plays:
            own = [one for one in self._failures.get(scene.title, []) if _rank(scene.title, one) == (False, False)]
            is_decided = has_failed or bool(own)
            if any(one.is_harm or one.finding.symptom is UNBOUNDED for one in own):
                break
            if errors >= _MAX_ERRORS or (is_decided and self._is_mute):
                break
            run = NodeRun(scene, play, seed, _IMPATIENCE_MS if is_decided else PATIENCE_MS, self._has_flooded)
            world = run.played(self._program, prepared=self._prepared)
            self._has_flooded |= FLOOD in world.findings
            self._never_compacts |= UNBOUNDED in world.findings and not world.findings[UNBOUNDED].advice
            self._is_mute &= not any(call.is_answered for call in world.calls)
            self._note_shown(world)
            errors += None in world.findings
            for failure in (replace(one, run=run) for one in failures_of(scene, world)):
                if self._fatal is None and failure.finding.error and failure.finding.error.is_fatal:
                    self._fatal = failure
                if failure.finding.rule.is_safety or not is_decided:
                    self._charge(failure)
        return errors

    def _note_shown(self, world: DirectedNetwork) -> None:
        """A log that stays empty, or a vote that is never given, counts as not shown."""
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
        scene = failure.scene
        symptom = failure.finding.symptom
        later = [one for one in self._scenes if one.milestone is failure.milestone > scene.milestone]
        if later:
            scene = next((one for one in later if symptom and one.symptom in (symptom, symptom.leads_to)), later[0])
        known = self._failures.setdefault(scene.title, [])
        kind = symptom, failure.scene.title, failure.milestone
        if not any((one.finding.symptom, one.scene.title, one.milestone) == kind for one in known):
            known.append(failure)


def _rank(title: str, failure: RunFailure) -> tuple[bool, bool]:
    """A scene's own runs come first, because they are made for its symptom, and have the shorter story."""
    return failure.scene.title != title, failure.is_of_later_milestone


def _clearest(failures: Sequence[RunFailure]) -> RunFailure:
    """The first failure, or a later one that shows the harm to which it leads, or is unsafe instead of a stall."""
    first = failures[0]
    if first.finding.rule.guarantee is Guarantee.PROGRESS:
        unsafe = [one for one in failures if one.finding.rule.is_safety and one.milestone is first.milestone]
        first = max(unsafe, key=lambda one: one.is_harm, default=first)
    harm = first.finding.symptom.leads_to if first.finding.symptom else None
    alike = [one for one in failures if harm is not None and one.finding.symptom in (harm, TWO_LEADERS)]
    same_cause = (one for one in alike if one.cause and one.cause.symptom is first.finding.symptom)
    return next(same_cause, alike[0] if alike else first)
