"""Nodes whose leader matches a reply to its request by a message number."""

import pytest

from tests.learn.course.final.nodes import (
    ANSWER,
    EMPTY_HEARTBEATS,
    NO_OP,
    ONLY_ON_TIMER,
    READ,
    SLOW,
    edited,
    failures_in,
)
from tfraft.learn.course.final.advice import mistake_of
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.scenes import SCENES

pytestmark = pytest.mark.slow

ONE_COUNTER = edited(
    ANSWER,
    "    me.sessions = {}\n",
    "    me.sessions = {}\n    me.counters = dict.fromkeys(me.servers, 0)\n",
    "            me.match_index = ",
    "            me.requests = {}\n            me.match_index = ",
    '    send(me, server, "AppendEntries", ',
    "    counter = me.server_id\n"
    "    number = me.counters[counter]\n"
    "    me.counters[counter] += 1\n"
    "    me.requests[server, number] = previous + len(entries)\n"
    '    send(me, server, "AppendEntries", id=number, ',
    ' or reply["term"] != me.current_term:\n        return\n',
    ' or (follower, reply["id"]) not in me.requests:\n        return\n'
    '    last_index = me.requests.pop((follower, reply["id"]))\n',
    'me.match_index[follower], reply["index"])',
    "me.match_index[follower], last_index)",
).replace('"Appended", success', '"Appended", id=request["id"], success')

WRONG = {
    "one counter": ONE_COUNTER,
    "a counter per peer": edited(ONE_COUNTER, "counter = me.server_id", "counter = server"),
    "one counter and a no-op": edited(ONE_COUNTER, *NO_OP),
    "heartbeats without entries": edited(ONE_COUNTER, *NO_OP, *EMPTY_HEARTBEATS),
    "entries only with slow heartbeats": edited(ONE_COUNTER, *SLOW, *ONLY_ON_TIMER),
    "requests are ignored until the no-op is committed": edited(
        ONE_COUNTER, *NO_OP, READ, READ.replace(":", " and me.log[me.commit_index][0] == me.current_term:")
    ),
    "only the latest request counts": edited(
        ONE_COUNTER,
        "    me.requests[server, number] =",
        "    me.requests = {key: index for key, index in me.requests.items() if key[0] != server}\n"
        "    me.requests[server, number] =",
    ),
}
CORRECT = {
    "the term is checked": edited(
        ONE_COUNTER, "not in me.requests:", 'not in me.requests or reply["term"] != me.current_term:'
    ),
    "a random start": edited(ONE_COUNTER, "(me.servers, 0)", "(me.servers, random.getrandbits(48))"),
}


def first_mistake(folder, code):
    path = folder / "node.py"
    path.write_text(code, encoding="utf-8")
    [scene] = [scene for scene in SCENES if scene.title == "old messages arrive after a restart"]
    return next(map(mistake_of, failures_in(scene, FileProgram(path))), None)


@pytest.mark.parametrize("design", WRONG)
def test_node_whose_numbers_restart_at_zero_loses_a_write(tmp_path, design):
    assert first_mistake(tmp_path, WRONG[design]).symptom == "confirmed write lost"


def test_advice_names_the_message_number(tmp_path):
    assert "message number that starts again" in first_mistake(tmp_path, ONE_COUNTER).advice


@pytest.mark.parametrize("design", CORRECT)
def test_node_that_recognises_old_replies_passes(tmp_path, design):
    assert first_mistake(tmp_path, CORRECT[design]) is None
