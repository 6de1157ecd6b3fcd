"""The relay in front of gRPC reports that a large message of a peer is still arriving, and nothing else."""

import asyncio
from unittest.mock import Mock

import pytest

from tests.adapters.network.tcp_lab import MIB, OK, batch, on_each_loop, serving
from tests.support.recorder import DEADLINE_S, Recorder
from tests.support.systems import not_under_wine
from tfraft.adapters.network.grpc import budgeted_relay
from tfraft.adapters.network.grpc.budgeted_relay import MIN_COUNTED_BYTES, SLOW_MESSAGE_S, BudgetedRelayEnd
from tfraft.adapters.network.grpc.server import connect, connector
from tfraft.adapters.network.request_budget import RequestBudget
from tfraft.core.requests import ClientRequest

STEP_S = 0.4 * SLOW_MESSAGE_S
"""An interval between two reports ends within three steps."""

sends_large_messages = not_under_wine("gRPC aborts when a socket takes only part of a large message")


class Reads:
    """Passes data to the end of a relay in steps, and records the numbers of the steps that cause a report."""

    def __init__(self):
        self.end = BudgetedRelayEnd(Mock(asyncio.Transport), lambda: None, RequestBudget())
        self.end.on_slow = lambda: self.reports.append(self._step)
        self.reports = []
        self._step = 0

    async def receive(self, steps, size_bytes=MIN_COUNTED_BYTES):
        for _ in range(steps):
            self.end.data_received(bytes(size_bytes))
            self._step += 1
            await asyncio.sleep(STEP_S)


@pytest.mark.virtual_time
async def test_incomplete_message_is_reported_once_in_each_interval():
    reads = Reads()
    await reads.receive(10)
    assert reads.reports == [3, 6, 9]


@pytest.mark.virtual_time
async def test_messages_that_each_arrive_within_the_interval_are_not_reported():
    reads = Reads()
    for _ in range(10):
        await reads.receive(2)
        with reads.end.executing():
            pass
    assert reads.reports == []


@pytest.mark.virtual_time
async def test_small_reads_are_not_reported():
    reads = Reads()
    await reads.receive(10, MIN_COUNTED_BYTES - 1)
    assert reads.reports == []


@pytest.mark.virtual_time
async def test_reports_end_when_only_pings_follow_an_incomplete_message():
    reads = Reads()
    await reads.receive(4)
    await reads.receive(10, size_bytes=17)
    assert reads.reports == [3]


@pytest.mark.virtual_time
async def test_reports_end_when_the_peer_stops_within_a_message():
    reads = Reads()
    await reads.receive(4)
    await asyncio.sleep(10 * SLOW_MESSAGE_S)
    assert reads.reports == [3]


# --- With gRPC at both ends -----------------------------------------------------------------------


@pytest.fixture
def _no_interval(monkeypatch):
    """Any message that needs two reads then counts as slow."""
    monkeypatch.setattr(budgeted_relay, "SLOW_MESSAGE_S", 0.0)


@on_each_loop
@sends_large_messages
@pytest.mark.usefixtures("_no_interval")
async def test_node_learns_that_a_message_of_a_peer_is_still_arriving(loop_factory):
    handler = Recorder()
    async with serving(handler) as server:
        peer = connector("", "n1")("n2", server.address)
        peer.send(batch(1, 2 * MIB))
        await handler.until(lambda: handler.messages)
        await peer.close()
    assert set(handler.slow_senders) == {"n1"}


@sends_large_messages
@pytest.mark.usefixtures("_no_interval")
async def test_large_request_of_a_client_is_not_reported():
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler) as server:
        client = connect("n2", server.address)
        for size_bytes in (1, 2 * MIB):  # The first call identifies the caller.
            assert await client.request(ClientRequest(bytes(size_bytes)), DEADLINE_S) == OK
        await client.close()
    assert (handler.slow_senders, handler.messages) == ([], [])


@pytest.mark.usefixtures("_no_interval")
async def test_stream_of_complete_batches_is_not_reported():
    handler = Recorder()
    async with serving(handler) as server:
        peer = connector("", "n1")("n2", server.address)
        for number in range(5):
            handler.messages.clear()
            peer.send(batch(number, MIN_COUNTED_BYTES))
            await handler.until(lambda: handler.messages)
        await peer.close()
    assert handler.slow_senders == []
