"""Large requests and answers at the port for servers wait for memory; small ones and those of peers never do."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest

from tests.adapters.network.tcp_lab import MIB, OK, batch, hello, raw_connection, serving
from tests.support.budgets import is_waiting_for, shares_in, use_up
from tests.support.recorder import DEADLINE_S, Recorder, eventually
from tfraft.adapters.network import reply_budget, request_budget
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.adapters.network.request_budget import RequestBudget
from tfraft.adapters.network.tcp import connection_budget
from tfraft.adapters.network.tcp.frames import FrameKind, frame
from tfraft.adapters.network.tcp.requests import write_answer, write_request
from tfraft.adapters.network.tcp.server import TcpServer
from tfraft.client.tcp.followed_server import FollowedServer
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest
from tfraft.errors import Cause
from tfraft.server.config.transports import Transport, client_of, connector_of

LARGE = ClientRequest(bytes(MIB))
SMALL = ClientRequest(b"renew")

on_each_transport = pytest.mark.parametrize("transport", Transport)


@asynccontextmanager
async def server_with(budget, handler=None):
    server = TcpServer(cluster_id="c", server_id="n2", budget=budget)
    async with serving(handler or Recorder(answer=lambda _: OK), server):
        yield server


@asynccontextmanager
async def client_at(server, transport=Transport.TCP):
    client = client_of(transport)("n2", server.address)
    try:
        yield client
    finally:
        await client.close()


@on_each_transport
async def test_large_request_waits_for_memory_while_other_clients_are_served(transport):
    budget = RequestBudget()
    answer = use_up(budget)
    handler = Recorder(answer=lambda _: OK)
    async with (
        server_with(budget, handler) as server,
        client_at(server, transport) as writer,
        client_at(server, transport) as other,
    ):
        write = asyncio.create_task(writer.request(LARGE, DEADLINE_S))
        await eventually(lambda: is_waiting_for(budget))
        assert await other.request(SMALL, DEADLINE_S) == OK
        assert handler.requests == [SMALL]
        answer()
        assert await write == OK
        await eventually(lambda: not shares_in(budget))


@on_each_transport
async def test_peer_never_waits_for_memory(transport):
    budget = RequestBudget()
    use_up(budget)
    handler = Recorder(answer=lambda _: OK)
    async with server_with(budget, handler) as server:
        peer = connector_of(transport, "c", "n1")("n2", server.address)
        peer.send(batch(1, MIB))
        await handler.until(lambda: handler.messages)
        assert await peer.request(LARGE, DEADLINE_S) == OK
        await peer.close()


async def test_small_request_passes_large_ones_that_are_asked_for_again_when_there_is_memory(monkeypatch):
    monkeypatch.setattr(connection_budget, "MAX_PAUSE_S", 0.05)

    budget = RequestBudget()
    answer = use_up(budget)
    handler = Recorder(answer=lambda _: OK)
    async with server_with(budget, handler) as server, client_at(server) as client:
        writes = asyncio.gather(client.request(LARGE, DEADLINE_S), client.request(LARGE, DEADLINE_S))
        await eventually(lambda: is_waiting_for(budget))
        assert await client.request(SMALL, DEADLINE_S) == OK
        assert not writes.done()
        answer()
        assert await writes == [OK, OK]
        assert handler.requests == [SMALL, LARGE, LARGE]
        await eventually(lambda: not shares_in(budget))


@on_each_transport
@pytest.mark.parametrize("max_pause_s", [0.0, DEADLINE_S], ids=["discarded", "paused"])
async def test_wait_for_memory_is_taken_off_the_timeout(transport, max_pause_s, monkeypatch):
    monkeypatch.setattr(connection_budget, "MAX_PAUSE_S", max_pause_s)

    budget = RequestBudget()
    answer = use_up(budget)
    handler = Recorder(answer=lambda _: OK)
    time = asyncio.get_running_loop().time
    async with server_with(budget, handler) as server, client_at(server, transport) as client:
        write = asyncio.create_task(client.request(replace(LARGE, timeout_s=100), DEADLINE_S))
        await eventually(lambda: is_waiting_for(budget))
        paused_at = time()
        await eventually(lambda: time() > paused_at + 0.05)
        answer()
        assert await write == OK
        assert 100 - DEADLINE_S < handler.requests[0].timeout_s < 99.96


@asynccontextmanager
async def leavable_client_at(server):
    client = FollowedServer(server.address, lambda: None, NO_CREDENTIALS, lambda _: False, lambda: None)
    try:
        yield client
    finally:
        await client.close()


async def test_discarded_write_that_is_given_up_was_not_executed(monkeypatch):
    monkeypatch.setattr(connection_budget, "MAX_PAUSE_S", 0.0)

    budget = RequestBudget()
    use_up(budget)
    async with server_with(budget) as server, leavable_client_at(server) as client:
        write = asyncio.create_task(client.request(replace(LARGE, client_id=1), DEADLINE_S))
        await eventually(lambda: is_waiting_for(budget))
        await client.request(SMALL, DEADLINE_S)
        client.leave()
        assert (await write).status is AnswerStatus.NOT_LEADER


async def test_write_that_never_left_the_client_is_not_executed():
    huge = ClientRequest(bytes(16 * MIB))

    budget = RequestBudget()
    answer = use_up(budget)
    handler = Recorder(answer=lambda _: OK)
    async with server_with(budget, handler) as server, leavable_client_at(server) as client:
        first = asyncio.create_task(client.request(huge, DEADLINE_S))
        await eventually(lambda: is_waiting_for(budget))
        assert (await client.request(LARGE, 0.01)).status is AnswerStatus.NOT_LEADER
        answer()
        assert [await client.request(SMALL, DEADLINE_S), await first] == [OK, OK]
        assert LARGE not in handler.requests


async def test_discarded_write_with_little_time_left_is_refused_instead_of_sent_again():
    handler = Recorder(answer=lambda _: connection_budget.RESEND)
    async with server_with(RequestBudget(), handler) as server, client_at(server) as client:
        answer = await client.request(SMALL, connection_budget.MAX_PAUSE_S)
        assert (answer.cause, handler.requests) == (Cause.TOO_LATE, [SMALL])


@pytest.mark.virtual_time
async def test_earlier_pauses_count_towards_the_longest_wait_of_a_connection():
    budget = RequestBudget()
    answer = use_up(budget)
    changed = asyncio.Event()
    connection = connection_budget.ConnectionBudget(budget, changed.set, lambda: None)
    time = asyncio.get_running_loop().time
    began_at = time()
    connection.unread.set_paused(True, began_at - 1.5)
    connection.unread.set_paused(False, began_at)
    connection.unread.measure(1.0, began_at)
    connection.update_and_check_pause(MIB, 0, is_executing=True)
    await changed.wait()
    assert connection.must_discard
    assert time() - began_at == pytest.approx(connection_budget.MAX_PAUSE_S - 1.5, abs=0.1)
    answer()


async def test_stalled_client_is_asked_to_repeat_its_request_and_stays_connected(monkeypatch):
    monkeypatch.setattr(request_budget, "BUDGET_BYTES", MIB // 2)
    monkeypatch.setattr(request_budget, "MAX_BYTES", MIB // 2)
    monkeypatch.setattr(request_budget, "STALLED_CHECKS", 1)
    large = frame(FrameKind.REQUEST, write_request(1, LARGE))

    budget = RequestBudget()
    async with server_with(budget) as server, raw_connection(server.address) as stalled, client_at(server) as other:
        await stalled.send_all(hello())
        await stalled.receive_frame()
        await stalled.send_all(large[:-10])
        await eventually(lambda: any(share.held_bytes > MIB - 100 for share in shares_in(budget)))
        assert await other.request(LARGE, DEADLINE_S) == OK
        await stalled.send_all(large[-10:], frame(FrameKind.REQUEST, write_request(2, SMALL)))
        assert await stalled.receive_frame() == (FrameKind.ANSWER, *write_answer(1, connection_budget.RESEND))
        assert await stalled.receive_frame() == (FrameKind.ANSWER, *write_answer(2, OK))


async def test_large_read_is_repeated_when_there_is_memory(monkeypatch):
    large = Answer(AnswerStatus.OK, bytes(reply_budget.LARGE_REPLY_BYTES))
    monkeypatch.setattr(reply_budget, "BUDGET_BYTES", 0)

    handler = Recorder(answer=lambda _: large)
    async with server_with(RequestBudget(), handler) as server, client_at(server) as client:
        read = asyncio.create_task(client.request(ClientQuery(b"get"), DEADLINE_S))
        await handler.until(lambda: handler.requests)
        monkeypatch.undo()
        assert await read == large
        assert handler.requests == [ClientQuery(b"get")] * 2
