"""At each milestone, the advice points to a mistake in the filled-in starter."""

import pytest

from tests.learn.course.final.nodes import ANSWER, IS_NEW, READ, edited
from tests.learn.course.final.stages import after_milestone
from tfraft.cli.commands.learn_actions.results import scene_lines
from tfraft.learn.course.final.advice import mistake_of
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.scenes import SCENES
from tfraft.learn.course.final.symptoms import STORES_OTHER_ENTRY
from tfraft.learn.course.final.verdict import NodeCheck
from tfraft.learn.course.syllabus import NODE, check_step, milestones_of

pytestmark = pytest.mark.slow

SEARCH = "range(len(me.log), me.commit_index, -1)"
SHORT_SEARCH = "range(me.commit_index + 1, len(me.log))"
MUTANTS = [
    (1, 'me.set_timer("heartbeat", 50)', "pass", "heartbeat timer again"),
    (1, " and me.voted_for in (None, sender)", "", "check its vote"),
    (1, "len(me.votes_granted) > len", "len(me.votes_granted) >= len", "more than half"),
    (1, 'send(me, sender, "RequestVoteReply", vote_granted=granted)', "pass", "end with a reply"),
    (1, '"follower"\n    restart_election_timer(me)', '"follower"', "restart the election timer"),
    (1, '"follower"\n        me.voted_for = None', '"follower"', "vote free again"),
    (1, "        me.voted_for = None", "        me.votedfor = None", "misspelled"),
    (1, "me.voted_for = sender", "me.votedfor = sender", "misspelled"),
    (1, "{me.server_id}", "set(me.server_id)", "split into letters"),
    (1, "me.voted_for = sender", "me.voted_for = request.candidate_id", "use `sender`"),
    (2, "term_at(me, index) != entry.term", "True", "keep the entries that match"),
    (2, 'me.role = "follower"\n    restart', "restart", "the same as its own"),
    (2, "me.log.append(Entry(me.current_term, client, number, command))", "pass", "append an entry"),
    (2, "me.log[previous:]", "me.log[previous + 1 :]", "from next_index on"),
    (2, "me.log[previous:]", "me.log[previous:-1]", "from next_index on"),
    (2, "me.next_index[server] - 1", "me.next_index[server]", "entry before them"),
    (2, "me.log.append(entry)", "pass", "store each entry"),
    (2, "max(1, me.next_index[sender] - 1)", "me.next_index[sender]", "lower next_index"),
    (2, "term_at(me, request.prev_log_index) != request.prev_log_term", "False", "has that entry"),
    (2, "del me.log[index - 1 :]", "pass", "first conflict"),
    (2, "del me.log[index - 1 :]", "del me.log[index:]", "first conflict"),
    (2, "term_at(me, index) != entry.term", "index > len(me.log)", "first conflict"),
    (2, "request.prev_log_index) != request.prev_log_term", "request.prev_log_index) is None", "of the previous entry"),
    (2, 'me.role == "leader":\n        me.log', "True:\n        me.log", "that it is the leader"),
    (3, SEARCH, SHORT_SEARCH, "include the last index"),
    (3, "match >= index", "match > index", "leaves out the last entry"),
    (3, "match_index=index", "match_index=max(0, index - 1)", "follower confirm it"),
    (3, "me.last_applied < me.commit_index", "me.last_applied + 1 < me.commit_index", "commit index applied"),
    (3, "    advance_commit_index(me)", "    pass", "commit with a bare majority"),
    (3, "    apply_committed(me)", "    pass", "whenever its commit index rises"),
    (3, '"number": entry.number', '"number": 0', "number of the request"),
    (3, "1 + sum(", "sum(", "count itself"),
    (3, " and term_at(me, index) == me.current_term", "", "its own term"),
    (3, "me.values.get(key)", 'me.values.get(key, "")', "GET gives"),
    (3, "len(me.values[key])", "len(command[2])", "APPEND the new length"),
    (3, "granted &= ", "", "voter compare"),
    (3, 'if me.role == "leader": restart_election_timer(me)', "pass", "stops leading"),
    (3, "term_at(me, index) != entry.term", "True", "keep the entries that match"),
    (4, SEARCH, SHORT_SEARCH, "include the last index"),
    (4, "command))\n        persist(me)", "command))", "leader save"),
    (4, "(entry)\n    persist(me)", "(entry)", "follower save"),
    (4, "sender\n        persist(me)", "sender", "vote saved"),
    (4, "me.log = saved", "_ = saved", "restore"),
    (5, SEARCH, SHORT_SEARCH, "include the last index"),
    (5, "entry.number > number", "entry.number >= number", "only a higher number"),
    (5, "entry.number > number", "entry.number != number", "only a higher number"),
    (5, "= entry.number, result", "= entry.number, None", "remember"),
]
"""The number of written milestones, the right code, the wrong code, and words that the advice must have."""


def first_failure(folder, code):
    path = folder / "node.py"
    path.write_text(code, encoding="utf-8")
    check = NodeCheck(FileProgram(path), SCENES)
    check.play_all(0, 1, stops_early=True)
    return check.first


@pytest.mark.parametrize(("milestone", "right", "wrong", "advice"), MUTANTS)
def test_advice_points_to_the_mistake(tmp_path, milestone, right, wrong, advice):
    mistake = mistake_of(first_failure(tmp_path, after_milestone(milestone).replace(right, wrong)))
    assert advice in mistake.advice, mistake


@pytest.mark.parametrize(
    ("milestone", "right", "wrong", "facts"),
    [
        (1, '"heartbeat", 50', '"heartbeats", 50', "unknown timer 'heartbeats'"),
        (1, '"AppendEntries")', '"AppendEntry")', "unknown message type 'AppendEntry'"),
        (2, "del me.log[index - 1 :]", "me.log += [entry] * 30", ", …]"),
    ],
)
def test_facts_show_the_mistake(tmp_path, milestone, right, wrong, facts):
    assert facts in mistake_of(first_failure(tmp_path, after_milestone(milestone).replace(right, wrong))).facts


@pytest.mark.parametrize(
    ("right", "wrong"), [(" or reply.term != me.current_term", ""), ("match_index=index", "match_index=len(me.log)")]
)
def test_wrong_match_index_fails_once_entries_are_committed(tmp_path, right, wrong):
    assert first_failure(tmp_path, after_milestone(3).replace(right, wrong)).milestone == 3


WITH_NO_OP = edited(
    after_milestone(5),
    'me.role = "leader"\n',
    'me.role = "leader"; me.log.append(Entry(me.current_term, None, 0, None)); persist(me)\n',
    *("        result = execute_once", "        if entry.client is None: continue\n        result = execute_once"),
)
LOOP = "for entry in request.entries:\n        index += 1\n"
END = "request.prev_log_index + len(request.entries)"
TOO_EARLY = (LOOP, "for index, entry in enumerate(request.entries, request.prev_log_index):\n")
CONFIRMS_THE_END = ("match_index=index", f"match_index={END}", "leader_commit, index)", f"leader_commit, {END})")


def report_of(folder, code):
    path = folder / "node.py"
    path.write_text(code, encoding="utf-8")
    return check_step(NODE, path, 0, on_failure=lambda report: None)


STORING_TOO_EARLY = {
    "with a no-op": edited(WITH_NO_OP, *TOO_EARLY),
    "with a no-op, confirming the end": edited(WITH_NO_OP, *TOO_EARLY, *CONFIRMS_THE_END),
    "without a no-op": edited(after_milestone(5), *TOO_EARLY, *CONFIRMS_THE_END),
}


@pytest.fixture(scope="module", params=STORING_TOO_EARLY)
def too_early(request, tmp_path_factory):
    return report_of(tmp_path_factory.mktemp("node"), STORING_TOO_EARLY[request.param])


def test_follower_that_stores_entries_too_early_is_told_so(too_early):
    assert too_early.failure.mistake.advice.startswith("The follower stores entries one place too early.")


def test_wrong_copy_of_a_no_op_does_not_count_against_elections(too_early):
    assert set(milestones_of(NODE)["elections"]) <= set(too_early.passed)


def test_node_that_answers_clients_but_leaves_its_followers_short_fails_replication(tmp_path):
    assert report_of(tmp_path, STORING_TOO_EARLY["without a no-op"]).failed[:1] == milestones_of(NODE)["replication"]


def test_story_is_that_of_the_scene_that_is_named_as_failed(too_early):
    assert f"  FAILED  {too_early.failure.title}" in scene_lines(NODE, too_early)


def test_difference_without_a_known_cause_is_shown_without_a_guess(tmp_path):
    code = edited(after_milestone(3), "append(entry)\n    #", "append(entry._replace(command=('GET', 'y')))\n    #")
    mistake = report_of(tmp_path, code).failure.mistake
    assert "stores GET y of term 1 at index 1; s" in mistake.facts
    assert mistake.advice == STORES_OTHER_ENTRY


def test_follower_may_forward_requests(tmp_path):
    forwarding = """
append, receive = on_request, on_message
def on_request(me, *request):
    append(me, *request)
    if me.role != "leader":
        for server in me.others:
            send(me, server, "Forward", request=request)
def on_message(me, sender, message):
    append(me, *message["request"]) if "request" in message else receive(me, sender, message)
"""
    assert first_failure(tmp_path, after_milestone(2) + forwarding).milestone == 3


def test_node_that_does_not_show_its_log_needs_answers_for_replication(tmp_path):
    failure = first_failure(tmp_path, f"{after_milestone(2)}\ndel on_inspect")
    assert (failure.milestone, failure.finding.symptom.name) == (2, "no answer")


def test_missing_session_does_not_hide_a_mistake_of_the_log(tmp_path):
    stops_reading = READ.replace(":", ' and (command[0] != "GET" or me.current_term == 1):')
    path = tmp_path / "node.py"
    path.write_text(edited(ANSWER, IS_NEW, "if True:", READ, stops_reading), encoding="utf-8")
    check = NodeCheck(FileProgram(path), SCENES)
    check.play_scene(next(scene for scene in SCENES if scene.title.startswith("an old leader has entries")))
    assert (check.first.milestone, check.first.finding.symptom.name) == (3, "no answer")
