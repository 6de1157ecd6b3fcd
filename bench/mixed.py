"""A load generator for readers beside writers. Each client is a thread with its own connection.

Readers and writers use different keys. Reads are linearizable, which is the default of all systems.
An error, or a read with a wrong value, fails the whole load.
"""

import random
import socket
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager
from time import perf_counter, sleep

from bench.loads import VALUE_BYTES, Figure, Load, protobuf_field
from bench.tables import percentile
from tfraft.support.record import record

READ_KEY = b"read"
WRITTEN_KEY = b"written"
VALUE = b"x" * VALUE_BYTES
TIMEOUT_S = 30.0


@record
class Client:
    """Functions that check that a key has VALUE, and that set a key, by default to VALUE. Both raise if they fail."""

    read: Callable[[bytes], object]
    write: Callable[..., object]


Connect = Callable[[], AbstractContextManager[Client]]


@contextmanager
def redis_client(port: int) -> Iterator[Client]:
    """A connection to a RESP server."""
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as connection, connection.makefile("rb") as replies:

        def call(words: list[bytes], expected: bytes) -> None:
            connection.sendall(b"*%d\r\n" % len(words) + b"".join(map(_bulk_string, words)))
            for expected_line in expected.splitlines(keepends=True):
                line = replies.readline()
                if line != expected_line:
                    raise RuntimeError(f"unexpected reply: {line!r}")

        yield Client(
            read=lambda key: call([b"GET", key], _bulk_string(VALUE)),
            write=lambda key, value=VALUE: call([b"SET", key, value], b"+OK\r\n"),
        )


def _bulk_string(data: bytes) -> bytes:
    return b"$%d\r\n%b\r\n" % (len(data), data)


@contextmanager
def etcd_client(url: str) -> Iterator[Client]:
    """A connection to etcd's gRPC service. Its JSON gateway would add a hop."""
    import grpc  # Slow to import, and only needed for etcd.

    options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
    with grpc.insecure_channel(url.removeprefix("http://"), options) as channel:
        get = channel.unary_unary("/etcdserverpb.KV/Range")
        put = channel.unary_unary("/etcdserverpb.KV/Put")

        def read(key: bytes) -> None:
            reply = get(protobuf_field(1, key), TIMEOUT_S)
            if VALUE not in reply:
                raise RuntimeError(f"unexpected reply: {reply!r}")

        def write(key: bytes, value: bytes = VALUE) -> None:
            put(protobuf_field(1, key) + protobuf_field(2, value), TIMEOUT_S)

        yield Client(read=read, write=write)


def by_threads(connect: Connect, load: Load, seconds: float, read_pause_s: float = 0.0) -> Figure:
    """Run a load for `seconds`. The result leaves out the requests of its neighbours.

    Readers pause for a random time with the mean `read_pause_s`, so that they do not fall into step with the syncs."""
    count = load.clients + load.neighbours
    with ExitStack() as stack, ThreadPoolExecutor(count) as pool:
        clients = [stack.enter_context(connect()) for _ in range(count)]
        for client in clients:
            client.write(READ_KEY)  # This also completes the handshake.
        started_at = perf_counter()

        def repeat(client: Client, reads: bool) -> list[float]:
            if reads:
                return _times_s(client.read, READ_KEY, started_at + seconds, read_pause_s)
            return _times_s(client.write, WRITTEN_KEY, started_at + seconds, 0.0)

        by_client = list(pool.map(repeat, clients, [load.reads] * load.clients + [not load.reads] * load.neighbours))
        elapsed_s = perf_counter() - started_at
    times_s = [time_s for times in by_client[: load.clients] for time_s in times]
    return Figure(len(times_s) / elapsed_s, percentile(times_s, 0.5), percentile(times_s, 0.99))


def _times_s(request: Callable[[bytes], object], key: bytes, deadline: float, pause_s: float) -> list[float]:
    times_s: list[float] = []
    while not times_s or perf_counter() < deadline:
        sent_at = perf_counter()
        request(key)
        times_s.append(perf_counter() - sent_at)
        if pause_s:
            sleep(random.uniform(0, 2 * pause_s))
    return times_s
