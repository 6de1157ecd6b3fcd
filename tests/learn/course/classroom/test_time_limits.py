"""The time limits stop a call that never returns, but not a correct node with a long run."""

from itertools import pairwise

import pytest

from tests.learn.course.classroom.test_grading import graded
from tests.learn.course.final.costly_nodes import DEEP_COPIES, POLLING
from tests.learn.course.final.nodes import needs_node
from tests.learn.course.solutions import answer
from tests.support.systems import skip_module_on_windows
from tfraft.learn.course.check_process import check_apart
from tfraft.learn.course.syllabus import NODE, check_step

skip_module_on_windows("grading")
pytestmark = [pytest.mark.slow, pytest.mark.process]

IDLE = "on_timer = on_message = on_request = lambda *_: None"
SLOW_FIRST_RUN = f"""{IDLE}
import sys, time
def on_start(me, saved):
    sys.starts = getattr(sys, "starts", 0) + 1
    if sys.starts <= 3:
        time.sleep(1.5)
"""


def test_run_may_take_longer_than_a_call_in_a_check(tmp_path):
    path = tmp_path / "node.py"
    path.write_text(SLOW_FIRST_RUN, encoding="utf-8")
    assert check_apart(NODE, path, 0, time_limit_s=30).failure.mistake.facts.startswith("no leader")


def test_run_may_take_longer_than_a_call_in_grading(tmp_path):
    results = graded(tmp_path, {"ann.py": SLOW_FIRST_RUN}, "node", "--time-limit", "30")
    assert results.rows["ann"]["details"].startswith("no leader")


def test_loop_in_c_ends_at_the_limit_of_a_call(tmp_path):
    files = {"ann.py": answer("election"), "bo.py": "sum(range(10**15))"}
    results = graded(tmp_path, files, "election", "--time-limit", "10")
    assert results.rows["bo"]["details"].startswith("one call was still running")


def test_page_gets_a_sign_of_life_at_least_every_20_calls(tmp_path):
    calls = tmp_path / "calls"
    calls.touch()
    code = f"""{IDLE}
def on_start(me, _):
    me.set_timer("tick", 100)
    with open({str(calls)!r}, "a") as file:
        file.write(".")
on_timer = on_start
"""
    path = tmp_path / "node.py"
    path.write_text(code, encoding="utf-8")
    counts = []
    check_step(NODE, path, 0, lambda: counts.append(calls.stat().st_size), on_failure=lambda report: None)
    assert max(after - before for before, after in pairwise(counts)) == 20


@pytest.mark.timeout(1800)
def test_node_that_copies_its_log_in_each_call_gets_100(tmp_path):
    assert graded(tmp_path, {"ann.py": DEEP_COPIES}, "node", timeout_s=1700).rows["ann"]["grade"] == "100"


@needs_node
@pytest.mark.timeout(1800)
def test_node_with_three_polling_timers_gets_100(tmp_path):
    assert graded(tmp_path, {"ann.js": POLLING}, "node", timeout_s=1700).rows["ann"]["grade"] == "100"
