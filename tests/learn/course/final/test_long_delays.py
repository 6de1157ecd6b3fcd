"""The scenes with long delays catch mistakes that need time."""

from dataclasses import replace

import pytest

from tests.learn.course.final import late_mistakes, stalling_leaders
from tests.learn.course.final.nodes import failures_in
from tfraft.learn.course.final.advice import mistake_of
from tfraft.learn.course.final.network import NodeHost
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.long_delays import late_refusals, lost_requests
from tfraft.learn.course.final.symptoms import AFTER_A_LONG_DELAY, LONG_TIMER, NO_ANSWER, NO_LEADER
from tfraft.learn.course.steps.check import Report
from tfraft.learn.course.syllabus import NODE, NODE_WITH_SNAPSHOTS
from tfraft.learn.course.tried import meaning_of_a_pass


def failures(folder, code, step=NODE):
    path = folder / "node.py"
    path.write_text(code, encoding="utf-8")
    program = FileProgram(path)
    scenes = [scene for scene in step.scenes if scene.advice == AFTER_A_LONG_DELAY]
    return (failure for scene in scenes for failure in failures_in(scene, program))


def failures_under_one_leader(folder, code):
    path = folder / "node.py"
    path.write_text(code, encoding="utf-8")
    plays = [lost_requests, late_refusals]
    [scene] = [scene for scene in NODE.scenes if set(plays) <= set(scene.plays)]
    return failures_in(replace(scene, plays=plays), FileProgram(path))


def each_of(mistakes):
    """The first variant runs for each change, and the others each night."""
    marks = [pytest.mark.ci] + [pytest.mark.slow] * (len(mistakes) - 1)
    cases = zip(mistakes.items(), marks, strict=True)
    return pytest.mark.parametrize("code", [pytest.param(code, id=name, marks=mark) for (name, code), mark in cases])


@each_of(late_mistakes.SHRINKING_MAJORITIES)
def test_majority_without_silent_servers_is_unsafe(tmp_path, code):
    assert next(failures(tmp_path, code)).finding.rule.is_safety


@each_of(late_mistakes.RELAXED_VOTES)
def test_voter_that_gives_in_after_a_while_is_unsafe(tmp_path, code):
    assert next(failures(tmp_path, code)).finding.rule.is_safety


@each_of(late_mistakes.FORGOTTEN_REQUESTS)
def test_forgotten_request_is_unsafe(tmp_path, code):
    assert next(failures(tmp_path, code)).finding.rule.is_safety


@each_of(late_mistakes.TRUSTED_INDEXES)
def test_ok_for_a_replaced_entry_is_unsafe(tmp_path, code):
    assert next(failures(tmp_path, code)).finding.rule.is_safety


@each_of(late_mistakes.GROWING_TIMEOUTS)
def test_timeout_that_keeps_growing_leaves_a_majority_without_a_leader(tmp_path, code):
    assert next(failures(tmp_path, code)).finding.symptom is NO_LEADER


@each_of(late_mistakes.MISTAKEN_REPLIES)
def test_late_reply_that_is_taken_for_the_latest_stalls_its_follower(tmp_path, code):
    assert next(failures(tmp_path, code, NODE_WITH_SNAPSHOTS)).finding.symptom is NO_ANSWER


@each_of(late_mistakes.IGNORED_AT_REST)
def test_retry_that_a_resting_leader_ignores_gets_no_answer(tmp_path, code):
    assert next(failures(tmp_path, code)).finding.symptom is NO_ANSWER


@pytest.mark.slow
@pytest.mark.parametrize("name", stalling_leaders.STALLING)
def test_leader_that_stops_sending_new_entries_gives_no_answer(tmp_path, name):
    assert next(failures_under_one_leader(tmp_path, stalling_leaders.STALLING[name])).finding.symptom is NO_ANSWER


@pytest.mark.slow
@pytest.mark.parametrize("name", stalling_leaders.RECOVERING)
def test_leader_that_recovers_from_lost_requests_and_late_refusals_passes(tmp_path, name):
    assert not any(failures_under_one_leader(tmp_path, stalling_leaders.RECOVERING[name]))


@pytest.mark.slow
def test_timeout_that_grows_up_to_a_limit_passes(tmp_path):
    assert not any(failures(tmp_path, late_mistakes.LIMITED_BACKOFF))


@pytest.mark.slow
def test_advice_names_the_long_delay_and_the_grown_timeout(tmp_path):
    failure = next(failures(tmp_path, late_mistakes.GROWING_TIMEOUTS["doubles"]))
    assert mistake_of(failure).advice == f"{AFTER_A_LONG_DELAY} {LONG_TIMER}"


def test_skipped_time_postpones_only_short_timers():
    host = NodeHost(timers={"heartbeat": 50, "cleanup": 30_000})
    host.skip_to(60_000, postponed_ms=1_000)
    assert (host.clock_ms, host.timers) == (60_000, {"heartbeat": 60_050, "cleanup": 30_000})


def test_pass_says_in_one_line_what_was_tried_and_that_it_is_no_proof():
    report = Report(["scene"] * 42, [], seeds=40, wanted_seeds=40, failure=None, searched=317)
    expected = "Tried:     42 scenes with delays up to 10 min, 40 random clusters, 317 faults. A pass is no proof."
    assert meaning_of_a_pass(NODE, report)[0] == expected
