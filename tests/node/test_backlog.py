"""The order in which the requests of a backlog begin."""

from tfraft.node.service.backlog import Backlog, Queued


def clients_after_turn_of(served, *arrivals):
    backlog = Backlog(lambda: 0.0)
    for client, arrived_at in arrivals:
        backlog.add(Queued(print, client, arrived_at))
    backlog.end_turn_of(served)
    return [request.client for request in backlog.requests]


def test_request_of_an_unknown_client_stays_behind_an_earlier_one():
    assert clients_after_turn_of("a", ("a", 1.0), (None, 2.0), ("b", 3.0)) == ["b", "a", None]


def test_request_of_an_unknown_client_is_not_overtaken_once_it_is_the_oldest():
    assert clients_after_turn_of("a", ("a", 3.0), (None, 2.0), ("b", 4.0)) == [None, "b", "a"]
