"""Mistakes that show only in a server with a past, or with unusual requests."""

import pytest

from tests.learn.course.final.nodes import (
    ANSWER,
    BY_INDEX,
    ONE_ENTRY,
    READ,
    READ_INDEX,
    TEXTBOOK,
    UP_TO_DATE,
    edited,
    failures_in,
)
from tfraft.learn.course.final.advice import explain_failure
from tfraft.learn.course.final.network import MAX_MESSAGES
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.scenes import SCENES
from tfraft.learn.course.syllabus import check_step, step_named

STEPS_DOWN = """
plain_timer = on_timer
def on_timer(me, name):
    me.beats = getattr(me, "beats", 0) + (name == "heartbeat")
    if me.role == "leader" and me.beats > 10 and not any(me.match_index.values()):
        me.role, me.voted_for, me.beats = "follower", None, 0
        return restart_election_timer(me)
    plain_timer(me, name)
"""
REFUSAL = '        me.send(leader, ("Appended", me.current_term, False, first_index'
SAME_VALUE = """\
    if command[0] == "SET" and me.role == "leader" and me.values.get(command[1]) == command[2]:
        return me.send(client, {"number": number, "result": "OK"})
"""
GOES_BACK = 'me.match_index[follower] < reply["index"] < me.next_index[follower]'
LOST, TWO_LEADERS = "confirmed write lost", "two leaders in one term"

MISTAKES = {
    "a leader takes the term of a refused vote, and keeps its role": (
        edited(
            ANSWER,
            '    if message["term"] > me.current_term:',
            '    if message["type"] == "Vote":\n        me.current_term = max(me.current_term, message["term"])\n'
            '    if message["term"] > me.current_term:',
        ),
        "a reply tells a leader",
        TWO_LEADERS,
    ),
    "a leader that steps down forgets its vote": (ANSWER + STEPS_DOWN, "two candidates ask the same", TWO_LEADERS),
    "a follower confirms what an earlier leader has checked": (
        edited(
            TEXTBOOK,
            "    last_index = prev_index + len(entries)",
            '    me.checked = max(getattr(me, "checked", 0), prev_index + len(entries))\n'
            "    last_index = min(me.checked, len(me.log))",
        ),
        "a write depends on a follower",
        LOST,
    ),
    "conflicts are found by the request": (
        edited(TEXTBOOK, "term_at(me, index) != entry[0]", "index > len(me.log) or me.log[index - 1][1:] != entry[1:]"),
        "a write depends on a follower",
        LOST,
    ),
    "a refusal deletes the whole term": (
        edited(TEXTBOOK, REFUSAL, f"        del me.log[first_index - 1 :]\n{REFUSAL}"),
        "the repair of a log",
        LOST,
    ),
    "a refusal deletes the whole term, down to the commit index": (
        edited(TEXTBOOK, REFUSAL, f"        del me.log[max(first_index - 1, me.commit_index) :]\n{REFUSAL}"),
        "a server restarts with entries",
        LOST,
    ),
    "a restart commits the entries of earlier terms": (
        edited(
            TEXTBOOK,
            "    me.pending = {}\n",
            "    me.pending = {}\n    apply(me, sum(entry[0] < me.current_term for entry in me.log))\n",
        ),
        "a server restarts with entries",
        LOST,
    ),
    "term and index are compared as one number": (
        edited(ANSWER, UP_TO_DATE, 'rank(*request["log_end"]) >= rank(*log_end(me))')
        + "def rank(term, index): return 100 * term + index\n",
        "a candidate lacks",
        LOST,
    ),
    "terms are compared as text": (
        edited(ANSWER, UP_TO_DATE, 'rank(*request["log_end"]) >= rank(*log_end(me))')
        + "def rank(term, index): return str(term), index\n",
        "a candidate lacks",
        LOST,
    ),
    "a leader reads because it has committed in an earlier term": (
        edited(
            TEXTBOOK,
            *READ_INDEX,
            *("term_at(me, me.commit_index) == me.current_term", 'hasattr(me, "is_ready")'),
            *("            apply(me, index)\n", "            me.is_ready = True\n            apply(me, index)\n"),
        ),
        "servers lead for the second time",
        "stale read",
    ),
    "a waiting request is recognised by its index and command": (
        edited(
            TEXTBOOK,
            *BY_INDEX,
            *("me.pending[len(me.log)] =", "me.pending[len(me.log), command] ="),
            *("if me.commit_index in me.pending", "if (me.commit_index, command) in me.pending"),
            *("me.pending.pop(me.commit_index)", "me.pending.pop((me.commit_index, command))"),
        ),
        "a request is sent again",
        "wrong answer",
    ),
    "a SET of the same value is answered at once": (
        edited(ANSWER, READ, SAME_VALUE + READ),
        "a healthy cluster",
        "confirmed write can be lost",
    ),
    "an empty value is missing": (
        edited(TEXTBOOK, "return me.data.get(key)", "return me.data.get(key) or None"),
        "a healthy cluster",
        "wrong answer",
    ),
}


def first_failure(tmp_path, code, title):
    path = tmp_path / "node.py"
    path.write_text(code)
    scene = next(scene for scene in SCENES if scene.title.startswith(title))
    return next(failures_in(scene, FileProgram(path)))


@pytest.mark.ci
@pytest.mark.parametrize("mistake", MISTAKES)
def test_scene_shows_the_harm_of_a_mistake(tmp_path, mistake):
    code, title, symptom = MISTAKES[mistake]
    assert explain_failure(first_failure(tmp_path, code, title)).mistake.symptom == symptom


@pytest.mark.ci
def test_request_that_is_refused_and_sent_again_for_ever_ends_its_run_early(tmp_path):
    code = edited(ANSWER, GOES_BACK, "True", '        me.next_index[follower] = reply["index"]\n', "")
    failure = first_failure(tmp_path, code, "a follower catches up")
    assert (failure.finding.symptom.name, len(failure.world.sent) < MAX_MESSAGES / 5) == ("messages multiply", True)


@pytest.mark.slow
def test_node_that_repairs_a_long_log_entry_by_entry_is_no_flood(tmp_path):
    path = tmp_path / "node.py"
    goes_on = "            commit(me, index)\n        if me.next_index[follower] < len(me.log):\n"
    changes = (GOES_BACK, "True", "index=min(index, len(me.log))", "index=index")
    changes += ("            commit(me, index)\n", f"{goes_on}            send_entries(me, follower)\n")
    path.write_text(edited(ANSWER, *ONE_ENTRY, *changes))
    scene = next(scene for scene in SCENES if scene.title.startswith("an old leader has entries"))
    assert not any(failures_in(scene, FileProgram(path)))


@pytest.mark.ci
def test_election_that_compares_term_and_index_as_one_number_is_unsafe(tmp_path):
    path, step = tmp_path / "election.py", step_named("election")
    hook = """
plain_vote = on_request_vote
def on_request_vote(me, request):
    is_free = request.term > me.current_term
    if plain_vote(me, request):
        return True
    if is_free and 100 * request.last_log_term + request.last_log_index >= 100 * me.last_log_term + me.last_log_index:
        me.voted_for = request.candidate_id
        return True
    return False
"""
    path.write_text(step.answer + hook)
    assert check_step(step, path, 0).failed == ["a log is much longer, but older"]
