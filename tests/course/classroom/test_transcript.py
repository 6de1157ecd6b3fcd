"""A transcript gets the verdict of the code that it was recorded from, and a forged one gains nothing."""

import json

import pytest

from tests.course.final.nodes import ANSWER, PROGRESS_MISTAKES, SAFETY_MISTAKES, edited
from tests.course.solutions import answer, changed, correct_files
from tfraft.course.classroom.transcript import PLAYS_FAIR
from tfraft.course.classroom.worker import Assignment, GradingSettings, judge_transcript, record_transcript
from tfraft.course.steps import STEPS
from tfraft.course.syllabus import SYLLABUS, check_step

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
APPENDS_ME = "me.append_command(me)"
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
    "me as a command": ("persistence", changed("persistence", "_command(command)", f"_command(command); {APPENDS_ME}")),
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


def test_transcript_cannot_change_what_a_solution_cannot(tmp_path):
    calls = json.loads(transcript_of(tmp_path / "mine.py", "election", answer("election"))[0])
    calls[1][1].append(["servers", ["tuple", "s1"]])
    report = judged("election", [json.dumps(calls)])
    assert (report.grade, report.broken_rules) == (0, (PLAYS_FAIR,))
