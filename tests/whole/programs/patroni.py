"""Patroni with two PostgreSQL servers on the module in `examples/postgresql`: bootstrap, switchover and failover."""

import asyncio
import json
import os
import shutil
import signal
import site
import socket
import subprocess
import tempfile
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from random import Random

from tests.support.project import ROOT
from tfraft.errors import Unavailable
from tfraft.testing.chaos.chaos_cluster import ChaosCluster, wait_until

STEP_S = 90.0
USER = "nobody" if hasattr(os, "getuid") and os.getuid() == 0 else None
"""PostgreSQL does not run as root."""
OPTIONS = ("--insecure",) if USER else ()
"""As the example advises for a Patroni that runs under another account than the servers."""


def postgresql_programs() -> Path | None:
    """The directory of initdb, on PATH or where Debian installs it."""
    found = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    return None if found is None else Path(found).resolve().parent


def install_module(environment: Path) -> None:
    """Add the example to Patroni, and let it import tf-raft and its dependencies from here."""
    (packages,) = environment.glob("lib/python*/site-packages")
    shutil.copy(ROOT / "examples" / "postgresql" / "patroni_dcs.py", packages / "patroni" / "dcs" / "tfraft.py")
    (packages / "tfraft.pth").write_text("\n".join([str(ROOT / "src"), *site.getsitepackages()]))


class Member:
    """One Patroni with its PostgreSQL. The sockets reserve their ports."""

    def __init__(self, name: str, folder: Path, environment: Path, addresses: str) -> None:
        self.name, self._folder, self._environment = name, folder / name, environment
        self._sockets = socket.socket(), socket.socket()
        for reserved in self._sockets:
            reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reserved.bind(("127.0.0.1", 0))
        self._api, database = (f"127.0.0.1:{reserved.getsockname()[1]}" for reserved in self._sockets)
        self._url = f"postgresql://postgres:test@{database}/postgres"
        self._process: subprocess.Popen[bytes] | None = None
        accounts = {"superuser": "postgres", "replication": "replicator"}
        configuration = {
            "scope": "demo",
            "name": name,
            "tfraft": {"addresses": addresses},
            "restapi": {"listen": self._api, "connect_address": self._api},
            "bootstrap": {"dcs": {"ttl": 20, "loop_wait": 2, "retry_timeout": 8, "synchronous_mode": True}},
            "watchdog": {"mode": "off"},
            "postgresql": {
                "listen": database,
                "connect_address": database,
                "data_dir": str(self._folder / "data"),
                "bin_dir": str(postgresql_programs()),
                "pgpass": str(self._folder / "pgpass"),
                "pg_hba": ["host all all 127.0.0.1/32 md5", "host replication all 127.0.0.1/32 md5"],
                "authentication": {role: {"username": user, "password": "test"} for role, user in accounts.items()},
                "parameters": {"unix_socket_directories": "", "shared_buffers": "16MB"},
                "use_pg_rewind": True,
            },
        }
        self._folder.mkdir()
        (self._folder / "patroni.yml").write_text(json.dumps(configuration))
        if USER:
            shutil.chown(self._folder, USER)

    def _start(self, program: Path, *words: str, log: Path) -> subprocess.Popen[bytes]:
        environ = {"PATH": os.environ["PATH"], "HOME": str(self._folder), "LANG": "C.UTF-8"}
        with log.open("ab") as output:
            return subprocess.Popen(
                [program, *words], cwd=self._folder, env=environ, user=USER, stdout=output, stderr=output
            )

    def start(self, logs: Path) -> None:
        self._process = self._start(self._environment / "bin" / "patroni", "patroni.yml", log=logs / f"{self.name}.log")

    def control(self, *words: str, logs: Path) -> None:
        """Run patronictl."""
        program, log = self._environment / "bin" / "patronictl", logs / "patronictl.log"
        if self._start(program, "-c", "patroni.yml", *words, log=log).wait(STEP_S):
            raise Unavailable(f"patronictl {words[0]} has failed")

    def crash(self) -> None:
        """End Patroni without a chance to release its key, and then PostgreSQL."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()
        with suppress(FileNotFoundError, ProcessLookupError):
            os.kill(int((self._folder / "data" / "postmaster.pid").read_text("utf-8").split()[0]), signal.SIGQUIT)

    def has_role(self, role: str) -> bool:
        """Whether the health check of this name succeeds."""
        try:
            with urllib.request.urlopen(f"http://{self._api}/{role}", timeout=5):
                return True
        except OSError:
            return False

    def sql(self, statement: str) -> str:
        words = [f"{postgresql_programs()}/psql", "-XAtc", statement, self._url]
        return subprocess.run(words, capture_output=True, text=True, timeout=STEP_S, check=False).stdout.strip()


async def wait_for_roles(primary: Member, *replicas: Member) -> None:
    def have_roles() -> bool:
        return primary.has_role("primary") and all(replica.has_role("synchronous") for replica in replicas)

    await wait_until(lambda: asyncio.to_thread(have_roles), STEP_S, lambda: f"{primary.name} as the primary")


async def add_row(primary: Member, number: int, step: str) -> None:
    """Write at the primary, which must have the rows of all earlier steps."""
    await asyncio.to_thread(
        primary.sql, f"CREATE TABLE IF NOT EXISTS steps (n int); INSERT INTO steps VALUES ({number})"
    )
    rows = await asyncio.to_thread(primary.sql, "SELECT count(*) FROM steps")
    if rows != str(number):
        raise Unavailable(f"after {step}, {primary.name} has {rows or 'no'} rows instead of {number}")
    print("patroni:", step, "works", flush=True)


async def play(cluster: ChaosCluster, one: Member, other: Member, logs: Path) -> None:
    one.start(logs)
    await wait_for_roles(one)
    other.start(logs)
    await wait_for_roles(one, other)
    await add_row(one, 1, "bootstrap")

    await asyncio.to_thread(one.control, "switchover", "--candidate", other.name, "--force", logs=logs)
    await wait_for_roles(other, one)
    await add_row(other, 2, "switchover")

    leader = await cluster.leader()
    assert leader is not None
    await cluster.servers[leader.server_id].kill()
    await asyncio.to_thread(other.control, "edit-config", "--set", "loop_wait=1", "--force", logs=logs)
    await wait_for_roles(other, one)
    await add_row(other, 3, "losing the leader of tf-raft")

    other.crash()
    await wait_for_roles(one)
    other.start(logs)
    await wait_for_roles(one, other)
    await add_row(one, 4, "failover")


@contextmanager
def folders(logs: Path) -> Iterator[Path]:
    """Empty `logs`, and yield a temporary folder that USER can enter."""
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as name:
        Path(name).chmod(0o755)
        yield Path(name)


async def check_patroni(environment: Path, logs: Path) -> bool:
    """Returns whether all steps work. The logs of Patroni remain in `logs`."""
    install_module(environment)
    with folders(logs) as folder:
        async with ChaosCluster(folder, Random(0), OPTIONS) as cluster:
            await cluster.bootstrap(3)
            addresses = ",".join(cluster.operator_addresses().values())
            members = [Member(member, folder, environment, addresses) for member in ("pg1", "pg2")]
            try:
                await play(cluster, *members, logs)
            except (Unavailable, PermissionError) as error:
                print(f"patroni: {error}; see {logs}", flush=True)
                return False
            finally:
                for member in members:
                    member.crash()
    return True
