"""A process of ours with gRPC threads starts other programs: no gRPC thread may run in the fork before the exec."""

import os
import subprocess
import sys

import pytest

from tests.support.systems import needs_linux

pytestmark = [pytest.mark.process, needs_linux("/proc")]

PROGRAM = """
import asyncio, os, time
from tfraft.system.own_process import claim_process
claim_process()
from tfraft.adapters.network.grpc.admin import AdminClient
from tfraft.errors import Unavailable

async def main():
    admin = AdminClient("127.0.0.1:1")
    try:
        await admin.status()
    except Unavailable:
        pass
    if (child := os.fork()) == 0:
        time.sleep(0.2)
        os._exit(len(os.listdir("/proc/self/task")))
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    await admin.close()

asyncio.run(main())
"""


def test_no_grpc_thread_runs_in_a_child_process() -> None:
    """It would race with the exec of the new program, and occasionally crash it."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GRPC_")}
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, timeout=60, env=environment)
    assert (done.stdout, done.returncode) == ("1\n", 0), done.stderr
