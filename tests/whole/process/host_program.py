"""A user's program: `host_program.py DIRECTORY ADDRESS...` uses the library in every way.

It prints, as JSON, what has changed in its process during and after each use."""

import asyncio
import decimal
import faulthandler
import gc
import json
import locale
import logging
import multiprocessing
import os
import random
import resource
import signal
import socket
import sys
import tempfile
import threading
import urllib.request
import warnings
from pathlib import Path

HOST_LOGGERS = ("", "asyncio", "uvicorn", "uvicorn.access", "uvicorn.asgi", "uvicorn.error")


def umask():
    mask = os.umask(0o022)
    os.umask(mask)
    return mask


def state_of_process():
    state = {
        "working directory": os.getcwd(),
        "umask": umask(),
        "priority": os.nice(0),
        "garbage collector": (gc.isenabled(), gc.get_threshold(), gc.get_freeze_count(), list(gc.callbacks)),
        "recursion limit": sys.getrecursionlimit(),
        "switch interval": sys.getswitchinterval(),
        "digits of integers": sys.get_int_max_str_digits(),
        "flags of dlopen": sys.getdlopenflags(),
        "import path": list(sys.path),
        "hooks": (sys.excepthook, sys.unraisablehook, threading.excepthook, sys.gettrace(), sys.getprofile()),
        "streams": (sys.stdin, sys.stdout, sys.stderr, sys.stdout.encoding, os.get_blocking(1)),
        "faulthandler": faulthandler.is_enabled(),
        "blocked signals": signal.pthread_sigmask(signal.SIG_BLOCK, []),
        "warnings": list(warnings.filters),
        "decimal context": repr(decimal.getcontext()),
        "random numbers": hash(random.getstate()),
        "locale": locale.setlocale(locale.LC_ALL),
        "socket timeout": socket.getdefaulttimeout(),
        "temporary directory": tempfile.gettempdir(),
        "start method": multiprocessing.get_start_method(allow_none=True),
        "logging": (logging.getLevelNamesMapping(), logging.getLoggerClass(), logging.root.manager.disable),
    }
    for name, value in os.environ.items():
        state[f"variable {name}"] = value
    for number in signal.Signals:
        state[number.name] = signal.getsignal(number)
    for name in dir(resource):
        if name.startswith("RLIMIT_"):
            state[name] = resource.getrlimit(getattr(resource, name))
    for name in HOST_LOGGERS:
        logger = logging.getLogger(name)
        state[f"logger {name}"] = (logger.level, logger.propagate, list(logger.handlers), list(logger.filters))
    return state


class Changes:
    def __init__(self):
        self.by_use = {}
        self._before = state_of_process()

    def note(self, use):
        now = state_of_process()
        changed = {name for name in now.keys() | self._before.keys() if now.get(name) != self._before.get(name)}
        self.by_use[use] = sorted(changed.union(self.by_use.get(use, ())))
        self._before = now


async def use_library(changes, directory, addresses):
    import tfraft

    for name in tfraft.__all__:
        getattr(tfraft, name)
    changes.note("import")

    class Meter(tfraft.Replicated):
        count: int = 0

        @tfraft.command
        def add(self) -> None:
            self.count += 1

    await Meter.in_memory().add()
    changes.note("in_memory")

    ports = {"resp_listen": addresses[1], "http_listen": addresses[2]}
    async with Meter.node("n1", {"n1": addresses[0]}, data=directory / "embedded", **ports) as meter:
        await meter.add()
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.open(f"http://{addresses[2]}/metrics").close()
        changes.note("embedded node")
        with tfraft.connect(addresses[0]) as client:
            client.set("a", 1)
            changes.note("connect")
        async with await tfraft.aconnect(addresses[0]) as client:
            await client.set("a", 1)
            changes.note("connect")
        changes.note("connect")
    changes.note("embedded node")

    async with await tfraft.start_node("n1", {"n1": addresses[3]}, directory / "own", tfraft.Store()):
        changes.note("start_node")
    changes.note("start_node")

    for kind in (tfraft.MemoryCluster, tfraft.TcpCluster):
        cluster = kind(1, redis_port=0)
        async with tfraft.Dashboard(cluster, addresses[4]), cluster:
            await cluster.set("a", 1)
            changes.note(kind.__name__)
        changes.note(kind.__name__)


async def main():
    changes = Changes()
    await use_library(changes, Path(sys.argv[1]), sys.argv[2:])
    print(json.dumps(changes.by_use))


if __name__ == "__main__":
    # Values that a library might want to change.
    resource.setrlimit(resource.RLIMIT_NOFILE, (1000, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    logging.getLogger("uvicorn.access").addHandler(logging.StreamHandler())
    logging.getLogger("uvicorn").addHandler(logging.StreamHandler())
    logging.getLogger("uvicorn").setLevel(logging.INFO)
    asyncio.run(main())
