"""Reflection describes raft.proto, and nothing else of the process."""

import subprocess
import sys

import pytest
from grpc import StatusCode

from tests.adapters.network.grpc_lab import reflect, serving
from tests.support.recorder import Recorder
from tests.support.systems import TAKES_SECONDS
from tfraft import GrpcServer
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc.admin import AdminServer
from tfraft.adapters.network.links import Links

pytestmark = TAKES_SECONDS


@pytest.mark.parametrize("has_admin", [False, True])
async def test_only_the_running_services_are_listed(has_admin):
    async with serving(Recorder(), GrpcServer(admin=AdminServer(Links()) if has_admin else None)) as server:
        answer = await reflect(server.address, list_services="")
    names = [service.name for service in answer.list_services_response.service]
    assert names == (["tfraft.Admin", "tfraft.RaftNode"] if has_admin else ["tfraft.RaftNode"])


@pytest.mark.parametrize("symbol", ["RaftNode", "RaftNode.clientQuery", "Admin.status", "Answer", "Answer.lines"])
async def test_each_kind_of_symbol_is_found(symbol):
    async with serving(Recorder()) as server:
        answer = await reflect(server.address, file_containing_symbol=f"tfraft.{symbol}")
    assert answer.file_descriptor_response.file_descriptor_proto == [pb.DESCRIPTOR.serialized_pb]


async def test_other_messages_of_the_process_are_not_revealed():
    async with serving(Recorder()) as server:
        answer = await reflect(server.address, file_containing_symbol="grpc.reflection.v1alpha.ErrorResponse")
    assert answer.error_response.error_code == StatusCode.NOT_FOUND.value[0]


def test_start_of_a_server_does_not_import_the_slow_part_of_reflection():
    slow_part = "grpc_reflection.v1alpha.reflection"
    program = f"import sys, tfraft.adapters.network.grpc.server; print({slow_part!r} in sys.modules)"
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "False\n"
