"""A node must keep its leader while the repair of a log takes longer than an election timeout."""

import pytest

from tests.learn.course.final.nodes import (
    ANSWER,
    EMPTY_HEARTBEATS,
    ONE_ENTRY,
    ONLY_ON_TIMER,
    SLOW,
    edited,
    failures_in,
    with_group_commit,
)
from tests.learn.course.final.stalling_leaders import with_check_quorum
from tfraft.learn.course.final.advice import mistake_of
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.scenes import SCENES

pytestmark = pytest.mark.slow

ONE_BACK = edited(ANSWER, "index=min(index, len(me.log))", "index=index")
ONE_BACK_PER_REFUSAL = edited(
    ANSWER,
    *('me.match_index[follower] < reply["index"] < me.next_index[follower]', "me.next_index[follower] > 1"),
    *('me.next_index[follower] = reply["index"]', "me.next_index[follower] -= 1"),
)
ONE_PER_HEARTBEAT = edited(ONE_BACK, *ONLY_ON_TIMER, *ONE_ENTRY)
RARE_HEARTBEATS = (SLOW[0], "HEARTBEAT_MS = 800\nELECTION_MS = 900", "2 * ELECTION_MS", "990")
EACH_REPLY_CAUSES_A_REQUEST = (
    *(" < me.next_index[follower]:", ":"),
    "            commit(me, index)\n",
    "            commit(me, index)\n        if index + 1 < len(me.log):\n            send_entries(me, follower)\n",
)
ONLY_IF_ACCEPTED = (
    *('"follower"\n    restart_election_timer(me)\n', '"follower"\n'),
    *("    for entry in request", "    restart_election_timer(me)\n    for entry in request"),
)
ONLY_SUCCESSES_COUNT = ("me.seen[sender] = me.now", 'message.get("success", True) and me.seen.update({sender: me.now})')
OWN_HEARTBEATS = (
    "        send_entries(me, server)\n\n\ndef send_entries",
    '        send(me, server, "Ping")\n        send_entries(me, server)\n\n\ndef send_entries',
    "HANDLERS = {",
    """def on_ping(me, leader, request):
    if request["term"] == me.current_term:
        restart_election_timer(me)
    send(me, leader, "Pong")
HANDLERS = {"Ping": on_ping, "Pong": lambda me, follower, reply: None,""",
)
HEARTBEATS_AFTER_A_MESSAGE = (
    *("            send_heartbeats(me)\n    elif", '            send(me, me.server_id, "Beat")\n    elif'),
    *("HANDLERS = {", 'HANDLERS = {"Beat": lambda me, *_: me.role == "leader" and send_heartbeats(me),'),
)
NOTICE_AFTER_PONG = ("reply: None,", 'reply: send(me, follower, "Notice"), "Notice": lambda *_: None,')
ONLY_HEARTBEATS_COUNT = ("me.seen[sender] = me.now", '"success" in message or me.seen.update({sender: me.now})')

CORRECT = {
    "one entry back": ONE_BACK,
    "one entry back per refusal": ONE_BACK_PER_REFUSAL,
    "the same with long timeouts": edited(ONE_BACK_PER_REFUSAL, *SLOW),
    "the same with frequent heartbeats": edited(ONE_BACK_PER_REFUSAL, "HEARTBEAT_MS = 50", "HEARTBEAT_MS = 10"),
    "the same with a leader that checks its quorum": with_check_quorum(ONE_BACK_PER_REFUSAL),
    "one entry per heartbeat": ONE_PER_HEARTBEAT,
    "one entry per rare heartbeat": edited(ONE_PER_HEARTBEAT, *RARE_HEARTBEATS),
    "many chains of messages": with_group_commit(edited(ONE_BACK, *ONE_ENTRY, *EACH_REPLY_CAUSES_A_REQUEST)),
    "a leader that checks its quorum": with_check_quorum(ONE_BACK),
    "separate heartbeats restart the timer": edited(ONE_BACK, *OWN_HEARTBEATS, *ONLY_IF_ACCEPTED),
    "a message to itself causes the heartbeats": edited(
        ONE_BACK, *OWN_HEARTBEATS, *ONLY_IF_ACCEPTED, *HEARTBEATS_AFTER_A_MESSAGE
    ),
    "separate heartbeats count for the quorum": edited(
        with_check_quorum(edited(ONE_BACK, *OWN_HEARTBEATS)), *ONLY_HEARTBEATS_COUNT
    ),
    "two kinds of replies cause requests": edited(
        ONE_BACK,
        *EMPTY_HEARTBEATS,
        *OWN_HEARTBEATS,
        *NOTICE_AFTER_PONG,
        SLOW[0],
        "HEARTBEAT_MS = 250\nELECTION_MS = 490",
    ),
}
MISTAKES = {
    "only accepted requests restart the timer": (edited(ONE_BACK, *ONLY_IF_ACCEPTED), "also a refused one?"),
    "the same with one entry per refusal": (edited(ONE_BACK_PER_REFUSAL, *ONLY_IF_ACCEPTED), "also a refused one?"),
    "the same with long timeouts": (edited(ONE_BACK, *ONLY_IF_ACCEPTED, *SLOW), "also a refused one?"),
    "only successes count for the quorum": (
        edited(with_check_quorum(ONE_BACK), *ONLY_SUCCESSES_COUNT),
        "does a refusal count as a reply?",
    ),
}


def failures_of_catching_up(folder, code):
    path = folder / "node.py"
    path.write_text(code, encoding="utf-8")
    scene = next(scene for scene in SCENES if scene.title == "a follower catches up")
    return list(failures_in(scene, FileProgram(path)))


@pytest.mark.parametrize("design", CORRECT)
def test_correct_node_with_a_slow_repair_passes(tmp_path, design):
    assert failures_of_catching_up(tmp_path, CORRECT[design]) == []


@pytest.mark.parametrize("mistake", MISTAKES)
def test_node_that_loses_its_leader_during_a_repair_is_incomplete_and_is_told_why(tmp_path, mistake):
    code, cause = MISTAKES[mistake]
    found = map(mistake_of, failures_of_catching_up(tmp_path, code))
    assert [(its.rule.is_safety, cause in its.advice) for its in found] == [(False, True)]
