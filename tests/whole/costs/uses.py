"""Counts what one use of a cluster costs, in virtual time. Computing takes no time here."""

import asyncio
from collections import Counter
from contextlib import AsyncExitStack
from functools import partial
from itertools import cycle, islice
from math import inf
from random import Random
from typing import NamedTuple
from unittest.mock import Mock, patch

import hiredis

from tests.support.recorder import eventually, run_virtually
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.adapters.state.memory import MemoryDisk, MemoryStateManager
from tfraft.adapters.state.slow_disk import SlowDisk
from tfraft.client.asynchronous import AsyncClient
from tfraft.client.sending.routing import ClusterClient
from tfraft.client.settings import CallSettings
from tfraft.core.configuration import Configuration
from tfraft.core.messages import AppendEntries, TimeoutNow
from tfraft.errors import TfRaftError
from tfraft.node.node import RaftNode
from tfraft.objects.definition import ReplicatedBase, command, query
from tfraft.resp.connection import Connection
from tfraft.resp.gateway.deadlines import request_timeouts
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.limits import RespLimits
from tfraft.resp.state import ServerState
from tfraft.version import CLUSTER_VERSION

SERVERS = ("leader", "follower", "third", "fourth", "fifth")
COMMANDS = {
    "SET 100 B": (b"SET", b"key", bytes(100)),
    "SET 10 KB": (b"SET", b"key", bytes(10_000)),
    "SET 100 KB": (b"SET", b"key", bytes(100_000)),
    "SADD 2000": (b"SADD", b"set", *(b"%d" % number for number in range(2000))),
    "GET": (b"GET", b"key"),
    "method": (b"EVALMETHOD", b"Tally", b"add", b"{}"),
    "EVAL INCR": (b"EVAL", b"return redis.call('INCR', KEYS[1])", b"1", b"count"),
    "EVAL GET": (b"EVAL", b"return redis.call('GET', KEYS[1])", b"1", b"key"),
    "EVAL_RO": (b"EVAL_RO", b"return redis.call('GET', KEYS[1])", b"1", b"key"),
    "query": (b"EVALMETHOD_RO", b"Tally", b"total", b"{}"),
}
TRANSACTION_SIZE = 10
WRITERS = 3
LINKS = {"fast": (0.0005, inf), "far": (0.04, inf), "narrow": (0.005, 5e6)}
"""The delay in seconds, and the bytes per second, from one server to another."""
READ_BYTES = 256 * 1024
"""What asyncio reads from a socket at once."""


class Use(NamedTuple):
    client: str
    server: str
    style: str
    calls: int
    command: str
    save_ms: int
    link: str
    timeout_s: int


class Tally(ReplicatedBase):
    count: int = 0

    @command
    def add(self) -> None:
        self.count += 1

    @query
    def total(self) -> int:
        return self.count


def now():
    return asyncio.get_running_loop().time()


class Disk(SlowDisk):
    def __init__(self, counts):
        super().__init__(MemoryStateManager(MemoryDisk()))
        self._counts = counts

    def save(self, save, on_saved):
        self._counts["saves"] += 1
        super().save(save, on_saved)


class Link:
    def __init__(self, network, counts, kind, server, address):
        self._peer = network.connect(server, address)
        self._counts = counts
        self._delay_s, self._bytes_per_s = LINKS[kind]
        self._free_at = 0.0
        self.close = self._peer.close

    def _arrival_of(self, payloads):
        self._counts["messages"] += 1
        sending_s = 1e-6 + sum(map(len, payloads)) / self._bytes_per_s
        self._free_at = max(self._free_at, now()) + sending_s
        return self._free_at + self._delay_s

    def send(self, message):
        payloads = [entry.data for entry in message.entries] if isinstance(message, AppendEntries) else []
        asyncio.get_running_loop().call_at(self._arrival_of(payloads), self._peer.send, message)

    async def request(self, request, timeout_s):
        ends_at = now() + timeout_s
        payloads = [getattr(part, "command", b"") for part in getattr(request, "requests", [request])]
        await asyncio.sleep(self._arrival_of(payloads) - now())
        answer = await self._peer.request(request, ends_at - now())
        self._counts["messages"] += 1
        await asyncio.sleep(self._delay_s)
        return answer


class PythonUser:
    def __init__(self, cluster, timeout_s):
        self._client = AsyncClient(cluster, CallSettings(timeout_s=timeout_s))

    async def call(self, words):
        try:
            await self._client.execute(*words)
        except TfRaftError as error:
            return type(error).__name__
        return "OK"

    async def pipeline(self, commands):
        return await self._send(self._client.pipeline(transaction=False), commands)

    async def transaction(self, commands):
        return await self._send(self._client.transaction(), commands)

    async def _send(self, queue, commands):
        try:
            async with queue:
                for words in commands:
                    queue.execute(*words)
        except TfRaftError as error:
            return [type(error).__name__] * len(commands)
        return ["OK"] * len(commands)


class RedisUser:
    """Has a connection for each call."""

    def __init__(self, server):
        self._server = server

    async def call(self, words):
        (outcome,) = await self.pipeline([words])
        return outcome

    async def transaction(self, commands):
        *_, outcome = await self.pipeline([(b"MULTI",), *commands, (b"EXEC",)])
        return [outcome] * len(commands)

    async def pipeline(self, commands):
        transport = Transport()
        connection = Connection(self._server)
        connection.connection_made(transport)
        data = b"".join(map(hiredis.pack_command, commands))
        for start in range(0, len(data), READ_BYTES):
            await transport.is_reading.wait()
            connection.data_received(data[start : start + READ_BYTES])
            await asyncio.sleep(0)
        outcomes = [await transport.outcomes.get() for _ in commands]
        connection.connection_lost(None)
        return outcomes


class Transport:
    get_extra_info = Mock()
    set_write_buffer_limits = Mock()

    def __init__(self):
        self._reader = hiredis.Reader()
        self.outcomes = asyncio.Queue()
        self.is_reading = asyncio.Event()
        self.is_reading.set()
        self.pause_reading = self.is_reading.clear
        self.resume_reading = self.is_reading.set

    def write(self, data):
        self._reader.feed(data)
        while (reply := self._reader.gets()) is not False:
            parts = reply if isinstance(reply, list) else [reply]
            errors = (str(part).split()[0] for part in parts if isinstance(part, Exception))
            self.outcomes.put_nowait(next(errors, "OK"))

    def is_closing(self):
        return False

    def get_write_buffer_size(self):
        return 0


async def start_nodes(stack, network, connect, disks):
    nodes = {}
    configuration = Configuration.of({name: name for name in disks})
    for name, disk in disks.items():
        server = MemoryServer()
        network.add(name, server)
        nodes[name] = await RaftNode.create(name, server, disk, connect, configuration=configuration, rng=Random(name))
        stack.push_async_callback(nodes[name].stop, hand_over=False)
        nodes[name].service.scripts.methods.load(Tally)  # `Equipment` would add a time limit in real time.
    nodes["leader"].receive(TimeoutNow(0, ""))
    await eventually(lambda: all(node.service.version.allowed >= CLUSTER_VERSION for node in nodes.values()))
    return nodes


def new_user(stack, use, node, connect):
    if use.client == "Python":
        cluster = ClusterClient(partial(connect, "fast"), {use.server: use.server})
        cluster.clock = now
        cluster.random = Random(1)
        stack.push_async_callback(cluster.close)
        return PythonUser(cluster, use.timeout_s)
    loop = asyncio.get_running_loop()
    gateway = NodeGateway(node, partial(connect, use.link), request_timeouts(node.raft.state.config), loop)
    stack.push_async_callback(gateway.close)
    return RedisUser(ServerState(gateway, RespLimits(), loop, durable=True))


async def make_calls(user, use):
    names = islice(cycle(use.command.split(", ")), use.calls)
    commands = [COMMANDS[name] for name in names]
    if use.style in ("multi", "pipelines"):
        send = user.transaction if use.style == "multi" else user.pipeline
        outcomes = []
        for start in range(0, use.calls, TRANSACTION_SIZE):
            outcomes += await send(commands[start : start + TRANSACTION_SIZE])
        return outcomes
    if use.style == "single":
        return [await user.call(words) for words in commands]
    if use.style == "gather":
        return await asyncio.gather(*map(user.call, commands))
    assert use.style == "pipeline"
    return await user.pipeline(commands)


async def add_writers(stack, user):
    """Other calls keep every disk busy."""

    async def keep_writing():
        while not is_over.is_set():
            assert await user.call((b"INCR", b"other")) == "OK"

    is_over = asyncio.Event()
    for _ in range(WRITERS):
        stack.push_async_callback(asyncio.wait_for, asyncio.create_task(keep_writing()), 10)
        await asyncio.sleep(0.017)  # Not in step with the saves.
    stack.callback(is_over.set)


async def add_expiring_key(stack, user):
    assert await user.call((b"SET", b"unrelated", b"value", b"EX", b"3600")) == "OK"


async def measure(use, servers, neighbours):
    counts = Counter()
    network = MemoryNetwork()
    connect = partial(Link, network, counts)
    disks = {name: Disk(counts) for name in SERVERS[:servers]}
    async with AsyncExitStack() as stack:
        nodes = await start_nodes(stack, network, partial(connect, use.link), disks)
        user = new_user(stack, use, nodes[use.server], connect)
        assert await user.call(COMMANDS["SET 100 B"]) == "OK"  # It opens a session.
        for disk in disks.values():
            disk.slow_down(use.save_ms / 1000)
        assert await user.call(COMMANDS["SET 100 B"]) == "OK"
        for add_neighbour in neighbours:
            # Redis clients share the gateway of their server. A Python client has its own session.
            other = user if use.client == "Redis" else new_user(stack, use, nodes[use.server], connect)
            await add_neighbour(stack, other)
        counts.clear()
        log = nodes["leader"].raft.state.log
        first_index = log.last_index
        began_at = now()
        outcomes = Counter(await make_calls(user, use))
        took_ms = round(1000 * (now() - began_at))
        assert log.last_term == 1, "there was an election"
        return [log.last_index - first_index, counts["saves"], counts["messages"], took_ms], outcomes


def costs_of(use, servers=3, neighbours=()):
    """The log entries, saves, messages and milliseconds of a use; and how often each outcome occurs."""
    with patch("tfraft.node.node.WorkClock", lambda: lambda: 0.0):
        return run_virtually(measure(use, servers, neighbours), limit_s=300)
