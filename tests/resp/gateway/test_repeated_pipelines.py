"""go-redis repeats a whole pipeline whose first reply is CLUSTERDOWN, so no write may run behind that reply."""

import asyncio
from contextlib import asynccontextmanager
from itertools import permutations
from types import SimpleNamespace

import hiredis
import pytest

from tests.resp.gateway_lab import three_gateways
from tests.resp.resp_lab import requests
from tfraft import Store
from tfraft.core.config import RaftConfig
from tfraft.resp.connection import Connection
from tfraft.resp.gateway.deadlines import request_timeouts
from tfraft.resp.limits import RespLimits
from tfraft.resp.state import ServerState

pytestmark = pytest.mark.virtual_time

CONFIG = RaftConfig()
READ_BYTES = 16 * 1024


class Client(asyncio.Transport):
    """A client, and the socket of its connection to `server`."""

    def __init__(self, server):
        super().__init__({"peername": ("h", 1), "sockname": ("h", 2), "socket": SimpleNamespace(fileno=lambda: 3)})
        self._replies = asyncio.Queue()
        self._reader = hiredis.Reader()
        self._unread = b""
        self._is_reading = True
        self._connection = Connection(server)
        self._connection.connection_made(self)

    def send(self, text):
        self._unread += requests(text)
        self._deliver()

    async def receive(self, count=1):
        """The next replies, with the code of an error in its place."""
        replies = [await self._replies.get() for _ in range(count)]
        return [str(reply).split()[0] if isinstance(reply, hiredis.ReplyError) else reply for reply in replies]

    def _deliver(self):
        while self._unread and self._is_reading:
            data, self._unread = self._unread[:READ_BYTES], self._unread[READ_BYTES:]
            self._connection.data_received(data)

    def write(self, data):
        self._reader.feed(data)
        while (reply := self._reader.gets()) is not False:
            self._replies.put_nowait(reply)

    def pause_reading(self):
        self._is_reading = False

    def resume_reading(self):
        self._is_reading = True
        asyncio.get_running_loop().call_soon(self._deliver)

    def is_closing(self):
        return False

    def set_write_buffer_limits(self, high=None, low=None):
        pass

    def get_write_buffer_size(self):
        return 0


@asynccontextmanager
async def outage(**limits):
    """Three nodes that have lost their leader and all links, and a client of one."""
    async with three_gateways(config=CONFIG, timeouts=request_timeouts(CONFIG), machine=Store) as nodes:
        nodes.start_election("a")
        await nodes.leader()
        client = Client(
            ServerState(nodes.gateways["a"], RespLimits(**limits), asyncio.get_running_loop(), durable=False)
        )
        client.send("SET n 0")
        assert await client.receive() == [b"OK"]
        nodes.cuts.update(permutations(nodes.nodes, 2))
        await asyncio.sleep(4 * CONFIG.election_timeout_s)
        yield nodes, client


async def end_outage(nodes):
    nodes.cuts.clear()
    await nodes.leader()


async def counter_at(client):
    client.send("GET n")
    (reply,) = await client.receive()
    return int(reply)


@pytest.mark.parametrize("first", ["GET w", "SET w 1"])
async def test_write_that_arrives_later_fails_with_the_request_before_it(first):
    async with outage() as (nodes, client):
        client.send(first)
        await asyncio.sleep(1.9)
        client.send("INCR n")
        assert await client.receive() == ["CLUSTERDOWN"]
        await end_outage(nodes)
        assert await client.receive() == ["CLUSTERDOWN"]
        assert await counter_at(client) == 0


async def test_write_of_another_client_in_the_same_batch_goes_on():
    async with outage() as (nodes, client):
        other = Client(client._connection._server)
        client.send("SET w 1")
        await asyncio.sleep(1.9)
        client.send("INCRBY n 100")
        other.send("INCR n")
        assert await client.receive(2) == ["CLUSTERDOWN"] * 2
        await end_outage(nodes)
        assert await other.receive() == [1]


async def test_pipeline_that_is_not_read_whole_gets_busy():
    async with outage(max_waiting_commands=10) as (_, client):
        client.send("GET w" + "\nINCR n" * 2000)
        assert await client.receive() == ["BUSY"]


@pytest.mark.parametrize(("command", "count"), [("INCR n", 5000), ("SET w " + "v" * 50_000, 20)], ids=["many", "large"])
async def test_unread_rest_of_a_pipeline_does_not_wait_for_a_leader_again(command, count):
    async with outage(max_waiting_commands=2000, max_waiting_bytes=200_000) as (_, client):
        loop = asyncio.get_running_loop()
        client.send(f"{command}\n" * count)
        await client.receive()
        failed_at = loop.time()
        await client.receive(count - 1)
        assert loop.time() - failed_at < request_timeouts(CONFIG).leader_wait_s
