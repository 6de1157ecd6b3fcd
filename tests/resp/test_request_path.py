"""A loose guard against requests that take far more work than they should, for example because batching broke.

It counts function calls, which are the same on every machine. They are no target: 42 % fewer calls once changed no
throughput. The limits are about twice the current numbers; raise them if bench/ shows no loss.
"""

import asyncio
import sys
from collections import Counter
from contextlib import asynccontextmanager
from pathlib import Path
from random import Random

import pytest

import tfraft
from tests.resp.gateway_lab import timeouts_of
from tests.resp.resp_lab import request
from tests.support.recorder import eventually, run
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.adapters.state.memory import MemoryDisk, MemoryStateManager
from tfraft.core.config import IN_PROCESS
from tfraft.core.configuration import Configuration
from tfraft.core.state import Role
from tfraft.node.node import RaftNode
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.limits import RespLimits
from tfraft.resp.server import RespServer

SOURCE = str(Path(tfraft.__file__).parent)
SET = request("SET", "k", "v")
GET = request("GET", "k")
ATTEMPTS = 10
"""Heartbeats and timers interfere, so the attempt with the fewest calls counts."""
MOST_ATTEMPTS = 200
"""On a busy machine they nearly always interfere: more attempts follow until one is within its limit."""


class Calls:
    """Counts the calls of functions in src/tfraft, by file and function, within a `with` block."""

    def __init__(self):
        self.by_function = Counter()

    def __enter__(self):
        sys.setprofile(self._note)
        return self

    def __exit__(self, *error):
        sys.setprofile(None)

    def _note(self, frame, event, arg):
        if event == "call" and (path := frame.f_code.co_filename).startswith(SOURCE):
            self.by_function[path[len(SOURCE) + 1 :], frame.f_code.co_name] += 1

    @property
    def total(self):
        return self.by_function.total()

    def __str__(self):
        lines = [f"{count:4} {path} {name}" for (path, name), count in self.by_function.items()]
        return "\n".join([f"{self.total} calls:", *lines])


@asynccontextmanager
async def leader(names):
    """Start an in-memory cluster of these servers. Returns its leader, its network, and the state of all servers."""
    network, nodes = MemoryNetwork(), []
    for name in names:
        server, state = MemoryServer(), MemoryStateManager(MemoryDisk())
        network.add(name, server)
        voters = Configuration.of({name: name for name in names})
        parts = name, server, state, network.connect
        nodes.append(await RaftNode.create(*parts, configuration=voters, config=IN_PROCESS, rng=Random(name)))
        nodes[-1].busy.count_all_delays()

    def leading():
        states = [(node, node.raft.state) for node in nodes]
        return [node for node, state in states if state.role is Role.LEADER and state.has_committed_in_term]

    await eventually(leading)
    try:
        yield leading()[0], network, [node.raft.state for node in nodes]
    finally:
        for node in nodes:
            await node.stop(hand_over=False)


async def calls_of_request(names, sent, reply, most_calls):
    """The calls between the arrival of `sent` at the Redis port of the leader and `reply`, on all servers."""
    async with leader(names) as (node, network, servers):
        gateway = NodeGateway(node, network.connect, timeouts_of(20.0), asyncio.get_running_loop())
        redis = RespServer("127.0.0.1", 0, gateway, RespLimits(), durable=False)
        await redis.start()
        reader, writer = await asyncio.open_connection("127.0.0.1", redis.port)
        writer.write(SET)
        await reader.readexactly(len(b"+OK\r\n"))
        attempts = []
        while len(attempts) < ATTEMPTS or (attempts[-1].total > most_calls and len(attempts) < MOST_ATTEMPTS):
            with Calls() as calls:
                writer.write(sent)
                assert await reader.readexactly(len(reply)) == reply
                for _ in range(6):  # The followers are still working.
                    await asyncio.sleep(0)
            attempts.append(calls)
            # Followers apply the entry after the reply, when the next heartbeat contains the commit index.
            await eventually(lambda: len({server.last_applied for server in servers}) == 1)
            await asyncio.sleep(0.002)
        writer.close()
        await redis.stop()
        await gateway.close()
        return min(attempts, key=lambda calls: calls.total)


@pytest.mark.parametrize(
    ("sent", "reply", "most_calls"),
    [
        pytest.param(SET, b"+OK\r\n", 500, id="SET"),
        pytest.param(GET, b"$1\r\nv\r\n", 350, id="GET"),
        pytest.param(SET * 16, b"+OK\r\n" * 16, 700, id="16 SETs in a pipeline"),
    ],
)
def test_the_work_for_a_request_on_three_servers_is_bounded(sent, reply, most_calls):
    calls = run(calls_of_request("abc", sent, reply, most_calls))
    assert calls.total <= most_calls, str(calls)
