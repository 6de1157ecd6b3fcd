"""Explains the failure of a whole node: its facts, where to look for the cause, and its story.

`__init__.py` defines symptom. The texts of the advice are in `symptoms.py`.
"""

from collections.abc import Sequence
from dataclasses import replace

from tfraft.learn.course.final.differences import LogDifference, first_difference
from tfraft.learn.course.final.failures import RunFailure
from tfraft.learn.course.final.network import Handled
from tfraft.learn.course.final.scenarios.long_logs import MIN_ENTRY_BYTES
from tfraft.learn.course.final.stalls import Stall, stall_of
from tfraft.learn.course.final.story import RunStory
from tfraft.learn.course.final.symptoms import (
    ABOUT_SNAPSHOTS,
    AFTER_A_RESTART,
    LEADER_LACKS_ENTRY,
    LOST_WRITE,
    OF_ONE_ROLE,
    ORDER_OF_ACTIONS,
    OTHER_ENTRY,
    STALE_READ,
    WITHOUT_A_FAULT,
    WRONG_ANSWER,
    Milestone,
)
from tfraft.learn.course.final.values import size_of
from tfraft.learn.course.server import LEADER
from tfraft.learn.course.steps.check import FailedRun
from tfraft.learn.course.student import Mistake
from tfraft.trace.step import Step


def explain_failure(failure: RunFailure) -> FailedRun:
    """The failure with its story and advice."""
    mistake = mistake_of(failure)
    title = failure.scene.title
    first = failure.cause or failure.finding
    moment = first.moment
    sign = f"The first sign of the mistake: {first.facts}" if failure.cause else "The mistake begins with this request"
    if stall := stall_of(failure.world, failure.finding):
        moment = stall.moment
        sign = stall.facts
    origin = first.origin
    if difference := _difference_before(failure):
        moment = origin = difference.moment
        sign = difference.facts
    story = RunStory(failure.world, replace(failure.finding, moment=moment, origin=origin))
    capitalized = mistake.facts[:1].upper() + mistake.facts[1:]
    trace = story.trace(f"node: {title}", sign, f"{capitalized}. {mistake.rule.text}")
    return FailedRun(title, story.sentences(), mistake, story.printed(), trace, messages=story.messages())


def mistake_of(failure: RunFailure) -> Mistake:
    """The broken rule, the facts and the advice."""
    finding = failure.finding
    cause = failure.cause
    harm = failure.harm
    if finding.symptom is None:
        assert finding.error is not None
        if difference := _difference_before(failure):
            return replace(finding.error, facts=f"{finding.error.facts}. {difference.facts}", advice=difference.advice)
        return finding.error
    facts = f"{finding.symptom.name}: {finding.facts}"
    if cause is not None and finding.symptom is not STALE_READ:
        facts += f". The first sign: {cause.facts}"
    if difference := _difference_before(failure):
        facts += f". {difference.facts}"
        advice = difference.advice
    else:
        if stall := stall_of(failure.world, finding):
            facts += f". {stall.facts}"
        advice = _advice(failure, stall)
    result = f"{harm.symptom.name}: {harm.facts}" if harm and harm.symptom else ""
    if failure.is_of_later_milestone:
        facts += f". This counts against milestone {failure.milestone}, {failure.milestone.name.lower()}"
    return Mistake(finding.rule, facts, harm=result, symptom=finding.symptom.name, advice=advice)


def _difference_before(failure: RunFailure) -> LogDifference | None:
    """A follower's wrong copy of the log before the first sign of the failure. It replaces all other advice."""
    first = failure.cause or failure.finding
    return first_difference(failure.world.events[: first.end])


def _advice(failure: RunFailure, stall: Stall | None) -> str:
    """The advice depends on the symptom and on the events of the run, but not on the mistake that a scene aims at.

    Specific evidence comes first: the role that has made the mistake, a missing timer, an interrupted event. General
    questions follow."""
    first = failure.cause or failure.finding
    assert first.symptom is not None
    about_order = ORDER_OF_ACTIONS if _has_interrupted_event(failure.world.events[: first.end]) else ""
    about_snapshots = ""
    if first.symptom in ABOUT_SNAPSHOTS and _has_snapshots(failure):
        about_snapshots = ABOUT_SNAPSHOTS[first.symptom]
    about_raft = _about_raft(failure)
    if stall and stall.advice and stall.last_timer:
        parts = [stall.advice, about_order]
    elif stall and stall.advice:
        parts = [about_order, stall.advice, about_snapshots]
    elif about_raft in OF_ONE_ROLE:
        parts = [about_raft, about_order, about_snapshots]
    else:
        parts = [about_order, about_snapshots, about_raft]
    return " ".join(part for part in (failure.scene.advice, *parts) if part)


def _has_interrupted_event(events: Sequence[Step | Handled]) -> bool:
    """Whether a server has crashed when it had carried out only some actions of an event."""
    return any(isinstance(event, Handled) and event.turn is None and event.done > 0 for event in events)


def _about_raft(failure: RunFailure) -> str:
    """The advice on the rules of Raft, as opposed to the advice on snapshots or on the order of actions."""
    symptom = failure.finding.symptom
    first = failure.cause or failure.finding
    assert symptom is not None
    assert first.symptom is not None
    advice = first.advice or first.symptom.advice
    if advice in OF_ONE_ROLE:
        return advice
    is_about_an_entry = LOST_WRITE in (symptom, symptom.leads_to) or symptom is WRONG_ANSWER
    if is_about_an_entry and any(failure.world.calls[position].has_outlived_leader for position in first.calls):
        return OTHER_ENTRY
    if first.symptom not in (LOST_WRITE, WRONG_ANSWER, LEADER_LACKS_ENTRY) or first.advice:
        return advice
    if failure.world.is_calm(first.end):
        return WITHOUT_A_FAULT
    steps = [event for event in failure.world.events[: first.end] if isinstance(event, Step)]
    has_restarted = any(step.action == "Restart" and step.t > 0 for step in steps)
    return f"{advice} {AFTER_A_RESTART}" if has_restarted else advice


def _has_snapshots(failure: RunFailure) -> bool:
    """Whether the node has taken a snapshot in this run.

    The scenes about snapshots always cause a snapshot. In other scenes, the signs are a shown snapshot index, or a
    leader whose saved value shrinks."""
    if failure.scene.milestone is Milestone.SNAPSHOTS:
        return True
    sizes: dict[str, int] = {}
    for event in failure.world.events[: failure.finding.end]:
        if not isinstance(event, Handled) or (turn := event.turn) is None:
            continue
        if turn.shown is not None and turn.shown.snapshot_index:
            return True
        for size in (size_of(value) for kind, _, value in turn.effects if kind == "save"):
            if turn.role == LEADER and size <= sizes.get(event.server, 0) - MIN_ENTRY_BYTES:
                return True
            sizes[event.server] = size
    return False
