"""What another process can read from a node, and how it can inject faults into its links."""

import asyncio
import socket
from contextlib import aclosing
from dataclasses import replace

import grpc
import pytest
from grpc import StatusCode

from tests.adapters.network.admin_lab import Node, administered, event, running, status
from tests.support.recorder import Recorder, eventually, vote
from tests.support.systems import not_under_wine, takes_long
from tfraft import __version__
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc import admin as admin_module
from tfraft.adapters.network.grpc.admin import AdminServer
from tfraft.adapters.network.grpc.admin_client import MAX_EVENTS, AdminClient
from tfraft.adapters.network.grpc.server import GrpcServer, connect
from tfraft.adapters.network.links import Links
from tfraft.adapters.network.raft_pb2_grpc import AdminStub
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery
from tfraft.errors import Unavailable
from tfraft.node.reporting.status import Event, EventKind
from tfraft.trace.step import InjectedFault, Network


async def test_node_status_round_trips() -> None:
    admin = AdminServer(Links())
    admin.attach(Node())
    async with administered(admin) as client:
        assert await client.status() == replace(status(), version=__version__)


async def test_starting_node_is_unavailable() -> None:
    async with administered(AdminServer(Links())) as client:
        with pytest.raises(Unavailable, match=r"still (starting|loading)"):
            await client.status()
        with pytest.raises(Unavailable, match=r"still (starting|loading)"):
            await client.log(1, 9)


async def test_stopped_node_is_unavailable_for_all_calls() -> None:
    async with administered(AdminServer(Links())) as client:
        pass
    client = AdminClient(client._address)
    for asking in (client.status(), client.log(1, 1), client.links(Network()), anext(client.watch())):
        with pytest.raises(Unavailable, match="does not answer"):
            await asking
    await client.close()


async def test_node_without_an_answer_in_time_is_unavailable() -> None:
    with socket.create_server(("127.0.0.1", 0)) as mute:
        client = AdminClient(f"127.0.0.1:{mute.getsockname()[1]}")
        with pytest.raises(Unavailable, match="does not answer"):
            await client.status(timeout_s=0.1)
        await client.close()


async def test_log_entries_are_received_in_several_pages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(admin_module, "_PAGE_ENTRIES", 10)

    admin, node = AdminServer(Links()), Node(entries=75, first_index=26)
    admin.attach(node)
    async with administered(admin) as client:
        assert await client.log(26, 100) == node.log(1, 1_000)
        assert await client.log(1, 1_000_000) == node.log(1, 1_000)
        assert await client.log(40, 41) == node.log(40, 41)
        assert await client.log(101, 200) == []
        assert await client.log(9, 8) == []


@not_under_wine("gRPC aborts when a socket takes only part of a large message")
async def test_pages_can_contain_entries_of_8_mib() -> None:
    admin, node = AdminServer(Links()), Node(entries=3, data=bytes(8 * 1024 * 1024))
    admin.attach(node)
    async with administered(admin) as client:
        assert await client.log(1, 9, timeout_s=30) == node.log(1, 9)


async def test_latest_link_faults_replace_earlier_ones() -> None:
    links = Links("n1")
    server, received = GrpcServer(), Recorder()
    await server.start(received)
    peer = links.wrap(connect)("n2", server.address)
    async with administered(AdminServer(links)) as client:
        await client.links(Network(cuts=[("n1", "n2")]))
        assert await peer.request(ClientQuery(b""), 0.01) == Answer(AnswerStatus.NOT_LEADER)
        await client.links(Network(injected=[InjectedFault("slow", ("n3",), 3_600.0)]))
        peer.send(vote())
        await received.until(lambda: received.messages)
        await client.links(Network(injected=[InjectedFault("slow", ("n2",), 3_600.0)]))
        peer.send(vote())
        assert await peer.request(ClientQuery(b""), 0.01) == Answer(AnswerStatus.NOT_LEADER)
        await client.links(Network())
        await received.until(lambda: len(received.messages) == 2)
    await peer.close()
    await server.stop()


async def test_watcher_receives_recent_events_then_each_new_one() -> None:
    admin = AdminServer(Links())
    for number in range(MAX_EVENTS + 5):
        admin.publish(event(number))
    async with administered(admin) as client, aclosing(client.watch()) as events:
        for number in range(5, MAX_EVENTS + 5):
            assert await anext(events) == event(number)
        admin.publish(event(1_000))
        assert await anext(events) == event(1_000)
        later = asyncio.ensure_future(anext(events))
        await asyncio.sleep(0)
        admin.publish(event(1_001))
        assert await later == event(1_001)


async def test_all_watchers_receive_events_and_a_closed_one_is_removed() -> None:
    admin = AdminServer(Links())
    admin.publish(event(0))
    async with administered(admin) as client:
        async with aclosing(client.watch()) as first, aclosing(client.watch()) as second:
            assert [await anext(first), await anext(second)] == [event(0)] * 2
            assert len(admin._watchers) == 2
            admin.publish(event(1))
            assert [await anext(first), await anext(second)] == [event(1)] * 2
        await eventually(lambda: not admin._watchers)
        admin.publish(event(2))


async def test_watcher_receives_all_events_before_the_node_stops(monkeypatch) -> None:
    """The last event of a node contains the reason of its stop."""
    monkeypatch.setattr("tfraft.adapters.network.grpc.running_server._GRACE_S", 20)

    admin = AdminServer(Links())
    async with running(admin) as (server, client):
        events = client.watch()
        admin.publish(event(0))
        assert await anext(events) == event(0)
        for number in range(1, 100):
            admin.publish(event(number))
        stopped = asyncio.ensure_future(server.stop())
        for number in range(1, 100):
            assert await anext(events) == event(number)
        with pytest.raises(Unavailable, match="has stopped"):
            await anext(events)
        await stopped


@takes_long
async def test_watcher_that_does_not_read_does_not_delay_the_stop_of_the_node() -> None:
    admin = AdminServer(Links())
    async with running(admin) as (server, client), aclosing(client.watch()) as events:
        admin.publish(event(0))
        await anext(events)
        for number in range(MAX_EVENTS):
            admin.publish(Event(0.0, "n1", EventKind.STARTED, number, "x" * 100_000))
        async with asyncio.timeout(20):
            await server.stop()


async def test_calls_in_progress_fail_as_unavailable_when_the_client_is_closed() -> None:
    admin = AdminServer(Links())
    admin.publish(event(0))
    async with administered(admin) as client:
        events = client.watch()
        await anext(events)
        waiting = asyncio.ensure_future(anext(events))
        await asyncio.sleep(0)
        await client.close()
        with pytest.raises(Unavailable, match="was closed"):
            await waiting
        with pytest.raises(Unavailable, match="was closed"):
            await client.status()


async def test_cancelled_task_raises_cancelled_error_during_a_call() -> None:
    async with administered(AdminServer(Links())) as client:
        waiting = asyncio.ensure_future(anext(client.watch()))
        await asyncio.sleep(0.05)
        waiting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waiting


async def test_malformed_messages_are_refused_by_server_and_client(monkeypatch: pytest.MonkeyPatch) -> None:
    admin = AdminServer(Links())
    admin.attach(Node())
    async with administered(admin) as client:
        async with grpc.aio.insecure_channel(client._address) as channel:
            for body in (b"", b"{", b'{"first":"one"}', b"\xff", b"[1]"):
                with pytest.raises(grpc.aio.AioRpcError) as refused:
                    await AdminStub(channel).log(pb.Json(body=body))
                assert refused.value.code() is StatusCode.INVALID_ARGUMENT
        monkeypatch.setattr(admin, "status", lambda: {"role": 7})
        with pytest.raises(Unavailable, match="uses another version"):
            await client.status()
