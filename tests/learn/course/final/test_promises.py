"""A server that takes back its term, its vote or its entries fails at once. Unusual correct designs do not."""

import pytest

from tests.learn.course.final.nodes import ANSWER, INSPECT, edited
from tfraft.learn.course.final import symptoms
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.directed_network import DirectedNetwork
from tfraft.learn.course.final.scenarios.scenes import SCENES
from tfraft.learn.course.final.verdict import check_node
from tfraft.learn.course.syllabus import NODE, check_step

WRAPPED = "\nplain_start, plain_message = on_start, on_message\n"
UNUSUAL = {
    "votes are not saved, and a restart ends the voting of its term": """
def save(me):
    me.save((me.current_term, None, me.log))
def on_start(me, saved):
    plain_start(me, saved)
    me.closed_term = me.current_term
def on_message(me, sender, message):
    if message["type"] != "RequestVote" or message["term"] > me.closed_term:
        plain_message(me, sender, message)
""",
    "votes are not saved, and a restart votes for the server itself": """
def save(me):
    me.save((me.current_term, None, me.log))
def on_start(me, saved):
    plain_start(me, saved)
    me.voted_for = me.server_id
""",
    "a follower takes its leader for its vote": """
def on_message(me, sender, message):
    plain_message(me, sender, message)
    if message["type"] == "AppendEntries" and message["term"] == me.current_term:
        me.voted_for = sender
""",
    "a candidate that has lost clears its own vote": """
def on_message(me, sender, message):
    was_candidate = me.role == "candidate"
    plain_message(me, sender, message)
    if was_candidate and me.role == "follower" and me.voted_for == me.server_id:
        me.voted_for = None
""",
}


@pytest.fixture
def path(tmp_path):
    return tmp_path / "node.py"


def cluster(path, code):
    path.write_text(code)
    world = DirectedNetwork(FileProgram(path), 3)
    world.start()
    return world


def after_each_message(statement):
    handler = "def on_message(me, sender, message):\n    plain_message(me, sender, message)\n"
    return f"{ANSWER}{INSPECT}{WRAPPED}{handler}    {statement}\n"


def test_term_that_falls_is_found_at_once(path):
    world = cluster(path, after_each_message('me.current_term = message["term"]'))
    world.elect("s1", "s2")
    world.elect("s2", "s3")
    world.delayed(world.between("s1", "s2")[:1])
    assert world.findings[symptoms.TERM_FALLS].facts == "s2 goes back from term 2 to term 1"


def test_vote_that_is_cleared_is_found_without_a_rival(path):
    world = cluster(path, after_each_message('if message["type"] == "AppendEntries": me.voted_for = None'))
    world.elect("s1", "s2")
    world.settle()
    facts = world.findings[symptoms.VOTE_CHANGES].facts
    assert facts == "s2 has voted for s1 in term 1, and has now cleared that vote"


@pytest.mark.parametrize("name", ["s1", "s2"])
def test_vote_that_is_not_saved_is_found_at_the_restart(path, name):
    world = cluster(path, f"{ANSWER}\ndef save(me): me.save((me.current_term, None, me.log))\n")
    world.elect("s1", "s2")
    world.restart(name)
    assert list(world.findings) == [symptoms.VOTE_IS_LOST]


def test_save_without_the_entries_is_found_at_the_restart(path):
    forgetful = 'if message["type"] == "RequestVote": me.save((me.current_term, me.voted_for, me.log[:1]))'
    world = cluster(path, after_each_message(forgetful))
    world.lead("s1", "s2", "s3")
    world.elect("s3", "s2")
    world.restart("s2")
    assert list(world.findings) == [symptoms.ENTRIES_ARE_LOST]


def test_second_execution_is_found_without_a_read(path):
    world = cluster(path, edited(ANSWER, "if number > me.sessions.get(client, (0, None))[0]:", "if True:"))
    world.lead("s1", "s2", "s3")
    world.ask_again("s1", world.calls[0])
    world.settle()
    assert list(world.findings) == [symptoms.RESULT_CHANGES]


@pytest.mark.slow
@pytest.mark.parametrize("design", UNUSUAL)
def test_correct_node_with_an_unusual_vote_passes(path, design):
    path.write_text(f"{ANSWER}{INSPECT}{WRAPPED}{UNUSUAL[design]}")
    assert check_step(NODE, path, 5).failure is None


@pytest.mark.parametrize(
    ("code", "not_shown"),
    [
        (ANSWER + INSPECT, ()),
        (ANSWER, ("log",)),
        (ANSWER + "def on_inspect(me): return [], 0\n", ("log",)),
        ((ANSWER + INSPECT).replace("voted_for", "vote"), ("vote",)),
    ],
    ids=["both", "no log", "an empty log", "no vote"],
)
def test_report_names_what_the_node_does_not_show(path, code, not_shown):
    path.write_text(code)
    scenes = [scene for scene in SCENES if scene.title == "a healthy cluster answers clients"]
    assert check_node(FileProgram(path), 0, scenes=scenes).not_shown == not_shown
