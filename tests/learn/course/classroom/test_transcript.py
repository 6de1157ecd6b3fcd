"""A transcript gets the verdict of the code that it was recorded from, and a forged one gains nothing."""

import json

import pytest

from tests.learn.course.final.nodes import ANSWER, PROGRESS_MISTAKES, SAFETY_MISTAKES, edited
from tests.learn.course.solutions import answer, changed, correct_files
from tfraft.learn.course.classroom.transcript import PLAYS_FAIR
from tfraft.learn.course.classroom.worker import Assignment, GradingSettings, judge_transcript, record_transcript
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.syllabus import SYLLABUS, check_step

pytestmark = pytest.mark.slow

VOTES = ("{me.server_id}\n", "me.votes_granted.add(reply.server_id)")
STYLES = {
    "votes with me": ("{me}\n", VOTES[1]),
    "votes with an object": ("{object()}\n", VOTES[1]),
    "votes as bytes": ("{me.server_id.encode()}\n", "me.votes_granted.add(reply.server_id.encode())"),
    "votes as pairs": ("{(me.current_term, me)}\n", "me.votes_granted.add((reply.term, reply.server_id))"),
    "votes as frozen sets": ("{frozenset([me])}\n", "me.votes_granted.add(frozenset([reply.server_id]))"),
    "votes in a frozen set": ("frozenset([me.server_id])\n", "me.votes_granted |= {reply.server_id}"),
    "votes in a dict": ("{me: me}\n", "me.votes_granted[reply.server_id] = reply"),
    "votes as replies": (VOTES[0], "me.votes_granted.add(reply)"),
}
CODES = {
    **{
        name: ("election", edited(answer("election"), VOTES[0], new[0], VOTES[1], new[1]))
        for name, new in STYLES.items()
    },
    **{
        f"{step} {style}": (step, path.read_text(encoding="utf-8"))
        for step in STEPS
        for style, path in correct_files(step).items()
        if style != "answer"
    },
    **{f"{name} solved": (name, step.answer) for name, step in SYLLABUS.items()},
    **{f"{name} not begun": (name, step.start) for name, step in SYLLABUS.items()},
    "no majority": ("election", changed("election", "> len(me.servers)", ">= len(me.servers)")),
    "an exception": ("log", changed("log", "max(1, ", "max(one, ")),
    "a late save": ("persistence", changed("persistence", "save(me)\n    me.request_votes()", "me.request_votes()")),
    "an unsafe node": ("node", edited(ANSWER, *SAFETY_MISTAKES["a vote is saved after it is sent"])),
    "a node that stalls": ("node", edited(ANSWER, *PROGRESS_MISTAKES["a candidate has no timer"])),
}


def settings_of(step):
    return GradingSettings(step, seeds=3, first_seed=1, cpu_s=30, memory_bytes=0)


def transcript_of(path, step, code):
    path.write_text(code)
    lines = []
    record_transcript(path, settings_of(step), lines.append)
    return lines


def judged(step, lines):
    return judge_transcript(Assignment(settings_of(step), {}, "".join(lines).encode()))


@pytest.mark.parametrize("name", CODES)
def test_transcript_gets_the_grade_of_the_check(tmp_path, name):
    step, code = CODES[name]
    report = judged(step, transcript_of(tmp_path / "mine.py", step, code))
    expected = check_step(SYLLABUS[step], tmp_path / "mine.py", 3)
    assert (report.grade, report.failed, report.is_unsafe) == (expected.grade, expected.failed, expected.is_unsafe)
    assert PLAYS_FAIR not in report.broken_rules


@pytest.mark.parametrize("no_op", ["0", "{'op': 'none'}", "me"])
def test_no_op_of_any_type_gets_full_points_from_check_and_grade(tmp_path, no_op):
    code = edited(correct_files("persistence")["lazy"].read_text(encoding="utf-8"), '"no-op")', f"{no_op})")
    report = judged("persistence", transcript_of(tmp_path / "mine.py", "persistence", code))
    assert (check_step(SYLLABUS["persistence"], tmp_path / "mine.py", 3).grade, report.grade) == (100, 100)


def test_transcript_cannot_change_what_a_solution_cannot(tmp_path):
    calls = json.loads(transcript_of(tmp_path / "mine.py", "election", answer("election"))[0])
    calls[1][1].append(["servers", ["tuple", "s1"]])
    report = judged("election", [json.dumps(calls)])
    assert (report.grade, report.broken_rules) == (0, (PLAYS_FAIR,))
