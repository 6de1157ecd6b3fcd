"""Large requests and replies of Redis clients wait for the memory of the server; small ones never do."""

import pytest

from tests.resp.resp_lab import lab, on_both_loops, request
from tests.support.budgets import FullReader, is_waiting_for, shares_in, use_up
from tests.support.recorder import eventually
from tfraft.adapters.network.request_budget import GRANT_BYTES

VALUE = b"x" * GRANT_BYTES
SET = request("SET", "key", VALUE)
BULK = b"$%d\r\n%b\r\n" % (len(VALUE), VALUE)


@pytest.mark.parametrize(
    ("data", "replies"),
    [
        (SET, b"+OK\r\n"),
        (request("RPUSH", "list", *[bytes(100)] * 5000), b":5000\r\n"),
        (request("SET", "key", bytes(50_000)) * 10, b"+OK\r\n" * 10),
        (
            request("MULTI") + request("SET", "key", bytes(50_000)) * 10 + request("EXEC"),
            b"+OK\r\n" + b"+QUEUED\r\n" * 10 + b"*10\r\n" + b"+OK\r\n" * 10,
        ),
    ],
    ids=["value", "arguments", "pipeline", "transaction"],
)
@on_both_loops
async def test_large_request_is_read_only_when_there_is_memory(data, replies):
    async with lab() as one:
        state = one.server.state
        answer = use_up(state.budget)
        one.gateway.holds = True
        client = await one.client()
        client.send(data)
        await eventually(lambda: is_waiting_for(state.budget))
        assert state.statistics.input_bytes < len(data)
        one.gateway.holds = False
        one.gateway.release()
        answer()
        await client.expect(replies)
        assert shares_in(state.budget) == []


@on_both_loops
async def test_small_request_passes_a_large_one_that_waits():
    async with lab() as one:
        use_up(one.server.state.budget)
        (await one.client()).send(SET)
        await eventually(lambda: is_waiting_for(one.server.state.budget))
        await (await one.client()).ask(request("SET", "small", bytes(100_000)), b"+OK\r\n")


@on_both_loops
async def test_time_limit_of_a_request_does_not_apply_while_it_waits_for_memory():
    async with lab() as one:
        state = one.server.state
        answer = use_up(state.budget)
        client = await one.client()
        client.send(SET)
        await eventually(lambda: is_waiting_for(state.budget))
        (connection,) = one.server.connections
        connection.check(state.loop.time() + 2 * state.limits.request_timeout_s)
        answer()
        await client.expect(b"+OK\r\n")


@on_both_loops
async def test_client_that_leaves_in_a_request_gives_its_share_back():
    async with lab() as one:
        client = await one.client()
        client.send(SET[:-10])
        await eventually(lambda: shares_in(one.server.state.budget))
        await client.close()
        await eventually(lambda: not shares_in(one.server.state.budget))


@on_both_loops
async def test_blocked_client_holds_no_share_for_the_write_before_its_wait():
    async with lab() as one:
        state = one.server.state
        client = await one.client()
        await client.ask(SET + request("BLPOP", "jobs", "0"), b"+OK\r\n")
        (connection,) = one.server.connections
        await eventually(lambda: not shares_in(state.budget), lambda: connection.check(state.loop.time()))


@on_both_loops
async def test_large_read_is_repeated_when_there_is_memory_and_keeps_its_place():
    async with lab() as one:
        client = await one.client()
        await client.ask(SET, b"+OK\r\n")
        other = FullReader()
        one.server.state.reply_budget.admit(other)
        client.send(request("GET", "key") + request("STRLEN", "key") + request("DEL", "key"))
        await one.asked(3)
        assert one.server.state.statistics.output_bytes == len(b"+OK\r\n")
        other.unread_bytes = 0
        await client.expect(BULK + b":%d\r\n:1\r\n" % len(VALUE))


@on_both_loops
async def test_large_reply_to_a_transaction_of_reads_waits_for_memory():
    """The pipelines of redis-py are transactions by default."""
    async with lab() as one:
        client = await one.client()
        await client.ask(SET, b"+OK\r\n")
        other = FullReader()
        one.server.state.reply_budget.admit(other)
        await client.ask(request("MULTI") + request("GET", "key") + request("EXEC"), b"+OK\r\n+QUEUED\r\n")
        await one.asked(2)
        assert one.server.state.statistics.output_bytes < len(VALUE)
        other.unread_bytes = 0
        await client.expect(b"*1\r\n" + BULK)
