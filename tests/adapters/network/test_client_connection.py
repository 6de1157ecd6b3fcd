"""A client's connection uses TCP where a server speaks it, and gRPC elsewhere."""

import socket
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial

import pytest

from tests.client.lab import ADD, NEW, NOT_LEADER, Leader
from tests.support.cluster_lab import until
from tests.support.recorder import DEADLINE_S
from tfraft import GrpcServer, TcpServer
from tfraft.adapters.network import client_connection
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.adapters.network.client_connection import ClientConnection
from tfraft.adapters.network.connector import Connector
from tfraft.client.sending.routing import ClusterClient
from tfraft.core.requests import AnswerStatus, ClientQuery
from tfraft.store import codec
from tfraft.support.system.sockets import hold_port


class NoLeader(Leader):
    def request(self, request, on_answer):
        self.others.append(request)
        on_answer(NOT_LEADER)


@asynccontextmanager
async def client_of(*servers):
    """A client of these servers, each with its handler."""
    async with AsyncExitStack() as stack:
        for server, handler in servers:
            await server.start(handler)
            stack.push_async_callback(server.stop)
        connect = Connector(partial(ClientConnection, credentials=NO_CREDENTIALS), "", "")
        members = {f"n{number}": server.address for number, (server, _) in enumerate(servers, 1)}
        client = ClusterClient(connect, members)
        stack.push_async_callback(client.close)
        yield client


@pytest.mark.parametrize("first", [TcpServer, GrpcServer])
@pytest.mark.parametrize("second", [TcpServer, GrpcServer])
async def test_write_reaches_the_leader_once_whatever_each_server_speaks(first, second):
    leader = Leader()
    async with client_of((first(), NoLeader()), (second(), leader)) as client:
        assert await client.apply(codec.encode(ADD), DEADLINE_S) == NEW
    assert len(leader.writes) == 1


async def test_server_that_speaks_tcp_gets_no_grpc(monkeypatch):
    monkeypatch.delattr("tfraft.adapters.network.client_connection.GrpcPeerConnection")
    async with client_of((TcpServer(), NoLeader()), (TcpServer(), Leader())) as client:
        assert await client.apply(codec.encode(ADD), DEADLINE_S) == NEW


async def test_server_that_is_down_is_not_taken_for_one_with_grpc(monkeypatch):
    monkeypatch.delattr("tfraft.adapters.network.client_connection.GrpcPeerConnection")
    with socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{held.getsockname()[1]}"
        connection = ClientConnection("n1", address, lambda: None, NO_CREDENTIALS)
        answer = await connection.request(ClientQuery(b""), DEADLINE_S)
        await connection.close()
    assert answer.status is AnswerStatus.NOT_LEADER


async def test_tcp_is_tried_again_after_a_server_has_ended_such_a_connection(monkeypatch):
    monkeypatch.setattr(client_connection, "GRPC_FOR_S", 0.0)
    held, port = hold_port("127.0.0.1")
    first = GrpcServer(port=port)
    await first.start(Leader())
    connection = ClientConnection("n1", first.address, lambda: None, NO_CREDENTIALS)
    await connection.request(ClientQuery(b""), DEADLINE_S)
    assert connection.failure is not None
    await first.stop()
    second = TcpServer(port=port)
    await second.start(Leader())

    async def uses_tcp():
        await connection.request(ClientQuery(b""), DEADLINE_S)
        return connection.failure is None

    await until(uses_tcp)
    await connection.close()
    await second.stop()
    held.close()
