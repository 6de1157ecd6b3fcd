"""What limits the size of a cluster: the memory of a server, and how long it takes to restart, join and restore.

    python -m bench.size [keys]

The keys are strings with 100 bytes, each written by one SET. The processor time is that of all servers and commands
that take part, and depends less on other programs than the time on the clock. Needs redis-cli, and Linux.
"""

import resource
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from time import perf_counter

import psutil
import redis

from bench.memory import VALUE_BYTES, rss_mb
from bench.rivals import System, free_ports, running, until
from bench.tables import show

TF_RAFT = (sys.executable, "-m", "tfraft")
PATIENCE_S = 3600.0


class Servers(System):
    """The servers n1 and n2, and m1 for the restored cluster."""

    def start(self) -> None:
        ports = iter(free_ports(6))
        self.ports = {name: (next(ports), next(ports)) for name in ("n1", "n2", "m1")}
        self.rows: list[list[str]] = []

    def address(self, name: str) -> str:
        """The address for other servers and for commands."""
        return f"127.0.0.1:{self.ports[name][0]}"

    def serve(self, name: str, keys: int, *arguments: str) -> None:
        """Start a server, and wait until it has a quorum and this many keys of its own."""
        listen = "--listen", self.address(name), "--resp-listen", f"127.0.0.1:{self.ports[name][1]}"
        self.spawn(*TF_RAFT, "serve", "--id", name, "--data-dir", str(self.directory / name), *listen, *arguments)
        until(lambda: self._is_ready(name, keys), f"{name} is ready", PATIENCE_S)

    def _is_ready(self, name: str, keys: int) -> bool:
        assert self.processes[-1].poll() is None, f"{name} has ended"
        with suppress(redis.RedisError), redis.Redis("127.0.0.1", self.ports[name][1], retry=None) as client:
            about = client.info("raft")
            is_member = about["raft_quorum_ok"] and about["raft_voters"] == (2 if name == "n2" else 1)
            return bool(
                is_member and about["raft_applied_index"] == about["raft_last_index"] and client.dbsize() == keys
            )
        return False

    def kill(self) -> None:
        """End all servers, as in a crash."""
        while self.processes:
            process = self.processes.pop()
            process.send_signal(signal.SIGKILL)
            process.wait()

    def _processor_s(self) -> float:
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return ended.ru_utime + ended.ru_stime + sum(sum(psutil.Process(p.pid).cpu_times()[:4]) for p in self.processes)

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        """Add a row with the times of the block, and the memory of the newest server."""
        began, before_s = perf_counter(), self._processor_s()
        yield
        times = perf_counter() - began, self._processor_s() - before_s
        memory = (rss_mb(self.processes[-1].pid, field) for field in ("VmRSS", "VmHWM"))
        self.rows.append([name, *(f"{seconds:.1f} s" for seconds in times), *(f"{mb:,.0f} MB" for mb in memory)])


def measure(servers: Servers, keys: int) -> None:
    """Run all steps."""
    commands, backup = servers.directory / "commands", servers.directory / "backup"
    with commands.open("wb") as out:
        out.writelines(b"SET key:%08d %0*d\r\n" % (number, VALUE_BYTES, number) for number in range(keys))
    with servers.step("start without keys"):
        servers.serve("n1", 0, "--founders", servers.address("n1"))
    with servers.step("write the keys"), commands.open("rb") as file:
        piping = ["redis-cli", "-p", str(servers.ports["n1"][1]), "--pipe", "--pipe-timeout", "0"]
        subprocess.run(piping, stdin=file, check=True, capture_output=True, timeout=PATIENCE_S)
    servers.kill()
    with servers.step("restart after kill -9"):
        servers.serve("n1", keys)
    with servers.step("backup"):
        run("backup", str(backup), "--connect", servers.address("n1"))
    with servers.step("join"):
        servers.serve("n2", keys, "--join", servers.address("n1"))
    servers.kill()
    with servers.step("restore and start"):
        place = "--data-dir", str(servers.directory / "m1"), "--advertise", servers.address("m1")
        run("restore", str(backup), "--id", "m1", *place)
        servers.serve("m1", keys)
    title = f"{keys:,} keys with {VALUE_BYTES} bytes, and a backup of {backup.stat().st_size / 1e6:,.0f} MB"
    show(title, ["", "clock", "processor", "memory", "at most"], servers.rows)


def run(*arguments: str) -> None:
    """Run a command of tf-raft."""
    subprocess.run([*TF_RAFT, *arguments], check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE_S)


def main(keys: int) -> None:
    """Print the table."""
    with TemporaryDirectory() as base, running(Servers, Path(base, "servers")) as servers:
        measure(servers, keys)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 1_000_000)
