"""A sample of the crossed run: mistakes that show only in some designs, each with the scene that finds it."""

import random
from itertools import combinations

import pytest

from tests.learn.course.final.crossed import COUNTED, SWITCHES, WHOLE_COMMIT, WHOLE_LOG, code_of, designs
from tests.learn.course.final.nodes import ANSWER, edited, failures_in
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.scenes import SCENES

REPAIR, RESTART, FIVE = "a write arrives while", "a server restarts with entries", "a write depends on a follower"
SAMPLE = [
    (WHOLE_COMMIT, {"BATCH": 10, "APPENDS_COPIES": False}, REPAIR),
    (WHOLE_COMMIT, {"BATCH": 256, "BACKS_UP": "one per refusal"}, RESTART),
    (WHOLE_COMMIT, {"BATCH": 100, "BACKS_UP": "commit index"}, RESTART),
    (WHOLE_COMMIT, {"BATCH": 10, "BACKS_UP": "commit index"}, FIVE),
    (WHOLE_LOG, {"BATCH": 100, "BACKS_UP": "half", "NO_OP": True}, RESTART),
    (COUNTED, {"BATCH": 50, "NO_OP": True, "APPENDS_COPIES": False}, RESTART),
    (COUNTED, {"BATCH": 50, "NO_OP": True}, "an entry of an earlier term"),
    ("only another length is saved", {"BATCH": 1, "NO_OP": True}, RESTART),
    ("a refusal deletes the whole term", {"NO_OP": True}, "the repair of a log"),
]


def failures(tmp_path, code, titles):
    path = tmp_path / "node.py"
    path.write_text(code)
    program = FileProgram(path)
    return (one for scene in SCENES if scene.title.startswith(titles) for one in failures_in(scene, program))


def test_correct_designs_have_each_pair_of_values():
    found = designs((), random.Random(0), strength=2)
    for one, other in combinations(SWITCHES, 2):
        assert len({(design[one], design[other]) for design in found}) == len(SWITCHES[one]) * len(SWITCHES[other])


@pytest.mark.slow
@pytest.mark.parametrize(("mistake", "design", "title"), SAMPLE)
def test_scene_shows_the_harm_of_a_mistake_in_a_design(tmp_path, mistake, design, title):
    assert any(one.is_harm for one in failures(tmp_path, code_of(design, mistake), title))


@pytest.mark.slow
def test_design_with_the_slowest_repair_passes(tmp_path):
    design = {"BATCH": 1, "BACKS_UP": "one", "SLOW": True, "NO_OP": True, "AT_ONCE": False, "APPENDS_COPIES": False}
    assert not any(failures(tmp_path, code_of(design), (REPAIR, RESTART, FIVE)))


@pytest.mark.slow
@pytest.mark.parametrize("condition", ["False", "me.current_term == 1"])
def test_long_logs_leave_enough_clients_for_a_node_that_stops_answering(tmp_path, condition):
    accepts = f"{condition} and (me.current_term, (client, number, command)) not in me.log"
    code = edited(ANSWER, ":\n        me.log.append", f" and {accepts}:\n        me.log.append")
    assert {one.finding.symptom.name for one in failures(tmp_path, code, (RESTART, FIVE))} == {"no answer"}
