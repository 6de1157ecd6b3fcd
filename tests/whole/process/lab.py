"""Helpers for real processes: their children, whether they still run, and writers that record acknowledged values."""

import asyncio
import os
import signal
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress

import psutil

from tests.support.cluster_lab import AnyCluster
from tests.support.recorder import DEADLINE_S, eventually
from tfraft.errors import OutcomeUnknown, Unavailable


def is_alive(pid: int) -> bool:
    """Whether a process runs. A zombie does not count."""
    with suppress(psutil.NoSuchProcess):
        return psutil.Process(pid).status() not in (psutil.STATUS_ZOMBIE, psutil.STATUS_DEAD)
    return False


def children_of(pid: int) -> list[int]:
    """The processes whose parent is `pid`."""
    with suppress(psutil.NoSuchProcess):
        return [child.pid for child in psutil.Process(pid).children()]
    return []


def wait_until_gone(pids: Iterable[int]) -> None:
    """Wait until none of these processes runs any more."""
    deadline = time.monotonic() + DEADLINE_S
    while alive := [pid for pid in pids if is_alive(pid)]:
        assert time.monotonic() < deadline, f"still there: {alive}"
        time.sleep(0.02)


def kill_9(pids: Iterable[int]) -> None:
    """Kill these processes simultaneously, without a clean shutdown."""
    for pid in list(pids):
        os.kill(pid, signal.SIGKILL)


class Writer:
    """Writes increasing numbers to one key as fast as possible, and records the last acknowledged one."""

    def __init__(self, key: str) -> None:
        self.key = key
        self.sent = 0
        self.acknowledged = 0

    async def run(self, cluster: AnyCluster) -> None:
        """Write until cancelled, whatever happens to the cluster."""
        while True:
            self.sent += 1
            try:
                await cluster.execute([b"SET", self.key.encode(), b"%d" % self.sent], timeout_s=5.0)
                self.acknowledged = self.sent
            except OutcomeUnknown, Unavailable:
                # Pauses, because a request that fails immediately would be repeated in a busy loop.
                await asyncio.sleep(0.01)

    async def check(self, cluster: AnyCluster) -> None:
        """The key has the last acknowledged number or a later one."""
        value = int(await cluster.get(self.key) or 0)
        assert self.acknowledged <= value <= self.sent, f"{self.key}: {self.acknowledged} <= {value} <= {self.sent}"


@contextmanager
def writing(cluster: AnyCluster, writers: Iterable[Writer]) -> Iterator[None]:
    """All `writers` write during the `with` block."""
    tasks = [asyncio.create_task(writer.run(cluster)) for writer in writers]
    try:
        yield
    finally:
        for task in tasks:
            task.cancel()


async def more_acknowledged(writers: list[Writer], count: int) -> None:
    """Wait until this number of further writes is acknowledged."""
    goal = sum(writer.acknowledged for writer in writers) + count
    await eventually(lambda: sum(writer.acknowledged for writer in writers) >= goal)
