"""Step 3 of the course: typical mistakes are found and explained, and correct solutions of any style pass."""

import pytest

from tests.course.solutions import answer, changed, checked, explained, line_of
from tfraft.course import persistence as rules
from tfraft.course.steps import STEPS

SAVED = 'me.save({"term": me.current_term, "vote": me.voted_for, "log": me.log})'
MISTAKES = {
    "a candidate asks for votes, then saves": (
        "    save(me)\n    me.request_votes()\n",
        "    me.request_votes()\n    save(me)\n",
        rules.SAVES_TERM,
        "me.request_votes()",
    ),
    "a vote is not saved": (
        "    me.voted_for = request.candidate_id\n    save(me)\n",
        "    me.voted_for = request.candidate_id\n",
        rules.SAVES_TERM,
        "return True",
    ),
    "the server saves, then votes": (
        "    me.voted_for = request.candidate_id\n    save(me)\n",
        "    save(me)\n    me.voted_for = request.candidate_id\n",
        rules.SAVES_VOTE,
        SAVED,
    ),
    "entries are not saved": (
        "min(request.leader_commit, index))\n    save(me)\n",
        "min(request.leader_commit, index))\n",
        rules.SAVES_LOG,
        "return True",
    ),
    "the command of a client is not saved": (
        "    me.append_command(command)\n    save(me)\n",
        "    me.append_command(command)\n",
        rules.SAVES_LOG,
        "me.append_command(command)",
    ),
    "the log is not saved": (
        SAVED,
        'me.save({"term": me.current_term, "vote": me.voted_for, "log": []})',
        rules.SAVES_LOG,
        'me.save({"term": me.current_term, "vote": me.voted_for, "log": []})',
    ),
    "the vote is not restored": ('    me.voted_for = saved["vote"]\n', "", rules.SAVES_VOTE, SAVED),
    "the term is not restored": ('    me.current_term = saved["term"]\n', "", rules.SAVES_TERM, SAVED),
    "a candidate starts again as a candidate": (
        '    me.log = saved["log"]\n',
        '    me.log = saved["log"]\n    me.role = "candidate"\n',
        rules.STARTS_AS_FOLLOWER,
        'me.role = "candidate"',
    ),
    "a command is appended twice": (
        "    me.append_command(command)\n",
        "    me.append_command(command)\n    me.append_command(command)\n",
        rules.APPENDS_COMMAND,
        "me.append_command(command)",
    ),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_typical_persistence_mistake_is_reported_with_its_rule_and_line(mistake, tmp_path):
    before, after, rule, line = MISTAKES[mistake]
    report = checked(tmp_path, "persistence", changed("persistence", before, after), 0)
    assert report.failure.mistake.rule == rule
    assert line_of(tmp_path, "persistence", report) == line
    assert len(explained(tmp_path, "persistence", report)) <= 15


def test_initial_persistence_file_fails_only_by_the_first_rule_of_the_step(tmp_path):
    start = STEPS["persistence"].start_with({step: answer(step) for step in ("election", "log")})
    report = checked(tmp_path, "persistence", start, 0)
    assert report.failure.mistake.rule == rules.SAVES_TERM


SAVES_WHAT_HAS_CHANGED = """
LAST = {}

def save(me):
    now = (me.current_term, me.voted_for, [(entry.term, entry.command) for entry in me.log])
    if LAST.get(me.server_id) != now:
        LAST[me.server_id] = now
        me.save((now[0], now[1], list(me.log)))

def on_restart(me, saved):
    me.current_term, me.voted_for, entries = saved
    for entry in entries:
        me.append(entry)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "style",
    [answer("persistence"), answer("persistence").partition("def save(me):")[0] + SAVES_WHAT_HAS_CHANGED],
)
def test_correct_persistence_passes_200_seeds_in_any_style(style, tmp_path):
    report = checked(tmp_path, "persistence", style, 200)
    assert (report.failure, report.grade) == (None, 100)
