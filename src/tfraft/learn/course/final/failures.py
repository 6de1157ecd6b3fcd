"""Plays one run of a scene, and finds its failures.

A finding is a symptom that was seen in a run (see `symptoms.py`). A run is also continued from its checkpoints, at
which all servers crash and a majority restarts (see `scenarios/directed_network.py`). These continuations reveal damage
on the disks.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from tfraft.learn.course.final.answers import wrong_answer
from tfraft.learn.course.final.differences import first_difference
from tfraft.learn.course.final.network import Observer
from tfraft.learn.course.final.program import NodeProgram
from tfraft.learn.course.final.scenarios.directed_network import STALL_TIMEOUT_MS, DirectedNetwork
from tfraft.learn.course.final.scenarios.scenes import NodeScene, Play
from tfraft.learn.course.final.symptoms import (
    LOST_IN_A_CRASH,
    LOST_WRITE,
    TWO_LEADERS,
    WRONG_ANSWER,
    Finding,
    Milestone,
    Stalled,
)
from tfraft.support.record import record


@record
class NodeRun:
    """All that determines a run, apart from the node. `seed` is for the student's random numbers.

    `DirectedNetwork` and `NodeNetwork` explain `stall_timeout_ms` and `has_flooded`."""

    scene: NodeScene
    play: Play
    seed: int = 0
    stall_timeout_ms: int = STALL_TIMEOUT_MS
    has_flooded: bool = False

    def played(
        self,
        program: NodeProgram,
        observer: Observer | None = None,
        prepared: dict[Play, DirectedNetwork] | None = None,
    ) -> DirectedNetwork:
        """The cluster after the run and its audit.

        `prepared` keeps the cluster after each preparation for later runs. The observer sees no preparation."""
        if self.scene.preparation is None:
            world = DirectedNetwork(program, self.scene.size, self.seed)
            world.observer = observer
            world.start()
        else:
            if prepared is None:
                prepared = {}
            world = self._prepared(program, self.scene.preparation, prepared).restarted(observer)
        world.stall_timeout_ms = self.stall_timeout_ms
        world.has_flooded = self.has_flooded
        with _recording_stalls(world):
            self.play(world)
            if self.scene.needs_audit:
                world.audit(self.scene.milestone)
        return world

    def _prepared(self, program: NodeProgram, preparation: Play, known: dict[Play, DirectedNetwork]) -> DirectedNetwork:
        if preparation not in known:
            world = DirectedNetwork(program, self.scene.size, self.seed)
            known[preparation] = world
            world.start()
            with _recording_stalls(world):
                preparation(world)
                world.checkpoint()
        return known[preparation]


@contextmanager
def _recording_stalls(world: DirectedNetwork) -> Iterator[None]:
    try:
        yield
    except Stalled as stalled:
        world.checkpoint()
        if not world.has_raised:  # Otherwise the stall may only be due to the servers that have raised.
            world.findings[stalled.finding.symptom] = stalled.finding


@record
class RunFailure:
    """A finding in a run of a scene.

    `cause` is an earlier finding that has led to this one, and `harm` a later finding that has followed from it."""

    scene: NodeScene
    world: DirectedNetwork
    finding: Finding
    cause: Finding | None = None
    harm: Finding | None = None
    run: NodeRun | None = None

    @property
    def milestone(self) -> Milestone:
        """The milestone against which this failure counts."""
        symptom = self.finding.symptom
        return max(self.scene.milestone, self.finding.milestone, symptom.milestone if symptom else Milestone.ELECTIONS)

    @property
    def is_of_later_milestone(self) -> bool:
        """Whether it counts against a later milestone than that of its scene."""
        return self.milestone > self.scene.milestone

    @property
    def is_harm(self) -> bool:
        """Whether the failure is a violation of safety itself, rather than a sign that one can follow."""
        symptom = self.finding.symptom
        is_only_a_sign = symptom is not None and symptom.leads_to is not None
        return self.finding.rule.is_safety and not is_only_a_sign


def failures_of(scene: NodeScene, world: DirectedNetwork) -> Iterator[RunFailure]:
    """The failures of a run, and of its continuations after crashes. Those with harm come first."""
    if scene.milestone is Milestone.REPLICATION:  # Its scene is not scored, so it must not make a node unsafe.
        return (RunFailure(scene, world, finding) for finding in world.findings.values() if not finding.rule.is_safety)
    if scene.milestone is Milestone.ELECTIONS:
        _blame_the_log(world)
    harm_world = world
    harm = wrong_answer(world.calls)
    if harm is None and scene.milestone is not Milestone.ELECTIONS:
        found = _after_crashes(world)
        if world.has_raised and scene.milestone >= Milestone.CRASHES:
            # The run has raised itself, and its own error has a shorter story than an error in a continuation.
            found = ((after, finding) for after, finding in found if finding.error is None)
        harm_world, harm = next(found, (world, None))
    return _failures(scene, world, harm_world, harm)


def _blame_the_log(world: DirectedNetwork) -> None:
    """Elections cause entries, too, if leaders append a no-op. What follows a wrong copy of one is about the log."""
    difference = first_difference(world.events, by_term=True) if world.findings else None
    for symptom, finding in world.findings.items():
        if difference and difference.moment <= finding.end:
            world.findings[symptom] = replace(finding, milestone=Milestone.LOG)


def failures_so_far(scene: NodeScene, world: DirectedNetwork) -> Iterator[RunFailure]:
    """Like `failures_of`, but without the continuations after crashes, for a run that has not ended."""
    return _failures(scene, world, world, wrong_answer(world.calls))


def _failures(
    scene: NodeScene, world: DirectedNetwork, harm_world: DirectedNetwork, harm: Finding | None
) -> Iterator[RunFailure]:
    found = list(world.findings.values())
    if harm is not None:
        earlier = [
            finding
            for finding in found
            if finding.symptom and finding.end <= harm.end and _is_shared(finding, world, harm_world)
        ]
        kind = LOST_WRITE if harm.symptom is WRONG_ANSWER else harm.symptom
        signs = (finding for finding in earlier if finding.symptom and finding.symptom.leads_to is kind)
        # A sign of a later milestone is not the cause: a missing save loses no write in a run without restarts.
        milestone = RunFailure(scene, harm_world, harm).milestone
        signs = (sign for sign in signs if sign.symptom and sign.symptom.milestone <= milestone)
        # An answer that came too early explains a lost write, but not a wrong result.
        cause = next((sign for sign in signs if kind is harm.symptom or not sign.calls), None)
        if two_leaders := next((finding for finding in earlier if finding.symptom is TWO_LEADERS), None):
            yield RunFailure(scene, harm_world, two_leaders, cause=_lost_vote(found, two_leaders), harm=harm)
        else:
            yield RunFailure(scene, harm_world, harm, cause if harm.symptom else None)
    two_leaders = world.findings.get(TWO_LEADERS)
    lost_vote = _lost_vote(found, two_leaders) if two_leaders else None
    for finding in found:
        if finding is lost_vote:
            assert two_leaders is not None
            yield RunFailure(scene, world, two_leaders, lost_vote)
        yield RunFailure(scene, world, finding)


def _lost_vote(found: Sequence[Finding], two_leaders: Finding) -> Finding | None:
    """The broken promise that has made two leaders possible, if one was seen."""
    signs = (finding for finding in found if finding.symptom and finding.symptom.leads_to is TWO_LEADERS)
    return next((finding for finding in signs if finding.end <= two_leaders.end), None)


def _is_shared(finding: Finding, world: DirectedNetwork, continuation: DirectedNetwork) -> bool:
    """Whether the finding is from the part of the run before the continuation branches off."""
    return world.events[finding.end - 1] is continuation.events[finding.end - 1]


def _after_crashes(world: DirectedNetwork) -> Iterator[tuple[DirectedNetwork, Finding]]:
    judged = set()
    try:
        for after in world.after_crashes():
            # If no leader was elected, this is no new read, but a request that the original run has judged.
            read = after.calls[-1]
            if error := after.findings.get(None):
                yield after, replace(error, milestone=Milestone.CRASHES)
            # Most majorities give the same answer, which needs to be judged only once.
            case = read.result, *(call.is_answered for call in after.calls)
            if case in judged or not read.is_answered:
                continue
            judged.add(case)
            if wrong_answer(after.calls):
                for verb in ("APPEND", "GET"):  # Their answers distinguish a lost write from a stale read.
                    after.request(read.answered_by, verb)
                wrong = wrong_answer(after.calls)
                assert wrong is not None
                advice = LOST_IN_A_CRASH if wrong.symptom is LOST_WRITE else wrong.advice
                yield after, replace(wrong, advice=advice, milestone=max(wrong.milestone, Milestone.CRASHES))
    except Stalled:
        return
