"""A write whose client has ended its input never runs after a conflicting write that arrived later."""

import asyncio
from unittest.mock import patch

import pytest

from tests.resp.gateway.test_given_up import AT_ANY_SERVER, INCR, Client, server_at
from tests.support.overload_lab import BULK, duration_of, in_lab, look, work
from tests.support.systems import TAKES_SECONDS
from tfraft.store import replies
from tfraft.store.written_keys import written_keys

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


def test_write_that_is_held_back_is_not_lost_when_its_own_connection_breaks():
    async def scenario(lab):
        server = server_at(lab, "a")
        load = Client(server, *[INCR] * 1500)
        load.connection.eof_received()
        Client(server, INCR).connection.connection_lost(ConnectionResetError())
        await load.is_closed.wait()
        return replies.parse(await (await lab.client()).execute([b"GET", b"counter"]))

    assert in_lab(scenario) == b"1501"


def test_client_that_does_not_read_its_replies_holds_no_write_back():
    async def scenario(lab):
        server = server_at(lab, "a")
        first = Client(server, look(0), OLD)
        first.connection.eof_received()
        second = Client(server, NEW)
        first.connection.pause_writing()
        return await duration_of(second.has_reply.wait())

    assert in_lab(scenario) < 1


def test_keys_of_parallel_half_closed_loads_are_found_once_for_each_command():
    async def scenario(lab):
        server = server_at(lab, "a")
        loads = [Client(server, look(0), *[[b"INCR", b"%d" % key]] * 50) for key in range(10)]
        await asyncio.gather(*(load.half_close() for load in loads))

    with patch("tfraft.resp.leftover_writes.written_keys", side_effect=written_keys) as counted:
        in_lab(scenario)
    assert counted.call_count == 500


@AT_ANY_SERVER
@pytest.mark.parametrize("keeps_sending", [False, True])
def test_write_waits_only_for_the_abandoned_writes_that_arrived_before_it(name, keeps_sending):
    async def scenario(lab):
        server = server_at(lab, name)

        def abandon(reads):
            Client(server, *[look(0.4)] * reads, INCR).connection.eof_received()

        abandon(reads=12)
        client = Client(server, INCR)
        await asyncio.sleep(0.001)
        abandon(reads=36)
        if keeps_sending:
            client.connection.data_received(b" ".join(INCR) + b"\r\n")
        await asyncio.sleep(60)
        return client.received.split()

    assert in_lab(scenario) == ([b":2", b":4"] if keeps_sending else [b":2"])
