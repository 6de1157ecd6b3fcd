"""The event loop of the blocking client."""

import asyncio
import selectors
import socket
import subprocess
import sys
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from tests.support.server_processes import eventually
from tests.support.systems import needs_linux
from tfraft.adapters.network.lookups import look_up
from tfraft.adapters.network.sockets import connect_socket
from tfraft.client.background import BackgroundLoop
from tfraft.support.system.sockets import hold_port


async def current_task():
    return asyncio.current_task()


def test_consecutive_calls_share_a_task_that_ends_with_the_loop():
    with closing(BackgroundLoop()) as background:
        first, second = background.run(current_task), background.run(current_task)
    assert (first is second, first.done()) == (True, True)


def test_calls_of_several_threads_run_concurrently():
    barrier = asyncio.Barrier(3)
    with closing(BackgroundLoop()) as background, ThreadPoolExecutor(3) as threads:
        background.run(current_task)
        assert sorted(threads.map(background.run, [barrier.wait] * 3)) == [0, 1, 2]


def test_the_idle_task_keeps_no_result():
    async def make():
        return set()

    with closing(BackgroundLoop()) as background:
        result, freed = background.run(make), threading.Event()
        weakref.finalize(result, freed.set)
        del result
        assert freed.wait(20)


def test_with_green_threads_the_loop_does_not_count_as_running_while_it_waits(monkeypatch):
    class Recording(selectors.DefaultSelector):
        def select(self, timeout=None):
            seen.add(asyncio._get_running_loop())
            return super().select(timeout)

    seen = set()
    monkeypatch.setitem(sys.modules, "gevent.monkey", None)
    monkeypatch.setattr(selectors, "DefaultSelector", Recording)
    with closing(BackgroundLoop()) as background:
        assert background.run(lambda: asyncio.to_thread(abs, -1)) == 1
    assert seen == {None}


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_with_green_threads_the_loop_does_not_count_as_running_in_calls_that_switch_to_others(monkeypatch, host):
    def recording(function):
        def call(*args, **options):
            seen.add(asyncio._get_running_loop())
            return function(*args, **options)

        return call

    seen = set()
    monkeypatch.setitem(sys.modules, "gevent.monkey", None)
    for owner, name in (socket, "getaddrinfo"), (threading.Thread, "start"), (threading.Thread, "join"):
        monkeypatch.setattr(owner, name, recording(getattr(owner, name)))
    with socket.create_server(("127.0.0.1", 0)) as server, closing(BackgroundLoop()) as background:
        background.run(lambda: connect_socket(host, server.getsockname()[1], 60)).close()
    assert seen == {None}


def test_no_thread_stays_after_a_lookup():
    pytest.importorskip("uvloop")
    with closing(BackgroundLoop()) as background:
        before = set(sys._current_frames())
        assert background.run(lambda: look_up("localhost"))
        eventually(lambda: set(sys._current_frames()) <= before, "the thread to end")


WITHOUT_DESCRIPTORS = """
import contextlib, os, resource, uvloop
from tfraft import Unavailable, connect
resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
files = []
with contextlib.suppress(OSError):
    while True:
        files.append(os.open(os.devnull, os.O_RDONLY))
for _ in range(6):
    try:
        connect({address!r}, timeout_s=0.1)
    except Unavailable as error:
        print(error)
    os.close(files.pop())
"""


@pytest.mark.process
@needs_linux("a limit of descriptors")
def test_connect_names_the_lack_of_descriptors():
    held, port = hold_port("127.0.0.1")
    with held:
        program = WITHOUT_DESCRIPTORS.format(address=f"127.0.0.1:{port}")
        done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60)
    assert (done.returncode, done.stdout.count("Too many open files")) == (0, 6)
