"""A request that ends without a reply is the last one of its connection.

`tests/whole/differential/test_whole_connections.py` compares the ends of waits with Redis.
These are the other cases."""

import asyncio

import pytest

from tests.resp.resp_lab import lab, on_both_loops, requests
from tests.support.recorder import eventually
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.resp.gateway.write_batcher import BATCH_VALUES
from tfraft.resp.protocol.answers import NO_LEADER
from tfraft.resp.reply_queue import NO_REPLY


async def is_unset(one, key):
    return await (await one.client()).replies_to(requests(f"GET {key}")) == b"$-1\r\n"


@pytest.mark.parametrize("wait", ["BRPOPLPUSH wait active 5", "WAIT 9 0", "WAITAOF 0 9 0"])
@on_both_loops
async def test_nothing_follows_a_wait_of_a_client_that_has_closed_its_sending_side(wait):
    async with lab() as one:
        client = await one.client()
        client.send(requests(f"PING\n{wait}\nSET later 1\nQUIT"))
        client.writer.write_eof()
        assert await client.read_until_closed() == b"+PONG\r\n"
        assert await is_unset(one, "later")


@on_both_loops
async def test_nothing_follows_an_item_that_is_put_back():
    async with lab() as one:
        client, other = await one.client(), await one.client()
        await other.ask(requests("RPUSH q a"), b":1\r\n")
        one.gateway.holds = True
        client.send(requests("BLPOP q 0\nSET later 1"))
        client.writer.write_eof()
        await eventually(lambda: any(state.is_closing for state in one.server.state.clients.values()))
        one.gateway.holds = False
        one.gateway.release()
        assert await client.read_until_closed() == b""
        await other.ask(requests("BLPOP q 0\nGET later"), b"*2\r\n$1\r\nq\r\n$1\r\na\r\n$-1\r\n")


@on_both_loops
async def test_paused_write_of_a_client_that_has_left_is_not_executed():
    async with lab() as one:
        admin, client = await one.client(), await one.client()
        await admin.ask(requests("CLIENT PAUSE 600000 WRITE"), b"+OK\r\n")
        client.send(requests("GET later\nSET later 1\nPING"))
        client.writer.write_eof()
        assert await client.read_until_closed() == b"$-1\r\n"
        await admin.ask(requests("CLIENT UNPAUSE"), b"+OK\r\n")
        assert await is_unset(one, "later")


@on_both_loops
async def test_client_unblock_ends_a_wait_for_replicas_with_their_number():
    async with lab() as one:
        client = await one.client()
        await client.ask(requests("PING\nWAIT 9 0\nECHO a"), b"+PONG\r\n")
        await (await one.client()).ask(requests("CLIENT UNBLOCK 1"), b":1\r\n")
        await client.expect(b":1\r\n$1\r\na\r\n")


@on_both_loops
async def test_replies_before_a_dropped_one_are_sent_and_those_behind_it_are_not():
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("INCR a\nPING\nEVAL return(redis.call('incr','b')) 0\nPING"))
        await one.asked(2)
        [state] = one.server.state.clients.values()
        state.replies.slots[2].fill(NO_REPLY)
        one.gateway.release(1)
        assert await client.read_until_closed() == b":1\r\n+PONG\r\n"


@on_both_loops
async def test_connection_of_a_client_that_is_still_sending_is_closed_after_a_while():
    async with lab() as one:
        client = await one.client()
        client.send(requests("PING\nBLPOP q 0") + b"*2\r\n")
        await eventually(lambda: one.server.state.blocked_clients.count)
        one.server.state.blocked_clients.stop()
        assert await client.read_until_closed() == b"+PONG\r\n"
        [connection] = one.server.connections
        connection.check(one.server.state.loop.time() + 10)
        await eventually(lambda: not one.server.connections)


async def test_request_that_raises_an_exception_ends_its_connection():
    def fail(*arguments):
        raise MemoryError

    async with lab() as one:
        client, errors = await one.client(), []
        asyncio.get_running_loop().set_exception_handler(lambda loop, context: errors.append(context["exception"]))
        one.gateway.write = fail
        client.send(requests("DEBUG SLEEP 0.001\nSET a 1\nPING"))
        assert b"PONG" not in await client.read_until_closed()
        assert [type(error) for error in errors] == [MemoryError]


@pytest.mark.parametrize("status", [AnswerStatus.NOT_LEADER, AnswerStatus.TIMEOUT])
@on_both_loops
async def test_waiting_client_gets_an_error_if_its_command_cannot_be_sent_again(status):
    async with lab() as one:
        client = await one.client()
        client.send(requests("BLPOP q 0"))
        await eventually(lambda: one.server.state.blocked_clients.count)
        one.gateway.refusals.append(Answer(status))
        one.gateway.store.wait_listener.on_woken(None)
        await client.expect(NO_LEADER)


@pytest.mark.ci
@on_both_loops
async def test_requests_after_quit_do_not_cut_off_the_replies_that_are_still_unsent():
    async with lab() as one:
        client = await one.client()
        await client.ask(requests("SETRANGE k 3999999 x"), b":4000000\r\n")
        client.writer.transport.pause_reading()
        client.send(requests("MGET k k k k\nQUIT"))
        await eventually(lambda: any(state.is_closing for state in one.server.state.clients.values()))
        client.send(requests("PING"))
        client.writer.transport.resume_reading()
        assert (await client.read_until_closed()).endswith(b"x\r\n+OK\r\n")


@on_both_loops
async def test_transaction_whose_replies_are_too_large_says_that_it_was_executed(monkeypatch):
    monkeypatch.setattr("tfraft.store.replies.MAX_TOGETHER_BYTES", 100)
    async with lab() as one:
        client = await one.client()
        replies = await client.replies_to(requests(f"RPUSH q {'x' * 100}\nMULTI\nLPOP q\nLLEN q\nEXEC"))
        assert b"*2\r\n-ERR the transaction was executed, but" in replies


@pytest.mark.parametrize(
    ("lines", "values"),
    [
        ("SPOP s 3", 3),
        ("SELECT 1\nzpopmin z 3", 3),
        ("SET a 1\n" + "LPOP q\nSET a 1 GET\n" * 30, 60),
        ("RPUSH q a\nBLPOP q 0", 1),
        ("MULTI\nGETDEL a\nGET a\nEXEC", 2),
        ("SET a 1\nGET a", 1),
    ],
)
@on_both_loops
async def test_the_gateway_is_told_how_many_values_may_be_returned(lines, values):
    def counted(commands, on_answer, values=0, caller=None, is_read=False):
        counts.append(values)
        asyncio.get_running_loop().call_soon(write, commands, on_answer)

    async with lab() as one:
        counts, write, one.gateway.write = [], one.gateway.write, counted
        await (await one.client()).replies_to(requests(lines.strip()))
        assert (sum(counts), max(counts) <= BATCH_VALUES) == (values, True)
