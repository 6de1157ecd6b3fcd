"""The time from killing the leader to the next successful write.

    python -m bench.failover [times] [words]      only the rows with all these words, such as: 20 TCP 5

Goal: with processes, a median of at most a tenth of the election timeout of 500 ms, since followers notice that the
leader's connections end. Nodes in one process wait for their timeouts of 150 to 300 ms. A cluster notifies its own
client when a node ends, so processes get a client that knows only their addresses.
"""

import asyncio
import os
import signal
import sys
from collections.abc import Awaitable, Callable
from functools import partial
from time import perf_counter

from bench.tables import show, summary
from tfraft import Event, EventKind, GrpcCluster, MemoryCluster, TcpCluster
from tfraft.client.sending.routing import ClusterClient
from tfraft.server.config.transports import client_of

Write = Callable[[list[bytes]], Awaitable[bytes]]
Processes = TcpCluster | GrpcCluster

SETTLE_S = 1.0
"""The pause before each kill, in which all nodes reconnect to the one that was restarted."""


async def kill_9(cluster: Processes, leader: str) -> None:
    """Kill the leader's process without notifying the cluster."""
    os.kill(cluster.pids[leader], signal.SIGKILL)


async def seconds_to_next_write(
    cluster: MemoryCluster | Processes, write: Write, kill: Callable[[str], Awaitable[None]]
) -> float:
    """Kill the leader and write. Returns after another server leads and the old leader follows it."""
    await asyncio.sleep(SETTLE_S)
    # Afterwards, the client is connected to the leader.
    await write([b"SET", b"before", b"1"])
    follows = asyncio.Event()
    ended = asyncio.Event()
    assert cluster.leader is not None
    leader, term = cluster.leader

    def observe(event: Event) -> None:
        if event.kind is EventKind.STOPPED:
            ended.set()
        elif event.kind is EventKind.FOLLOWER and event.server_id == leader and event.term > term:
            follows.set()

    cluster.observe(observe)
    began = perf_counter()
    await kill(leader)
    await write([b"SET", b"after", b"1"])
    took_s = perf_counter() - began
    await ended.wait()
    await cluster.start_node(leader)
    await follows.wait()
    return took_s


async def in_one_process(times: int) -> list[float]:
    """Nodes within one process."""
    async with MemoryCluster(3) as cluster:
        return [await seconds_to_next_write(cluster, cluster.execute, cluster.kill_node) for _ in range(times)]


async def between_processes(kind: type[Processes], servers: int, times: int) -> list[float]:
    """Nodes in separate processes, with a client that only knows their addresses."""
    async with kind(servers) as cluster:
        addresses = {member.server_id: member.address for member in cluster.members}
        client = ClusterClient(client_of(kind.transport), addresses)
        try:
            kill = partial(kill_9, cluster)
            return [await seconds_to_next_write(cluster, client.execute, kill) for _ in range(times)]
        finally:
            await client.close()


CLUSTERS: dict[str, Callable[[int], Awaitable[list[float]]]] = {
    "one process": in_one_process,
    "3 processes, TCP": partial(between_processes, TcpCluster, 3),
    "5 processes, TCP": partial(between_processes, TcpCluster, 5),
    "3 processes, gRPC": partial(between_processes, GrpcCluster, 3),
    "5 processes, gRPC": partial(between_processes, GrpcCluster, 5),
}


async def main(times: int, words: list[str]) -> None:
    """Measure each kind of cluster whose name has all these words, and print a table."""
    rows = []
    for name, measure in CLUSTERS.items():
        if all(word in name for word in words):
            pauses_s = await measure(times)
            rows.append([name, *summary(pauses_s, " s")])
    show(f"From kill -9 of the leader to the next answered write, {times} times", ["", "median", "90 %", "most"], rows)


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]) if len(sys.argv) > 1 else 20, sys.argv[2:]))
