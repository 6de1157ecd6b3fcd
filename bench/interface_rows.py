"""The rows of `bench.interfaces`. Each function yields those of one interface, and prepares their data."""

import asyncio
import json
import re
import subprocess
import sys
from base64 import b64encode
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, ExitStack, closing
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.request import urlopen
from uuid import uuid4

import grpc
import redis
import redis.asyncio
from pydantic import BaseModel

import tfraft
from bench.loads import JOB, JOB_OPTIONS, etcd_leads, protobuf_field
from bench.rivals import Etcd, RedisAlone, System, TfRaft, free_ports, running
from tfraft.adapters.network import raft_pb2, raft_pb2_grpc
from tfraft.store import codec

TF_RAFT = (sys.executable, "-m", "tfraft")
SMALL, LARGE = b"x" * 100, b"x" * 1_000_000
VALUES = (("100 B", SMALL, 500), ("1 MB", LARGE, 20))
"""The name of a value, the value, and the number of runs."""


@dataclass
class Side:
    """One way to do the work of a row: `run`, which uses `servers`. `prepare` is called before `runs` runs, untimed."""

    run: Callable[[], object]
    servers: System | None
    name: str = "tf-raft"
    runs: int = 1
    prepare: Callable[[], object] = lambda: None


class Row:
    """The same work with tf-raft and with a peer, `runs` times in each round."""

    def __init__(self, name: str, ours: Side, peer: Side, runs: int = 1) -> None:
        self.name = name
        self.ours = ours
        self.peer = peer
        ours.runs = runs
        peer.runs = runs


class WithDashboards(TfRaft):
    """Three servers with known ports for HTTP."""

    def start(self) -> None:
        self.http_ports = free_ports(3)
        super().start()

    def settings_of(self, place: int) -> tuple[str, ...]:
        return "--http-listen", f"127.0.0.1:{self.http_ports[place - 1]}"


class Systems:
    """Three servers of tf-raft, three of etcd and one Redis, which run until `stack` is closed."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        self.directory = directory
        self.stack = stack
        self.ours = stack.enter_context(running(WithDashboards, directory / "tf-raft"))
        self.etcd = stack.enter_context(running(Etcd, directory / "etcd"))
        self.redis = stack.enter_context(running(RedisAlone, directory / "redis"))
        self.etcd_address = next(filter(etcd_leads, self.etcd.urls)).removeprefix("http://")
        self.client = stack.enter_context(tfraft.connect(self.ours.address))
        self.redis_py = stack.enter_context(redis.Redis(port=self.port))
        """A client of our Redis port, while `at_redis` is one of the real Redis."""
        self.at_redis = stack.enter_context(redis.Redis(port=self.redis.port))

    @property
    def port(self) -> int:
        """The Redis port of our leader."""
        return self.ours.leading_port()

    @property
    def leader(self) -> int:
        """The position of our leader among the servers."""
        return self.ours.resp_ports.index(self.port)

    def fill(self, count: int) -> None:
        """Replace the data of tf-raft and Redis by this many small keys."""
        for client in (self.redis_py, self.at_redis):
            client.flushall()
            for first in range(0, count, 1000):
                client.mset({f"key:{number}": SMALL for number in range(first, min(first + 1000, count))})

    def with_redis_py(self, name: str, work: Callable[[Any], object], runs: int = 1) -> Row:
        """A row that gives `work` our client, and then redis-py at the same server."""
        ours = Side(partial(work, self.client), self.ours)
        return Row(name, ours, Side(partial(work, self.redis_py), self.ours, "redis-py"), runs)


def program(*words: object, stdin: bytes = b"") -> Callable[[], object]:
    """A function that runs this command."""
    return partial(subprocess.run, [str(word) for word in words], input=stdin, capture_output=True, check=True)


def pipelined(client: Any, count: int, words: tuple[Any, ...], *, transaction: bool = False) -> None:
    """Send a command for `count` keys."""
    with client.pipeline(transaction=transaction) as pipeline:
        for number in range(count):
            pipeline.execute_command(words[0], f"key:{number}", *words[1:])
        pipeline.execute()


def blocking_client(systems: Systems) -> Iterator[Row]:
    """The Python client, beside redis-py at the same server."""
    for size, value, runs in (*VALUES, ("8 MB", 8 * LARGE, 5)):
        systems.client.set("k", value)
        yield systems.with_redis_py(f"Python: GET of {size}", lambda client: client.get("k"), runs)
        yield systems.with_redis_py(f"Python: SET of {size}", lambda client, value=value: client.set("k", value), runs)
    systems.fill(5000)
    for count, runs in ((10, 200), (5000, 2)):
        gets = partial(pipelined, count=count, words=("GET",))
        sets = partial(pipelined, count=count, words=("SET", SMALL))
        atomic_sets = partial(sets, transaction=True)
        yield systems.with_redis_py(f"Python: pipeline of {count:,} GETs", gets, runs)
        yield systems.with_redis_py(f"Python: pipeline of {count:,} SETs", sets, runs)
        yield systems.with_redis_py(f"Python: transaction of {count:,} SETs", atomic_sets, runs)
        transaction = Side(partial(atomic_sets, systems.client), systems.ours, "our transaction")
        ours = Side(partial(sets, systems.client), systems.ours)
        yield Row(f"Python: pipeline of {count:,} SETs", ours, transaction, runs)
    for count, runs in ((100, 20), (50_000, 1)):
        systems.fill(count)
        tuned = Side(lambda: list(systems.client.scan_iter(count=1000)), systems.ours, "with count=1000")
        ours = Side(lambda: list(systems.client.scan_iter()), systems.ours)
        yield Row(f"Python: scan_iter of {count:,} keys", ours, tuned, runs)
        systems.client.hset("h", mapping={f"field:{number}": SMALL for number in range(count)})
        tuned = Side(lambda: list(systems.client.hscan_iter("h", count=1000)), systems.ours, "with count=1000")
        ours = Side(lambda: list(systems.client.hscan_iter("h")), systems.ours)
        yield Row(f"Python: hscan_iter of {count:,} fields", ours, tuned, runs)


def async_client(systems: Systems) -> Iterator[Row]:
    """The Python client for asyncio, beside redis-py at the same server."""

    async def call(method: Callable[[], Any], tasks: int) -> None:
        async def task() -> None:
            for _ in range(500 // tasks):
                await method()

        await asyncio.gather(*(task() for _ in range(tasks)))

    with asyncio.Runner() as runner:
        ours = runner.run(tfraft.aconnect(systems.ours.address))
        theirs = redis.asyncio.Redis(port=systems.port)

        def side(client: Any, words: tuple[Any, ...], tasks: int, name: str = "tf-raft") -> Side:
            return Side(lambda: runner.run(call(partial(client.execute_command, *words), tasks)), systems.ours, name)

        for words in (("SET", "k", SMALL), ("GET", "k")):
            for tasks in (1, 50):
                name = f"async Python: 500 {words[0]}s, {tasks} at once"
                yield Row(name, side(ours, words, tasks), side(theirs, words, tasks, "redis-py"))
        runner.run(ours.close())
        runner.run(theirs.aclose())


def idempotency_keys(systems: Systems) -> Iterator[Row]:
    """Writes with `once=`, each with a new key, beside the same writes without one."""
    client = systems.client
    plain = Side(lambda: client.incr("n"), systems.ours, "without once=")
    yield Row("Python: INCR with once=", Side(lambda: client.incr("n", once=uuid4().hex), systems.ours), plain, 500)
    repeated = Side(lambda: client.incr("n", once="the same key"), systems.ours)
    yield Row("Python: INCR with once=, repeated", repeated, plain, 500)

    async def count(client: Any, new_key: Callable[[], str | None]) -> None:
        async def task() -> None:
            for _ in range(10):
                await client.incr("n", once=new_key())

        await asyncio.gather(*(task() for _ in range(50)))

    with asyncio.Runner() as runner:
        awaited = runner.run(tfraft.aconnect(systems.ours.address))
        with_keys = Side(lambda: runner.run(count(awaited, lambda: uuid4().hex)), systems.ours)
        plain = Side(lambda: runner.run(count(awaited, lambda: None)), systems.ours, "without once=")
        yield Row("async Python: 500 INCRs with once=, 50 at once", with_keys, plain, 3)
        runner.run(awaited.close())


async def our_watchers(
    systems: Systems, stack: AsyncExitStack, clients: int, each: int
) -> Callable[[], Awaitable[Any]]:
    """Watch a key `each` times in each client. Returns a function that writes it, and waits for all watchers."""
    watchers = []
    for _ in range(clients):
        client = await stack.enter_async_context(await tfraft.aconnect(systems.ours.address))
        watchers += [await stack.enter_async_context(client.watch(key="watched")) for _ in range(each)]
    return lambda: asyncio.gather(*(watcher.get() for watcher in watchers), client.set("watched", SMALL))


async def etcd_watchers(
    systems: Systems, stack: AsyncExitStack, clients: int, each: int
) -> Callable[[], Awaitable[Any]]:
    """The same for etcd, with a stream for each watcher. Its messages are not decoded."""
    key = protobuf_field(1, b"watched")
    own_connection = [("grpc.use_local_subchannel_pool", 1)]
    streams = []
    for _ in range(clients):
        channel = await stack.enter_async_context(grpc.aio.insecure_channel(systems.etcd_address, own_connection))
        streams += [channel.stream_stream("/etcdserverpb.Watch/Watch")() for _ in range(each)]
    for stream in streams:
        await stream.write(protobuf_field(1, key))
        await stream.read()  # The watch was created.
    put = partial(channel.unary_unary("/etcdserverpb.KV/Put"), key + protobuf_field(2, SMALL))
    return lambda: asyncio.gather(*(stream.read() for stream in streams), put())


def watches(systems: Systems) -> Iterator[Row]:
    """Writes of a key, each until all its watchers have the change, beside etcd."""

    async def repeat(write: Callable[[], Awaitable[Any]]) -> None:
        for _ in range(100):
            await write()

    with asyncio.Runner() as runner:
        for clients, each in ((1, 10), (1, 100), (10, 1), (100, 1)):
            stack = AsyncExitStack()
            write = runner.run(our_watchers(systems, stack, clients, each))
            put = runner.run(etcd_watchers(systems, stack, clients, each))
            ours = Side(lambda write=write: runner.run(repeat(write)), systems.ours)
            etcd = Side(lambda put=put: runner.run(repeat(put)), systems.etcd, "etcd")
            watchers = f"{each} watchers in one client" if clients == 1 else f"{clients} watchers in separate clients"
            yield Row(f"async Python: 100 SETs, {watchers}", ours, etcd)
            runner.run(stack.aclose())


class Booking(BaseModel):
    guest: str
    room: int
    start: datetime
    tags: list[str]


def booking_of(number: int) -> Booking:
    """One of many different records."""
    return Booking(guest=f"guest {number}", room=number, start=datetime(2030, 1, 1, tzinfo=UTC), tags=["a", "b"])


class Hotel(tfraft.Replicated):
    bookings: dict[str, Booking]

    @tfraft.command
    def fill(self, count: int) -> None:
        self.bookings.update((str(number), booking_of(number)) for number in range(count))

    @tfraft.query
    def rooms(self) -> int:
        return sum(booking.room for booking in self.bookings.values())


def replicated_objects(systems: Systems) -> Iterator[Row]:
    """A query at a node in this process, beside pydantic alone."""
    members = {"n1": f"127.0.0.1:{free_ports(1)[0]}"}
    with tfraft.EmbeddedNode("n1", members, data=systems.directory / "hotel", objects=[Hotel]) as node:
        hotel = Hotel.using(node)
        for count, runs in ((10, 100), (2000, 3)):
            hotel.fill.blocking(count)
            stored = [booking_of(number).model_dump_json() for number in range(count)]
            alone = Side(lambda stored=stored: [Booking.model_validate_json(data) for data in stored], None, "pydantic")
            yield Row(f"objects: a query of {count:,} records", Side(hotel.rooms.blocking, None), alone, runs)


def prompt(systems: Systems) -> Iterator[Row]:
    """Piped lines, beside a program that makes the same calls with the Python client."""
    systems.client.set("k", SMALL)
    address = systems.ours.address
    for words, large in ((("GET", "k"), 10_000), (("SET", "k", "v"), 3_000)):
        for count in (1, large):
            lines = f"{' '.join(words)}\n".encode() * count
            calls = f"for _ in range({count}): print(client.execute(*{words}))"
            source = f"import tfraft\nwith tfraft.connect({address!r}) as client:\n    {calls}"
            ours = Side(program(*TF_RAFT, "prompt", "--connect", address, stdin=lines), systems.ours)
            python = Side(program(sys.executable, "-c", source), systems.ours, "our Python client")
            yield Row(f"prompt: {count:,} piped {words[0]}", ours, python)


def redis_port(systems: Systems) -> Iterator[Row]:
    """redis-benchmark with 50 clients, beside a single Redis that syncs each write."""
    loads = {
        "20,000 GETs": ("-n", 20_000, "-t", "get"),
        "20,000 SETs of 100 B": ("-n", 20_000, "-t", "set", "-d", 100),
        "500 SETs of 100 KB": ("-n", 500, "-t", "set", "-d", 100_000),
        "3,000 calls of a script": ("-n", 3000, "EVAL", " ".join(JOB.split()), 0, JOB_OPTIONS),
    }
    for name, options in loads.items():
        ours = Side(program("redis-benchmark", "-p", systems.port, *options), systems.ours)
        alone = Side(program("redis-benchmark", "-p", systems.redis.port, *options), systems.redis, "one Redis")
        yield Row(f"Redis port: {name}", ours, alone)


def pending_entries(systems: Systems) -> Iterator[Row]:
    """Questions about a consumer group, from redis-benchmark with one client, beside a single Redis."""
    questions = {
        "XPENDING": "XPENDING jobs workers",
        "XPENDING - + 10": "XPENDING jobs workers - + 10",
        "XPENDING IDLE": "XPENDING jobs workers IDLE 3600000 - + 10",
        "XINFO GROUPS": "XINFO GROUPS jobs",
        "XINFO CONSUMERS": "XINFO CONSUMERS jobs workers",
    }
    for count in (100, 20_000):
        for client in (systems.redis_py, systems.at_redis):
            client.flushall()
            client.xgroup_create("jobs", "workers", mkstream=True)
            with client.pipeline(transaction=False) as pipeline:
                for _ in range(count):
                    pipeline.xadd("jobs", {"job": SMALL})
                for number in range(10):
                    pipeline.xreadgroup("workers", f"worker {number}", {"jobs": ">"}, count=count // 10)
                pipeline.execute()
        for name, question in questions.items():
            options = "-c", 1, "-n", 1000, *question.split()
            ours = Side(program("redis-benchmark", "-p", systems.port, *options), systems.ours)
            alone = Side(program("redis-benchmark", "-p", systems.redis.port, *options), systems.redis, "one Redis")
            yield Row(f"Redis port: 1,000 {name}, {count:,} pending entries", ours, alone)


def grpc_calls(systems: Systems) -> Iterator[Row]:
    """One call at a time with grpcio, beside etcd."""
    address = f"127.0.0.1:{systems.ours.peer_ports[systems.leader]}"
    with grpc.insecure_channel(address) as channel, grpc.insecure_channel(systems.etcd_address) as to_etcd:
        node = raft_pb2_grpc.RaftNodeStub(channel)
        key = protobuf_field(1, b"k")
        for size, value, runs in VALUES:
            write = partial(node.clientRequest, raft_pb2.ClientRequest(command=codec.encode([b"SET", b"k", value])))
            read = partial(node.clientQuery, raft_pb2.ClientQuery(query=codec.encode([b"GET", b"k"])))
            put = partial(to_etcd.unary_unary("/etcdserverpb.KV/Put"), key + protobuf_field(2, value))
            get = partial(to_etcd.unary_unary("/etcdserverpb.KV/Range"), key)
            write()
            put()
            assert value in read().response
            yield Row(f"gRPC: SET of {size}", Side(write, systems.ours), Side(put, systems.etcd, "etcd"), runs)
            yield Row(f"gRPC: GET of {size}", Side(read, systems.ours), Side(get, systems.etcd, "etcd"), runs)


def http_requests(systems: Systems) -> Iterator[Row]:
    """One request at a time, beside the gateway of etcd."""
    address = f"127.0.0.1:{systems.ours.http_ports[systems.leader]}"
    with urlopen(f"http://{address}/") as page:
        (token,) = re.findall(r'name="tfraft-token" content="([^"]*)"', page.read().decode())

    def post(connection: HTTPConnection, path: str, body: str) -> None:
        connection.request("POST", path, body, {"X-Tfraft-Token": token})
        response = connection.getresponse()
        text = response.read()
        assert response.status == 200, text

    with closing(HTTPConnection(address)) as ours, closing(HTTPConnection(systems.etcd_address)) as theirs:

        def row(name: str, words: list[str], path: str, body: dict[str, str], runs: int) -> Row:
            command = partial(post, ours, "/v1/commands", json.dumps({"command": words}))
            # The server closes a connection that has been idle for some seconds.
            side = Side(command, systems.ours, prepare=ours.close)
            return Row(name, side, Side(partial(post, theirs, path, json.dumps(body)), systems.etcd, "etcd"), runs)

        for size, value, runs in (("100 B", SMALL, 300), ("100 KB", LARGE[:100_000], 50)):
            pair = {"key": b64encode(b"k").decode(), "value": b64encode(value).decode()}
            systems.client.set("k", value)
            post(theirs, "/v3/kv/put", json.dumps(pair))
            yield row(f"HTTP: SET of {size}", ["SET", "k", value.decode()], "/v3/kv/put", pair, runs)
            yield row(f"HTTP: GET of {size}", ["GET", "k"], "/v3/kv/range", {"key": pair["key"]}, runs)


def commands(systems: Systems) -> Iterator[Row]:
    """The commands of `tf-raft`, beside the tools of etcd and Redis."""
    connect = "--connect", systems.ours.address
    etcdctl = program("etcdctl", "--endpoints", systems.etcd_address, "endpoint", "status", "--cluster")
    status = Side(program(*TF_RAFT, "status", *connect), systems.ours)
    yield Row("tf-raft status", status, Side(etcdctl, systems.etcd, "etcdctl"))
    file = systems.directory / "file"
    remove_file = partial(file.unlink, missing_ok=True)
    systems.at_redis.config_set("repl-diskless-sync-delay", 0)
    for count in (100, 100_000):
        systems.fill(count)
        for name in ("backup", "export"):
            ours = Side(program(*TF_RAFT, name, file, *connect), systems.ours, prepare=remove_file)
            save = Side(systems.at_redis.save, systems.redis, "Redis' SAVE")
            yield Row(f"tf-raft {name} of {count:,} keys", ours, save)
        sets = b"".join(b"SET key:%d %b\r\n" % (number, SMALL) for number in range(count))
        remove_file()
        program(*TF_RAFT, "export", file, *connect)()
        ours = Side(program(*TF_RAFT, "import", file, *connect), systems.ours, prepare=systems.client.flushall)
        pipe = program("redis-cli", "-p", systems.port, "--pipe", stdin=sets)
        yield Row(f"tf-raft import of {count:,} keys", ours, Side(pipe, systems.ours, "redis-cli --pipe"))
    empty_python = Side(program(sys.executable, "-c", "import asyncio"), None, "import asyncio")
    for kind in ("memory", "TCP"):
        yield Row(
            f"tf-raft start {kind}", Side(program(*TF_RAFT, "start", kind, stdin=b"SET k v\n"), None), empty_python
        )


FEATURES = (
    blocking_client,
    async_client,
    idempotency_keys,
    watches,
    replicated_objects,
    prompt,
    redis_port,
    pending_entries,
    grpc_calls,
    http_requests,
    commands,
)
