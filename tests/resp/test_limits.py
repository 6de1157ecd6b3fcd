"""Limits for single clients and for all together; clients above a limit are delayed or disconnected."""

import asyncio
import socket

import pytest

from tests.resp.resp_lab import Client, Lab, lab, on_both_loops, request, requests
from tests.support.recorder import eventually
from tests.support.systems import TAKES_SECONDS, needs_linux
from tfraft.core.requests import ClientRequest
from tfraft.errors import SettingError
from tfraft.resp.limits import MAX_OPEN_COMMANDS, RespLimits
from tfraft.resp.server import RespServer
from tfraft.store import codec
from tfraft.store.transactions import split_commands

pytestmark = TAKES_SECONDS

SET_BIG = codec.encode([b"SET", b"big", b"x" * 1_000_000])


async def paused(one: Lab, client: Client) -> int:
    """Send reads until the server stops reading. Returns their number."""
    sent = 0
    read = request("GET", "a" * 1000)  # They are long, so that a few fill the buffers of the sockets.
    while client.writer.transport.get_write_buffer_size() == 0:
        client.send(read * 100)
        sent += 100
        await asyncio.sleep(0)
    return sent


def written(one: Lab) -> int:
    """The number of requested commands that go through the log."""
    return sum(len(split_commands(asked.command)) for asked in one.gateway.asked if isinstance(asked, ClientRequest))


@on_both_loops
async def test_a_client_above_the_limit_gets_an_error_and_is_disconnected() -> None:
    async with lab(RespLimits(max_clients=1)) as one:
        first = await one.client()
        await first.ask(request("PING"), b"+PONG\r\n")
        second = await one.client()
        assert await second.read_until_closed() == b"-ERR max number of clients reached\r\n"
        await first.close()
        await eventually(lambda: not one.server.state.clients)
        third = await one.client()
        await third.ask(request("PING"), b"+PONG\r\n")


@on_both_loops
async def test_reading_stops_while_a_client_has_too_many_pending_commands() -> None:
    async with lab(RespLimits(max_waiting_commands=100)) as one:
        client = await one.client()
        one.gateway.holds = True
        sent = await paused(one, client)
        # In addition to the limit, the server has the commands of one read from the socket.
        assert len(one.gateway.asked) < sent
        one.gateway.holds = False
        one.gateway.release()
        await client.expect(b"$-1\r\n" * sent)


@on_both_loops
async def test_a_large_pipeline_is_executed_in_parts() -> None:
    """Otherwise the commands of one client could block the node for so long that it is deposed."""
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(request("INCR", "a") * (2 * MAX_OPEN_COMMANDS + 1))
        await eventually(lambda: written(one) == MAX_OPEN_COMMANDS)
        await asyncio.sleep(0)
        assert written(one) == MAX_OPEN_COMMANDS
        one.gateway.release()
        await eventually(lambda: written(one) == 2 * MAX_OPEN_COMMANDS)
        one.gateway.holds = False
        one.gateway.release()
        await client.expect(b"".join(b":%d\r\n" % (count + 1) for count in range(2 * MAX_OPEN_COMMANDS + 1)))
        client.send(request("PING") * (2 * MAX_OPEN_COMMANDS + 1))  # Here, only the connection itself can resume it.
        await client.expect(b"+PONG\r\n" * (2 * MAX_OPEN_COMMANDS + 1))


@on_both_loops
async def test_a_client_that_does_not_read_is_disconnected_without_affecting_others() -> None:
    async with lab(RespLimits(max_output_bytes=4_000_000)) as one:
        greedy, modest = await one.client(), await one.client()
        await modest.ask(request("SET", "big", b"x" * 1_000_000), b"+OK\r\n")
        greedy.writer.transport.pause_reading()  # type: ignore[attr-defined]
        greedy.send(request("GET", "big") * 40)

        def is_disconnected() -> bool:
            for connection in one.server.connections:
                connection.check(0.0)
            return one.server.state.statistics.output_limit_disconnections == 1

        await eventually(is_disconnected)
        await modest.ask(request("PING"), b"+PONG\r\n")
        await eventually(lambda: len(one.server.state.clients) == 1)


@on_both_loops
async def test_replies_for_a_disconnected_client_are_discarded() -> None:
    """A thousand replies of 8 MiB that arrive in one turn must not fill the memory."""
    async with lab(RespLimits(max_output_bytes=4_000_000)) as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(request("GET", "big") * 100)
        await one.asked(100)
        one.gateway.store.apply(SET_BIG)
        (state,) = one.server.state.clients.values()
        one.gateway.release()
        assert (state.replies.pending, one.server.state.statistics.output_limit_disconnections) == (0, 1)
        assert await client.read_until_closed() == b""


@on_both_loops
async def test_a_client_that_sends_everything_before_it_reads_gets_all_its_replies() -> None:
    """The server stops reading while many replies are unread, but client and server must not wait for each other."""
    async with lab() as one:
        client = await one.client()
        client.writer.transport.pause_reading()  # type: ignore[attr-defined]
        word = b"x" * 100_000
        client.send(request("ECHO", word) * 200)
        await eventually(lambda: all(connection.is_full for connection in one.server.connections))
        for connection in one.server.connections:
            connection.check(0.0)
            connection.check(0.0)
        await eventually(lambda: client.writer.transport.get_write_buffer_size() == 0)
        client.writer.transport.resume_reading()  # type: ignore[attr-defined]
        await client.expect((b"$100000\r\n" + word + b"\r\n") * 200)


@on_both_loops
async def test_replies_that_wait_for_a_pending_command_count_as_output() -> None:
    async with lab(RespLimits(max_output_bytes=4_000_000)) as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(request("GET", "a") + request("GET", "big") * 30)
        await one.asked(31)
        one.gateway.store.apply(SET_BIG)
        one.gateway.held.append(one.gateway.held.pop(0))
        one.gateway.release(30)
        await client.read_until_closed()
        assert one.server.state.statistics.output_limit_disconnections == 1


@on_both_loops
async def test_a_client_that_reads_gets_replies_that_arrive_together_and_exceed_the_limit() -> None:
    async with lab(RespLimits(max_output_bytes=4_000_000)) as one:
        client, item = await one.client(), b"x" * 1_000_000
        await client.ask(request("HSET", "h", "f", item), b":1\r\n")
        one.gateway.holds = True
        client.send(request("hgetex", "h", "PERSIST", "FIELDS", "1", "f") * 12)
        await eventually(lambda: len(one.gateway.held) == 12)
        one.gateway.release()
        await client.expect(b"*1\r\n$1000000\r\n%b\r\n" % item * 12)


@pytest.mark.parametrize(("size", "second_round"), [(10, 168), (500_000, 8)])
@on_both_loops
async def test_the_number_of_open_reads_of_collections_follows_the_size_of_their_replies(size, second_round) -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(request("HSET", "h", "f", b"x" * size), b":1\r\n")
        one.gateway.holds = True
        client.send(request("HVALS", "h") * 200)
        await eventually(lambda: len(one.gateway.held) == 32)
        (state,) = one.server.state.clients.values()
        await eventually(lambda: len(state.unprocessed) == 168)
        one.gateway.release()
        await client.expect(b"*1\r\n$%d\r\n%b\r\n" % (size, b"x" * size) * 32)
        await eventually(lambda: len(one.gateway.held) == second_round)


@on_both_loops
async def test_a_slow_reader_within_the_limit_gets_all_replies() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(request("SET", "big", b"x" * 100_000), b"+OK\r\n")
        client.send(request("GET", "big") * 200)
        await client.expect((b"$100000\r\n" + b"x" * 100_000 + b"\r\n") * 200)


@on_both_loops
async def test_a_request_over_the_size_limit_closes_the_connection() -> None:
    async with lab(RespLimits(max_request_bytes=100_000)) as one:
        client = await one.client()
        client.send(b"*2\r\n$3\r\nGET\r\n$9000000\r\n" + b"x" * 150_000)
        assert await client.read_until_closed() == b"-ERR Protocol error: too big request\r\n"


@on_both_loops
async def test_a_value_above_the_limit_gets_the_error_of_the_store_and_the_connection_stays_open() -> None:
    async with lab() as one:
        client = await one.client()
        seen = await client.replies_to(request("SET", "a", b"x" * (8 * 1024 * 1024 + 1)))
        assert seen == b"-ERR a value may have at most 8,388,608 bytes, this one has 8,388,609\r\n"


@on_both_loops
async def test_incomplete_requests_and_idle_clients_time_out() -> None:
    async with lab(RespLimits(timeout_s=1_000, request_timeout_s=10)) as one:
        slow, silent, busy = [await one.client() for _ in range(3)]
        one.gateway.holds = True
        for client in (slow, silent):
            await client.ask(request("PING"), b"+PONG\r\n")
        busy.send(request("GET", "a"))
        slow.send(b"*2\r\n$3\r\nGET\r\n")
        await one.asked(1)
        await eventually(lambda: any(not each.is_between_requests for each in one.server.connections))
        now_s = one.server.state.loop.time()
        for later_s, left in ((5, 3), (11, 2), (1_001, 1)):
            for connection in list(one.server.connections):
                connection.check(now_s + later_s)
            await eventually(lambda left=left: len(one.server.state.clients) == left)  # type: ignore[misc]
        assert (await slow.read_until_closed(), await silent.read_until_closed()) == (b"", b"")
        one.gateway.release()
        await busy.expect(b"$-1\r\n")


@pytest.mark.parametrize(
    "data",
    [
        b"POST / HTTP/1.1\r\nHost: a\r\n\r\n",
        b"GET / HTTP/1.1\r\nHost: a\r\n\r\n",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
        b"Host: a\r\n",
        b"*1\r\n$4\r\npost\r\n",
    ],
)
@on_both_loops
async def test_an_http_client_is_disconnected_without_a_reply(data: bytes) -> None:
    async with lab() as one:
        client = await one.client()
        client.send(data + b"SET a 1\r\n")
        assert await client.read_until_closed() == b""
        assert one.gateway.asked == []


@on_both_loops
async def test_a_transaction_above_the_size_limit_is_refused() -> None:
    async with lab(RespLimits(max_queued_commands=3)) as one:
        client = await one.client()
        queued = b"+OK\r\n" + 3 * b"+QUEUED\r\n"
        refused = (
            b"-ERR the transaction is too large\r\n-EXECABORT Transaction discarded because of previous errors.\r\n"
        )
        await client.ask(requests("MULTI\nGET a\nGET a\nGET a\nGET a\nEXEC"), queued + refused)


@on_both_loops
async def test_a_used_port_is_refused_and_a_stopped_server_frees_its_port() -> None:
    async with lab() as one:
        client = await one.client()
        await client.ask(request("PING"), b"+PONG\r\n")
        with pytest.raises(SettingError, match=f"cannot listen on 127.0.0.1:{one.server.port}"):
            await RespServer("127.0.0.1", one.server.port, one.gateway).start()
        await one.server.stop()
        assert await client.read_until_closed() == b""
        with pytest.raises(ConnectionError):
            await one.client()


TCP_REPAIR = 19
"""A socket with this option of Linux is closed without a packet to the other side."""


@pytest.mark.slow
@on_both_loops
async def test_a_client_that_has_vanished_is_disconnected():
    async with lab(RespLimits(keepalive_s=1)) as one:
        with socket.create_connection(("127.0.0.1", one.server.port)) as worker:
            await eventually(lambda: one.server.state.clients)
            try:
                worker.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
            except OSError:
                pytest.skip("only root on Linux can close a connection silently")
        await eventually(lambda: not one.server.state.clients)


@needs_linux("TCP_USER_TIMEOUT")
@on_both_loops
async def test_clients_have_keepalive_but_no_time_limit_for_reading():
    async with lab() as one:
        await (await one.client()).ask(request("PING"), b"+PONG\r\n")
        (client,) = one.server.state.clients.values()
        with socket.fromfd(client.identity.descriptor, socket.AF_INET, socket.SOCK_STREAM) as end:
            assert end.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
            options = (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT, socket.TCP_USER_TIMEOUT)
            assert [end.getsockopt(socket.IPPROTO_TCP, option) for option in options] == [15, 5, 3, 0]


@on_both_loops
async def test_one_reply_may_be_larger_than_the_limit_for_unread_replies():
    async with lab(RespLimits(max_output_bytes=1000)) as one:
        client, item = await one.client(), b"x" * 3_000_000
        await client.ask(request("RPUSH", "q", item, item), b":2\r\n")
        await client.ask(request("LPOP", "q", "2") + request("PING"), request(item, item) + b"+PONG\r\n")


@on_both_loops
@pytest.mark.parametrize("before", [b"", request("SET", "a", "1")], ids=["reads", "behind a write"])
async def test_the_callbacks_for_a_disconnected_client_keep_no_replies(before) -> None:
    """A batch keeps all its callbacks until the last one is answered."""
    async with lab(RespLimits(max_output_bytes=4_000_000)) as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(before + request("GET", "big") * 50)
        await eventually(lambda: sum(state.replies.pending for state in one.server.state.clients.values()) >= 50)
        one.gateway.store.apply(SET_BIG)
        (state,) = one.server.state.clients.values()
        slots = list(state.replies.slots)
        one.gateway.release()
        assert sum(len(slot.reply or b"") for slot in slots) + len(state.replies.held) * 1_000_000 < 22_000_000


@on_both_loops
async def test_only_a_few_reads_of_long_strings_go_through_the_log_at_a_time() -> None:
    """Each server builds the replies of an entry, and keeps them in the session."""
    async with lab() as one:
        client = await one.client()
        await client.ask(request("SET", "big", b"x" * 100_000), b"+OK\r\n")
        one.gateway.holds = True
        client.send((request("SET", "a", "1") + request("GET", "big")) * 20)
        await eventually(lambda: written(one) > 1)
        assert written(one) < 10
        one.gateway.holds = False
        one.gateway.release()
        await client.expect((b"+OK\r\n$100000\r\n" + b"x" * 100_000 + b"\r\n") * 20)


@on_both_loops
async def test_long_messages_of_a_pipeline_wait_until_other_nodes_have_taken_the_earlier_ones():
    async with lab() as one:
        client, held, query_peers = await one.client(), [], one.gateway.query_peers
        one.gateway.query_peers = lambda *query: held.append(query)
        client.send(request("PUBLISH", "news", b"x" * 1_000_000) * 12)
        await eventually(lambda: one.server.state.statistics.input_bytes > 12_000_000)
        assert len(held) == 5
        one.gateway.query_peers = query_peers
        for query in held:
            query_peers(*query)
        await client.expect(b":0\r\n" * 12)


@on_both_loops
async def test_transactions_wait_until_other_nodes_have_taken_their_earlier_messages():
    async with lab() as one:
        client, held, query_peers = await one.client(), [], one.gateway.query_peers
        one.gateway.query_peers = lambda *query: held.append(query)
        client.send((request("MULTI") + request("PUBLISH", "news", b"x" * 1_000_000) + request("EXEC")) * 12)
        await client.expect(b"+OK\r\n+QUEUED\r\n*1\r\n:0\r\n" * 5 + b"+OK\r\n+QUEUED\r\n")
        assert len(held) == 5
        one.gateway.query_peers = query_peers
        for query in held:
            query_peers(*query)
        await client.expect(b"*1\r\n:0\r\n" + b"+OK\r\n+QUEUED\r\n*1\r\n:0\r\n" * 6)


@on_both_loops
async def test_pipelined_pops_of_long_items_are_executed_a_few_at_a_time():
    """Beyond the limit for the replies of one entry, the items would be lost."""
    async with lab() as one:
        client, item = await one.client(), b"x" * 1_000_000
        await client.ask(request("RPUSH", "jobs", *[item] * 12), b":12\r\n")
        one.gateway.holds = True
        client.send(request("LPOP", "jobs") * 12)
        await eventually(lambda: written(one) > 1)
        assert written(one) < 10
        one.gateway.holds = False
        one.gateway.release()
        await client.expect((b"$1000000\r\n" + item + b"\r\n") * 12)


@on_both_loops
async def test_a_client_that_reads_gets_a_pipeline_of_long_strings_beyond_the_output_limit() -> None:
    async with lab(RespLimits(max_output_bytes=30_000_000)) as one:
        client, value = await one.client(), b"x" * 1_000_000
        await client.ask(request("SET", "big", value), b"+OK\r\n")
        client.send(request("GET", "big") * 60)
        for _ in range(60):
            await client.expect(b"$1000000\r\n" + value + b"\r\n")


@on_both_loops
async def test_the_time_for_a_request_starts_again_after_each_complete_one() -> None:
    async with lab() as one:
        client, ping = await one.client(), request("PING")
        await client.ask(ping + ping[:5], b"+PONG\r\n")
        (connection,) = one.server.connections
        connection._incomplete_since_s -= 1000.0
        connection.data_received(ping[5:] + ping[:5])
        connection.check(asyncio.get_running_loop().time())
        await client.ask(ping[5:], b"+PONG\r\n" * 2)


@on_both_loops
async def test_the_work_for_a_pipeline_of_unknown_scripts_between_writes_grows_linearly(monkeypatch):
    looks = []
    monkeypatch.setattr("tfraft.store.Store.may_write", lambda store, args: looks.append(args) or args[0] == b"SET")
    async with lab() as one:
        client, one.gateway.holds = await one.client(), True
        client.send(request("SET", "a", "1") + request("EVALSHA", "0" * 40, "0") * 200 + request("SET", "a", "2"))
        await eventually(lambda: looks)
        assert len(looks) < 1000
