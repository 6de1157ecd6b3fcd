"""The end of a process in which a node has run."""

import subprocess
import sys

import pytest

from tests.support.project import ROOT

pytestmark = pytest.mark.process

PROGRAM = """
import asyncio, atexit, threading
from tests.support.hosted import Hosted
from tfraft.server import busy_notices

atexit.register(lambda: print([thread.name for thread in threading.enumerate()].count("busy notices")))
busy_notices.JOIN_TIMEOUT_S = 60.0
is_done, run = threading.Event(), busy_notices.node_loop.run

def run_and_linger(work):  # The thread outlives the node, and the work of its event loop.
    run(work)
    is_done.set()
    threading.main_thread().join()
    threading.Event().wait(0.2)

busy_notices.node_loop.run = run_and_linger

async def main():
    async with Hosted("n1"):
        pass

asyncio.run(main())
is_done.wait()
"""


def test_thread_for_busy_notices_ends_before_the_interpreter():
    """A callback of its event loop during the shutdown of the interpreter caused a segmentation fault."""
    done = subprocess.run([sys.executable, "-c", PROGRAM], cwd=ROOT, capture_output=True, text=True, timeout=120)
    assert done.stdout == "0\n", done.stderr
