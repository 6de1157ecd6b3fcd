"""Scenes, which no secret changes, catch mistakes with repeated requests and with snapshots in chunks."""

import pytest

from tests.learn.course.final.nodes import failures_in
from tests.learn.course.final.retries_and_chunks import (
    ALL_CHUNKS_AT_ONCE,
    CHUNK_BY_CHUNK,
    IGNORED_REQUESTS,
    IGNORES_COPIES_AFTER_A_NO_OP,
    JOINED_CHUNKS,
    OMITTED_SESSIONS,
    REPLACED_REQUESTS,
)
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.symptoms import EXECUTED_TWICE, LOST_WRITE, ONLY_AFTER_A_NEW_REQUEST, STALE_READ
from tfraft.learn.course.syllabus import NODE, NODE_WITH_SNAPSHOTS, check_step

pytestmark = pytest.mark.slow

SENT_AGAIN = "a request is sent again"
BUSY_LEADER = "a busy leader has a slow follower"


@pytest.fixture
def path(tmp_path):
    return tmp_path / "node.py"


def findings(path, code, title):
    path.write_text(code)
    scene = next(scene for scene in NODE_WITH_SNAPSHOTS.scenes if scene.title == title)
    return (failure.finding for failure in failures_in(scene, FileProgram(path)))


@pytest.mark.parametrize("design", REPLACED_REQUESTS)
def test_ok_for_a_replaced_entry_loses_a_write(path, design):
    assert next(findings(path, REPLACED_REQUESTS[design], SENT_AGAIN)).symptom is LOST_WRITE


@pytest.mark.parametrize("design", IGNORED_REQUESTS)
def test_leader_that_ignores_a_copy_is_told_to_append_an_entry(path, design):
    assert ONLY_AFTER_A_NEW_REQUEST in (one.advice for one in findings(path, IGNORED_REQUESTS[design], SENT_AGAIN))


def test_leader_with_a_no_op_may_ignore_a_copy(path):
    path.write_text(IGNORES_COPIES_AFTER_A_NO_OP)
    assert check_step(NODE, path, 5).failure is None


@pytest.mark.parametrize("last_request", OMITTED_SESSIONS)
def test_snapshot_that_omits_a_session_executes_a_write_twice(path, last_request):
    found = findings(path, OMITTED_SESSIONS[last_request], "a request is sent again after a snapshot")
    assert next(found).symptom is EXECUTED_TWICE


@pytest.mark.parametrize("mistake", JOINED_CHUNKS)
def test_follower_that_joins_two_snapshots_reads_an_old_value(path, mistake):
    assert any(one.symptom in (LOST_WRITE, STALE_READ) for one in findings(path, JOINED_CHUNKS[mistake], BUSY_LEADER))


@pytest.mark.parametrize("code", [CHUNK_BY_CHUNK, ALL_CHUNKS_AT_ONCE], ids=["chunk by chunk", "all at once"])
def test_follower_that_keeps_snapshots_apart_passes(path, code):
    assert list(findings(path, code, BUSY_LEADER)) == []
