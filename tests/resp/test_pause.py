"""CLIENT PAUSE: the affected commands, and the end of a pause."""

import asyncio

import pytest

from tests.resp.resp_lab import Lab, lab, on_both_loops, request, requests
from tests.support.recorder import eventually

LONG = "100000000"


async def until_paused(one: Lab, count: int) -> None:
    """Wait until this number of clients are paused."""
    await eventually(lambda: sum(bool(state.unprocessed) for state in one.server.state.clients.values()) == count)


@on_both_loops
async def test_client_pause_delays_all_commands_until_unpause_and_keeps_their_order() -> None:
    async with lab() as one:
        operator, client = await one.client(), await one.client()
        await operator.ask(requests(f"CLIENT PAUSE {LONG}"), b"+OK\r\n")
        client.send(requests("SET k 1\nGET k\nPING"))
        await until_paused(one, 1)
        assert one.gateway.asked == []
        await operator.ask(requests("CLIENT UNPAUSE"), b"+OK\r\n")
        await client.expect(b"+OK\r\n$1\r\n1\r\n+PONG\r\n")


@on_both_loops
async def test_a_library_that_connects_during_a_pause_can_end_it() -> None:
    async with lab() as one:
        await (await one.client()).ask(requests(f"CLIENT PAUSE {LONG}"), b"+OK\r\n")
        greeting = "AUTH default x\nCLIENT SETINFO LIB-NAME x\nSELECT 0"
        await (await one.client()).ask(requests(f"{greeting}\nCLIENT UNPAUSE\nPING"), b"+OK\r\n" * 4 + b"+PONG\r\n")


@pytest.mark.lua
@on_both_loops
async def test_a_pause_of_writes_does_not_delay_reads() -> None:
    async with lab() as one:
        reader = await one.client()
        writing = ["SET k 1", "PUBLISH a b", "SESSION OPEN", "EVAL x 0"]
        writers = [await one.client() for _ in writing]
        late = await one.client()
        await late.ask(requests("MULTI\nSET k 2"), b"+OK\r\n+QUEUED\r\n")
        await reader.ask(requests(f"CLIENT PAUSE {LONG} write"), b"+OK\r\n")
        late.send(requests("EXEC"))
        for writer, command in zip(writers, writing, strict=True):
            writer.send(requests(command))
        await until_paused(one, 5)
        assert b"\r\nblocked_clients:5\r\n" in await reader.replies_to(requests("INFO clients"))
        await reader.ask(requests("GET k\nMULTI\nGET k\nEXEC"), b"$-1\r\n+OK\r\n+QUEUED\r\n*1\r\n$-1\r\n")
        await reader.ask(requests("CLIENT UNPAUSE"), b"+OK\r\n")
        await late.expect(b"*1\r\n+OK\r\n")
        await writers[0].expect(b"+OK\r\n")


@on_both_loops
async def test_a_pause_ends_after_its_timeout_and_a_shorter_one_does_not_shorten_it() -> None:
    async with lab() as one:
        client, loop = await one.client(), asyncio.get_running_loop()
        began_s = loop.time()
        await client.ask(requests("CLIENT PAUSE 200 WRITE\nCLIENT PAUSE 0\nSET k 1"), b"+OK\r\n+OK\r\n+OK\r\n")
        assert loop.time() - began_s >= 0.19, "uvloop counts in whole milliseconds"
        assert one.server.state.pause is None
        await client.ask(requests("CLIENT UNPAUSE"), b"+OK\r\n")


@on_both_loops
async def test_a_paused_client_does_not_time_out() -> None:
    async with lab() as one:
        client, operator = await one.client(), await one.client()
        await operator.ask(requests(f"CONFIG SET timeout 1\nCLIENT PAUSE {LONG}"), b"+OK\r\n+OK\r\n")
        client.send(requests("PING"))
        await until_paused(one, 1)
        state = one.server.state
        for connection in list(one.server.connections):
            connection.check(state.loop.time() + 3_600)
        await eventually(lambda: len(state.clients) == 1)  # The client of the operator has been idle.
        await (await one.client()).ask(requests("CLIENT UNPAUSE"), b"+OK\r\n")
        await client.expect(b"+PONG\r\n")


@on_both_loops
async def test_a_server_can_stop_while_its_clients_are_paused() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(requests(f"CLIENT PAUSE {LONG}"), b"+OK\r\n")
        client.send(request("PING"))
        await until_paused(one, 1)
        pause = one.server.state.pause
    assert pause is not None
    assert pause.timer.cancelled()


@pytest.mark.lua
@on_both_loops
async def test_a_pause_of_writes_does_not_delay_a_script_that_declares_no_writes() -> None:
    async with lab() as one:
        client, script = await one.client(), request("EVAL", "#!lua flags=no-writes\nreturn 1", "0")
        sent = requests(f"CLIENT PAUSE {LONG} WRITE") + script + requests("MULTI") + script + requests("EXEC")
        await client.ask(sent, b"+OK\r\n:1\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")


@on_both_loops
async def test_a_second_pause_waits_for_the_end_of_a_pause_of_all_commands():
    async with lab() as one:
        client = await one.client()
        await client.ask(requests(f"CLIENT PAUSE {LONG}\nCLIENT PAUSE {LONG} WRITE"), b"+OK\r\n")
        await until_paused(one, 1)
        await (await one.client()).ask(requests("CLIENT UNPAUSE"), b"+OK\r\n")
        await client.ask(requests("PING"), b"+OK\r\n+PONG\r\n")
