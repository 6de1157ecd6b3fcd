"""The leader holds writes behind a script until it has applied its log, and then logs the effects."""

import gc
import tracemalloc
from dataclasses import replace

import pytest

from tests.support.node_lab import CONFIG, Lab, heartbeat
from tests.support.script_lab import encoded
from tfraft.core import raft
from tfraft.core.messages import AppendEntriesReply
from tfraft.core.requests import (
    AnswerStatus,
    ClientRequest,
    RegisterClient,
    TransferLeadership,
)
from tfraft.node import drafts
from tfraft.node.settings import NodeSettings
from tfraft.store import codec

INCR = ClientRequest(encoded("INCR", "n"))
DOUBLE = ClientRequest(
    encoded("EVAL", "redis.call('PUBLISH', 'a', 'b') return redis.call('INCRBY', 'n', redis.call('GET', 'n'))", 0)
)


@pytest.fixture(autouse=True)
def long_rounds(monkeypatch):
    monkeypatch.setattr(drafts, "ROUND_S", 1000.0)


def leader(**options):
    """A leader whose INCR at index 2 is not committed yet."""
    lab = Lab(**options).lead()
    lab.published = []
    lab.node.scripts.publish = lab.published.append
    lab.ask(INCR)
    return lab


def last_index(lab):
    return lab.node.raft.state.log.last_index


def commit_all(lab):
    """Commit what is in the log now."""
    index = last_index(lab)
    while lab.disk.saves:
        lab.saved()
    lab.receive(AppendEntriesReply(1, "b", True, match_index=index))


def outcomes(lab):
    return [answer.response if answer.status is AnswerStatus.OK else answer.status for answer in lab.answers]


def test_a_script_and_later_writes_wait_for_the_log_and_then_share_a_round():
    lab = leader()
    for request in (DOUBLE, INCR, RegisterClient(), DOUBLE, INCR):
        lab.ask(request)
    assert last_index(lab) == 2
    commit_all(lab)
    assert last_index(lab) == 7
    commit_all(lab)
    assert outcomes(lab) == [b":1\r\n", b":2\r\n", b":3\r\n", b":6\r\n", b":7\r\n", b"7"]


def test_a_script_that_arrives_right_after_the_answers_to_a_round_joins_the_next_round():
    lab = leader()
    lab.ask(DOUBLE)
    commit_all(lab)
    lab.ask(DOUBLE)
    lab.node.scripts.publish = lambda words: lab.loop.call_soon(lab.node.request, DOUBLE, lab.answers.append)
    commit_all(lab)
    assert (last_index(lab), len(lab.node.drafts.held)) == (5, 0)


def test_neither_reads_nor_subscribers_see_a_script_before_its_commit():
    lab = leader()
    lab.ask(DOUBLE)
    commit_all(lab)
    assert (lab.machine.query(encoded("GET", "n")), lab.published) == (b"$1\r\n1\r\n", [])
    commit_all(lab)
    assert lab.published == [[b"PUBLISH", b"a", b"b"]]


def test_a_repeated_script_of_a_session_is_executed_once_also_within_a_round():
    lab = leader()
    lab.ask(RegisterClient())
    first = replace(DOUBLE, client_id=3, sequence_num=1)
    for request in (first, first, replace(first, sequence_num=2)):
        lab.ask(request)
    commit_all(lab)
    lab.ask(first)
    commit_all(lab)
    commit_all(lab)
    assert outcomes(lab)[2:] == [b":2\r\n", b":2\r\n", b":4\r\n", b":2\r\n"]
    assert len(lab.published) == 2


def test_a_stopped_script_keeps_the_earlier_requests_of_its_round():
    lab = leader(settings=NodeSettings(script_effect_bytes=1000))
    for request in (DOUBLE, INCR, ClientRequest(encoded("EVAL", "while 1 do redis.call('INCR', 'n') end", 0)), DOUBLE):
        lab.ask(request)
    commit_all(lab)
    commit_all(lab)
    assert outcomes(lab)[-1] == b":6\r\n"


def test_a_script_does_not_see_a_write_that_the_log_has_refused(monkeypatch):
    monkeypatch.setattr(raft, "MAX_ENTRY_BYTES", 1000)
    lab = leader()
    for request in (DOUBLE, ClientRequest(encoded("MSET", "n", 50, "long", "x" * 1000)), DOUBLE):
        lab.ask(request)
    for _ in range(3):
        commit_all(lab)
    assert outcomes(lab) == [b":1\r\n", AnswerStatus.REFUSED, b":2\r\n", b":4\r\n"]


@pytest.mark.parametrize("end", [lambda lab: lab.receive(heartbeat(term=2)), lambda lab: lab.node.halt()])
def test_held_requests_are_certainly_not_executed_if_the_leader_ends(end):
    lab = leader()
    for request in (DOUBLE, INCR, RegisterClient()):
        lab.ask(request)
    end(lab)
    assert outcomes(lab).count(AnswerStatus.NOT_LEADER) == 3


def test_no_round_runs_during_a_transfer_of_leadership():
    lab = leader()
    lab.ask(DOUBLE)
    lab.ask(TransferLeadership("c"))
    commit_all(lab)
    assert (len(lab.node.drafts.held), lab.node.raft.state.delayed_proposals) == (1, [])


def test_the_number_of_held_requests_is_limited():
    lab = leader(config=replace(CONFIG, max_waiting=2))
    for request in (DOUBLE, INCR, INCR):
        lab.ask(request)
    assert outcomes(lab) == [AnswerStatus.OVERLOADED]


@pytest.mark.parametrize("ending", ["", "redis.call('SET', 'a', ('x'):rep(2000))"], ids=["finished", "stopped"])
def test_the_memory_of_a_draft_is_freed_without_the_garbage_collector(ending):
    lab = leader(settings=NodeSettings(script_effect_bytes=1000))
    lab.ask(DOUBLE)
    commit_all(lab)
    lab.ask(ClientRequest(encoded("EVAL", "redis.call('SETBIT', 'day', 6e7, 1) " + ending, 0)))
    gc.disable()
    tracemalloc.start()
    try:
        commit_all(lab)
        kept_bytes, most_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
        gc.enable()
    assert kept_bytes < 1_000_000 < most_bytes


def test_a_cluster_of_version_2_logs_the_script_itself():
    lab = leader(settings=NodeSettings(max_cluster_version=2))
    lab.node.version._unlogged = 2
    lab.ask(DOUBLE)
    assert codec.decode(lab.node.log(3, 3)[0].data)[0] == b"EVAL"
