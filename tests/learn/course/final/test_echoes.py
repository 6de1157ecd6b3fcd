"""A leader that only reacts to messages floods the network, unless the run makes progress (see `MAX_ECHOES`)."""

import pytest

from tfraft.learn.course.final.network import MAX_ECHOES, TICK_MS, NodeNetwork
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.symptoms import FLOOD, Stalled

ECHOING = """
def on_start(me, saved):
    me.role = "leader"
    me.current_term = 1
    me.send(me.server_id, 0)
def on_timer(me, name):
    pass
def on_request(me, client, number, command):
    me.send(client, {"number": number, "result": None})
def on_message(me, sender, count):
    me.send(sender, count + 1)
"""
OVER_HALF_THE_LIMIT_MS = (MAX_ECHOES // 8 + 10) * TICK_MS


def started(folder, code):
    """A server that sends one echo in each tick, and has used over half of its limit."""
    path = folder / "node.py"
    path.write_text(code, encoding="utf-8")
    world = NodeNetwork(FileProgram(path), 1)
    world.has_flooded = True  # This lowers the limit to a quarter.
    world.start()
    world.run(OVER_HALF_THE_LIMIT_MS)
    return world


def test_run_that_goes_on_after_a_flood_does_not_report_it_again(tmp_path):
    world = started(tmp_path, ECHOING)
    with pytest.raises(Stalled) as caught:
        world.run(OVER_HALF_THE_LIMIT_MS)
    assert caught.value.finding.symptom is FLOOD
    assert not world.run(TICK_MS)


def test_echoes_before_an_answer_to_a_client_do_not_count(tmp_path):
    world = started(tmp_path, ECHOING)
    assert world.ask("s1", "GET").is_answered
    assert not world.run(OVER_HALF_THE_LIMIT_MS)


def test_echoes_before_a_message_that_causes_a_save_do_not_count(tmp_path):
    world = started(tmp_path, f"{ECHOING}    me.save(count // 100)\n")
    assert not world.run(OVER_HALF_THE_LIMIT_MS)
