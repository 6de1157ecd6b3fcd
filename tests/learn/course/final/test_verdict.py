"""The final step accepts correct nodes of any design, and finds typical mistakes without luck."""

import json

import pytest

from tests.learn.course.final.nodes import (
    ANSWER,
    CLIENT_MISTAKES,
    CORRECT,
    FIGURE_8,
    INSPECT,
    MISTAKES,
    NO_OP,
    PRE_VOTE,
    PROGRESS_MISTAKES,
    SAFETY_MISTAKES,
    WITH_CLASSES,
    edited,
    failures_in,
    symptom_of,
    with_group_commit,
)
from tests.project.docs.blocks import the_block
from tfraft.learn.course.final.advice import explain_failure
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.scenes import SCENES, random_play
from tfraft.learn.course.final.symptoms import EARLY_WRITE
from tfraft.learn.course.steps.check import explanation
from tfraft.learn.course.syllabus import NODE, check_step, milestones_of

OTHER_DESIGNS = {"pre-votes": lambda code: code + PRE_VOTE, "group commit": with_group_commit}
HARD_TO_REACH = ("a heartbeat resets the vote", "a vote is not saved", "the same with a no-op and small messages")


@pytest.fixture
def path(tmp_path):
    return tmp_path / "node.py"


def checked(path, code, seeds=2):
    path.write_text(code)
    return check_step(NODE, path, seeds)


def failures(path, code, seed):
    """The failures in the scenes if the student's code gets the random numbers of this seed."""
    path.write_text(code)
    program = FileProgram(path)
    return (failure for scene in SCENES for failure in failures_in(scene, program, seed))


@pytest.mark.slow
@pytest.mark.parametrize("design", CORRECT)
def test_correct_node_passes(path, design):
    assert checked(path, CORRECT[design]).failure is None


@pytest.mark.slow
@pytest.mark.parametrize("mistake", MISTAKES)
def test_mistake_fails_in_a_scene(path, mistake):
    assert explain_failure(next(failures(path, MISTAKES[mistake], seed=0))).mistake.facts


@pytest.mark.ci
@pytest.mark.parametrize("mistake", CLIENT_MISTAKES)
def test_mistake_with_requests_fails_in_a_scene_that_has_its_advice(path, mistake):
    code, advice = CLIENT_MISTAKES[mistake]
    path.write_text(code)
    words = ("answers clients", "gets a read", "sent again")
    scenes = [scene for scene in SCENES if scene.title.endswith(words)]
    found = (failure for scene in scenes for failure in failures_in(scene, FileProgram(path)))
    assert advice in explain_failure(next(found)).mistake.advice


@pytest.mark.campaign(extends=test_mistake_fails_in_a_scene)
@pytest.mark.parametrize("seed", range(1, 21))
def test_verdicts_do_not_depend_on_random_numbers(path, seed):
    missed = [name for name, code in MISTAKES.items() if not any(failures(path, code, seed))]
    rejected = []
    for design, code in CORRECT.items():
        rejected += [(design, failure.scene.title) for failure in failures(path, code, seed)]
        for one in range(100 * seed, 100 * seed + 20):
            rejected += [
                (design, its.finding.facts) for its in failures_in(random_play(1, one), FileProgram(path), one)
            ]
    assert (missed, rejected) == ([], [])


@pytest.mark.slow
@pytest.mark.parametrize(
    "changes",
    [
        ("if self.log[index].term == self.me.current_term:", "if True:"),
        ("self.reads[0][0] < confirmed", "self.reads[0][0] <= confirmed + 9"),
        ("self.log[index : index + 1] != [entry]", "True"),
        ("self.me.current_term, self.vote, self.log]", "self.me.current_term, None, self.log]"),
    ],
)
def test_mistake_in_another_design_fails_in_a_scene(path, changes):
    assert any(failures(path, edited(WITH_CLASSES, *changes), seed=0))


@pytest.mark.slow
@pytest.mark.parametrize("design", OTHER_DESIGNS)
@pytest.mark.parametrize(
    "mistake",
    [pytest.param(name, marks=[pytest.mark.campaign] * (name not in HARD_TO_REACH)) for name in SAFETY_MISTAKES],
)
def test_mistake_fails_in_a_scene_although_votes_and_replies_come_later(path, design, mistake):
    assert any(failures(path, OTHER_DESIGNS[design](edited(ANSWER, *SAFETY_MISTAKES[mistake])), seed=0))


@pytest.mark.slow
def test_node_that_compares_logs_only_in_its_pre_vote_fails_in_a_scene(path):
    code = edited(ANSWER, *SAFETY_MISTAKES["logs are not compared"]) + PRE_VOTE
    assert next(failures(path, code, seed=0)).scene.title == "a candidate lacks a committed entry"


def test_node_that_scenes_cannot_test_is_told_why(path):
    first = next(failures(path, edited(with_group_commit(ANSWER), '"flush", 5', '"flush", 30'), seed=0))
    assert explain_failure(first).mistake.symptom == "replies wait for a timer"


@pytest.mark.slow
def test_explanation_shows_the_message_that_has_deleted_a_committed_entry(path):
    path.write_text(edited(NODE.answer, *SAFETY_MISTAKES["entries are always deleted"]))
    scene = next(scene for scene in SCENES if scene.title == "entries arrive late")
    failure = explain_failure(next(failures_in(scene, FileProgram(path))))
    assert "The first sign: s2 has removed its entry" in failure.mistake.facts
    assert "s1 → s2  AppendEntries" in failure.messages[-1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mistake", "reached"),
    [
        ("a follower saves only when its log has grown", ["elections", "replication", "log"]),
        ("a follower acknowledges its whole log", ["elections", "replication"]),
        ("the leader does not save entries", ["elections", "replication", "log"]),
        ("a vote is not saved", ["elections", "replication", "log"]),
        ("the leader reads without the log", ["elections", "replication", "log", "crashes"]),
        ("only APPEND is executed once", ["elections", "replication", "log", "crashes"]),
    ],
)
def test_mistake_is_named_by_its_symptom_and_spares_earlier_milestones(path, mistake, reached):
    report = checked(path, MISTAKES[mistake])
    assert (harm_in(report.failure.mistake), report.grade) == (symptom_of(mistake), 0)
    assert milestones(report)[: len(reached)] == reached


@pytest.mark.campaign(extends=test_mistake_is_named_by_its_symptom_and_spares_earlier_milestones)
def test_nine_of_ten_explanations_name_the_symptom_of_the_mistake(path):
    named = {name: checked(path, code, 0).failure.mistake for name, code in MISTAKES.items()}
    wrong = {name: one.facts for name, one in named.items() if harm_in(one) != symptom_of(name)}
    print(f"{len(MISTAKES) - len(wrong)} of {len(MISTAKES)} mistakes get their symptom; the others: {wrong}")
    assert len(wrong) <= len(MISTAKES) / 10


@pytest.mark.slow
def test_answer_of_a_deposed_leader_is_traced_to_the_index_of_its_request(path):
    failure = next(failures(path, MISTAKES["a client gets the result of whatever has its index"], seed=0))
    assert "Another entry may have taken the index" in explain_failure(failure).mistake.advice


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changes", "title", "advice"),
    [
        (('    if verb == "GET":', '    key = 1\n    if verb == "GET":'), "a healthy cluster", "to its own key"),
        (
            ("    me.sessions = {}", "    me.sessions = {one[1][0]: (one[1][1], 1) for one in me.log[1:]}"),
            "all servers crash",
            "both rebuilt",
        ),
        (
            ("    if index >= len", '    commit(me, min(request["commit"], len(me.log) - 1))\n    if index >= len'),
            "a candidate lacks",
            "Does a follower commit only",
        ),
    ],
)
def test_advice_asks_about_the_code_that_is_wrong(path, changes, title, advice):
    path.write_text(edited(NODE.answer, *changes))
    scene = next(scene for scene in SCENES if scene.title.startswith(title))
    assert advice in explain_failure(next(failures_in(scene, FileProgram(path)))).mistake.advice


def test_advice_follows_the_symptom_and_not_the_scene(path):
    scene = next(scene for scene in SCENES if scene.title == "all servers crash")
    path.write_text(MISTAKES["the leader commits at once"])
    advice = explain_failure(next(failures_in(scene, FileProgram(path)))).mistake.advice
    assert advice == EARLY_WRITE.advice


def harm_in(mistake):
    """The symptom, whether a run has gone on to the loss of a write or not."""
    return mistake.symptom.replace("can be lost", "lost").removesuffix(" in a crash")


def milestones(report):
    return [name for name, titles in milestones_of(NODE).items() if set(titles) <= set(report.passed)]


@pytest.mark.slow
def test_node_with_only_elections_reaches_the_first_milestone(path):
    report = checked(path, f"{ANSWER}\ndef on_request(*_): pass\ndef save(me): pass\n")
    assert (milestones(report), report.failure.mistake.symptom) == (["elections"], "no answer")


@pytest.mark.slow
def test_node_without_saves_reaches_the_third_milestone(path):
    assert milestones(checked(path, f"{ANSWER}\ndef save(me): pass\n")) == ["elections", "replication", "log"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "other", [PROGRESS_MISTAKES["an old leader restarts the timer"], SAFETY_MISTAKES["a follower counts votes"]]
)
def test_unsafe_node_that_also_stalls_or_raises_gets_0(path, other):
    report = checked(path, edited(ANSWER, *other, *SAFETY_MISTAKES["an older request is executed again"]))
    assert not report.failure.mistake.rule.is_safety
    assert (report.grade, report.unsafe_failure.mistake.symptom) == (0, "executed twice")


@pytest.mark.slow
def test_course_page_shows_the_current_explanation_of_a_symptom(path):
    report = checked(path, MISTAKES["a repeated request is executed again"])
    shown = the_block("docs/reference/course.md", "What happened in “a request")
    assert shown.text.splitlines() == explanation(report.failure, path)


@pytest.fixture(scope="module")
def figure_8(tmp_path_factory):
    """The failure of a node that shows its log, prints, and commits entries of earlier terms."""
    path = tmp_path_factory.mktemp("node") / "node.py"
    path.write_text(edited(NODE.answer, *FIGURE_8, "    HANDLERS[", '    print("got", message["type"])\n    HANDLERS['))
    return check_step(NODE, path, 0).failure


@pytest.mark.slow
def test_shown_log_is_checked_by_figure_3_2(figure_8):
    assert "s3 leads term 4 without entry 2 of term 1, which s1 has committed" in figure_8.mistake.facts


@pytest.mark.slow
def test_explanation_has_the_messages_and_prints_of_the_wrong_commit(figure_8):
    assert figure_8.messages[-1].endswith("s2 → s1  Appended term=3 success=true index=2")
    assert figure_8.printed.endswith("s1: got Appended\n")


@pytest.mark.slow
def test_trace_has_labelled_messages_and_logs_and_opens_at_the_mistake(figure_8):
    header, *steps = map(json.loads, figure_8.trace.splitlines())
    kinds = {step["message"]["kind"] for step in steps if "message" in step}
    assert kinds == {"RequestVote", "Vote", "AppendEntries", "Appended"}
    assert ["APPEND x a"] in [step["log"]["commands"] for step in steps if "log" in step]
    elections = [step["text"] for step in steps[: header["opens_at"]] if step["action"] == "BecomeLeader"]
    assert elections[-1] == "s3 is a leader in term 4"


def test_placeholder_in_a_shown_log_is_reported_as_such(path):
    failure = next(failures(path, ANSWER + INSPECT.replace("[1:]", ""), seed=0))
    assert "leave a placeholder at index 0 out" in failure.finding.facts


def test_node_can_print_the_time_and_pickle_its_classes(path):
    prints = "import datetime, pickle; print(datetime.datetime.now().strftime('%H'), pickle.dumps(message))"
    path.write_text(
        edited(WITH_CLASSES, "    me.raft.receive(", f"    {prints}\n    me.raft.receive(") + "STATE = {}\n"
    )
    assert not any(failures_in(SCENES[0], FileProgram(path)))


def test_starter_is_incomplete_but_not_unsafe(path):
    report = checked(path, NODE.start)
    assert (report.grade, report.is_unsafe) == (0, False)


def test_global_variables_are_neither_shared_nor_kept_in_a_crash(path):
    code = edited(
        ANSWER,
        "    if saved is None:",
        "    saved = DISK.get(me.server_id)\n    if saved is None:",
        "me.save(",
        "DISK[me.server_id] = (",
    )
    assert any(failures(path, f"{code}DISK = {{}}\n", seed=0))


@pytest.mark.parametrize(
    ("before", "after", "facts"),
    [
        ('"heartbeat", HEARTBEAT_MS', '"heartbeat", 0.05', "takes a name and milliseconds, such as 150, not 0.05"),
        ('{"number": number, "result": result}', "result", 'a client expects {"number": number, "result": '),
        ("me.send(server, {", "me.send(me.servers, {", "takes the name of a server or a client, not ('s1',"),
        ("me.save((me.current_term, me.voted_for, me.log))", "me.save(me)", "me itself cannot be sent or saved"),
        ("me.votes.add(voter)", "me.vote.add(voter)", "has no attribute 'vote'"),
    ],
)
def test_wrong_use_is_reported_with_its_line(path, before, after, facts):
    code = edited(ANSWER, before, after)
    mistake = explain_failure(next(failures(path, code, seed=0))).mistake
    assert facts in mistake.facts
    assert after in code.splitlines()[mistake.line - 1]


@pytest.mark.slow
def test_forgotten_vote_is_found_although_the_voter_measures_its_loyalty_in_ticks(path):
    in_ticks = """
untimed_start, untimed_timer, untimed_message = on_start, on_timer, on_message
def on_start(me, saved):
    me.ticks, me.contacts = 0, {}
    me.set_timer("tick", 10)
    untimed_start(me, saved)
def on_timer(me, name):
    if name != "tick":
        return untimed_timer(me, name)
    me.ticks += 1
    me.set_timer("tick", 10)
    if me.role == "leader" and not is_majority(me, 1 + sum(me.ticks < at + 50 for at in me.contacts.values())):
        me.role = "follower"
def on_message(me, sender, message):
    if message["type"] in ("Vote", "Appended"):
        me.contacts[sender] = me.ticks
    untimed_message(me, sender, message)
"""
    code = edited(ANSWER, *SAFETY_MISTAKES["a heartbeat resets the vote"], *NO_OP)
    path.write_text(code + PRE_VOTE.replace("me.now", "(10 * me.ticks)") + in_ticks)
    scene = next(scene for scene in SCENES if scene.title == "two candidates ask a server that lags behind")
    assert next(failures_in(scene, FileProgram(path))).finding.symptom.name == "two leaders in one term"
