"""A node that founds a cluster starts its server first, because its configuration contains the resulting address."""

import asyncio
import socket

import pytest

from tests.support.recorder import eventually
from tfraft.adapters.network.grpc import server as grpc
from tfraft.adapters.network.tcp import server as tcp
from tfraft.adapters.state.memory import MemoryDisk, MemoryStateManager
from tfraft.client.sending.routing import ClusterClient
from tfraft.core.config import RaftConfig
from tfraft.core.configuration import Configuration
from tfraft.core.requests import AddServer, Answer, AnswerStatus, ClientRequest
from tfraft.errors import SettingError
from tfraft.node.node import RaftNode
from tfraft.node.opening import ListeningServer

NETWORKS = [
    pytest.param(tcp.TcpServer, tcp.connector, id="tcp"),
    pytest.param(grpc.GrpcServer, grpc.connector, id="gRPC"),
]
QUICK = RaftConfig(election_timeout_s=0.2, heartbeat_interval_s=0.02)


async def create(name, server, connector, disk=None, **settings):
    return await RaftNode.create(name, server, MemoryStateManager(disk), connector("", name), config=QUICK, **settings)


@pytest.mark.parametrize(("server_at", "connector"), NETWORKS)
def test_a_server_can_join_a_cluster_founded_with_port_0(server_at, connector):
    async def scenario():
        first, second = server_at(), server_at()
        async with (
            await create("n1", first, connector, leader=True) as leader,
            await create("n2", second, connector) as follower,
        ):
            assert leader.status().voters == {"n1": first.address}
            client = ClusterClient(connector("", ""), {"n1": first.address})
            assert (await client.ask(AddServer("n2", second.address), 30.0)).status is AnswerStatus.OK
            assert follower.status().voters == {"n1": first.address, "n2": second.address}
            await client.close()

    asyncio.run(scenario())


def test_a_configuration_with_port_0_gets_the_actual_port():
    async def scenario():
        server = tcp.TcpServer()
        configuration = Configuration.of({"n1": server.address})
        async with await create("n1", server, tcp.connector, configuration=configuration) as node:
            await eventually(lambda: node.status().voters == {"n1": server.address})

    asyncio.run(scenario())


def test_a_server_can_join_a_founder_that_restarted_with_another_port():
    async def scenario():
        disk, first, second = MemoryDisk(), tcp.TcpServer(), tcp.TcpServer()
        async with await create("n1", tcp.TcpServer(), tcp.connector, disk=disk, leader=True) as founder:
            await eventually(lambda: founder.status().commit_index)
        async with (
            await create("n1", first, tcp.connector, disk=disk, leader=True),
            await create("n2", second, tcp.connector) as follower,
        ):
            client = ClusterClient(tcp.connector("", ""), {"n1": first.address})
            assert (await client.ask(AddServer("n2", second.address), 30.0)).status is AnswerStatus.OK
            assert follower.status().voters == {"n1": first.address, "n2": second.address}
            await client.close()

    asyncio.run(scenario())


@pytest.mark.parametrize("server_at", [tcp.TcpServer, grpc.GrpcServer])
def test_a_founder_that_cannot_listen_founds_nothing(server_at):
    disk = MemoryDisk()
    with socket.create_server(("127.0.0.1", 0)) as taken:
        server = server_at(port=taken.getsockname()[1])
        with pytest.raises(SettingError, match="cannot listen"):
            asyncio.run(RaftNode.create("n1", server, MemoryStateManager(disk), tcp.connect, leader=True))
    assert MemoryStateManager(disk).load() is None


def test_a_founder_with_unusable_data_releases_its_address():
    class Broken(MemoryStateManager):
        def load(self):
            raise SettingError("broken")

    async def scenario():
        server = tcp.TcpServer()
        with pytest.raises(SettingError, match="broken"):
            await RaftNode.create("n1", server, Broken(), tcp.connect, leader=True)
        with socket.create_server(("127.0.0.1", int(server.address.rpartition(":")[2]))):
            pass

    asyncio.run(scenario())


def test_a_request_that_arrives_before_the_node_exists_is_refused():
    answers = []
    ListeningServer(tcp.TcpServer()).request(ClientRequest(b""), answers.append)
    assert answers == [Answer(AnswerStatus.NOT_LEADER, reason="this server is starting")]
