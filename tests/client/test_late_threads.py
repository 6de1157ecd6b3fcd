"""The library works in a thread that outlives the main thread, as redis-py does."""

import os
import subprocess
import sys
from textwrap import indent

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site

pytestmark = pytest.mark.process

PROGRAM = """
import asyncio, threading
ADDRESS = "{address}".replace("127.0.0.1", "localhost")
WAIT = {wait}

def node():
    return tfraft.EmbeddedNode("n1", "n1={address}", data="data", http_listen="{page}")

{early}

def worker():
    global tfraft
    threading.main_thread().join()
    import tfraft
{late}

threading.Thread(target=worker).start()
"""
RESTART = """
first.stop()
with node():
    print(client.incr("n"))
"""
FIRST_CONNECTION = """
with node(), tfraft.connect(ADDRESS, timeout_s=WAIT) as client:
    print(client.incr("n"))
"""
BLOCKING_CLUSTER = """
with tfraft.{}.blocking() as cluster:
    print(cluster.with_timeout(WAIT).incr("n"))
"""
BACKUP = """
from tfraft.adapters.state.backup_places import place_of
from tfraft import take_backup

async def main():
    async with node(), await tfraft.aconnect(ADDRESS, timeout_s=WAIT) as client:
        number = await client.incr("n")
        await take_backup([ADDRESS], place_of("backup"))
    print(number)

asyncio.run(main())
"""
CONNECTED = "import tfraft; first = node().start(); client = tfraft.connect(ADDRESS, timeout_s=WAIT)"


@pytest.mark.parametrize(
    ("early", "late"),
    [
        pytest.param(CONNECTED, RESTART, id="restarted server", marks=pytest.mark.ci),
        pytest.param("import tfraft", FIRST_CONNECTION, id="first connection"),
        pytest.param("import tfraft", BLOCKING_CLUSTER.format("MemoryCluster(1, data='data')"), id="JSON files"),
        pytest.param("import tfraft", BLOCKING_CLUSTER.format("GrpcCluster(1)"), id="processes"),
        pytest.param("import tfraft", BACKUP, id="asyncio and a backup"),
        pytest.param("", BLOCKING_CLUSTER.format("MemoryCluster(1)"), id="first import"),
    ],
)
def test_thread_works_after_the_main_thread_has_ended(tmp_path, early, late):
    with Site(tmp_path) as site:
        program = PROGRAM.format(
            address=site.address("n1"),
            page=site.address("page"),
            wait=DEADLINE_S,
            early=early,
            late=indent(late, "    "),
        )
        command = [sys.executable, "-c", program]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=3 * DEADLINE_S)
    assert (done.returncode, done.stdout, "Traceback" in done.stderr) == (0, "1\n", False), done.stderr


# Under gevent, `Thread.start` lets other green threads run in the same real thread, in the middle of `submit`.
GREEN_SWITCH = """
def switch(thread):
    threading.Thread.start = start
    print(ThreadPoolExecutor().submit(int, 1).result())
    start(thread)
"""
FORK = """
def fork():
    if os.fork() == 0:
        signal.alarm(60)
        print(ThreadPoolExecutor().submit(int, 1).result(), flush=True)
        os._exit(0)
    os.wait()

def switch(thread):
    threading.Thread.start = start
    other = threading.Thread(target=fork)
    other.start()
    other.join()
    start(thread)
"""
DURING_SUBMIT = """
import os, signal, threading, tfraft
from concurrent.futures import ThreadPoolExecutor
{}
start = threading.Thread.start
threading.Thread.start = switch
ThreadPoolExecutor().submit(int).result()
"""


@pytest.mark.parametrize(
    "switch",
    [
        pytest.param(GREEN_SWITCH, id="green thread", marks=pytest.mark.ci),
        pytest.param(FORK, id="forked child", marks=pytest.mark.skipif(not hasattr(os, "fork"), reason="no fork")),
    ],
)
def test_early_import_of_thread_pools_causes_no_deadlock(switch):
    command = [sys.executable, "-c", DURING_SUBMIT.format(switch)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S)
    assert done.stdout == "1\n", done.stderr
