"""Explains the failure of a whole node: its facts, where to look for the cause, and its story."""

from dataclasses import replace

from tfraft.course.check import FailedRun
from tfraft.course.final.failures import Failure
from tfraft.course.final.story import RunStory
from tfraft.course.final.symptoms import (
    COMMITS_DIFFER,
    LEADER_LACKS_ENTRY,
    LOGS_DIFFER,
    LOST_WRITE,
    OF_ONE_ROLE,
    OTHER_ENTRY,
    SHOW_SNAPSHOT,
    STALE_READ,
    UNBOUNDED,
    WITHOUT_A_FAULT,
    WRONG_ANSWER,
    Milestone,
)
from tfraft.course.student import Mistake


def explained(failure: Failure) -> FailedRun:
    """The failure with its story and advice."""
    mistake, title, first = mistake_of(failure), failure.scene.title, failure.cause or failure.finding
    story = RunStory(failure.world, replace(failure.finding, moment=first.moment, origin=first.origin))
    sign = f"The first sign of the mistake: {first.facts}" if failure.cause else "The mistake begins with this request"
    trace = story.trace(f"node: {title}", sign, f"{mistake.facts[:1].upper()}{mistake.facts[1:]}. {mistake.rule.text}")
    return FailedRun(title, story.sentences(), mistake, story.printed(), trace, messages=story.messages())


def mistake_of(failure: Failure) -> Mistake:
    """The broken rule, the facts and the advice."""
    finding, cause, harm = failure.finding, failure.cause, failure.harm
    if finding.symptom is None:
        assert finding.error is not None
        return finding.error
    facts = f"{finding.symptom.name}: {finding.facts}"
    if cause is not None and finding.symptom is not STALE_READ:
        facts += f". The first sign: {cause.facts}"
    result = f"{harm.symptom.name}: {harm.facts}" if harm and harm.symptom else ""
    if failure.is_of_later_milestone:
        facts += f". This counts against milestone {failure.milestone}, {failure.milestone.name.lower()}"
    return Mistake(finding.rule, facts, harm=result, symptom=finding.symptom.name, advice=_advice(failure))


def _advice(failure: Failure) -> str:
    symptom, scene, first = failure.finding.symptom, failure.scene, failure.cause or failure.finding
    assert symptom is not None
    assert first.symptom is not None
    advice = first.advice or first.symptom.advice
    if scene.milestone is Milestone.SNAPSHOTS and symptom is not UNBOUNDED:
        return f"{scene.advice} {SHOW_SNAPSHOT}" if SHOW_SNAPSHOT in advice else scene.advice
    if advice in OF_ONE_ROLE:
        return advice
    is_about_an_entry = LOST_WRITE in (symptom, symptom.leads_to) or symptom is WRONG_ANSWER
    if is_about_an_entry and any(failure.world.calls[place].has_outlived_leader for place in first.calls):
        return OTHER_ENTRY
    if first.symptom in (LOST_WRITE, WRONG_ANSWER) and not first.advice and failure.world.is_calm(first.end):
        return WITHOUT_A_FAULT
    # The scene's question is more precise, but comes last: a symptom has many causes, and a scene aims at only one.
    is_aimed = scene.symptom in (symptom, symptom.leads_to) and failure.milestone is scene.milestone
    if not (scene.symptom and scene.advice and is_aimed) or first.symptom in (
        COMMITS_DIFFER,
        LOGS_DIFFER,
        LEADER_LACKS_ENTRY,
    ):
        return advice
    return f"{advice} Also check what this scene aims at: {scene.advice}"
