"""The time that requests wait behind the request budget, measured without a common clock."""

from math import inf, nan

import pytest

from tfraft.adapters.network.unread_time import CAUGHT_UP_S, UnreadTime, after_waiting
from tfraft.core.requests import ClientBatch, ClientQuery, ClientRequest


def paused_for_4_s(client_at=1000.0):
    """A connection that was read at our time 10, and then paused until 14."""
    unread = UnreadTime()
    unread.measure(client_at, 10.0)
    unread.set_paused(True, 10.0)
    unread.set_paused(False, 14.0)
    return unread


@pytest.mark.parametrize("client_at", [-500.0, 1.0, 1e9])
def test_a_request_has_waited_for_the_part_of_the_pause_after_it_was_sent(client_at):
    unread = paused_for_4_s(client_at)
    assert [unread.measure(client_at + later_s, 14.0) for later_s in (1, 3, 4)] == [3, 1, 0]


def test_pauses_add_up_for_a_request_that_stays_unread():
    unread = paused_for_4_s()
    unread.measure(1001.0, 14.0)
    unread.set_paused(True, 14.0)
    unread.set_paused(False, 16.0)
    assert unread.measure(1001.0, 16.0) == 5


def test_a_jump_of_the_clients_clock_costs_no_more_than_the_pauses():
    assert paused_for_4_s().measure(1.0, 14.0) == 4


def test_pauses_are_forgotten_when_the_connection_has_caught_up():
    assert paused_for_4_s().measure(1.0, 14.0 + CAUGHT_UP_S) == 0


@pytest.mark.parametrize("sent_at", [0.0, nan, inf])
def test_a_missing_or_invalid_sending_time_is_ignored(sent_at):
    unread = paused_for_4_s()
    assert [unread.measure(sent_at, 14.0), unread.measure(1001.0, 14.0)] == [0, 3]


def test_waiting_neither_adds_a_timeout_nor_removes_one():
    calls = (ClientQuery(b"", timeout_s=5), ClientRequest(b""), ClientRequest(b"", timeout_s=1))
    long, endless, expired = after_waiting(ClientBatch(calls), 2).requests
    assert (long.timeout_s, endless.timeout_s) == (3, 0)
    assert 0 < expired.timeout_s < 0.001
