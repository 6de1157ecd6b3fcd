"""The relays of `python -m bench.catch_up` behave like a link with a rate, a delay and a short queue."""

import socket

import pytest

from bench.relays import QUEUE_S, Link, running_relays

TIMEOUT_S = 60


def test_a_link_sends_data_in_turn_but_their_delays_overlap():
    link = Link(bytes_per_s=100, delay_s=10)
    assert [link.send(200, now=0), link.send(100, now=0)] == [12, 13]


def test_an_idle_link_saves_up_no_capacity():
    link = Link(bytes_per_s=100)
    link.send(100, now=0)
    assert link.send(100, now=50) == 51


def test_a_link_is_full_until_the_rest_of_its_data_fit_into_its_queue():
    link = Link(bytes_per_s=100, delay_s=10)
    link.send(200, now=0)
    assert [link.full_for_s(now=0), link.full_for_s(now=2)] == [pytest.approx(2 - QUEUE_S), 0]


@pytest.mark.parametrize(("is_remote", "sent_bytes"), [(True, (7, 5)), (False, (5, 7))])
def test_data_for_the_remote_server_use_the_same_link_whichever_side_has_called(is_remote, sent_bytes):
    with socket.create_server(("127.0.0.1", 0)) as listener, running_relays() as relays:
        listener.settimeout(TIMEOUT_S)
        port = listener.getsockname()[1]
        if is_remote:
            relays.remote_port = port
        with socket.create_connection(("127.0.0.1", relays.add(port)), TIMEOUT_S) as caller:
            caller.sendall(b"request")
            with listener.accept()[0] as server, server.makefile("rb") as requests:
                server.settimeout(TIMEOUT_S)
                assert requests.read(7) == b"request"
                server.sendall(b"reply")
            with caller.makefile("rb") as replies:
                assert replies.read(5) == b"reply"
        assert (relays.to_remote.sent_bytes, relays.from_remote.sent_bytes) == sent_bytes
