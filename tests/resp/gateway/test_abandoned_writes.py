"""A write whose client has ended its input never runs after a conflicting write that arrived later."""

import asyncio

import pytest

from tests.resp.gateway.test_given_up import AT_ANY_SERVER, Client, server_at
from tests.support.overload_lab import BULK, duration_of, in_lab, look, work
from tests.support.systems import TAKES_SECONDS
from tfraft.store import replies

pytestmark = TAKES_SECONDS

OLD = [b"SET", b"k", bytes(30_000)]
NEW = [b"SET", b"k", b"new"]
SCRIPT = [b"EVAL", b"redis.call('SET', KEYS[1], 'old')", b"1", b"k"]
SLOW = [work(0.4)] * 3
MULTI, EXEC, FLUSHDB = [b"MULTI"], [b"EXEC"], [b"FLUSHDB"]


@AT_ANY_SERVER
@pytest.mark.parametrize(
    ("abandoned", "later", "value"),
    [
        pytest.param([OLD], [NEW], b"new", id="same key"),
        pytest.param([*SLOW, OLD], [FLUSHDB], None, id="later FLUSHDB"),
        pytest.param([work(0), FLUSHDB], [NEW], b"new", id="abandoned FLUSHDB"),
        pytest.param([MULTI, OLD, EXEC], [MULTI, NEW, EXEC], b"new", id="transactions"),
        pytest.param([*SLOW, OLD], [[b"SET", b"a", b"new"], [b"RENAME", b"a", b"k"]], b"new", id="second key"),
        pytest.param([SCRIPT], [NEW], b"new", id="script", marks=pytest.mark.lua),
        pytest.param([*[work(0)] * 1000, OLD], [[b"SET", b"a", b"1"], NEW], b"new", id="end of a long pipeline"),
        pytest.param([*[look(0.4)] * 12, OLD], [NEW], b"new", id="behind reads"),
        pytest.param([*[look(0.4)] * 12, MULTI, OLD, EXEC], [FLUSHDB], None, id="transaction behind reads"),
    ],
)
def test_later_write_prevails(name, abandoned, later, value):
    async def scenario(lab):
        server = server_at(lab, name)
        for _ in range(25):
            Client(server, work(0.4))
        first = Client(server, *abandoned)
        await asyncio.sleep(3)
        first.connection.eof_received()
        await asyncio.gather(Client(server, *later).half_close(), first.is_closed.wait())
        return replies.parse(await (await lab.client()).execute([b"GET", b"k"]))

    assert in_lab(scenario) == value


@AT_ANY_SERVER
def test_write_to_another_key_does_not_wait_for_a_half_closed_load(name):
    async def scenario(lab):
        server = server_at(lab, name)
        Client(server, *[BULK] * 1500).connection.eof_received()
        return await duration_of(Client(server, NEW).has_reply.wait())

    assert in_lab(scenario) < 2


def test_later_write_continues_when_the_connection_that_it_waits_for_breaks():
    async def scenario(lab):
        server = server_at(lab, "a")
        first = Client(server, look(0.4), OLD)
        first.connection.eof_received()
        second = Client(server, NEW)
        await asyncio.sleep(0)
        first.connection.connection_lost(ConnectionResetError())
        await second.has_reply.wait()
        return second.received

    assert in_lab(scenario) == replies.OK
