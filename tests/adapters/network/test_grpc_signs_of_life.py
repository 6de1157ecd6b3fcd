"""The receiver of a gRPC stream reports slow messages and sends signs of life, if the sender reads those."""

import asyncio

import grpc
import pytest

from tests.adapters.network import grpc_lab
from tests.adapters.network.tcp_lab import MIB, batch, serving
from tests.support.recorder import Recorder, vote
from tests.support.systems import not_under_wine
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.adapters.network.grpc import signs_of_life
from tfraft.adapters.network.grpc.budgeted_relay import MIN_COUNTED_BYTES
from tfraft.adapters.network.grpc.server import connector
from tfraft.adapters.network.grpc.signs_of_life import READS_SIGNS, SIGN_INTERVAL_S, SLOW_MESSAGE_S, Arrivals
from tfraft.adapters.network.wire import messages as wire
from tfraft.adapters.network.wire.identity import Claim

STEP_S = 0.4 * SLOW_MESSAGE_S
"""The interval between two reports ends within three steps."""
PING_BYTES = 17
OF_A_PEER = NO_CREDENTIALS.metadata(Claim("", "n1", ""))

sends_large_messages = not_under_wine("gRPC aborts when a socket takes only part of a large message")


class Reads:
    """Passes reads to `Arrivals` in steps. Records the steps that cause a report, and the times of the signs."""

    def __init__(self):
        self.arrivals = Arrivals(on_slow=lambda: self.reports.append(self._step))
        self.reports = []
        self.signs = []
        self._step = 0

    async def __aenter__(self):
        self._sender = asyncio.create_task(self.arrivals.send_signs(self._write))
        return self

    async def __aexit__(self, *error):
        self._sender.cancel()

    async def _write(self, sign):
        self.signs.append(asyncio.get_running_loop().time())

    async def receive(self, steps, size_bytes=MIN_COUNTED_BYTES):
        for _ in range(steps):
            self.arrivals.note_read(size_bytes)
            self._step += 1
            await asyncio.sleep(STEP_S)


@pytest.mark.virtual_time
async def test_incomplete_batch_is_reported_once_in_each_interval():
    async with Reads() as reads:
        await reads.receive(10)
    assert reads.reports == [3, 6, 9]


@pytest.mark.virtual_time
async def test_batches_that_each_arrive_within_the_interval_are_not_reported():
    async with Reads() as reads:
        for _ in range(10):
            await reads.receive(2)
            reads.arrivals.note_batch()
    assert reads.reports == []


@pytest.mark.virtual_time
async def test_pings_cause_neither_reports_nor_signs():
    async with Reads() as reads:
        await reads.receive(20, PING_BYTES)
    assert (reads.reports, reads.signs) == ([], [])


@pytest.mark.virtual_time
async def test_signs_are_sent_at_intervals_and_end_when_nothing_arrives():
    async with Reads() as reads:
        await reads.receive(int(3 * SIGN_INTERVAL_S / STEP_S))
        await asyncio.sleep(10 * SIGN_INTERVAL_S)
    intervals = [(sent_at - reads.signs[0]) / SIGN_INTERVAL_S for sent_at in reads.signs]
    assert intervals == pytest.approx([0, 1, 2, 3], abs=0.1)


# --- With gRPC at both ends ---


@pytest.fixture
def _no_interval(monkeypatch):
    """Any message that needs two reads then counts as slow."""
    monkeypatch.setattr(signs_of_life, "SLOW_MESSAGE_S", 0.0)


@pytest.mark.ci
@sends_large_messages
@pytest.mark.usefixtures("_no_interval")
async def test_node_learns_that_a_message_of_a_peer_is_still_arriving():
    handler = Recorder()
    async with serving(handler) as server:
        peer = connector("", "n1")("n2", server.address)
        peer.send(batch(1, 2 * MIB))
        await handler.until(lambda: handler.messages)
        await peer.close()
    assert set(handler.slow_senders) == {"n1"}


@pytest.mark.ci
async def test_sender_that_reads_signs_gets_one_for_its_batch():
    async with serving(Recorder()) as server, grpc_lab.raw_client(server.address) as stub:
        stream = stub.exchange(metadata=(*OF_A_PEER, READS_SIGNS))
        await stream.read()
        await stream.write(pb.Batch(messages=[wire.encode(vote())]))
        assert await stream.read() == pb.Batch()


@pytest.mark.ci
@sends_large_messages
@pytest.mark.usefixtures("_no_interval")
async def test_sender_that_does_not_read_signs_causes_neither_signs_nor_reports():
    handler = Recorder()
    async with serving(handler) as server, grpc_lab.raw_client(server.address) as stub:
        stream = stub.exchange(metadata=OF_A_PEER)
        await stream.read()
        await stream.write(pb.Batch(messages=[wire.encode(batch(1, 2 * MIB))]))
        await handler.until(lambda: handler.messages)
        await stream.done_writing()
        assert (await stream.read(), handler.slow_senders) == (grpc.aio.EOF, [])


# --- Behind a proxy that buffers ---


class BufferingProxy:
    """Accepts all data for `target` at once, and passes them on slowly."""

    PIECE_BYTES = 16 * 1024
    PAUSE_S = 0.1

    def __init__(self, target):
        self.connections = 0
        self._target = target
        self._tasks = []
        self._writers = []

    async def __aenter__(self):
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", 0, limit=16 * MIB)
        self.address = f"127.0.0.1:{self._server.sockets[0].getsockname()[1]}"
        return self

    async def __aexit__(self, *error):
        self._server.close()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        for writer in self._writers:
            writer.close()

    async def _accept(self, reader, writer):
        self.connections += 1
        host, _, port = self._target.rpartition(":")
        inner_reader, inner_writer = await asyncio.open_connection(host, int(port))
        self._writers += [writer, inner_writer]
        self._tasks.append(asyncio.create_task(self._copy(reader, inner_writer, self.PAUSE_S)))
        self._tasks.append(asyncio.create_task(self._copy(inner_reader, writer, 0)))

    async def _copy(self, reader, writer, pause_s):
        while data := await reader.read(self.PIECE_BYTES):
            writer.write(data)
            await asyncio.sleep(pause_s)


@pytest.mark.slow
@sends_large_messages
async def test_connection_outlasts_a_message_that_takes_longer_than_a_ping_may():
    """The first message takes over 6 s. Without signs, the sender closes the connection after 4 s."""
    handler = Recorder()
    messages = [batch(1, MIB), batch(2, 1)]
    async with serving(handler) as server, BufferingProxy(server.address) as proxy:
        peer = connector("", "n1")("n2", proxy.address)
        peer.send(messages[0])
        await handler.until(lambda: handler.messages)
        peer.send(messages[1])
        await handler.until(lambda: len(handler.messages) == 2)
        await peer.close()
    assert (handler.messages, proxy.connections) == (messages, 1)
