"""The memory used by a node with many keys.

    python -m bench.memory [keys]

100,000 keys of 100 bytes, each written by one SET: the log contains them as well, until it is compacted. `snapshot` is
the value after a snapshot was saved. Nodes in one process share its memory, so the figures are a third of it.
"""

import asyncio
import sys
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from os import getpid
from pathlib import Path
from statistics import mean

from bench.tables import show
from tfraft import MemoryCluster, TcpCluster
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.node.reporting.status import NodeStatus

VALUE_BYTES = 100
CALLERS = 64
NODES = 3


def rss_mb(pid: int, field: str = "VmRSS") -> float:
    """The current (`VmRSS`) or maximum (`VmHWM`) memory of a process, in MB."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    (line,) = [line for line in lines if line.startswith(f"{field}:")]
    return int(line.split()[1]) * 1024 / 1e6


async def fill(cluster: MemoryCluster | TcpCluster, keys: int) -> None:
    """Write all keys, and wait until every node has applied them."""
    numbers = iter(range(keys))

    async def write() -> None:
        for number in numbers:
            await cluster.execute([b"SET", b"key:%d" % number, b"%0*d" % (VALUE_BYTES, number)])

    await asyncio.gather(*(write() for _ in range(CALLERS)))
    while len({status.last_applied for status in await statuses(cluster)}) > 1:  # noqa: ASYNC110 -- elsewhere
        await asyncio.sleep(0.05)


async def statuses(cluster: MemoryCluster | TcpCluster) -> list[NodeStatus]:
    """The status of each node."""
    return [status for member in cluster.members if (status := await cluster.status(member.server_id))]


async def between_processes(keys: int) -> list[float]:
    """The mean of three processes: empty, full, after a snapshot, maximum."""
    async with TcpCluster(NODES) as cluster:
        await cluster.set("k", "v")
        pids = cluster.pids.values()
        empty = mean(map(rss_mb, pids))
        await fill(cluster, keys)
        full = mean(map(rss_mb, pids))
        for member in cluster.members:
            admin = AdminClient(member.address)
            async for _ in admin.backup():
                pass
            await admin.close()
        return [empty, full, mean(map(rss_mb, pids)), mean(rss_mb(pid, "VmHWM") for pid in pids)]


async def in_one_process(keys: int, state: str) -> list[float]:
    """A third of this process: before nodes are started, full, maximum. Must run in a new process."""
    empty = rss_mb(getpid())
    async with MemoryCluster(NODES, state=state) as cluster:
        await fill(cluster, keys)
        full = rss_mb(getpid())
    return [value / NODES for value in (empty, full, float("nan"), rss_mb(getpid(), "VmHWM"))]


def measure_in_one_process(keys: int, state: str) -> list[float]:
    """Runs in a new process."""
    return asyncio.run(in_one_process(keys, state))


def measure_between_processes(keys: int) -> list[float]:
    """Here the nodes themselves are new processes."""
    return asyncio.run(between_processes(keys))


CLUSTERS: dict[str, Callable[[int], list[float]]] = {
    "one process, state in memory": partial(measure_in_one_process, state="memory"),
    "three processes, write-ahead log": measure_between_processes,
}


def main(keys: int) -> None:
    """Measure each kind of cluster and print a table."""
    rows = []
    for name, measure in CLUSTERS.items():
        with ProcessPoolExecutor(1, mp_context=get_context("spawn")) as pool:
            empty, full, compacted, most = pool.submit(measure, keys).result()
        cells = ["" if value != value else f"{value:,.0f} MB" for value in (empty, full, compacted, most)]
        rows.append([name, *cells, f"{(full - empty) * 1e6 / keys:,.0f} bytes"])
    columns = ["", "empty", "full", "snapshot", "at most", "for each key"]
    show(f"Memory of each of {NODES} nodes with {keys:,} keys of {VALUE_BYTES} bytes", columns, rows)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 100_000)
