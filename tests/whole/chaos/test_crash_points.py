"""A server is killed at each of its writes, syncs and renames: no acknowledged data are lost (§3.8).

It is the only member of its cluster, so no other server can restore lost data.
"""

import os
from pathlib import Path

import pytest

from tests.support.programs import require
from tests.support.recorder import DEADLINE_S
from tests.whole.chaos.checked_runs import checked_run, short_and_long
from tfraft.core.requests import AddServer, AnswerStatus, UpdateServer
from tfraft.testing.chaos.chaos_cluster import ChaosCluster, wait_until
from tfraft.testing.chaos.plan import ChaosPlan
from tfraft.testing.chaos.run_recorder import RunRecorder
from tfraft.testing.chaos.server_process import LaunchOptions
from tfraft.testing.chaos.strace import strace_obstacle

pytestmark = pytest.mark.process

CALLS = ("pwrite64", "fdatasync", "write", "fsync", "rename")
# The first calls repair the log and record that the server runs; saves, snapshots and segments follow.
NUMBERS = (1, 2, 3, 4, 5, 6, 8, 10, 13, 17, 22, 30)
POINTS = [(call, number) for number in NUMBERS for call in CALLS]

# Each twentieth write causes a snapshot, and with it a few syncs and renames.
OPTIONS = ("--snapshot-log-entries", "20", "--keep-entries", "5")
MEMBER = "elsewhere"
"""A learner that is never reachable; each change of its address adds a configuration to the log."""


def killed_at_syscall(syscall: str, number: int) -> LaunchOptions:
    """Starts a server so that it is killed when any of its threads makes this call for the n-th time."""
    action = ("-e", f"trace={syscall}", "-e", f"inject={syscall}:signal=KILL:when={number}")
    return LaunchOptions(prefix=("strace", "-D", "-f", "-o", os.devnull, *action))


@short_and_long("points", POINTS[7::12], POINTS)
def test_server_killed_at_any_system_call_loses_no_acknowledged_data(
    tmp_path: Path, points: list[tuple[str, int]]
) -> None:
    require("strace")
    if why := strace_obstacle():
        pytest.skip(why)
    deaths = 0

    async def scenario(cluster: ChaosCluster, recorder: RunRecorder) -> None:
        nonlocal deaths
        added = await cluster.remote.ask(AddServer(MEMBER, "127.0.0.1:1", learner=True))
        assert added.status is AnswerStatus.OK
        server = cluster.servers["n1"]
        for port, (call, number) in enumerate(points, 2):
            await server.kill()
            await server.start(killed_at_syscall(call, number))
            goal = recorder.answered.total() + 600

            async def is_over(goal: int = goal) -> bool:
                return not server.is_running or recorder.answered.total() >= goal

            await cluster.remote.ask(UpdateServer(MEMBER, f"127.0.0.1:{port}"), timeout_s=2.0)
            await wait_until(is_over, DEADLINE_S, lambda: "the server to die, or to have nothing left to do")
            deaths += not server.is_running
        await server.kill()
        await cluster.restart(["n1"])

    checked_run(ChaosPlan(nodes=1, think_s=0.0, options=OPTIONS), tmp_path, scenario, least_operations=20 * len(points))
    # The server may not reach every call in this number of operations.
    assert deaths >= 0.7 * len(points)
