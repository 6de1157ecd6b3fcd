"""Messages that gRPC cannot transport, and limits."""

import asyncio
import threading
from contextlib import ExitStack, contextmanager

import grpc
import pytest
from grpc import StatusCode

from tests.adapters.network.grpc_lab import OK, foreign_server, raw_client, serving, status_of, unary
from tests.support.recorder import DEADLINE_S, Recorder, eventually, vote
from tests.support.systems import not_under_wine, takes_long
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
    Answer,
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
from tfraft.errors import Unavailable


@pytest.mark.ci
@not_under_wine("gRPC aborts when a socket takes only part of a large message")
async def test_request_above_the_size_limit_is_refused_and_not_sent() -> None:
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        answer = await peer.request(ClientRequest(bytes(MAX_MESSAGE_BYTES)), 20)
        assert answer.status is AnswerStatus.REFUSED
        assert str(MAX_MESSAGE_BYTES) in answer.reason
        assert await peer.request(ClientRequest(bytes(MAX_MESSAGE_BYTES - 100)), 20) == OK
        assert len(handler.requests) == 1
        await peer.close()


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
async def test_invalid_request_is_refused_with_a_reason_and_not_sent(request_: NodeRequest, reason: str) -> None:
    peer = connect("n2", "127.0.0.1:1")
    answer = await peer.request(request_, 20)
    assert answer.status is AnswerStatus.REFUSED
    assert reason in answer.reason
    await peer.close()


async def test_name_that_is_not_unicode_is_refused_and_not_sent() -> None:
    """Python decodes invalid bytes from a terminal as lone surrogates."""
    peer = connect("n2", "127.0.0.1:1")
    answer = await peer.request(AddServer("n\udcff"), 20)
    assert answer.status is AnswerStatus.REFUSED
    assert "Unicode" in answer.reason
    await peer.close()


@takes_long
@not_under_wine("gRPC aborts when a socket takes only part of a large message")
async def test_server_refuses_a_message_above_the_size_limit() -> None:
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler) as server, raw_client(server.address) as stub:
        call = stub.clientRequest(pb.ClientRequest(command=bytes(MAX_MESSAGE_BYTES + 1)))
        assert await status_of(call) is StatusCode.RESOURCE_EXHAUSTED
        assert handler.requests == []


@pytest.mark.ci
@not_under_wine("gRPC aborts when a socket takes only part of a large message")
@pytest.mark.parametrize("request_", [ClientRequest(b"pop"), ClientQuery(b"range")], ids=repr)
async def test_answer_may_exceed_the_size_limit_of_requests(request_: NodeRequest) -> None:
    large = Answer(AnswerStatus.OK, bytes(MAX_MESSAGE_BYTES + 1))
    async with serving(Recorder(answer=lambda _: large)) as server:
        peer = connect("n2", server.address)
        answer = await peer.request(request_, 20)
        await peer.close()
    assert (answer.status, len(answer.response)) == (AnswerStatus.OK, len(large.response))


@takes_long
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


async def test_connection_beyond_the_limit_is_closed_and_a_later_one_accepted() -> None:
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


@contextmanager
def waiting_calls(server, connections, calls_each):
    """Calls by their distinct commands. They wait in the server's queue until the caller lets the event loop run."""
    with ExitStack() as stack:
        calls = {}
        for _ in range(connections):
            channel = grpc.insecure_channel(server.address, [("grpc.use_local_subchannel_pool", 1)])
            stub = RaftNodeStub(stack.enter_context(channel))
            for _ in range(calls_each):
                command = b"%d" % len(calls)
                calls[command] = stub.clientRequest.future(pb.ClientRequest(command=command))
        yield calls


def codes_of(calls):
    return {command: call.code() for command, call in calls.items()}


@pytest.mark.slow
async def test_no_call_is_cancelled_when_four_connections_have_750_calls_each():
    async with serving(Recorder(answer=lambda _: OK)) as server:
        with waiting_calls(server, connections=4, calls_each=750) as calls:
            codes = await asyncio.to_thread(codes_of, calls)
    assert set(codes.values()) == {StatusCode.OK}


@pytest.mark.slow
async def test_calls_beyond_the_limit_of_the_queue_are_cancelled_without_being_executed():
    executed = []

    def execute(request):
        executed.append(request.command)
        return OK

    async with serving(Recorder(answer=execute)) as server:
        with waiting_calls(server, connections=4, calls_each=800) as calls:
            one_has_ended = threading.Event()
            for call in calls.values():
                call.add_done_callback(lambda _: one_has_ended.set())
            one_has_ended.wait(DEADLINE_S)  # This blocks the event loop, so the queue cannot shrink.
            codes = await asyncio.to_thread(codes_of, calls)
    assert set(codes.values()) == {StatusCode.OK, StatusCode.CANCELLED}
    assert sorted(executed) == sorted(command for command, code in codes.items() if code is StatusCode.OK)


async def cancel(request, context):
    await context.abort(StatusCode.CANCELLED, "CANCELLED")


async def test_request_that_the_server_cancels_has_an_unknown_outcome():
    """gRPC has the same status for a full queue as for a call that was cancelled after it began."""
    async with foreign_server(clientRequest=unary(cancel)) as address:
        peer = connect("n2", address)
        answer = await peer.request(ClientRequest(b"1"), 20)
        await peer.close()
    assert answer.status is AnswerStatus.TIMEOUT


async def test_identify_reports_that_a_server_which_cancels_the_call_may_be_overloaded():
    async with foreign_server(identify=unary(cancel)) as address:
        with pytest.raises(Unavailable, match="has cancelled the call; it may be overloaded"):
            await peer_module.identify(address, 20)


@pytest.mark.parametrize("is_answered_first", [True, False])
async def test_peer_keeps_only_one_connection_after_a_request_and_a_message(is_answered_first):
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
