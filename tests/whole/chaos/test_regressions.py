"""Scenarios that caused data loss in other systems, reproduced with real processes."""

import asyncio
import signal
from contextlib import suppress
from pathlib import Path

import pytest

from tests.support.chaos_clusters import wait_for_leader
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM
from tests.whole.chaos.checked_runs import SMALL, answered, checked_run, short_and_long
from tfraft.core.config import RaftConfig
from tfraft.testing.chaos.chaos_cluster import ChaosCluster, wait_until
from tfraft.testing.chaos.damage_faults import Damage, flip_bit, truncate
from tfraft.testing.chaos.machine_faults import memory_of
from tfraft.testing.chaos.plan import ChaosPlan
from tfraft.testing.chaos.process_faults import kill_and_restart
from tfraft.testing.chaos.run_recorder import RunRecorder
from tfraft.tools.bench.redis_connection import connect
from tfraft.tools.bench.workload import pack_request

resource = pytest.importorskip("resource", reason="needs Linux or macOS: Windows has no resource")

pytestmark = pytest.mark.process


@short_and_long("times", 3, 30)
def test_simultaneous_restart_of_all_servers_loses_no_committed_entry(tmp_path: Path, times: int) -> None:
    """PySyncObj 84: votes and terms were lost, and a new leader overwrote acknowledged entries."""

    async def scenario(cluster: ChaosCluster, recorder: RunRecorder) -> None:
        for _ in range(times):
            await answered(recorder, 300)
            await kill_and_restart(cluster, cluster.rng, list(cluster.servers))
        await answered(recorder, 300)

    checked_run(ChaosPlan(options=SMALL), tmp_path, scenario, least_operations=300 * times)


PLACES: list[tuple[Damage, str]] = [
    (flip_bit, "*.wal"),
    (truncate, "*.snapshot"),
    (truncate, "*.wal"),
    (flip_bit, "*.snapshot"),
    (flip_bit, "metadata.json"),
    (truncate, "metadata.json"),
]


@short_and_long("places", PLACES[:2], PLACES * 3)
def test_damaged_server_and_outdated_server_cannot_form_a_majority(
    tmp_path: Path, places: list[tuple[Damage, str]]
) -> None:
    """NATS 7549: after a bit flip or truncation, one server lacks the latest writes, and so does another that lags
    behind. Their majority must wait for the third server."""

    async def scenario(cluster: ChaosCluster, recorder: RunRecorder) -> None:
        for damage, pattern in places:
            await answered(recorder, 200)
            away, damaged, sound = cluster.rng.sample(list(cluster.servers), 3)
            await cluster.servers[away].kill()
            await answered(recorder, 200)
            await asyncio.gather(cluster.servers[damaged].kill(), cluster.servers[sound].kill())
            damage(latest(cluster.data(damaged), pattern), cluster.rng)
            await cluster.restart([damaged, away])
            await no_leader_for(cluster, 3.0)
            await cluster.restart([sound])
            await cluster.wait_until_healthy()

    checked_run(ChaosPlan(options=SMALL), tmp_path, scenario, least_operations=400 * len(places))


def latest(directory: Path, pattern: str) -> Path:
    """The last file of this kind with data, since the next segment is created before it is used."""
    return max(path for path in directory.glob(pattern) if path.read_bytes()[64:].strip(b"\0"))


async def no_leader_for(cluster: ChaosCluster, seconds: float) -> None:
    """Check that no leader is elected for several election timeouts."""
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            while True:
                assert await cluster.leader() is None


ROOM_BYTES = 8 << 20
"""The size of the commands after which a snapshot is taken and the log compacted."""
WINDOW_BYTES = 8 * RaftConfig().max_inflight_bytes
"""The entries in flight, with their encoded copies and the noise of the allocator."""


@short_and_long("seconds", 6.0, 60.0)
def test_leader_memory_for_a_paused_follower_is_limited_to_the_window(tmp_path: Path, seconds: float) -> None:
    """Under full load, a leader that buffers everything for it would grow without limit."""
    options = ("--snapshot-log-bytes", str(ROOM_BYTES), "--keep-entries", "100")

    async def scenario(cluster: ChaosCluster, recorder: RunRecorder) -> None:
        leader = await wait_for_leader(cluster)
        follower = next(server_id for server_id in cluster.servers if server_id != leader.server_id)
        await asyncio.sleep(seconds)
        before = resident_bytes(cluster.servers[leader.server_id].pid)
        cluster.servers[follower].send(signal.SIGSTOP)
        most = 0
        for _ in range(20):
            await asyncio.sleep(seconds / 20)
            most = max(most, resident_bytes(cluster.servers[leader.server_id].pid))
        cluster.servers[follower].send(signal.SIGCONT)
        print(f"{before:,} bytes, then up to {most - before:,} more")
        assert most - before <= WINDOW_BYTES + ROOM_BYTES
        await wait_for_leader(cluster)

    checked_run(ChaosPlan(clients=24, think_s=0.0, options=options), tmp_path, scenario, least_operations=1000)


@pytest.mark.slow
def test_follower_without_memory_for_an_entry_stops(tmp_path: Path) -> None:
    """It once treated the failed allocation as an error of the command, and continued with a different state, with
    which it could have become leader."""

    async def scenario(cluster: ChaosCluster, recorder: RunRecorder) -> None:
        leader = await wait_for_leader(cluster)
        follower = next(server_id for server_id in cluster.servers if server_id != leader.server_id)
        server = cluster.servers[follower]
        async with connect(cluster.redis_addresses[leader.server_id]) as connection:
            # Memory for received data, which is not returned to the system.
            assert await connection.execute(pack_request("SET", "largest", b"x" * 3_000_000)) == [b"OK"]
            soft, hard = resource.prlimit(server.pid, resource.RLIMIT_AS)
            resource.prlimit(server.pid, resource.RLIMIT_AS, (memory_of(server.pid) + 4_000_000, hard))
            for number in range(30):
                assert await connection.execute(pack_request("SET", f"large:{number}", b"x" * 300_000)) == [b"OK"]
        with suppress(TimeoutError):
            async with asyncio.timeout(1.0):
                await server.wait_for_exit()
        if server.is_running:  # It may lack memory even for received data; then it only lags behind.
            with suppress(ProcessLookupError):
                resource.prlimit(server.pid, resource.RLIMIT_AS, (soft, hard))
            goal = (await wait_for_leader(cluster)).commit_index

            async def has_ended_or_caught_up() -> bool:  # It may be in the middle of its shutdown.
                status = await cluster.status(follower)
                return not server.is_running or (status is not None and status.last_applied >= goal)

            await wait_until(has_ended_or_caught_up, DEADLINE_S, lambda: f"{follower} to end or to catch up")
        if not server.is_running:
            assert "needs a restart: MemoryError()" in server.last_log_line()
            await cluster.restart([follower])

    checked_run(ChaosPlan(clients=2, options=(CALM,)), tmp_path, scenario, least_operations=1)


def resident_bytes(pid: int) -> int:
    """The memory usage of a process."""
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * resource.getpagesize()
