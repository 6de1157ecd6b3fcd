"""The work for commands of monitoring tools and client libraries does not depend on the number of keys."""

import asyncio
import sys

import pytest

from tests.resp.gateway_lab import timeouts_of
from tests.resp.resp_lab import Client, request
from tests.support.recorder import eventually, run
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.adapters.state.memory import MemoryDisk, MemoryStateManager
from tfraft.core.config import IN_PROCESS
from tfraft.core.state import Role
from tfraft.node.node import RaftNode
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.limits import RespLimits
from tfraft.resp.server import RespServer
from tfraft.store import Store, codec

KEYS = 100_000
MOST_CALLS = 5_000
COMMANDS = [
    "INFO",
    "INFO everything",
    "ROLE",
    "WAIT 0 0",
    "DBSIZE",
    "CLUSTER INFO",
    "CLUSTER NODES",
    "CLUSTER SHARDS",
    "CLUSTER SLOTS",
    "CONFIG GET *",
    "CLIENT LIST",
    "MEMORY USAGE key:1",
    "HELLO 3",
]


def filled_store() -> Store:
    store = Store()
    for first in range(0, KEYS, 1000):
        pairs = [word for number in range(first, first + 1000) for word in (b"key:%d" % number, b"value")]
        store.apply(codec.encode([b"MSET", *pairs]))
    return store


async def calls_of(client: Client, command: str) -> int:
    """The number of function calls until the reply arrives, in the thread of both client and server."""
    count = 0

    def note(frame, event, arg):
        nonlocal count
        count += event in ("call", "c_call")

    sys.setprofile(note)
    try:
        await client.replies_to(request(*command.split()))
    finally:
        sys.setprofile(None)
    return count


async def count_calls(store: Store) -> dict[str, int]:
    """The calls for each of the commands on a leader with this store."""
    network, server = MemoryNetwork(), MemoryServer()
    network.add("a", server)
    state = MemoryStateManager(MemoryDisk())
    async with await RaftNode.create(
        "a", server, state, network.connect, leader=True, machine=store, config=IN_PROCESS
    ) as node:
        gateway = NodeGateway(node, network.connect, timeouts_of(20.0), asyncio.get_running_loop())
        redis = RespServer("127.0.0.1", 0, gateway, RespLimits(), durable=False)
        await redis.start()
        await eventually(lambda: node.raft.state.role is Role.LEADER and node.raft.state.has_committed_in_term)
        client = Client(*await asyncio.open_connection("127.0.0.1", redis.port))
        counts = {command: await calls_of(client, command) for command in COMMANDS}
        await client.close()
        await redis.stop()
        await gateway.close()
        return counts


@pytest.fixture(scope="module")
def counts():
    run(count_calls(Store()))  # The first INFO of a process has work that is done only once, such as an import.
    return run(count_calls(filled_store()))


@pytest.mark.parametrize("command", COMMANDS)
def test_the_work_of_a_command_is_bounded_with_many_keys(counts, command: str) -> None:
    assert counts[command] < MOST_CALLS
