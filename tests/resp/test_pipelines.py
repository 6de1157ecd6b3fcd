"""Commands in a pipeline are executed, answered and counted like single commands."""

import asyncio
from collections.abc import Iterable
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.resp.resp_lab import StoreGateway, requests
from tests.support.recorder import run
from tests.support.systems import takes_long
from tfraft.resp.connection import Connection
from tfraft.resp.limits import RespLimits
from tfraft.resp.state import ServerState

WRITES = """
SET a 1
SET b x
INCR a
INCR b
APPEND a 2
GETSET a 5
SETNX c 1
HSET h f v
HSET a f v
SADD s m
SADD s n
SPOP s
DEL a
DEL h
GETDEL b
EXPIRE a 100
PERSIST a
""".strip().splitlines()
OTHERS = """
SET a 1 NX
SET a
set a 3
GET a
HGETALL h
MGET a b c
DBSIZE
NOSUCH
PING
MULTI
EXEC
DISCARD
WATCH a
HELLO 2
HELLO 3
""".strip().splitlines()
LINES = st.lists(st.sampled_from(WRITES) | st.sampled_from(WRITES + OTHERS), max_size=40)


class RecordingTransport(asyncio.Transport):
    """A transport that records the written bytes."""

    def __init__(self) -> None:
        super().__init__({"peername": ("h", 1), "sockname": ("h", 2), "socket": SimpleNamespace(fileno=lambda: 3)})
        self.written = b""

    def write(self, data: bytes | bytearray | memoryview) -> None:
        self.written += data

    def is_closing(self) -> bool:
        return False

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        pass

    def get_write_buffer_size(self) -> int:
        return 0


async def result_of(pieces: Iterable[bytes], *, late: bool) -> tuple[object, ...]:
    """All replies, the state and the counters after the server has received `pieces`. With `late`, answers are
    delayed."""
    gateway, wire = StoreGateway(), RecordingTransport()
    gateway.holds = late
    state = ServerState(gateway, RespLimits(), asyncio.get_running_loop(), durable=True)
    connection = Connection(state)
    connection.connection_made(wire)
    for piece in pieces:
        connection.data_received(piece)
        await asyncio.sleep(0)
        while gateway.held:
            gateway.release()
            await asyncio.sleep(0)
    counted = state.statistics
    counters = counted.calls, counted.failed, counted.rejected, counted.errors
    return wire.written, gateway.sessions.digest(), *map(dict, counters)


@takes_long
@pytest.mark.parametrize("late", [False, True])
@given(lines=LINES)
def test_a_pipeline_has_the_same_result_as_single_commands(late: bool, lines: list[str]) -> None:
    one_by_one = run(result_of(map(requests, lines), late=False))
    assert run(result_of([requests("\n".join(lines))], late=late)) == one_by_one
