"""A server reminds its scripts of their time limit, from another thread."""

import threading

from tests.support.hosted import Hosted
from tests.support.recorder import eventually


async def test_scripts_are_interrupted_from_another_thread():
    threads = set()
    async with Hosted("n1") as cluster:
        cluster.nodes["n1"].service.scripts.runner.interrupt = lambda: threads.add(threading.current_thread())
        await eventually(lambda: threads)
    assert threading.current_thread() not in threads
