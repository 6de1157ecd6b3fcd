"""More calls than a cluster can take: `python -m bench.overload [SECONDS] [--only WORKLOAD]`.

Three servers have a process each. Calls arrive at a fixed rate, whether earlier ones are answered or not. The capacity
is the rate that a few callers reach who wait for their answers. Work is useful if its caller gets the result. Meanwhile
another client holds a lock.

The workloads are a method, a script, a built-in command (ZUNIONSTORE of two sets with 10,000 members), and SETs of
50 KB over narrow links (1 MB/s between the servers).

Two further workloads are bursts of quick commands from Redis clients: a bulk load, in which 20 connections each
pipeline 300 ZADDs of 100 members, and 5,000 pipelined PUBLISHes to 200 subscribers. Meanwhile another Redis client of
the same server, which is already connected, repeats a SET.
"""

import argparse
import asyncio
import logging
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from itertools import permutations, product
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from bench.objects import leader_of, started
from bench.rivals import free_ports
from bench.tables import show
from tfraft import (
    AsyncClient,
    EmbeddedNode,
    LeaseLost,
    OutcomeUnknown,
    Overloaded,
    RaftConfig,
    Replicated,
    TcpCluster,
    TfRaftError,
    aconnect,
    command,
)
from tfraft.adapters.network.wire.names import host_of
from tfraft.server.config.addresses import port_of
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.tools.bench.workload import pack_request

WORKLOADS = ("method", "script", "built-in", "narrow-link")
BURSTS = ("bulk-load", "subscribers")
FACTORS = (1, 2, 10)
TIMEOUT_S = 3.0
"""Short, so that most of a run is spent with a full queue."""
METHOD_S = 0.05
SCRIPT = "local sum = 0 for i = 1, 2000000 do sum = sum + i end return redis.call('INCR', KEYS[1])"
MEMBERS = 10_000
UNION = ("ZUNIONSTORE", "union", 2, "left", "right")
LINK_BYTES_PER_S = 1_000_000
VALUE = Random(0).randbytes(50_000)
CONNECTIONS = 20
ZADDS = 300
ZADD_MEMBERS = 100
SUBSCRIBERS = 200
MESSAGES = 5_000
PAUSE_S = 0.05

Call = Callable[[], Awaitable[object]]


class Worker(Replicated):
    done: int = 0

    @command
    def work(self) -> int:
        time.sleep(METHOD_S)
        self.done += 1
        return self.done


class Host:
    """A node, in the process that `bench.objects.serve` runs."""

    def __init__(self, here: str, members: dict[str, str], directory: Path) -> None:
        self._node = EmbeddedNode(here, members, data=directory / here, objects=[Worker]).start()

    def leads(self) -> bool:
        return self._node.is_leader


async def capacity_of(call: Call, seconds: float) -> float:
    """Calls per second."""
    began = time.monotonic()

    async def repeat() -> int:
        count = 0
        while time.monotonic() < began + seconds:
            await call()
            count += 1
        return count

    return sum(await asyncio.gather(repeat(), repeat(), repeat())) / (time.monotonic() - began)


async def outcome_of(call: Call) -> str:
    try:
        await call()
    except Overloaded:
        return "refused"
    except OutcomeUnknown:
        return "unknown"
    except TfRaftError:
        return "failed"
    return "answered"


async def offer(call: Call, rate: float, seconds: float) -> tuple[Counter[str], float]:
    """The outcomes of calls at this rate, and the time until the last one has ended."""
    began = time.monotonic()
    calls = []
    for number in range(round(rate * seconds)):
        await asyncio.sleep(began + number / rate - time.monotonic())
        calls.append(asyncio.create_task(outcome_of(call)))
    outcomes = Counter(await asyncio.gather(*calls))
    return outcomes, max(time.monotonic() - began, seconds)


class Bystander:
    """Another client, which holds a lock."""

    def __init__(self) -> None:
        self.has_kept_lock = False

    @asynccontextmanager
    async def holding_lock(self, addresses: str, ttl_s: float = 10.0) -> AsyncIterator[None]:
        async with await aconnect(addresses) as client:
            with suppress(LeaseLost):
                async with client.lock("bystander", ttl_s=ttl_s) as lease:
                    yield
                    self.has_kept_lock = not lease.lost()


async def fill_sets(client: AsyncClient) -> None:
    """Create the sets that `UNION` reads."""
    for key in ("left", "right"):
        words = [word for number in range(MEMBERS) for word in (str(number), f"{key} {number}")]
        await client.execute("ZADD", key, *words)


@asynccontextmanager
async def embedded_nodes(directory: Path) -> AsyncIterator[str]:
    """The addresses of three nodes that have the class `Worker`."""
    members = {f"n{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1)}
    with started(Host, list(members), members, directory) as servers:
        leader_of(servers)
        yield ",".join(members.values())


@asynccontextmanager
async def servers_with_narrow_links(directory: Path) -> AsyncIterator[str]:
    """The addresses of three servers. The bandwidth of clients is not limited."""
    async with ChaosCluster(directory, Random(0)) as cluster:
        await cluster.bootstrap(3)
        for sender, receiver in permutations(cluster.servers, 2):
            cluster.links.between(sender, receiver).bytes_per_s = LINK_BYTES_PER_S
        yield ",".join(cluster.operator_addresses().values())


async def call_for(workload: str, client: AsyncClient) -> Call:
    if workload == "method":
        return Worker.using(client).work
    if workload == "script":
        return partial(client.execute, "EVAL", SCRIPT, 1, "done")
    if workload == "built-in":
        await fill_sets(client)
        return partial(client.execute, *UNION)
    return partial(client.set, "large", VALUE)


async def row_for(call: Call, factor: float, client: AsyncClient, addresses: str, seconds: float) -> list[str]:
    capacity = await capacity_of(call, seconds / 4)
    bystander = Bystander()
    async with bystander.holding_lock(addresses, TIMEOUT_S):
        outcomes, took_s = await offer(call, factor * capacity, seconds)
        began = time.monotonic()
        await client.with_timeout(600).set("after", "1")
        free_s = time.monotonic() - began
    useful = outcomes["answered"] / took_s / capacity
    counts = [f"{outcomes[outcome]:,}" for outcome in ("answered", "refused", "failed")]
    unknown = outcomes["unknown"] / outcomes.total()
    lock = "kept" if bystander.has_kept_lock else "lost"
    return [f"{capacity:.1f}", f"{factor:g}", f"{useful:.0%}", *counts, f"{unknown:.1%}", lock, f"{1000 * free_s:,.0f}"]


async def measure(workload: str, directory: Path, seconds: float) -> list[list[str]]:
    servers = servers_with_narrow_links if workload == "narrow-link" else embedded_nodes
    async with servers(directory) as addresses, await aconnect(addresses, timeout_s=TIMEOUT_S) as client:
        call = await call_for(workload, client)
        await call()  # The first call takes longer, and would lower the capacity.
        return [[workload, *await row_for(call, factor, client, addresses, seconds)] for factor in FACTORS]


def pipelines_of(burst: str) -> list[list[bytes]]:
    """The requests of each connection."""
    if burst == "subscribers":
        return [[pack_request("PUBLISH", "news", "a short message")] * MESSAGES]
    words = [word for number in range(ZADDS * ZADD_MEMBERS) for word in (str(number), f"member {number}")]
    parts = [words[start : start + 2 * ZADD_MEMBERS] for start in range(0, len(words), 2 * ZADD_MEMBERS)]
    return [[pack_request("ZADD", f"set {key}", *part) for part in parts] for key in range(CONNECTIONS)]


async def run_pipeline(address: str, requests: list[bytes]) -> None:
    """Send requests whose replies have one line, on a new connection, and wait for the replies."""
    reader, writer = await asyncio.open_connection(host_of(address), port_of(address))
    try:
        writer.write(b"".join(requests))
        for _ in requests:
            reply = await reader.readline()
            assert reply.startswith((b"+", b":")), reply
    finally:
        writer.close()


async def longest_wait_s(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, load: asyncio.Future[list[None]]
) -> float:
    """The longest time that a SET on this connection takes until `load` is done."""
    longest_s = 0.0
    while not load.done():
        began = time.monotonic()
        writer.write(pack_request("SET", "other", "1"))
        reply = await reader.readline()
        assert reply == b"+OK\r\n", reply
        longest_s = max(longest_s, time.monotonic() - began)
        await asyncio.wait([load], timeout=PAUSE_S)
    await load
    return longest_s


async def measure_burst(burst: str, directory: Path, *, at_leader: bool) -> list[str]:
    pipelines = pipelines_of(burst)
    bystander = Bystander()
    loop = asyncio.get_running_loop()
    async with TcpCluster(3, data=directory, redis_port=0, config=RaftConfig()) as cluster, AsyncExitStack() as stack:
        await cluster.execute([b"SET", b"first", b"1"])
        assert cluster.leader is not None
        leader = cluster.leader[0]
        address = next(member.redis for member in cluster.members if (member.server_id == leader) == at_leader)
        for _ in range(SUBSCRIBERS if burst == "subscribers" else 0):
            subscriber, _ = await loop.create_connection(asyncio.Protocol, host_of(address), port_of(address))
            stack.callback(subscriber.close)
            subscriber.write(pack_request("SUBSCRIBE", "news"))
        reader, writer = await asyncio.open_connection(host_of(address), port_of(address))
        stack.callback(writer.close)
        async with bystander.holding_lock(",".join(member.address for member in cluster.members), TIMEOUT_S):
            began = time.monotonic()
            load = asyncio.gather(*(run_pipeline(address, requests) for requests in pipelines))
            waited_s = await longest_wait_s(reader, writer, load)
            took_s = time.monotonic() - began
    lock = "kept" if bystander.has_kept_lock else "lost"
    return [burst, "the leader" if at_leader else "a follower", f"{took_s:.1f}", f"{waited_s:.2f}", lock]


def show_overloads(workloads: list[str], seconds: float) -> None:
    rows = []
    for workload in workloads:
        with TemporaryDirectory() as directory:
            rows += asyncio.run(measure(workload, Path(directory), seconds))
    columns = ["calls", "capacity, 1/s", "load / capacity", "useful work", "answered", "refused", "other errors"]
    columns += ["unknown", "lock", "next SET, ms"]
    show(f"Overload: {seconds:g} s of calls with a timeout of {TIMEOUT_S:g} s", columns, rows)


def show_bursts(bursts: list[str]) -> None:
    rows = []
    for burst, at_leader in product(bursts, (True, False)):
        with TemporaryDirectory() as directory:
            rows.append(asyncio.run(measure_burst(burst, Path(directory), at_leader=at_leader)))
    show("Bursts of quick commands", ["burst", "sent to", "duration, s", "longest wait of a SET, s", "lock"], rows)


def main(seconds: float, chosen: Sequence[str] = WORKLOADS + BURSTS) -> None:
    logging.disable(logging.WARNING)
    if workloads := [name for name in chosen if name in WORKLOADS]:
        show_overloads(workloads, seconds)
    if bursts := [name for name in chosen if name in BURSTS]:
        show_bursts(bursts)


if __name__ == "__main__":
    names = WORKLOADS + BURSTS
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seconds", nargs="?", type=float, default=12.0, help="the duration of each load")
    parser.add_argument("--only", action="append", choices=names, help="run this workload; may be repeated")
    options = parser.parse_args()
    main(options.seconds, options.only or names)
