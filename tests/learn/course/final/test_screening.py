"""The shortcut of the mutation run skips a run only if the mutant cannot differ in it."""

import pytest

from tests.learn.course.final.nodes import ANSWER, FIGURE_8, edited
from tests.learn.course.final.screening import Recorder, Screen, by_function
from tests.support.systems import takes_long
from tfraft.learn.course.final.failures import NodeRun
from tfraft.learn.course.final.scenarios.scenes import SCENES


@takes_long
@pytest.mark.parametrize(
    ("changes", "is_same"),
    [
        (FIGURE_8, True),
        (("2 * count > len", "2 * count >= len"), True),
        (("2 * ELECTION_MS", "3 * ELECTION_MS"), False),
        (("dict.fromkeys(me.others, 0)", "dict.fromkeys(me.others, -1)"), False),
        (("{me.server_id}\n    save(me)", "{me.server_id}"), False),
        (("granted=granted", "granted=granted, more=1"), False),
        (("me.votes.add(voter)", "me.vote.add(voter)"), False),
    ],
)
def test_first_election_is_skipped_only_if_state_and_effects_are_the_same(tmp_path, changes, is_same):
    (tmp_path / "node.py").write_text(ANSWER, encoding="utf-8")
    recorder = Recorder(tmp_path / "node.py")
    NodeRun(SCENES[0], SCENES[0].plays[0], 0).played(recorder)
    assert Screen(edited(ANSWER, *changes), ANSWER).is_same(by_function(recorder.calls)) is is_same
