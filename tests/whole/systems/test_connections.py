import socket
import time
from contextlib import ExitStack
from selectors import EVENT_READ, EVENT_WRITE

import pytest

from tests.support.systems import needs_windows
from tfraft.support.system import connections
from tfraft.support.system.connections import SELECT_LIMIT, UnlimitedSelector
from tfraft.support.system.loops import WindowsLoop


@pytest.fixture
def crowded(monkeypatch):
    """A selector with more sockets than its limit, and the pairs of sockets whose first ends it watches."""
    monkeypatch.setattr(connections, "SELECT_LIMIT", 2)
    with ExitStack() as stack:
        selector = stack.enter_context(UnlimitedSelector())
        pairs = [list(map(stack.enter_context, socket.socketpair())) for _ in range(5)]
        for watched, _ in pairs:
            selector.register(watched, EVENT_READ)
        yield selector, pairs


def test_selector_reports_sockets_beyond_the_limit_of_select(crowded):
    selector, pairs = crowded
    selector.modify(pairs[4][0], EVENT_WRITE)
    assert [(key.fileobj, events) for key, events in selector.select()] == [(pairs[4][0], EVENT_WRITE)]


def test_crowded_selector_does_not_wait_for_its_first_sockets_alone(crowded):
    selector, _ = crowded
    assert selector.select() == []


@needs_windows("only its `select` has this limit")
def test_loop_survives_more_sockets_than_select_allows():
    loop = WindowsLoop()
    with ExitStack() as stack:
        stack.callback(loop.close)
        for _ in range(SELECT_LIMIT + 1):
            loop.add_reader(stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)), print)
        loop.call_soon(loop.stop)
        loop.run_forever()


def test_clock_of_nodes_has_steps_below_a_millisecond():
    assert time.get_clock_info("monotonic").resolution < 0.001
