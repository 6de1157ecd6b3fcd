"""Real Redis servers on loopback, data of all types for them, and their state for comparisons."""

import os
import shutil
import socket
import subprocess
from contextlib import ExitStack, contextmanager, suppress
from random import Random
from tempfile import TemporaryDirectory

import pytest
import redis

from tests.support.programs import do_without
from tests.support.project import ROOT
from tests.support.server_processes import eventually
from tfraft.support.system.sockets import hold_port

FAR_MS = 4_102_444_800_000


def redis_program():
    """A redis-server of any version since 6.2: in REDIS_SERVER, below build/, or on PATH."""
    if not hasattr(socket, "AF_UNIX"):
        pytest.skip("needs Linux or macOS: the tests reach redis-server over a Unix socket")
    places = os.environ.get("REDIS_SERVER", ""), str(ROOT / "build" / "redis" / "bin" / "redis-server"), "redis-server"
    return next(filter(None, map(shutil.which, places)), None) or do_without("there is no redis-server here")


class RealRedis:
    """A running server. `call` returns replies as they are."""

    def __init__(self, port, directory, socket_path):
        self.port, self.directory = port, directory
        self.url = f"redis://127.0.0.1:{port}"
        self.connection = redis.UnixDomainSocketConnection(path=socket_path, protocol=2, socket_timeout=300)

    def call(self, *words):
        return self.call_all([words])[0]

    def call_all(self, commands):
        self.connection.send_packed_command(self.connection.pack_commands(commands))
        return [self.connection.read_response() for _ in commands]

    def run(self, *lines):
        return self.call_all([line.split() for line in lines])

    def has(self, command):
        return self.call("COMMAND", "INFO", command) != [None]

    def is_ready(self):
        with suppress(redis.ConnectionError, OSError), socket.socket(socket.AF_UNIX) as probe:
            probe.connect(self.connection.path)  # redis-py 5 leaks its socket if it cannot connect.
            return self.call("PING")

    def state(self):
        """The digest, and all that it leaves out: deadlines, and the counters and groups of streams."""
        details = {}
        for database in range(16):
            self.call("SELECT", database)
            keys = self.call("KEYS", "*")
            types = self.call_all([("TYPE", key) for key in keys])
            reads = [("PEXPIRETIME", key) for key in keys] if self.has("PEXPIRETIME") else []
            reads += [
                ("XINFO", "STREAM", key, "FULL", "COUNT", 0)
                for key, kind in zip(keys, types, strict=True)
                if kind == b"stream"
            ]
            if self.has("HPEXPIRETIME"):
                reads += [
                    ("HPEXPIRETIME", key, "FIELDS", 2, "f0", "f1")
                    for key, kind in zip(keys, types, strict=True)
                    if kind == b"hash"
                ]
            for read, reply in zip(reads, self.call_all(reads), strict=True):
                details[database, *read] = _lasting(reply) if read[0] == "XINFO" else reply
        self.call("SELECT", 0)
        return self.call("DEBUG", "DIGEST"), details


def _lasting(about):
    """XINFO without what a move does not keep: the shape of the tree, and the idle times of consumers."""
    found = dict(zip(about[::2], about[1::2], strict=True))
    for name in (b"radix-tree-keys", b"radix-tree-nodes", b"seen-time", b"active-time"):
        found.pop(name, None)
    return found | {name: [*map(_lasting, found[name])] for name in (b"groups", b"consumers") if name in found}


@contextmanager
def real_redis(*options, program=None, port_option="--port"):
    """Run a server with these options. Tests reach it over a Unix socket, and the commands under test over TCP."""
    program = program or redis_program()
    is_old = "v=6." in subprocess.run([program, "--version"], capture_output=True, text=True, timeout=60).stdout
    reserved, port = hold_port("127.0.0.1")
    with reserved, TemporaryDirectory(prefix="redis-") as directory:
        path = f"{directory}/socket"
        server = RealRedis(port, directory, path)
        arguments = ["--port", "0", port_option, str(server.port), "--bind", "127.0.0.1", "--unixsocket", path]
        arguments += ["--save", "", *(() if is_old else ("--enable-debug-command", "yes")), *options]
        with subprocess.Popen([program, *arguments], cwd=directory, stdout=subprocess.DEVNULL) as process:
            try:
                eventually(server.is_ready, "redis-server to answer")
                yield server
            finally:
                server.connection.disconnect()
                process.kill()


@contextmanager
def real_redis_cluster(*options, port_option="--port"):
    """Run a Redis Cluster of three masters, each with a third of the slots."""
    with real_redis() as probe:
        if not probe.call("CONFIG", "GET", "cluster-port"):
            pytest.skip("a free port for the cluster bus needs Redis 7.0")
    with ExitStack() as stack:
        masters, bus_ports = [], []
        for number in range(3):
            reserved, bus_port = hold_port("127.0.0.1")
            stack.enter_context(reserved)
            # A master that an overloaded machine holds up must not count as failed.
            settings = "--cluster-enabled", "yes", "--cluster-port", str(bus_port), "--cluster-node-timeout", "600000"
            master = stack.enter_context(real_redis(*settings, *options, port_option=port_option))
            master.call("CLUSTER", "SET-CONFIG-EPOCH", number + 1)
            master.call("CLUSTER", "ADDSLOTSRANGE", 16384 * number // 3, 16384 * (number + 1) // 3 - 1)
            for other, other_bus_port in zip(masters, bus_ports, strict=True):
                master.call("CLUSTER", "MEET", "127.0.0.1", other.port, other_bus_port)
            masters.append(master)
            bus_ports.append(bus_port)
        eventually(lambda: all(b"state:ok" in each.call("CLUSTER", "INFO") for each in masters), "the Redis Cluster")
        yield masters


def fill(server, count, large=2500, databases=(0, 0, 1, 15)):
    """Add about `count` keys of all types to the databases, and one key of each type with `large` members."""
    rng, has_field_deadlines = Random(count), server.has("HPEXPIREAT")
    for start in range(0, count, 1000):
        commands = []
        for number in range(start, min(start + 1000, count)):
            key = b"%d:%b" % (number, rng.randbytes(3))
            commands.append(("SELECT", databases[number * len(databases) // count]))
            commands += _key(key, number % 9, 1 + rng.randrange(8), rng, has_field_deadlines)
            if not number % 5:
                commands.append(("PEXPIREAT", key, FAR_MS + number))
        server.call_all(commands)
    server.call("SELECT", 0)
    for kind in range(1, 6):
        server.call_all(_key(b"large %d" % kind, kind, large, rng, has_field_deadlines))
    server.call_all([("SET", "", ""), ("XADD", "empty", "MAXLEN", 0, "7-7", "f", "v")])
    server.call("XGROUP", "CREATE", "only a group", "g", "$", "MKSTREAM")


def _key(key, kind, size, rng, has_field_deadlines):
    words = [rng.choice([b"%d" % rng.randrange(-999, 999_999), rng.randbytes(rng.randrange(70))]) for _ in range(size)]
    match kind:
        case 1:
            return [("RPUSH", key, *words)]
        case 2:
            return [("SADD", key, *words)]
        case 3:
            scores = "inf", "-inf", "0.1", "1e-300", "3"
            return [("ZADD", key, rng.choice([*scores, repr(rng.random())]), word) for word in words]
        case 4:
            expiring = [("HPEXPIREAT", key, FAR_MS + size, "FIELDS", 1, "f1")] * has_field_deadlines
            return [*(("HSET", key, f"f{place}", word) for place, word in enumerate(words)), *expiring]
        case 5:
            return [
                *(("XADD", key, f"{place + 1}-{size}", "f", word, "f", "") for place, word in enumerate(words)),
                ("XGROUP", "CREATE", key, "workers", 0),
                ("XGROUP", "CREATE", key, "others", 0),
                ("XGROUP", "CREATECONSUMER", key, "others", "idle"),
                ("XREADGROUP", "GROUP", "workers", "ada", "COUNT", max(1, size - 1), "STREAMS", key, ">"),
                ("XREADGROUP", "GROUP", "others", b"\xff", "COUNT", 2, "STREAMS", key, ">"),
                ("XCLAIM", key, "workers", "bob", 0, f"2-{size}", "TIME", 1_000_000 + size, "RETRYCOUNT", 7),
                ("XDEL", key, f"3-{size}") if size % 2 else ("XTRIM", key, "MINID", 2),
            ]
        case 6:
            return [("PFADD", key, *words)]
        case _:
            return [("SET", key, words[0])]
