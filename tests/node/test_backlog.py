"""The order in which the requests of a backlog begin."""

from dataclasses import replace

from tests.support.node_lab import CONFIG, Lab
from tests.support.script_lab import encoded
from tfraft.core.requests import AnswerStatus, ClientRequest, RegisterClient
from tfraft.node.service.backlog import Backlog, QueuedRequest
from tfraft.node.service.drafts import MAX_ROUND_TRIPS


def clients_after_turn_of(served, *arrivals):
    backlog = Backlog(lambda: 0.0)
    for client, arrived_at in arrivals:
        backlog.add(QueuedRequest(print, client, arrived_at))
    backlog.end_turn_of(served)
    return [request.client for request in backlog.requests]


def test_request_of_an_unknown_client_stays_behind_an_earlier_one():
    assert clients_after_turn_of("a", ("a", 1.0), (None, 2.0), ("b", 3.0)) == ["b", "a", None]


def test_request_of_an_unknown_client_is_not_overtaken_once_it_is_the_oldest():
    assert clients_after_turn_of("a", ("a", 3.0), (None, 2.0), ("b", 4.0)) == [None, "b", "a"]


def leader_with_slow_followers():
    """It has got more writes than it appends, each with a timeout of a tenth of an election timeout."""
    lab = Lab(config=replace(CONFIG, max_batch_entries=1, max_inflight=1)).lead()
    for _ in range(MAX_ROUND_TRIPS + 4):
        lab.ask(ClientRequest(encoded("INCR", "n"), timeout_s=CONFIG.election_timeout_s / 10))
    return lab


def test_writes_that_the_followers_cannot_take_in_time_never_enter_the_log():
    lab = leader_with_slow_followers()
    lab.loop.advance(lab.loop.now + CONFIG.election_timeout_s / 2)
    assert [answer.status for answer in lab.answers] == [AnswerStatus.OVERLOADED] * 3


def test_no_session_is_opened_while_the_followers_are_far_behind():
    lab = leader_with_slow_followers()
    lab.ask(RegisterClient())
    assert [answer.status for answer in lab.answers] == [AnswerStatus.NOT_LEADER]


def test_a_late_request_takes_the_rest_of_its_batch_along_but_no_pipeline_with_more_time():
    now = [0.0]
    backlog = Backlog(lambda: now[0])
    for arrived_at, timeout_s in ((0.0, 2.0), (0.001, 2.0), (0.001, 10.0)):
        backlog.add(QueuedRequest(print, "a", arrived_at, timeout_s, in_order=True))
    backlog.recent_s = now[0] = 0.75
    backlog._first_late_at = 0.0
    assert [request.timeout_s for request in backlog.remove_late()] == [2.0, 2.0]
