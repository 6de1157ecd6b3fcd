"""The processes of a cluster, as the system shows them."""

import os
import time
from collections.abc import Callable
from contextlib import suppress

import psutil

from tfraft.clusters.local.node_process import NodeSpec

PATIENCE_S = 60.0


def node_processes(parent: int) -> dict[str, int]:
    """The node processes that `parent` has started, by the names of the nodes."""
    found: dict[str, int] = {}
    for child in psutil.Process(parent).children():
        with suppress(psutil.NoSuchProcess):
            arguments = child.cmdline()
            if "tfraft.clusters.local.process" in arguments:
                found[NodeSpec.decode(arguments[-1]).server_id] = child.pid
    return found


def runs(pid: int) -> bool:
    """Whether the process exists and has not ended."""
    with suppress(psutil.NoSuchProcess):
        return psutil.Process(pid).status() not in (psutil.STATUS_ZOMBIE, psutil.STATUS_DEAD)
    return False


def wait_until(condition: Callable[[], object], what: str) -> None:
    """Wait until the condition holds; fails after a minute."""
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline, f"waited {PATIENCE_S:g} s for {what}"
        time.sleep(0.01)


def end(*pids: int, number: int = 9) -> None:
    """Send a signal to processes that a test has started."""
    for pid in pids:
        os.kill(pid, number)
