"""Disk faults: failing, slow and full disks, crashes during a write, and power failures."""

import asyncio
import shutil
from collections.abc import Sequence
from contextlib import suppress
from random import Random
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.errors import Unavailable
from tfraft.support.system.futures import wait_at_most
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.disks import loop_device_obstacle
from tfraft.testing.chaos.fault_definition import (
    ChaosFault,
    names_of,
    random_server,
    random_servers,
    wait_random_duration,
)
from tfraft.testing.chaos.strace import FILE_SYSCALLS, strace_obstacle, syscall_fault

MAX_CALLS_AHEAD: Final = 60
"""The fault hits a random one of the next system calls, at most this many calls ahead."""
EXIT_TIMEOUT_S: Final = 5.0
"""How long to wait for the server to exit because of a fault. After that, the fault is withdrawn."""
DELAYS_MS: Final = (5, 50, 400)
DISK_FAILED: Final = 1
"""The exit code of a server after a disk failure (docs/reference/servers.md)."""


async def crash(cluster: ChaosCluster, rng: Random) -> str:
    """Kill a server while it changes a file."""
    victim = random_server(cluster, rng)
    syscall = rng.choice(FILE_SYSCALLS)
    description = f"{names_of(cluster, [victim])} at a {syscall}"
    await tamper_until_exit(cluster, victim, syscall, f"signal=KILL:when={rng.randint(1, MAX_CALLS_AHEAD)}")
    await cluster.servers[victim].kill()
    await cluster.restart([victim])
    return description


async def fail(cluster: ChaosCluster, rng: Random) -> str:
    """Make a file operation fail once: the server must exit, and report the reason (§3.8)."""
    victim = random_server(cluster, rng)
    syscall = rng.choice(FILE_SYSCALLS)
    error = rng.choice(("EIO", "ENOSPC"))
    description = f"{names_of(cluster, [victim])}: {error} from {syscall}"
    await tamper_until_exit(cluster, victim, syscall, f"error={error}:when={rng.randint(1, MAX_CALLS_AHEAD)}")
    await restart_after_disk_error(cluster, victim)
    return description


async def tamper_until_exit(cluster: ChaosCluster, victim: ServerId, syscall: str, action: str) -> None:
    """Tamper with a system call, and wait until the server has exited, or until `EXIT_TIMEOUT_S` is over."""
    with suppress(Unavailable, TimeoutError):  # It may end before strace is attached, or not make such a call.
        async with syscall_fault(cluster.servers[victim].pid, syscall, action), asyncio.timeout(EXIT_TIMEOUT_S):
            await cluster.servers[victim].wait_for_exit()


async def restart_after_disk_error(cluster: ChaosCluster, victim: ServerId) -> None:
    """Restart a server if it has ended because of its disk. Raises Unavailable if it ended for another reason."""
    server = cluster.servers[victim]
    if not await cluster.has_survived(victim):
        if server.exit_code != DISK_FAILED:
            raise Unavailable(f"{victim} ended with {server.exit_code} when its disk failed: {server.last_log_line()}")
        await cluster.restart([victim])


async def slow(cluster: ChaosCluster, rng: Random) -> str:
    """Delay each sync of a server."""
    victim = random_server(cluster, rng)
    delay_ms = rng.choice(DELAYS_MS)
    description = f"{names_of(cluster, [victim])} by {delay_ms} ms"
    async with syscall_fault(cluster.servers[victim].pid, "fdatasync", f"delay_exit={delay_ms}ms"):
        await wait_random_duration(rng)
    return description


async def full(cluster: ChaosCluster, rng: Random) -> str:
    """Fill the disk of a server for a while."""
    victim = random_server(cluster, rng)
    description = names_of(cluster, [victim])
    cluster.disks[victim].fill()
    try:
        await wait_at_most(EXIT_TIMEOUT_S, cluster.servers[victim].wait_for_exit())
    finally:
        cluster.disks[victim].free()
    await restart_after_disk_error(cluster, victim)
    return description


async def power(cluster: ChaosCluster, rng: Random) -> str:
    """Cut the power of any number of servers at the same time: data that they have not synced are lost."""
    size = len(cluster.servers)
    majority = size // 2 + 1
    victims = random_servers(cluster, rng, rng.choice((1, majority, size)))
    return await power_failure_of(cluster, rng, victims)


async def power_failure_of(cluster: ChaosCluster, rng: Random, victims: Sequence[ServerId]) -> str:
    """Cut the power of these servers, and restore it after a while."""
    description = names_of(cluster, victims)
    await asyncio.gather(*(cluster.disks[victim].cut_power() for victim in victims))
    await asyncio.gather(*(cluster.servers[victim].kill() for victim in victims))
    await wait_random_duration(rng)
    for victim in victims:
        await cluster.disks[victim].restore_power()
    await cluster.restart(victims)
    return description


def power_failure_obstacle() -> str:
    """Why power failures cannot be simulated here; empty if they can."""
    if obstacle := loop_device_obstacle():
        return obstacle
    return "" if shutil.which("xfs_io") else "xfs_io is not installed (Debian: xfsprogs)"


FAULTS: Final = (
    ChaosFault("crash", "a server is killed while it changes its files", crash, strace_obstacle),
    ChaosFault("disk-error", "a write, a sync or a rename fails once", fail, strace_obstacle),
    ChaosFault("disk-slow", "every sync of a server takes longer", slow, strace_obstacle),
    ChaosFault("disk-full", "the disk of a server is full for a while", full, loop_device_obstacle, needs_disk=True),
    ChaosFault("power", "servers lose power and all unsynced data", power, power_failure_obstacle, needs_disk=True),
)
