"""Limits for connections before authentication: no address can use all of them."""

from functools import partial

from tfraft.adapters.network.access.handshake_limit import HandshakeLimit
from tfraft.adapters.network.access.log_limit import INTERVAL_S, LogLimit


def displaced_by(limit, clients):
    """The clients that are disconnected when these connect in this order. The first letter of each is its address."""
    handshakes, displaced = HandshakeLimit(limit), []
    for client in clients.split():
        handshakes.enter(client[0], partial(displaced.append, client))
    return displaced


def test_handshake_limit_reserves_places_for_other_addresses():
    assert displaced_by(4, "a1 b1 b2 b3 b4 b5 c1") == ["b1", "b2", "b3"]


def test_new_client_replaces_the_oldest_one_even_of_its_own_address():
    assert displaced_by(2, "a1 a2 a3 a4") == ["a1", "a2"]


def test_client_that_has_left_is_not_disconnected():
    handshakes, displaced = HandshakeLimit(1), []
    first = partial(displaced.append, "first")
    handshakes.enter("a", first)
    handshakes.leave("a", first)
    handshakes.leave("a", first)
    assert (handshakes.evict_one(), handshakes.count, displaced) == (False, 0, [])


def test_log_limit_suppresses_repeated_warnings() -> None:
    seldom = LogLimit()
    assert [seldom.is_due(now_s) for now_s in (5.0, 5.0, 5.0 + INTERVAL_S - 1, 5.0 + INTERVAL_S)] == [
        True,
        False,
        False,
        True,
    ]
