"""The systems to compare. Each is started on free local ports, and stopped by its process ids.

tf-raft    three `tf-raft serve`, with default settings: durable log, every write synced on a majority
etcd       three members, with default settings: every write synced on a majority
Redis      a single server that syncs its log before it answers; there is no second copy
RedisRaft  three Redis servers with this module and its default settings: every write synced on a majority
PySyncObj  three nodes with journals, which are never synced; the leader generates the load in its own process
"""

import contextlib
import json
import os
import re
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from random import sample
from time import monotonic, sleep
from typing import Any

from bench.loads import Figure, Load, by_h2load, by_redis_benchmark, etcd_leads, etcd_revision, redis_says
from bench.mixed import Connect, etcd_client, redis_client
from bench.tables import percentile

PATIENCE_S = 30.0


PORTS = range(20_000, 32_000)
"""The ports for the systems. They are below the range from which Linux assigns ports to connections: one of those is
sometimes taken between its selection and its use, and one start in 400 failed."""


def free_ports(count: int) -> list[int]:
    """Ports on which nothing is listening."""
    free: list[int] = []
    for port in sample(PORTS, len(PORTS)):
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            free.append(port)
        if len(free) == count:
            break
    return free


def slow_syncs(delay_s: float) -> list[str]:
    """A prefix for a command that delays each of its syncs. Unlike a preloaded library, strace also works for Go."""
    # With -D, the command keeps the process id. Despite --seccomp-bpf, strace also stops some other system calls:
    # it wakes about 5 times for a read of tf-raft, 19 times for one of etcd, and hardly ever for RedisRaft.
    strace = ["strace", "-D", "-f", "--seccomp-bpf", "-qq", "-o", os.devnull, "-e", "signal=none"]
    return [*strace, "-e", "trace=fsync,fdatasync", "-e", f"inject=fsync,fdatasync:delay_enter={round(delay_s * 1e6)}"]


class System:
    """A running system; `processes` belong to it."""

    name = ""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.processes: list[subprocess.Popen[bytes]] = []
        self.environment: dict[str, str] = {}
        """Additional environment variables of its processes."""
        self.sync_delay_s = 0.0
        """The time that is added to each sync of the processes from `spawn`."""

    def start(self) -> None:
        """Start the system; returns when it accepts writes."""

    @staticmethod
    def takes(load: Load) -> bool:
        """Whether the system supports this load."""
        return True

    def run(self, load: Load, seconds: float) -> Figure:
        """Run a load."""
        raise NotImplementedError

    def connector(self) -> Connect:
        """A function that connects a client to the current leader."""
        raise NotImplementedError

    def written(self) -> int:
        """A number that grows with each write, to verify that writes are executed."""
        raise NotImplementedError

    def snapshots(self) -> int:
        """The number of snapshots that the leader has taken."""
        raise NotImplementedError

    def spawn(self, *command: str) -> None:
        """Start a process of this system."""
        if self.sync_delay_s:
            command = (*slow_syncs(self.sync_delay_s), *command)
        log = self.directory / f"{len(self.processes)}.log"
        with log.open("wb") as out:
            environment = {**os.environ, **self.environment}
            self.processes.append(
                subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
            )

    def stop(self) -> None:
        """Stop the processes, and kill those that hang."""
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(PATIENCE_S)
            process.kill()
            process.wait()


class TfRaft(System):
    """Three tf-raft servers; the load is sent to the leader."""

    name = "tf-raft"

    def start(self) -> None:
        ports = free_ports(6)
        self.peer_ports = sorted(ports[:3], key=str)  # The founder with the lowest address leads first.
        self.resp_ports = ports[3:]
        addresses = [f"127.0.0.1:{port}" for port in self.peer_ports]
        self.address = addresses[0]
        how = ["--founders", ",".join(addresses)]
        for place, (port, resp_port) in enumerate(zip(self.peer_ports, self.resp_ports, strict=True), 1):
            data = str(self.directory / f"n{place}")
            command = [sys.executable, "-m", "tfraft", "serve", "--id", f"n{place}", "--data-dir", data, *how]
            more = self.settings_of(place)
            self.spawn(*command, "--listen", f"127.0.0.1:{port}", "--resp-listen", f"127.0.0.1:{resp_port}", *more)
        until(partial(self._has_voters, 3), "all servers vote")

    def settings_of(self, place: int) -> tuple[str, ...]:
        """Additional arguments for server number `place`."""
        return ()

    def _has_voters(self, count: int) -> bool:
        fields = self._raft_section(self.resp_ports[0])
        return fields.get("raft_quorum_ok") == "1" and int(fields["raft_voters"]) == count

    @staticmethod
    def _raft_section(port: int) -> dict[str, str]:
        try:
            lines = redis_says(port, "INFO", "raft").splitlines()
        except subprocess.CalledProcessError:
            return {}
        return dict(line.strip().split(":", 1) for line in lines if ":" in line)

    def leading_port(self) -> int:
        """The Redis port of the leader."""
        return next(port for port in self.resp_ports if self._raft_section(port).get("raft_role") == "leader")

    def run(self, load: Load, seconds: float) -> Figure:
        return by_redis_benchmark(self.leading_port(), load, seconds)

    def connector(self) -> Connect:
        return partial(redis_client, self.leading_port())

    def written(self) -> int:
        return int(self._raft_section(self.leading_port())["raft_commit_index"])

    def snapshots(self) -> int:
        (count,) = re.findall(r"rdb_saves:(\d+)", redis_says(self.leading_port(), "INFO", "persistence"))
        return int(count)


class Etcd(System):
    """Three etcd members; the load is sent to the leader."""

    name = "etcd"

    def start(self) -> None:
        ports = free_ports(6)
        self.peer_ports = ports[3:]
        peers = [f"http://127.0.0.1:{self.advertised(port)}" for port in self.peer_ports]
        self.urls = [f"http://127.0.0.1:{port}" for port in ports[:3]]
        cluster = ",".join(f"m{place}={peer}" for place, peer in enumerate(peers))
        for place, (url, peer) in enumerate(zip(self.urls, peers, strict=True)):
            command = ["etcd", "--name", f"m{place}", "--data-dir", str(self.directory / f"m{place}")]
            command += ["--listen-client-urls", url, "--advertise-client-urls", url]
            command += ["--listen-peer-urls", f"http://127.0.0.1:{self.peer_ports[place]}"]
            command += ["--initial-advertise-peer-urls", peer, *self.settings_of(place + 1)]
            self.spawn(*command, "--initial-cluster", cluster, "--log-level", "error")
        until(lambda: etcd_revision(self.urls[0]) > 0, "etcd leads")

    def advertised(self, port: int) -> int:
        """The port at which the others reach the member that listens at `port`."""
        return port

    def settings_of(self, place: int) -> tuple[str, ...]:
        """Additional arguments for member number `place`."""
        return ()

    @staticmethod
    def takes(load: Load) -> bool:
        return load == Load(load.clients, load.in_flight, load.reads, neighbours=load.neighbours)

    def run(self, load: Load, seconds: float) -> Figure:
        return by_h2load(next(filter(etcd_leads, self.urls)), load, seconds)

    def connector(self) -> Connect:
        return partial(etcd_client, next(filter(etcd_leads, self.urls)))

    def written(self) -> int:
        return etcd_revision(self.urls[0])


class RedisAlone(System):
    """A single Redis server that syncs each write before it answers."""

    name = "Redis alone, appendfsync always"

    def start(self) -> None:
        (self.port,) = free_ports(1)
        command = ["redis-server", "--port", str(self.port), "--dir", str(self.directory), "--save", ""]
        self.spawn(*command, "--bind", "127.0.0.1", "--appendonly", "yes", "--appendfsync", "always")
        until(lambda: redis_says(self.port, "PING").strip() == "PONG", "Redis answers")

    def run(self, load: Load, seconds: float) -> Figure:
        return by_redis_benchmark(self.port, load, seconds)

    def connector(self) -> Connect:
        return partial(redis_client, self.port)

    def written(self) -> int:
        # Not the number of keys: on a fast machine, all keys exist soon.
        (changes,) = re.findall(r"rdb_changes_since_last_save:(\d+)", redis_says(self.port, "INFO", "persistence"))
        return int(changes)


class RedisRaft(System):
    """Three Redis servers with the module RedisRaft (github.com/RedisLabs/redisraft), which must be compiled.

    The environment variable REDISRAFT is the path of redisraft.so, and REDIS_SERVER that of a redis-server from 7.2 on,
    if the installed one is older."""

    name = "RedisRaft"

    def start(self) -> None:
        self.ports = free_ports(3)
        server = os.environ.get("REDIS_SERVER", "redis-server")
        for port in self.ports:
            directory = self.directory / str(port)
            directory.mkdir()
            command = [server, "--bind", "127.0.0.1", "--port", str(port), "--dir", str(directory), "--save", ""]
            self.spawn(*command, "--loadmodule", os.environ["REDISRAFT"], "--raft.addr", f"127.0.0.1:{port}")
            until(lambda port=port: redis_says(port, "PING").strip() == "PONG", "Redis answers")
            first = port == self.ports[0]
            redis_says(port, "RAFT.CLUSTER", *(["INIT"] if first else ["JOIN", f"127.0.0.1:{self.ports[0]}"]))
        until(lambda: self._field("raft_num_voting_nodes") == "3", "RedisRaft has three voters")

    def run(self, load: Load, seconds: float) -> Figure:
        return by_redis_benchmark(self.ports[0], load, seconds)

    def connector(self) -> Connect:
        return partial(redis_client, self.ports[0])

    def written(self) -> int:
        return int(self._field("raft_commit_index"))

    def snapshots(self) -> int:
        return int(self._field("raft_snapshots_created"))

    def _field(self, name: str) -> str:
        """A field of INFO at the first server, which leads."""
        (value,) = re.findall(rf"{name}:(\S+)", redis_says(self.ports[0], "INFO", "raft"))
        return str(value)


class PySyncObj(System):
    """Three nodes of PySyncObj, which has no linearizable reads."""

    name = "PySyncObj, never synced"

    def start(self) -> None:
        addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
        for here in addresses:
            others = ",".join(one for one in addresses if one != here)
            journal = str(self.directory / here.partition(":")[2])
            command = [sys.executable, "-m", "bench.pysyncobj_node", here, others, journal]
            self.processes.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        until(lambda: any(self._ask(node, "leads") for node in self.processes), "PySyncObj leads")

    @staticmethod
    def takes(load: Load) -> bool:
        return load == Load(load.clients, load.in_flight)

    def run(self, load: Load, seconds: float) -> Figure:
        times_s = sorted(self._ask(self._leader(), f"run {load.clients * load.in_flight} {seconds}"))
        return Figure(len(times_s) / seconds, percentile(times_s, 0.5), percentile(times_s, 0.99))

    def written(self) -> int:
        return int(self._ask(self._leader(), "size"))

    def _leader(self) -> subprocess.Popen[bytes]:
        return next(node for node in self.processes if self._ask(node, "leads"))

    @staticmethod
    def _ask(node: subprocess.Popen[bytes], question: str) -> Any:
        assert node.stdin is not None
        assert node.stdout is not None
        node.stdin.write(question.encode() + b"\n")
        node.stdin.flush()
        return json.loads(node.stdout.readline())


SYSTEMS = (TfRaft, RedisRaft, Etcd, RedisAlone, PySyncObj)


@contextlib.contextmanager
def running[S: System](make: Callable[[Path], S], directory: Path, sync_delay_s: float = 0.0) -> Iterator[S]:
    """Start a system with its data in this directory, and stop it at the end of the block."""
    directory.mkdir()
    system = make(directory)
    system.sync_delay_s = sync_delay_s
    try:
        system.start()
        yield system
    except Exception:
        for log in sorted(directory.glob("*.log")):  # They are deleted afterwards.
            print(f"{log.name}: {log.read_text(errors='replace')[-1000:]}", file=sys.stderr)
        raise
    finally:
        system.stop()


def until(condition: Callable[[], bool], what: str, patience_s: float = PATIENCE_S) -> None:
    """Wait until the condition is true. Raises TimeoutError."""
    deadline = monotonic() + patience_s
    while monotonic() < deadline:
        with contextlib.suppress(OSError, subprocess.SubprocessError):
            if condition():
                return
        sleep(0.05)
    raise TimeoutError(f"not within {patience_s:g} s: {what}")
