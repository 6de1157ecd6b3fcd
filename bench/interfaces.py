"""Times the main features through each interface: `python -m bench.interfaces [WORD …]`.

Each row does the same work with tf-raft and a peer, in turns, on a small or a large input. It compares the CPU time
of all processes, and the worst ratio comes first. With words, only the rows that contain one of them run.
Needs Linux, etcd, etcdctl, redis-server, redis-cli and redis-benchmark.
"""

import resource
import sys
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from time import clock_gettime, process_time

from bench.interface_rows import FEATURES, Row, Side, Systems
from bench.tables import show

ROUNDS = 3


def cpu_s(side: Side) -> float:
    """The CPU time so far of this process, of its children that have ended, and of the servers of `side`."""
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    servers = side.servers.processes if side.servers else []
    # Python lacks `clock_getcpuclockid`, which computes this number. The times in /proc count only in steps of 10 ms.
    servers_s = sum(clock_gettime(~server.pid << 3 | 2) for server in servers)
    return process_time() + ended.ru_utime + ended.ru_stime + servers_s


def time_of(side: Side) -> float:
    """The CPU time of one operation."""
    side.prepare()
    began_s = cpu_s(side)
    for _ in range(side.runs):
        side.run()
    return (cpu_s(side) - began_s) / side.runs


def measure(row: Row) -> tuple[float, float]:
    """The median times of tf-raft and of the peer. The first round only warms up."""
    rounds = [(time_of(row.ours), time_of(row.peer)) for _ in range(ROUNDS + 1)]
    ours_s, peer_s = zip(*rounds[1:], strict=True)
    return median(ours_s), median(peer_s)


def main(words: list[str]) -> None:
    """Measure the rows that contain one of `words`, or all, and print the table."""
    results = []
    with TemporaryDirectory() as directory, ExitStack() as stack:
        systems = Systems(Path(directory), stack)
        for feature in FEATURES:
            chosen = (row for row in feature(systems) if not words or any(word in row.name for word in words))
            results += [(row, *measure(row)) for row in chosen]
    results.sort(key=lambda result: result[2] / result[1])
    cells = [
        [row.name, f"{ours_s * 1000:,.3f}", row.peer.name, f"{peer_s * 1000:,.3f}", f"{ours_s / peer_s:.1f}"]
        for row, ours_s, peer_s in results
    ]
    show(f"CPU time of all processes, median of {ROUNDS} rounds", ["", "ms", "peer", "ms", "ratio"], cells)


if __name__ == "__main__":
    main(sys.argv[1:])
