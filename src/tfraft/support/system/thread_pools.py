"""Imports Python's thread pools early, in a way that is safe under gevent and eventlet.

uvloop and gRPC need `concurrent.futures.thread`. It cannot be imported after the main thread has ended, when another
thread may still open a client. So `tfraft/__init__.py` imports it at once.

But that may be before gevent or eventlet patch the program. The module then keeps a real lock, which `submit` holds
while it starts a thread. Meanwhile, a second green thread can call `submit` in the same real thread, and would wait
for ever. So this private lock of Python is replaced with a reentrant one.

This file is not part of `threads.py`, because `import tfraft` should not take the time to import asyncio.
"""

import os
import sys
import threading
from contextlib import suppress
from importlib import import_module


def prepare_thread_pools() -> None:
    """Import the pools, and make their lock reentrant. Does nothing if the program has already imported them."""
    if "concurrent.futures.thread" in sys.modules:
        return
    # The main thread may have ended already, and Windows has no fork.
    with suppress(RuntimeError, AttributeError):
        pools = vars(import_module("concurrent.futures.thread"))

        def replace_lock() -> None:
            pools["_global_shutdown_lock"] = threading.RLock()

        replace_lock()
        os.register_at_fork(after_in_child=replace_lock)  # Another thread may hold the lock during a fork.
