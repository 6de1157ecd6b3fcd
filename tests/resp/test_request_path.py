"""The number of Python function calls for a request, which is the same on every machine.

Time is measured in bench/; it differs from machine to machine, and from run to run. The number of calls does not, and
follows it closely. If a limit is exceeded, the failure lists the calls by file and function.
"""

import asyncio
import sys
from collections import Counter
from contextlib import asynccontextmanager
from pathlib import Path
from random import Random

import pytest

import tfraft
from tests.resp.gateway_lab import Follower
from tests.resp.resp_lab import request
from tests.support.recorder import eventually, run
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.adapters.state.memory import MemoryDisk, MemoryStateManager
from tfraft.core.config import IN_PROCESS
from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries
from tfraft.core.state import Role
from tfraft.node.node import RaftNode
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.limits import RespLimits
from tfraft.resp.server import RespServer
from tfraft.store.envelope import encode_plain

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

    @property
    def files(self):
        return len({path for path, _ in self.by_function})

    def __str__(self):
        lines = [f"{count:4} {path} {name}" for (path, name), count in self.by_function.items()]
        return "\n".join([f"{self.total} calls in {self.files} files:", *lines])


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
        gateway = NodeGateway(node, network.connect, 20.0, asyncio.get_running_loop())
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


async def calls_of_append_entries():
    """The calls on a follower for an AppendEntries with one entry, until its reply is sent."""
    follower = Follower()
    await follower.start(1.0, 1.0)
    follower.follow("b")
    await eventually(lambda: follower.leaders["b"].messages)
    attempts = []
    for index in range(1, ATTEMPTS):
        entry = Entries.of(Entry(1, EntryKind.COMMAND, encode_plain(index, b"v")))
        message = AppendEntries(1, "b", index - 1, 1 if index > 1 else 0, entry, leader_commit=index - 1)
        with Calls() as calls:
            follower.node.receive(message)
            for _ in range(4):
                await asyncio.sleep(0)
        attempts.append(calls)
    await follower.gateway.close()
    await follower.node.stop(hand_over=False)
    return min(attempts, key=lambda calls: calls.total)


@pytest.mark.parametrize(
    ("names", "sent", "reply", "most_calls", "most_files"),
    [
        pytest.param("a", SET, b"+OK\r\n", 88, 30, id="SET on one node"),
        pytest.param("abc", SET, b"+OK\r\n", 205, 34, id="SET on three nodes"),
        pytest.param("a", GET, b"$1\r\nv\r\n", 52, 22, id="GET on one node"),
        pytest.param("abc", GET, b"$1\r\nv\r\n", 144, 27, id="GET on three nodes"),
        pytest.param("a", SET * 16, b"+OK\r\n" * 16, 137, 34, id="16 SETs in a pipeline on one node"),
        pytest.param("abc", SET * 16, b"+OK\r\n" * 16, 254, 38, id="16 SETs in a pipeline on three nodes"),
    ],
)
def test_a_request_makes_few_calls(names, sent, reply, most_calls, most_files):
    calls = run(calls_of_request(names, sent, reply, most_calls))
    assert calls.total <= most_calls, str(calls)
    assert calls.files <= most_files, str(calls)


def test_append_entries_makes_few_calls_on_a_follower():
    calls = run(calls_of_append_entries())
    assert calls.total <= 41, str(calls)
