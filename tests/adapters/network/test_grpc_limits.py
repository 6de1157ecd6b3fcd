"""Messages that gRPC cannot transport, and limits."""

import asyncio
from contextlib import ExitStack

import grpc
import pytest
from grpc import StatusCode

from tests.adapters.network.grpc_lab import OK, raw_client, serving, status_of
from tests.support.recorder import Recorder, eventually, run, vote
from tests.support.systems import not_under_wine
from tfraft.adapters.network import outbox
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc import peer as peer_module
from tfraft.adapters.network.grpc.channel import MAX_MESSAGE_BYTES
from tfraft.adapters.network.grpc.server import GrpcServer, connect
from tfraft.adapters.network.raft_pb2_grpc import RaftNodeStub
from tfraft.core.config import MAX_ENTRY_BYTES
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries
from tfraft.core.requests import (
    AddServer,
    AnswerStatus,
    ChangeServers,
    ClientQuery,
    ClientRequest,
    Consistency,
    NodeRequest,
    RemoveServer,
    TransferLeadership,
    UpdateServer,
)


@pytest.mark.ci
@not_under_wine("gRPC aborts when a socket takes only part of a large message")
def test_request_above_the_size_limit_is_refused_and_not_sent() -> None:
    async def story() -> None:
        handler = Recorder(answer=lambda _: OK)
        async with serving(handler) as server:
            peer = connect("n2", server.address)
            answer = await peer.request(ClientRequest(bytes(MAX_MESSAGE_BYTES)), 20)
            assert answer.status is AnswerStatus.REFUSED
            assert str(MAX_MESSAGE_BYTES) in answer.reason
            assert await peer.request(ClientRequest(bytes(MAX_MESSAGE_BYTES - 100)), 20) == OK
            assert len(handler.requests) == 1
            await peer.close()

    run(story())


@pytest.mark.parametrize(
    ("request_", "reason"),
    [
        (AddServer("n" * 1_025), "an id can have at most 1024 bytes, not 1025"),
        (AddServer("n4", "h" * 1_025), "an address can have at most 1024 bytes, not 1025"),
        (AddServer("n4", "host"), "an address must be host:port with a port from 1 to 65535, not 'host'"),
        (UpdateServer("n4", "unix:/tmp/socket"), "an address must be host:port"),
        (ChangeServers((("n1", "host:1"), ("n2", "host:99999"))), "not 'host:99999'"),
        (RemoveServer("n\udcff"), "an id is not valid Unicode"),
        (TransferLeadership("n\udcff"), "an id is not valid Unicode"),
        (ClientRequest(b"", client_id=-1), "-1"),
        (ClientRequest(b"", sequence_num=2**64), str(2**64)),
        (
            ClientQuery(b"", Consistency.STALE, float("nan")),
            "a number of seconds of at least 0, not nan",
        ),
        (ClientQuery(b"", Consistency.STALE, -1.0), "not -1.0"),
    ],
    ids=repr,
)
def test_invalid_request_is_refused_with_a_reason_and_not_sent(request_: NodeRequest, reason: str) -> None:
    async def story() -> None:
        peer = connect("n2", "127.0.0.1:1")
        answer = await peer.request(request_, 20)
        assert answer.status is AnswerStatus.REFUSED
        assert reason in answer.reason
        await peer.close()

    run(story())


def test_name_that_is_not_unicode_is_refused_and_not_sent() -> None:
    """Python decodes invalid bytes from a terminal as lone surrogates."""

    async def story() -> None:
        peer = connect("n2", "127.0.0.1:1")
        answer = await peer.request(AddServer("n\udcff"), 20)
        assert answer.status is AnswerStatus.REFUSED
        assert "Unicode" in answer.reason
        await peer.close()

    run(story())


@not_under_wine("gRPC aborts when a socket takes only part of a large message")
def test_server_refuses_a_message_above_the_size_limit() -> None:
    async def story() -> None:
        handler = Recorder(answer=lambda _: OK)
        async with serving(handler) as server, raw_client(server.address) as stub:
            call = stub.clientRequest(pb.ClientRequest(command=bytes(MAX_MESSAGE_BYTES + 1)))
            assert await status_of(call) is StatusCode.RESOURCE_EXHAUSTED
            assert handler.requests == []

    run(story())


def test_largest_entry_fits_into_a_batch_with_earlier_messages() -> None:
    """Otherwise the stream would break on the same message forever."""
    waiting = outbox.Outbox()
    almost_a_write = Entries.of(Entry(1, EntryKind.COMMAND, bytes(peer_module._WRITE_BYTES - 100)))
    largest = Entries.of(Entry(1, EntryKind.COMMAND, bytes(MAX_ENTRY_BYTES)))
    waiting.put(AppendEntries(1, "n1", 0, 0, almost_a_write))
    waiting.put(AppendEntries(1, "n1", 0, 0, largest))
    taken = waiting.take(peer_module._WRITE_BYTES)
    assert len(taken) == 2
    assert pb.Batch(messages=taken).ByteSize() < MAX_MESSAGE_BYTES


def test_connection_beyond_the_limit_is_closed_and_a_later_one_accepted() -> None:
    async def story() -> None:
        handler = Recorder(answer=lambda _: OK)
        async with serving(handler, GrpcServer(max_connections=2)) as server:
            first, second, third = (connect("n2", server.address) for _ in range(3))
            assert await first.request(ClientRequest(b"1"), 20) == OK
            assert await second.request(ClientRequest(b"2"), 20) == OK
            assert (await third.request(ClientRequest(b"3"), 20)).status is AnswerStatus.NOT_LEADER
            await first.close()
            await eventually(lambda: handler.messages, meanwhile=lambda: third.send(vote(3)))
            assert await second.request(ClientRequest(b"2"), 20) == OK
            await second.close()
            await third.close()

    run(story())


@pytest.mark.slow
def test_no_call_is_cancelled_when_several_connections_use_all_their_streams():
    async def story():
        async with serving(Recorder(answer=lambda _: OK)) as server:
            with ExitStack() as stack:
                calls = []
                for _ in range(5):  # The event loop does not run meanwhile, so all calls wait for it.
                    channel = grpc.insecure_channel(server.address, [("grpc.use_local_subchannel_pool", 1)])
                    stub = RaftNodeStub(stack.enter_context(channel))
                    calls += [stub.clientRequest.future(pb.ClientRequest(command=b"x")) for _ in range(1_000)]
                assert await asyncio.to_thread(lambda: {call.code() for call in calls}) == {StatusCode.OK}

    run(story())


@pytest.mark.parametrize("is_answered_first", [True, False])
def test_peer_keeps_only_one_connection_after_a_request_and_a_message(is_answered_first):
    async def story():
        handler = Recorder()
        async with serving(handler, GrpcServer(max_connections=1)) as server:
            peer = connect("n2", server.address)
            asking = asyncio.create_task(peer.request(ClientRequest(b"1"), 20))
            await handler.until(lambda: handler.requests)
            if not is_answered_first:
                peer.send(vote())
            handler.on_answers[0](OK)
            assert await asking == OK
            await eventually(lambda: handler.messages, meanwhile=lambda: peer.send(vote()))
            await peer.close()

    run(story())
