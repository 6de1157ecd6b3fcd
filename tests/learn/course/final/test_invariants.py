"""The invariants of the mutation run let a crash release a vote only if it can no longer be counted."""

import pytest

from tests.learn.course.final.mutants import Opened
from tests.learn.course.final.nodes import ANSWER, ASKS_BEFORE_IT_SAVES, SAFETY_MISTAKES, edited
from tfraft.learn.course.final.failures import NodeRun
from tfraft.learn.course.final.scenarios.directed_network import ATTEMPT_MS
from tfraft.learn.course.final.scenarios.scenes import SCENES
from tfraft.learn.course.final.symptoms import TWO_LEADERS, VOTE_IS_LOST


def flaw_in(tmp_path, changes, play):
    (tmp_path / "node.py").write_text(edited(ANSWER, *changes))
    program = Opened(tmp_path / "node.py")
    world = NodeRun(SCENES[0], play, 0).played(program)
    return program.flaw, list(world.findings)


def votes_for_a_rival_after_a_crash(world):
    """s2 votes for s1, which has crashed as a candidate. Then s1 votes for s3, and gets the vote of s2."""
    world.hosts["s1"].is_fragile = True
    world.connect(["s1", "s2"])
    world.run_clocks(["s1"])
    world.run(ATTEMPT_MS, lambda: not world.hosts["s1"].is_up)
    world.restart("s1")
    world.connect(one_way=[("s1", "s2")])
    world.settle()
    world.elect("s3", "s1")
    world.delayed(world.between("s2", "s1"))
    assert world.leaders == ["s3"]
    assert [host.disk[:2] for host in world.hosts.values()] == [(1, "s3"), (1, "s1"), (1, "s3")]


def leader_restarts(world):
    world.elect("s1", "s2")
    world.connect()
    world.settle()
    world.restart("s1")
    world.elect("s3", "s1")


def test_candidate_may_ask_for_votes_before_it_saves(tmp_path):
    assert flaw_in(tmp_path, ASKS_BEFORE_IT_SAVES, votes_for_a_rival_after_a_crash) == ("", [])


@pytest.mark.parametrize(
    ("changes", "flaw"),
    [
        (SAFETY_MISTAKES["the vote is not restored"], "a forgotten vote"),
        (ASKS_BEFORE_IT_SAVES[:2], "a leader without saved votes"),
    ],
)
def test_server_that_has_led_must_keep_its_own_vote(tmp_path, changes, flaw):
    assert flaw_in(tmp_path, changes, leader_restarts) == (flaw, [VOTE_IS_LOST, TWO_LEADERS])
