"""A client that follows "A client in any language" in docs/reference/grpc.md, with none of our client code."""

import re

import pytest
from msgspec import msgpack

from tests.adapters.network.grpc_lab import raw_client
from tests.support.project import ROOT
from tfraft import GrpcServer, MemoryStateManager, RaftNode, peer_factory
from tfraft.adapters.network import raft_pb2 as pb

pytestmark = pytest.mark.ci


@pytest.mark.parametrize("page", ["docs/reference/grpc.md", "src/tfraft/adapters/network/raft.proto"])
async def test_the_printed_query_reads_a_write_that_was_sent_twice(page):
    printed = re.search(r"92( [0-9a-f]{2})+", (ROOT / page).read_text("utf-8"))[0]

    server = GrpcServer()
    node = await RaftNode.create("a", server, MemoryStateManager(), peer_factory("RPC"), leader=True)
    async with node, raw_client(server.address) as stub:
        session = await stub.registerClient(pb.RegisterClient())
        command = msgpack.encode([b"APPEND", b"a", b"Ada"])
        write = pb.ClientRequest(command=command, client_id=int(session.response), sequence_num=1, lowest_unanswered=1)
        await stub.clientRequest(write)
        await stub.clientRequest(write)
        answer = await stub.clientQuery(pb.ClientQuery(query=bytes.fromhex(printed)))
    assert (answer.status, answer.response) == (pb.OK, b"$3\r\nAda\r\n")
