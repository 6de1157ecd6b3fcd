"""The nodes of a cluster do not outlive their parent on Windows, not even one that cannot notice its end."""

import subprocess
import sys

import psutil
import pytest

from tests.support.server_processes import eventually
from tests.support.systems import needs_windows

pytestmark = [pytest.mark.process, needs_windows("job objects")]

PROGRAM = """
import asyncio, os, sys
from tfraft import TcpCluster

async def main():
    async with TcpCluster(3) as cluster:
        await cluster.pause_node("n1")
        print(os.getpid(), *cluster.pids.values(), flush=True)
        await asyncio.sleep(300)

asyncio.run(main())
"""


def test_paused_node_ends_when_its_parent_is_killed():
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen([sys.executable, "-c", PROGRAM], **pipes) as program:
        try:
            parent, *nodes = [psutil.Process(int(pid)) for pid in program.stdout.readline().split()]
            parent.kill()
            eventually(lambda: not any(node.is_running() for node in nodes), "the nodes to end")
        finally:
            program.kill()
    assert len(nodes) == 3
