"""DEBUG does not affect other clients. `tests/whole/differential` compares the replies with Redis."""

import asyncio

import pytest

from tests.resp.resp_lab import lab, on_both_loops, request, requests
from tests.support.recorder import eventually
from tfraft.core.requests import Answer, AnswerStatus

NOT_A_TIME = b"-ERR value is not a number of seconds from 0 on\r\n"


@on_both_loops
async def test_debug_sleep_blocks_only_its_connection_and_keeps_the_order() -> None:
    async with lab() as one:
        sleeper, other = await one.client(), await one.client()
        began_s = asyncio.get_running_loop().time()
        sleeper.send(requests("SET k 1\nDEBUG SLEEP 0.2\nGET k\nGET k"))
        await sleeper.expect(b"+OK\r\n")
        await other.ask(requests("SET k 2"), b"+OK\r\n")
        await sleeper.expect(b"+OK\r\n$1\r\n2\r\n$1\r\n2\r\n")
        assert asyncio.get_running_loop().time() - began_s >= 0.19, "uvloop counts in whole milliseconds"


@pytest.mark.parametrize("time", ["inf", "-inf", "nan", "-1", "x"])
@on_both_loops
async def test_debug_sleep_refuses_invalid_durations(time: str) -> None:
    async with lab() as one:
        client = await one.client()
        assert await client.replies_to(request("DEBUG", "SLEEP", time)) == NOT_A_TIME


@pytest.mark.parametrize("by_whom", ["client", "server"])
@on_both_loops
async def test_debug_sleep_ends_with_its_connection(by_whom: str) -> None:
    async with lab() as one:
        client = await one.client()
        client.send(requests("PING\nDEBUG SLEEP 1e300"))
        await client.expect(b"+PONG\r\n")
        (state,) = one.server.state.clients.values()
        await eventually(lambda: state.delay is not None)
        delay = state.delay
        assert delay is not None
        assert 0 < delay.timer.when() - asyncio.get_running_loop().time() < 61
        if by_whom == "client":
            await client.close()
        else:
            state.abort()
        await eventually(lambda: not one.server.state.clients)
        assert delay.timer.cancelled()


@on_both_loops
async def test_debug_commands_return_immediately_within_a_transaction() -> None:
    async with lab() as one:
        client = await one.client()
        assert await client.replies_to(requests("MULTI\nDEBUG SLEEP 50\nEXEC")) == b"+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n"
        refused = b"-ERR Command not allowed inside a transaction\r\n"
        assert (await client.replies_to(requests("MULTI\nDEBUG DIGEST\nDISCARD"))).split(b"+OK\r\n")[1] == refused


@on_both_loops
async def test_debug_object_shows_the_encoding() -> None:
    async with lab() as one:
        client = await one.client()
        reply = await client.replies_to(requests("SET k 1\nDEBUG OBJECT k\nDEBUG PROTOCOL x"))
        one.gateway.refusals = [Answer(AnswerStatus.NOT_LEADER)]
        assert await client.replies_to(requests("DEBUG OBJECT k")) == b"-CLUSTERDOWN No Raft leader\r\n"
        assert b" encoding:int\r\n" in reply
        assert b"-ERR Wrong protocol type name." in reply
