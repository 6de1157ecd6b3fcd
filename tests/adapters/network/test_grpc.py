"""Connections over gRPC: unresponsive and lost ones, and the batching of messages."""

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import suppress
from functools import partial
from unittest.mock import patch

import grpc
import pytest
from grpc import ChannelConnectivity

from tests.adapters.network.grpc_lab import foreign_server, serving, streaming
from tests.adapters.network.relay import Relay
from tests.paper.snapshots import snapshot_at
from tests.support.recorder import Recorder, eventually, run, vote
from tfraft.adapters.network import outbox
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc import channel, running_server
from tfraft.adapters.network.grpc.channel import Context, GrpcChannel
from tfraft.adapters.network.grpc.peer import GrpcPeerConnection, connect
from tfraft.core.config import RaftConfig
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, InstallSnapshot
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest


async def test_request_to_an_unresponsive_port_is_reported_as_not_delivered() -> None:
    with socket.create_server(("127.0.0.1", 0)) as mute:
        peer = connect("n2", f"127.0.0.1:{mute.getsockname()[1]}")
        peer.send(vote(1))
        assert await peer.request(ClientRequest(b""), 0.3) == Answer(AnswerStatus.NOT_LEADER)
        await peer.close()
        assert asyncio.all_tasks() == {asyncio.current_task()}


async def test_grpc_channel_can_be_closed_while_a_task_starts_waiting_for_it() -> None:
    connection = GrpcChannel("127.0.0.1:1")
    waiting = asyncio.create_task(connection.connect())
    # The callback for state changes is registered now, and runs in the next turn of the loop.
    await asyncio.sleep(0)
    await connection.close()
    assert not await waiting


class ChannelThatIsIdleAgain:
    """A gRPC channel whose first connection is made and closed before anything watches its state."""

    def __init__(self):
        self._attempts = 0
        self._changed = asyncio.Event()

    def get_state(self, try_to_connect=False):
        self._attempts += try_to_connect
        if self._attempts < 2:
            return ChannelConnectivity.IDLE
        self._changed.set()
        return ChannelConnectivity.READY

    async def wait_for_state_change(self, state):
        await self._changed.wait()


async def test_channel_that_is_idle_again_before_it_is_watched_connects_again():
    connection = GrpcChannel("127.0.0.1:1")
    with patch.object(connection, "_channel", ChannelThatIsIdleAgain()):
        assert await connection.connect()
    await connection.close()


class RefusedStub:
    """A gRPC stub whose stream is refused while it starts. Like gRPC, it then swallows a cancellation."""

    def __init__(self) -> None:
        self.begun = asyncio.Event()

    def exchange(self, metadata: object) -> RefusedStub:
        return self

    def add_done_callback(self, callback: object) -> None:
        pass

    async def read(self) -> None:
        if not self.begun.is_set():
            self.begun.set()
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
        raise grpc.RpcError

    def done(self) -> bool:
        return True

    async def code(self) -> grpc.StatusCode:
        return grpc.StatusCode.UNIMPLEMENTED

    async def details(self) -> str:
        return "Method not found!"


def test_peer_connection_can_be_closed_while_its_stream_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    stub = RefusedStub()
    monkeypatch.setattr(channel, "RaftNodeStub", lambda _: stub)

    async def story() -> None:
        async with foreign_server() as address:
            peer = GrpcPeerConnection("n2", address)
            peer.send(vote(1))
            await stub.begun.wait()
            await peer.close()

    run(story(), limit_s=20)


@pytest.mark.ci
async def test_connection_to_an_unresponsive_peer_is_detected_and_replaced() -> None:
    handler = Recorder()
    async with serving(handler) as server:
        relay = Relay(server.address)
        peer = connect("n2", await relay.start())
        peer.send(vote(1))
        await handler.until(lambda: handler.messages)
        await relay.freeze()
        await eventually(lambda: vote(2) in handler.messages, meanwhile=lambda: peer.send(vote(2)))
        assert relay.made == 2
        await peer.close()
        await relay.stop()


@pytest.mark.slow
async def test_request_to_a_busy_server_outlasts_connections_for_messages():
    handler = Recorder()
    async with serving(handler) as server:
        address = await (relay := Relay(server.address)).start()
        client, peer = connect("n2", address), connect("n2", address)
        request = asyncio.create_task(client.request(ClientRequest(b""), 600))
        await handler.until(lambda: handler.requests)
        for message in map(vote, range(3)):
            await eventually(partial(handler.messages.count, message), meanwhile=partial(peer.send, message))
            await relay.freeze()
        assert not request.done()
        await asyncio.gather(client.close(), peer.close(), request)
        await relay.stop()


async def test_outbox_is_also_limited_in_bytes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(outbox, "MAX_WAITING_BYTES", 1_500)

    handler = Recorder()
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        large = AppendEntries(1, "n1", 0, 0, Entries.of(Entry(1, EntryKind.COMMAND, bytes(600))))
        for _ in range(5):
            peer.send(large)
        await eventually(lambda: vote(9) in handler.messages, meanwhile=lambda: peer.send(vote(9)))
        assert handler.messages.count(large) == 2
        await peer.close()


async def test_ended_stream_is_reopened_without_waiting_for_a_message() -> None:
    """The first message to a restarted leader should not have to wait for the connection."""
    streams: list[None] = []

    async def exchange(requests: AsyncIterator[pb.Batch], context: Context) -> AsyncIterator[pb.Batch]:
        streams.append(None)
        yield pb.Batch()
        await anext(requests)
        await asyncio.sleep(0.05)  # Long enough for the sender to become idle.

    async with foreign_server(exchange=streaming(exchange)) as address:
        peer = connect("n2", address)
        peer.send(vote(1))
        await eventually(lambda: len(streams) == 2)
        await peer.close()


async def test_open_stream_does_not_delay_the_stop_of_its_server(monkeypatch: pytest.MonkeyPatch) -> None:
    """The grace period is for pending answers, not for streams without an end."""
    monkeypatch.setattr(running_server, "_GRACE_S", 3_600.0)

    handler = Recorder()
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        peer.send(vote(1))
        await handler.until(lambda: handler.messages)
    await peer.close()


async def batch_lengths(messages):
    """How many of these messages each write of a stream carries, if all of them are waiting."""
    batches: list[int] = []

    async def exchange(requests: AsyncIterator[pb.Batch], context: Context) -> None:
        await context.write(pb.Batch())
        while (batch := await context.read()) is not grpc.aio.EOF:
            batches.append(len(batch.messages))

    async with foreign_server(exchange=streaming(exchange)) as address:
        peer = GrpcPeerConnection("n2", address)
        for message in messages:
            peer.send(message)
        await eventually(lambda: sum(batches) == len(messages))
        await peer.close()
    return batches


async def test_waiting_messages_are_sent_in_one_batch() -> None:
    """Messages that accumulate during a write are sent together in the next one, which makes a stream fast."""
    assert await batch_lengths([vote(term) for term in range(100)]) == [100]


async def test_each_piece_of_a_snapshot_is_sent_alone() -> None:
    """A follower replies only when a whole batch has arrived, which must not take an election timeout."""
    data = bytes(RaftConfig().snapshot_piece_bytes)
    piece = InstallSnapshot(1, "n1", snapshot_at(3), 0, len(data), data)
    assert await batch_lengths([piece] * 4) == [1] * 4
