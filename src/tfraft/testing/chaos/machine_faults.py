"""Faults of machines: a wrong clock, too few file descriptors, or too little memory."""

import asyncio
import resource
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.fault_definition import ChaosFault, names_of, random_server, wait_random_duration
from tfraft.testing.chaos.server_process import LaunchOptions

FAKETIME: Final = ("/usr/lib/*/faketime/libfaketime.so.1", "/usr/lib*/faketime/libfaketime.so.1")
JUMPS_S: Final = (-7200, -60, -1, 1, 60, 7200)
"""The possible offsets of the wall clock."""
JUMPS: Final = 4
"""How often the offset changes during one fault."""
SPARE_BYTES: Final = (0, 1 << 20)
"""The extra memory that a server can allocate before requests fail."""


def faketime() -> Path | None:
    """The path of libfaketime, which changes the time for a process; None if it is not installed."""
    for pattern in FAKETIME:
        for path in Path("/").glob(pattern.lstrip("/")):
            return path
    return None


def faketime_obstacle() -> str:
    """Why clocks cannot be changed here; empty if they can."""
    return "" if faketime() else "libfaketime is not installed (Debian: faketime)"


def limit_obstacle() -> str:
    """Why the limits of another process cannot be changed here; empty if they can."""
    return "" if hasattr(resource, "prlimit") else "it needs Linux"


async def clock(cluster: ChaosCluster, rng: Random) -> str:
    """Make the wall clock of a server jump back and forth. Its monotonic clock is not affected."""
    victim = random_server(cluster, rng)
    description = names_of(cluster, [victim])
    offset_file = cluster.directory / f"{victim}.clock"
    offset_file.write_text("+0")
    with_faketime = LaunchOptions(
        environ={
            "LD_PRELOAD": str(faketime()),
            "FAKETIME_TIMESTAMP_FILE": str(offset_file),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }
    )
    jumps = [rng.choice(JUMPS_S) for _ in range(JUMPS)]
    await cluster.servers[victim].stop()
    await cluster.restart([victim], with_faketime)
    for jump_s in jumps:
        offset_file.write_text(f"{jump_s:+d}")
        await asyncio.sleep(2 * rng.random())
    await cluster.servers[victim].stop()
    await cluster.restart([victim])
    return f"{description} by {' '.join(f'{jump_s:+d}' for jump_s in jumps)} s"


async def files(cluster: ChaosCluster, rng: Random) -> str:
    """Keep a server from opening files, and thus connections, for a while."""
    victim = random_server(cluster, rng)
    return await limit_resource(cluster, rng, victim, resource.RLIMIT_NOFILE, open_files(cluster.servers[victim].pid))


async def memory(cluster: ChaosCluster, rng: Random) -> str:
    """Limit the memory of a server for a while. The server may exit, but must not continue half broken."""
    victim = random_server(cluster, rng)
    limit = memory_of(cluster.servers[victim].pid) + rng.choice(SPARE_BYTES)
    return await limit_resource(cluster, rng, victim, resource.RLIMIT_AS, limit)


async def limit_resource(cluster: ChaosCluster, rng: Random, victim: ServerId, resource_id: int, limit: int) -> str:
    """Limit a resource of a server for a while."""
    description = names_of(cluster, [victim])
    pid = cluster.servers[victim].pid
    soft, hard = resource.prlimit(pid, resource_id)
    resource.prlimit(pid, resource_id, (limit, hard))
    await wait_random_duration(rng)
    with suppress(ProcessLookupError):
        resource.prlimit(pid, resource_id, (soft, hard))
    if not await cluster.has_survived(victim):
        await cluster.restart([victim])
    return description


def open_files(pid: int) -> int:
    """The number of open files of a process."""
    return len(list(Path(f"/proc/{pid}/fd").iterdir()))


def memory_of(pid: int) -> int:
    """The virtual memory of a process, in bytes."""
    pages = Path(f"/proc/{pid}/statm").read_text().split()[0]
    return int(pages) * resource.getpagesize()


FAULTS: Final = (
    ChaosFault("clock", "the wall clock of a server jumps by up to two hours", clock, faketime_obstacle),
    ChaosFault("files", "a server cannot open more files for a while", files, limit_obstacle),
    ChaosFault("memory", "a server gets almost no more memory for a while", memory, limit_obstacle),
)
