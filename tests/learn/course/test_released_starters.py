"""Students keep files from earlier releases, so the starters of the first five steps may change only in their texts."""

import pytest

from tfraft.learn.course.starters import fingerprint
from tfraft.learn.course.steps.order import STEPS

RELEASED = {
    "election": "512001f5ebb858d0",
    "log": "9732e95771ae2817",
    "persistence": "a5e37d9550be1ad0",
    "snapshots": "bb7048f46bb6e92e",
    "membership": "62c691e2d3e8032a",
}


@pytest.mark.parametrize("name", STEPS)
def test_starter_has_the_code_of_the_released_one(name):
    assert fingerprint(STEPS[name].start) == RELEASED[name]
