"""Checks a whole node: the scenes, then random runs.

A failure never ends the search for a violation of safety, because an unsafe node must not outscore a safe one. A scene
does not fail for a symptom of a later milestone, such as a missing save in a scene about the log. That counts against
the first scene of the later milestone which is about this symptom.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from tfraft.course.check import FailedRun, OnResult, Report
from tfraft.course.final.answers import wrong_answer
from tfraft.course.final.moves import PATIENCE_MS, DirectedNetwork
from tfraft.course.final.program import NodeProgram
from tfraft.course.final.scenes import SCENES, NodeScene, Play, random_play
from tfraft.course.final.story import RunStory
from tfraft.course.final.symptoms import (
    COMMITS_DIFFER,
    FLOOD,
    LOGS_DIFFER,
    LOST_IN_A_CRASH,
    LOST_WRITE,
    OTHER_ENTRY,
    STALE_READ,
    TWO_LEADERS,
    WITHOUT_A_FAULT,
    WRONG_ANSWER,
    Finding,
    Milestone,
    Stalled,
)
from tfraft.course.printed import capturing
from tfraft.course.student import Guarantee, Mistake
from tfraft.record import record

_IMPATIENCE_MS: Final = 2_000
"""The time for an answer in a scene that has failed already. Its other runs only look for violations of safety."""
_MAX_ERRORS: Final = 2
"""The number of runs in which the code raises, after which the other runs of a scene are left out."""


@record
class Failure:
    """A finding in a run of a scene. `cause` is an earlier finding that has led to it, `harm` a later one."""

    scene: NodeScene
    world: DirectedNetwork
    finding: Finding
    cause: Finding | None = None
    harm: Finding | None = None

    @property
    def milestone(self) -> Milestone:
        """The milestone against which it counts."""
        symptom = self.finding.symptom
        return max(self.scene.milestone, self.finding.milestone, symptom.milestone if symptom else Milestone.ELECTIONS)

    @property
    def is_harm(self) -> bool:
        """Whether it violates safety, and needs no further proof."""
        return self.finding.rule.is_safety and not (self.finding.symptom and self.finding.symptom.leads_to)


def check_node(
    program: NodeProgram, seeds: int, on_result: OnResult = lambda title, passed: None, first_seed: int = 1
) -> Report:
    """Check a student's node."""
    with capturing():
        check = _NodeCheck(program)
        for scene in SCENES:
            check.play(scene)
            on_result(scene.title, scene.title not in check.failures)
        failed, passed_seeds = [scene.title for scene in SCENES if scene.title in check.failures], 0
        for number in range(seeds):
            if check.is_unsafe or check.is_mute or check.errors > 2 * _MAX_ERRORS:
                break
            scene, has_failed = random_play(number + 1, first_seed + number), bool(check.failures)
            check.play(scene, first_seed + number, has_failed=has_failed)
            passed_seeds += not check.failures
            if not has_failed:
                on_result(scene.title, not check.failures)
        passed = [scene.title for scene in SCENES if scene.title not in failed]
        # In the order of the scenes, because one can be charged with a failure before it is played.
        titles = dict.fromkeys([*failed, *check.failures])
        # A scene's own runs are made for its symptom, and have the shorter story.
        failures = [one for title in titles for one in sorted(check.failures[title], key=partial(_is_charged, title))]
        if not failures:
            return Report(passed, [], seeds, seeds, None)
        first = check.fatal or _clearest(failures)
        if check.fatal:
            passed, failed = [], [scene.title for scene in SCENES]
        rules = tuple(dict.fromkeys(one.finding.rule for one in (first, *failures)))
        unsafe = [one for one in failures if one.finding.rule.is_safety and not first.finding.rule.is_safety]
        hidden = explained(_clearest(unsafe)) if unsafe else None
        return Report(passed, failed, passed_seeds, seeds, explained(first), rules, hidden)


class _NodeCheck:
    """The failures so far, by the title of the scene against which they count."""

    def __init__(self, program: NodeProgram) -> None:
        self.failures: dict[str, list[Failure]] = {}
        self.errors = 0
        """The number of runs of random clusters in which the code has raised."""
        self.is_mute = True
        """Whether no client has received an answer yet."""
        self.fatal: Failure | None = None
        """The failure after which the program could not be called any more."""
        self._program = program
        self._has_flooded = False

    @property
    def is_unsafe(self) -> bool:
        return any(one.finding.rule.is_safety for some in self.failures.values() for one in some)

    def play(self, scene: NodeScene, seed: int = 0, *, has_failed: bool = False) -> None:
        errors = 0
        for play in scene.plays:
            own = [one for one in self.failures.get(scene.title, []) if one.scene is scene]
            is_decided = has_failed or bool(own)
            if any(one.is_harm for one in own) or errors >= _MAX_ERRORS or (is_decided and self.is_mute):
                break
            patience_ms = _IMPATIENCE_MS if is_decided else PATIENCE_MS
            world = played(scene, play, self._program, seed, patience_ms, has_flooded=self._has_flooded)
            self._has_flooded |= FLOOD in world.findings
            self.is_mute &= not any(call.is_answered for call in world.calls)
            errors += None in world.findings
            for failure in failures_of(scene, world):
                if self.fatal is None and failure.finding.error and failure.finding.error.is_fatal:
                    self.fatal = failure
                if failure.finding.rule.is_safety or not is_decided:
                    self._charge(failure)
        self.errors += errors * (scene not in SCENES)

    def _charge(self, failure: Failure) -> None:
        scene, symptom = failure.scene, failure.finding.symptom
        if failure.milestone > scene.milestone:
            later = [one for one in SCENES if one.milestone is failure.milestone]
            scene = next((one for one in later if symptom and one.symptom in (symptom, symptom.leads_to)), later[0])
        known = self.failures.setdefault(scene.title, [])
        if not any(one.finding.symptom is symptom and one.scene is failure.scene for one in known):
            known.append(failure)


def _is_charged(title: str, failure: Failure) -> bool:
    return failure.scene.title != title


def _clearest(failures: Sequence[Failure]) -> Failure:
    """The first failure, or a later one that shows the harm to which it leads, or is unsafe instead of a stall."""
    first = failures[0]
    if first.finding.rule.guarantee is Guarantee.PROGRESS:
        unsafe = [one for one in failures if one.finding.rule.is_safety and one.milestone is first.milestone]
        first = max(unsafe, key=lambda one: one.is_harm, default=first)
    harm = first.finding.symptom.leads_to if first.finding.symptom else None
    alike = [one for one in failures if harm is not None and one.finding.symptom in (harm, TWO_LEADERS)]
    same_cause = (one for one in alike if one.cause and one.cause.symptom is first.finding.symptom)
    return next(same_cause, alike[0] if alike else first)


def failures_in(scene: NodeScene, program: NodeProgram, seed: int = 0) -> Iterator[Failure]:
    """The failures of all runs of a scene, as they are found. `seed` is for the student's random numbers."""
    for play in scene.plays:
        yield from failures_of(scene, played(scene, play, program, seed))


def played(
    scene: NodeScene,
    play: Play,
    program: NodeProgram,
    seed: int,
    patience_ms: int = PATIENCE_MS,
    *,
    has_flooded: bool = False,
) -> DirectedNetwork:
    """A cluster after a run and its audit."""
    world = DirectedNetwork(program, scene.size, seed, patience_ms)
    world.has_flooded = has_flooded
    try:
        world.connect(world.names)
        for name in world.names:
            world.restart(name)
        play(world)
        world.audit(scene.milestone)
    except Stalled as stalled:
        world.checkpoint()
        if None not in world.findings:  # Otherwise it may only lack the servers that have raised.
            world.findings[stalled.finding.symptom] = stalled.finding
    return world


def failures_of(scene: NodeScene, world: DirectedNetwork) -> Iterator[Failure]:
    """The failures of a run, and of its continuations after crashes. Those with harm come first."""
    found = list(world.findings.values())
    harmed, harm = world, wrong_answer(world.calls)
    if harm is None and scene.milestone is not Milestone.ELECTIONS:
        harmed, harm = next(_after_crashes(world), (world, None))
    if harm is not None:
        earlier = [one for one in found if one.symptom and one.end <= harm.end and _is_shared(one, world, harmed)]
        cause = next((one for one in earlier if one.symptom and one.symptom.leads_to is harm.symptom), None)
        if two_leaders := next((one for one in earlier if one.symptom is TWO_LEADERS), None):
            yield Failure(scene, harmed, two_leaders, harm=harm)
        else:
            yield Failure(scene, harmed, harm, cause if harm.symptom else None)
    yield from (Failure(scene, world, finding) for finding in found)


def _is_shared(finding: Finding, world: DirectedNetwork, continuation: DirectedNetwork) -> bool:
    return world.events[finding.end - 1] is continuation.events[finding.end - 1]


def _after_crashes(world: DirectedNetwork) -> Iterator[tuple[DirectedNetwork, Finding]]:
    judged = set()
    try:
        for after in world.after_crashes():
            read = after.calls[-1]  # Unless no leader was elected; then the run has judged it.
            if error := after.findings.get(None):
                yield after, replace(error, milestone=Milestone.CRASHES)
            # Most majorities give the same answer, which needs to be judged only once.
            case = read.result, *(call.is_answered for call in after.calls)
            if case in judged or not read.is_answered:
                continue
            judged.add(case)
            if wrong_answer(after.calls):
                for verb in ("APPEND", "GET"):  # Their answers tell a lost write from a stale read.
                    after.request(read.answered_by, verb)
                wrong = wrong_answer(after.calls)
                assert wrong is not None
                advice = LOST_IN_A_CRASH if wrong.symptom is LOST_WRITE else wrong.advice
                yield after, replace(wrong, advice=advice, milestone=max(wrong.milestone, Milestone.CRASHES))
    except Stalled:
        return


def _advice(failure: Failure) -> str:
    symptom, cause, scene = failure.finding.symptom, failure.cause, failure.scene
    first = cause or failure.finding
    assert symptom is not None
    assert first.symptom is not None
    is_about_an_entry = LOST_WRITE in (symptom, symptom.leads_to) or symptom is WRONG_ANSWER
    if is_about_an_entry and any(failure.world.calls[place].has_outlived_leader for place in first.calls):
        return OTHER_ENTRY
    advice = first.advice or first.symptom.advice
    if first.symptom in (LOST_WRITE, WRONG_ANSWER) and not first.advice and failure.world.is_calm(first.end):
        return WITHOUT_A_FAULT
    # The scene's question is more precise, but comes last: a symptom has many causes, and a scene aims at only one.
    is_aimed = scene.symptom in (symptom, symptom.leads_to) and failure.milestone is scene.milestone
    if not (scene.advice and is_aimed) or first.symptom in (COMMITS_DIFFER, LOGS_DIFFER):
        return advice
    return f"{advice} Also check what this scene aims at: {scene.advice}"


def explained(failure: Failure) -> FailedRun:
    """The failure with its story and advice."""
    finding, cause, harm, scene = failure.finding, failure.cause, failure.harm, failure.scene
    if finding.symptom is None:
        assert finding.error is not None
        mistake = finding.error
    else:
        facts = f"{finding.symptom.name}: {finding.facts}"
        if cause is not None and finding.symptom is not STALE_READ:
            facts += f". The first sign: {cause.facts}"
        result = f"{harm.symptom.name}: {harm.facts}" if harm and harm.symptom else ""
        mistake = Mistake(finding.rule, facts, harm=result, symptom=finding.symptom.name, advice=_advice(failure))
    story = RunStory(failure.world, replace(finding, moment=(cause or finding).moment))
    sign = f"The first sign of the mistake: {cause.facts}" if cause else "The mistake begins with this request"
    trace = story.trace(
        f"node: {scene.title}", sign, f"{mistake.facts[:1].upper()}{mistake.facts[1:]}. {mistake.rule.text}"
    )
    return FailedRun(scene.title, story.sentences(), mistake, story.printed(), trace, messages=story.messages())
