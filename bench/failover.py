"""The time from killing the leader to the next successful write.

    python -m bench.failover [times]

Goal: within 1 s in one process, where election timeouts are 150 to 300 ms, and a median within 1 s with processes,
where they are 500 to 1,000 ms. A cluster notifies its own client when a node ends; other clients have to detect it.
"""

import asyncio
import os
import signal
import sys
from collections.abc import Awaitable, Callable
from time import perf_counter

from bench.tables import show, summary
from tfraft import Event, EventKind, MemoryCluster, TcpCluster
from tfraft.adapters.network.grpc.server import connect
from tfraft.client.sending.routing import ClusterClient

Write = Callable[[list[bytes]], Awaitable[bytes]]


async def kill_9(cluster: TcpCluster, leader: str) -> None:
    """Kill the leader's process without notifying the cluster."""
    os.kill(cluster.pids[leader], signal.SIGKILL)


async def seconds_to_next_write(
    cluster: MemoryCluster | TcpCluster, write: Write, kill: Callable[[str], Awaitable[None]]
) -> float:
    """Kill the leader and write. Returns after another server leads and the old leader follows it."""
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
    # The client is already connected to this leader.
    await write([b"SET", b"before", b"1"])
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


async def between_processes(times: int) -> list[float]:
    """Nodes in separate processes, with the client of their cluster."""
    async with TcpCluster(3) as cluster:
        return [
            await seconds_to_next_write(cluster, cluster.execute, lambda leader: kill_9(cluster, leader))
            for _ in range(times)
        ]


async def from_elsewhere(times: int) -> list[float]:
    """Nodes in separate processes, with a client that only knows their addresses."""
    async with TcpCluster(3) as cluster:
        client = ClusterClient(connect, {member.server_id: member.address for member in cluster.members})
        try:
            return [
                await seconds_to_next_write(cluster, client.execute, lambda leader: kill_9(cluster, leader))
                for _ in range(times)
            ]
        finally:
            await client.close()


CLUSTERS: dict[str, Callable[[int], Awaitable[list[float]]]] = {
    "one process": in_one_process,
    "three processes": between_processes,
    "three processes, a client from elsewhere": from_elsewhere,
}


async def main(times: int) -> None:
    """Measure each kind of cluster and print a table."""
    rows = [[name, *summary(await measure(times), " s")] for name, measure in CLUSTERS.items()]
    show(f"From kill -9 of the leader to the next answered write, {times} times", ["", "median", "90 %", "most"], rows)


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]) if len(sys.argv) > 1 else 20))
