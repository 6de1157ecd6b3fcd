"""A signal handler can use the blocking client, wherever it interrupts the client.

Python runs handlers when a function begins, and after a call of C code. A profile function runs at the same points.
"""

import asyncio
import sys
from contextlib import suppress
from functools import partial
from itertools import count

import pytest

from tests.support.systems import TAKES_SECONDS
from tfraft.client import background, fork_safe
from tfraft.client.fork_safe import ForkSafeConnection
from tfraft.errors import ClientClosed

pytestmark = TAKES_SECONDS

FILES = (background.__file__, fork_safe.__file__)


def call(connection):
    with suppress(ClientClosed):
        _, loop = connection.current()
        assert loop.run(partial(asyncio.sleep, 0, "result")) == "result"


def close(connection):
    connection.close()


def interrupt(action, handler, at_point):
    """Run `action`, and `handler` at the point with this number. Returns whether there is such a point."""
    points = count()

    def profile(frame, event, _):
        is_in_client = frame.f_code.co_filename in FILES or frame.f_back.f_code.co_filename in FILES
        if event in ("call", "c_return") and is_in_client and next(points) == at_point:
            handler()

    sys.setprofile(profile)
    try:
        action()
    finally:
        sys.setprofile(None)
    return next(points) > at_point


@pytest.mark.parametrize("is_forked", [False, True])
@pytest.mark.parametrize("handler", [call, close])
@pytest.mark.parametrize("action", [call, close])
def test_handler_neither_hangs_nor_leaves_a_connection_open(monkeypatch, action, handler, is_forked):
    monkeypatch.setattr(fork_safe, "_CONNECTIONS_OF_PARENTS", [])
    clients = []

    async def disconnect():
        clients.pop()

    async def connect(parent):
        clients.append("client")
        return "client", disconnect

    for point in count():
        connection = ForkSafeConnection(connect)
        if is_forked:
            connection.current()[1].close(disconnect)
            connection.after_fork()
        was_interrupted = interrupt(partial(action, connection), partial(handler, connection), point)
        connection.close()
        assert clients == []
        if not was_interrupted:
            break
