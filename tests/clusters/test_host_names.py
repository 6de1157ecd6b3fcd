"""The system resolves host names, as in other programs.

These tests use 127.1, which getaddrinfo accepts and the resolver of gRPC does not.
"""

import os
import sys
from asyncio import subprocess

import pytest

from tests.support.hosted import Hosted

CLIENT = """
import sys, tfraft
with tfraft.connect(sys.argv[1]) as client:
    print(client.incr("n"))
"""
PEER = """
import asyncio, sys, tfraft
from tfraft.store import codec
async def ask():
    peer = tfraft.peer_factory(sys.argv[2])("n1", sys.argv[1])
    print((await peer.request(tfraft.ClientQuery(codec.encode([b"GET", b"n"])), 10.0)).status.name)
    await peer.close()
asyncio.run(ask())
"""
ADMIN = """
import asyncio, sys
from tfraft.adapters.network.grpc.admin_client import AdminClient
async def ask():
    admin = AdminClient(sys.argv[1])
    print((await admin.status(10.0)).server_id)
    await admin.close()
asyncio.run(ask())
"""
MOVING_PEER = """
import asyncio, socket, sys, tfraft
from tfraft.store import codec
hosts = ["127.0.0.2"]  # The first answer is an address without a server.
def look_up(host, *args, ask=socket.getaddrinfo, **options):
    return ask(hosts.pop(0) if hosts else host, *args, **options)
socket.getaddrinfo = look_up
async def ask():
    peer = tfraft.peer_factory("RPC")("n1", sys.argv[1])
    for _ in range(300):
        answer = await peer.request(tfraft.ClientQuery(codec.encode([b"GET", b"n"])), 10.0)
        if answer.status.name == "OK":
            break
        await asyncio.sleep(0.1)
    print(answer.status.name)
    await peer.close()
asyncio.run(ask())
"""
COMMAND = """
import sys
from tfraft.cli.main import main
sys.argv = ["tf-raft", "status", "--json", "--connect", sys.argv[1]]
main()
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("program", "args", "printed"),
    [
        (CLIENT, [], "1"),
        (PEER, ["RPC"], "OK"),
        (PEER, ["TCP"], "OK"),
        (ADMIN, [], "n1"),
        (MOVING_PEER, [], "OK"),
        (COMMAND, [], '"ok":true'),
    ],
    ids=["connect", "peer over gRPC", "peer over TCP", "admin", "peer that has moved", "status --connect"],
)
async def test_clients_and_peers_use_the_resolver_of_the_system(program, args, printed):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GRPC_")}

    async with Hosted("n1") as hosted:
        await hosted.leader()
        address = hosted.address("n1").replace("127.0.0.1", "127.1")
        process = await subprocess.create_subprocess_exec(
            sys.executable, "-c", program, address, *args, env=environment, stdout=subprocess.PIPE
        )
        output, _ = await process.communicate()
    assert printed in output.decode().replace(" ", "")
