"""Damages files of a server. Afterwards, the other servers restore the lost data, or the server is replaced."""

import asyncio
from collections.abc import Callable
from functools import partial
from pathlib import Path
from random import Random
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.errors import Unavailable
from tfraft.testing.chaos.chaos_cluster import TIMEOUT_S, ChaosCluster, wait_until
from tfraft.testing.chaos.fault_definition import ChaosFault, names_of, random_server
from tfraft.testing.chaos.membership_faults import replace_server

BAD_DATA_EXIT_CODES: Final = (2, 7)
"""The exit codes of a server that refuses to start with its data (docs/reference/servers.md)."""

Damage = Callable[[Path, Random], str]
"""Damages a file; returns a short description."""


def flip_bit(path: Path, rng: Random) -> str:
    """Flip one bit, before any trailing zeros if possible."""
    data = bytearray(path.read_bytes())
    offset = rng.randrange(len(data.rstrip(b"\0")) or len(data))
    data[offset] ^= 1 << rng.randrange(8)
    path.write_bytes(data)
    return f"a bit of byte {offset}"


def truncate(path: Path, rng: Random) -> str:
    """Cut off the end of a file."""
    size = path.stat().st_size
    kept_bytes = rng.randrange(size)
    with path.open("r+b") as file:
        file.truncate(kept_bytes)
    return f"all but {kept_bytes} of {size} bytes"


def delete(path: Path, rng: Random) -> str:
    """Delete a file."""
    path.unlink()
    return "all"


async def damage_random_file(cluster: ChaosCluster, rng: Random, damage: Damage) -> str:
    """Damage a file of a stopped server, then wait until it, or a replacement, is a voter with all data."""
    victim = random_server(cluster, rng)
    description = names_of(cluster, [victim])
    await cluster.servers[victim].kill()
    files = sorted(path for path in cluster.disks[victim].data.rglob("*") if path.is_file() and path.stat().st_size)
    path = rng.choice(files)
    description = f"{description}: {damage(path, rng)} of {path.relative_to(cluster.disks[victim].data)}"
    await cluster.servers[victim].start()
    if await is_repaired(cluster, victim):
        return description
    return f"{description}; {await replace_server(cluster, victim)}"


async def is_repaired(cluster: ChaosCluster, server_id: ServerId) -> bool:
    """Wait until this server is a voter again, and return True; False if it exits because it cannot use its data."""

    async def is_decided() -> bool:
        if not cluster.servers[server_id].is_running:
            return True
        status = await cluster.status(server_id)
        leader = await cluster.leader()
        if status is None or leader is None:
            return False
        return not status.repairing and server_id in leader.voters

    await wait_until(is_decided, TIMEOUT_S, lambda: f"{server_id} to be repaired")
    server = cluster.servers[server_id]
    if server.is_running:
        return True
    if server.exit_code not in BAD_DATA_EXIT_CODES:
        raise Unavailable(
            f"{server_id} ended with {server.exit_code} because of damaged data: {server.last_log_line()}"
        )
    return False


async def wipe(cluster: ChaosCluster, rng: Random) -> str:
    """Delete all data of a server. It must not come back under its id, and is replaced."""
    victim = random_server(cluster, rng)
    description = names_of(cluster, [victim])
    server = cluster.servers[victim]
    await server.kill()
    for path in sorted(cluster.disks[victim].data.rglob("*"), reverse=True):
        if path.is_file():
            path.unlink()
        else:
            path.rmdir()
    await server.start()
    async with asyncio.timeout(TIMEOUT_S):
        code = await server.wait_for_exit()
    if code not in BAD_DATA_EXIT_CODES:
        raise Unavailable(f"{victim} ended with {code} after losing its data: {server.last_log_line()}")
    return f"{description}; {await replace_server(cluster, victim)}"


FAULTS: Final = (
    ChaosFault("bit-flip", "a bit flips in a file of a server", partial(damage_random_file, damage=flip_bit)),
    ChaosFault("cut-file", "a file of a server is truncated", partial(damage_random_file, damage=truncate)),
    ChaosFault("lose-file", "a file of a server is deleted", partial(damage_random_file, damage=delete)),
    ChaosFault("wipe", "a server loses all its data, and is replaced", wipe),
)
