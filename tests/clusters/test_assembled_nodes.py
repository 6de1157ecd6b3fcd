"""The tools say at once why they cannot use a node from `start_node` or `RaftNode.create`."""

import asyncio

import pytest

from tests.support.recorder import DEADLINE_S
from tfraft import (
    GrpcServer,
    MemoryStateManager,
    RaftNode,
    TcpServer,
    Unavailable,
    aconnect,
    peer_factory,
)
from tfraft.adapters.network.grpc.admin_client import AdminClient

pytestmark = pytest.mark.ci

REASON = "it was made with start_node or RaftNode.create"


async def assemble(server, network, **membership):
    return await RaftNode.create("n1", server, MemoryStateManager(), peer_factory(network), **membership)


@pytest.mark.parametrize(
    ("make", "network", "membership"),
    [
        (TcpServer, "TCP", {"leader": True}),
        (TcpServer, "TCP", {}),
        (lambda: TcpServer(cluster_id="mine", server_id="n1"), "TCP", {"leader": True}),
        (GrpcServer, "RPC", {"leader": True}),
    ],
    ids=["leader", "without a leader", "with a cluster id", "gRPC"],
)
async def test_client_gets_the_reason_without_waiting_for_its_timeout(make, network, membership):
    server = make()
    async with await assemble(server, network, **membership):
        with pytest.raises(Unavailable, match=REASON):
            await asyncio.wait_for(aconnect(server.address, timeout_s=3_600), DEADLINE_S)


async def test_status_gets_the_reason():
    server = TcpServer()
    async with await assemble(server, "TCP", leader=True):
        admin = AdminClient(server.address)
        with pytest.raises(Unavailable, match=REASON):
            await admin.status(DEADLINE_S)
        await admin.close()
