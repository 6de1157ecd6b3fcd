"""The CPU time of the Python client and of redis-py, against the same server, and what idle clients cost the server.

    python -m bench.client [calls]

Goals: at most 1.2 times redis-py for the import and for asynchronous calls, and twice for blocking calls; less than a
tenth of a core for 1,000 idle clients.
"""

import asyncio
import os
import resource
import subprocess
import sys
from collections.abc import Awaitable, Callable
from pathlib import Path
from time import process_time

import redis
import redis.asyncio

import tfraft
from bench.tables import show

ROUNDS = 5
IDLE_CLIENTS = 1_000
IDLE_S = 5.0


def start_s(program: str) -> float:
    """The CPU time of a new process that runs `program`."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([sys.executable, "-c", program], check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def blocking_s(call: Callable[[], object], calls: int) -> float:
    """The CPU time of all threads per call."""
    began = process_time()
    for _ in range(calls):
        call()
    return (process_time() - began) / calls


async def awaited_s(call: Callable[[], Awaitable[object]], calls: int) -> float:
    """The CPU time per call."""
    began = process_time()
    for _ in range(calls):
        await call()
    return (process_time() - began) / calls


def row(name: str, rounds: list[tuple[float, float]], scale: float, unit: str) -> list[str]:
    """The best round of each client, and their ratio."""
    ours, theirs = (min(times) for times in zip(*rounds, strict=True))
    return [name, f"{ours * scale:,.0f} {unit}", f"{theirs * scale:,.0f} {unit}", f"{ours / theirs:.2f}"]


def blocking_rows(address: str, url: str, calls: int) -> list[list[str]]:
    """Measure the start and the blocking clients."""
    programs = (
        f"import tfraft\nwith tfraft.connect({address!r}) as client: client.get('k')",
        f"import redis\nwith redis.from_url({url!r}) as client: client.get('k')",
    )
    starts = [(start_s(programs[0]), start_s(programs[1])) for _ in range(ROUNDS)]
    with tfraft.connect(address) as ours, redis.Redis.from_url(url) as theirs:
        sets = [
            (blocking_s(lambda: ours.set("k", "v"), calls), blocking_s(lambda: theirs.set("k", "v"), calls))
            for _ in range(ROUNDS)
        ]
        gets = [
            (blocking_s(lambda: ours.get("k"), calls), blocking_s(lambda: theirs.get("k"), calls))
            for _ in range(ROUNDS)
        ]
    return [
        row("import and first call", starts, 1e3, "ms"),
        row("blocking GET", gets, 1e6, "µs"),
        row("blocking SET", sets, 1e6, "µs"),
    ]


async def awaited_rows(address: str, url: str, calls: int) -> list[list[str]]:
    """Measure the clients for asyncio."""
    async with await tfraft.aconnect(address) as ours, redis.asyncio.Redis.from_url(url) as theirs:
        sets = [
            (await awaited_s(lambda: ours.set("k", "v"), calls), await awaited_s(lambda: theirs.set("k", "v"), calls))
            for _ in range(ROUNDS)
        ]
        gets = [
            (await awaited_s(lambda: ours.get("k"), calls), await awaited_s(lambda: theirs.get("k"), calls))
            for _ in range(ROUNDS)
        ]
    return [row("async GET", gets, 1e6, "µs"), row("async SET", sets, 1e6, "µs")]


async def share_of_a_core(pid: int) -> float:
    """The CPU use of a process during the next seconds."""

    def used_s() -> float:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    before_s = used_s()
    await asyncio.sleep(IDLE_S)
    return (used_s() - before_s) / IDLE_S


async def main(calls: int) -> None:
    """Measure against a cluster of one process, and print the tables."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    async with tfraft.TcpCluster(1, redis_port=0) as cluster:
        (member,) = cluster.members
        address, url = member.address, f"redis://{member.redis}"
        rows = await asyncio.to_thread(blocking_rows, address, url, calls) + await awaited_rows(address, url, calls)
        show(f"CPU time of the client, best of {ROUNDS} rounds", ["", "tf-raft", "redis-py", "ratio"], rows)
        (pid,) = cluster.pids.values()
        alone = await share_of_a_core(pid)
        clients = [await tfraft.aconnect(address) for _ in range(IDLE_CLIENTS)]
        crowded = await share_of_a_core(pid)
        await asyncio.gather(*(client.close() for client in clients))
    rows = [["no clients", f"{alone:.1%}"], [f"{IDLE_CLIENTS:,} idle clients", f"{crowded:.1%}"]]
    show("CPU use of the server", ["", "of a core"], rows)


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]) if len(sys.argv) > 1 else 2_000))
