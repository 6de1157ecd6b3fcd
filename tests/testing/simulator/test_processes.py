"""Seeds in several processes, started from a program that also uses gRPC."""

import subprocess
import sys

import pytest

PROGRAM = """
import asyncio, gc, grpc
from tfraft.testing.simulator.campaign import run_seeds

async def leave_a_server_behind():
    server = grpc.aio.server()
    await server.start()
    await server.stop(None)
    left = [server]
    left.append(left)

gc.disable()
asyncio.run(leave_a_server_behind())
oldest = 2
print(len(list(run_seeds([oldest] * 4, 2, gc.collect))))
"""


@pytest.mark.ci
def test_leftover_grpc_objects_do_not_block_the_worker_processes() -> None:
    """Worker processes collect unused objects, which can block forever in a forked process."""
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, timeout=60)
    assert (done.stdout, done.returncode) == ("4\n", 0), done.stderr
