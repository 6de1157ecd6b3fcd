"""Runs `tf-raft serve` processes for tests, on reserved ports."""

import asyncio
import json
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from types import TracebackType
from typing import Any, Self
from uuid import uuid4

from tests.support.recorder import DEADLINE_S
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.status import status
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.clusters.local.ports import HOST
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.errors import TfRaftError
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.server.health.survey import Survey
from tfraft.server.server_directory import SERVER_FILE, ServerDirectory, decode
from tfraft.support.system.sockets import hold_port

CALM = "--election-timeout-s=10"
"""For tests in which the leader must stay the same. With the default, a pause of half a second causes an election."""
CALM_ENVIRON = {"TFRAFT_ELECTION_TIMEOUT_S": "10"}
"""The same for the commands of a page."""


class Server:
    """A `tf-raft serve` process. `lines` contains its standard error."""

    def __init__(self, site: Site, server_id: str, *args: str, source: Path | None = None) -> None:
        self.server_id = server_id
        self.log = site.path / f"{server_id}.{len(site.servers)}.log"
        options = ["--id", server_id, "--data-dir", str(site.data(server_id)), "--listen", site.address(server_id)]
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-m", "tfraft", "serve", *options, *args],
                stdin=subprocess.DEVNULL,
                stderr=log,
                env=site.environ_for(source),
            )

    @property
    def lines(self) -> list[dict[str, Any]]:
        """The complete log lines so far."""
        return [json.loads(line) for line in self.log.read_text().splitlines(keepends=True) if line.endswith("\n")]

    def says(self, text: str) -> bool:
        """Whether a log line contains this text."""
        return any(text in line["msg"] for line in self.lines)

    def wait_until_it_leads(self) -> None:
        """Wait for that in the log, without a connection, and until all ports are open."""
        eventually(lambda: self.says("is listening on") and self.says("leader of term"), f"{self.server_id} to lead")

    def end(self, number: int = signal.SIGTERM) -> int:
        """Send a signal, and wait for the exit code."""
        self.process.send_signal(number)
        return self.exit_code()

    def exit_code(self) -> int:
        """Wait until the process exits, and return its exit code."""
        return self.process.wait(DEADLINE_S)

    @property
    def last_words(self) -> str:
        """The message of the last log line."""
        return str(self.lines[-1]["msg"])


class Site:
    """Servers with their ports and directories. All processes are killed at the end of the `with` block.

    Each port is reserved by a socket that is bound but never listens, so the system does not assign it to others."""

    def __init__(self, path: Path) -> None:
        self.path = path
        ours = {name: value for name, value in os.environ.items() if not name.startswith("TFRAFT_")}
        self.environ = {**ours, "XDG_STATE_HOME": str(path / "state")}
        self.servers: list[Server] = []
        self.processes: list[subprocess.Popen[bytes]] = []
        self._ports: dict[str, tuple[socket.socket, int]] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        for held, _ in self._ports.values():
            held.close()

    def address(self, server_id: str) -> str:
        """The address of this server."""
        if server_id not in self._ports:
            self._ports[server_id] = hold_port(HOST)
        return f"{HOST}:{self._ports[server_id][1]}"

    def move(self, *server_ids: str) -> None:
        """Assign new addresses to these servers. The old ones remain reserved."""
        for server_id in server_ids:
            self._ports[f"old {server_id}"] = self._ports.pop(server_id)

    def data(self, server_id: str) -> Path:
        """The data directory of this server."""
        return self.path / server_id

    def environ_for(self, source: Path | None) -> dict[str, str]:
        """The environment of a process that imports another release from `source`, or this one if that is None."""
        return self.environ if source is None else {**self.environ, "PYTHONPATH": str(source)}

    def serve(self, server_id: str, *args: str, source: Path | None = None) -> Server:
        """Start this server."""
        server = Server(self, server_id, *args, source=source)
        self.servers.append(server)
        self.processes.append(server.process)
        return server

    def found(self, server_id: str, *args: str, source: Path | None = None) -> Server:
        """Start this server alone, so that others can join it.

        An operator starts it with its own address in `--founders`, and then again without. To save the first start,
        this creates the directory in its place."""
        if not (self.data(server_id) / SERVER_FILE).exists():
            with closing(ServerDirectory.open(self.data(server_id), server_id)) as directory:
                directory.begin(uuid4().hex, ())
        return self.serve(server_id, *args, source=source)

    def found_or_join(self, server_id: str, *args: str, source: Path | None = None) -> Server:
        """Start n1 alone, or let another server join n1."""
        if server_id == "n1":
            return self.found(server_id, *args, source=source)
        return self.serve(server_id, "--join", self.address("n1"), *args, source=source)

    def serve_alone(self, server_id: str, *args: str) -> Server:
        """Start this server as its own only founder."""
        return self.serve(server_id, "--founders", self.address(server_id), *args)

    def join(self, server_id: str, *seeds: str) -> Server:
        """Start this server, and let it join the cluster of the servers `seeds`."""
        return self.serve(server_id, "--join", ",".join(map(self.address, seeds)))

    def tf_raft(self, *args: str, at: str, script: str = "") -> subprocess.CompletedProcess[str]:
        """Run a command on the cluster of the server `at`."""
        return self.run(*args[:1], "--connect", self.address(at), *args[1:], script=script)

    def run(self, *args: str, script: str = "", source: Path | None = None) -> subprocess.CompletedProcess[str]:
        """Run a command without a cluster."""
        return subprocess.run(
            [sys.executable, "-m", "tfraft", *args],
            input=script,
            capture_output=True,
            text=True,
            env=self.environ_for(source),
            timeout=DEADLINE_S,
        )

    def status(self, at: str) -> dict[str, dict[str, Any]]:
        """The rows of STATUS by node; empty if there is no answer.

        This process asks: a new process for each question, while a test waits, would slow down the servers."""

        async def ask() -> list[dict[str, Any]]:
            lines: list[str] = []
            output = JsonOutput(lines.append)
            async with RemoteCluster([self.address(at)]) as cluster:
                await status(Context(cluster, output, EventWatcher(time.time()), VERBS, DEADLINE_S), [])
            output.end()
            return list(json.loads(lines[0])["value"])

        try:
            return {row["node"]: row for row in asyncio.run(ask())}
        except TfRaftError:
            return {}

    def survey(self, *at: str) -> ClusterStatus:
        """The statuses of these servers, and of the members that they know."""

        async def ask() -> ClusterStatus:
            survey = Survey([*map(self.address, at)])
            try:
                return await survey.first_query()
            finally:
                await survey.close()

        return asyncio.run(ask())

    def voters(self, at: str) -> list[str]:
        """The nodes with a vote; empty if there is no answer."""
        latest = self.survey(at).latest
        return sorted(latest.voters) if latest else []

    def wait_for_voters(self, *names: str) -> None:
        """Wait until these servers have finished joining: each has applied their votes, and follows the leader.

        The leader lists a voter earlier, when the others may not even know of it."""

        def have_joined() -> bool:
            cluster = self.survey(names[0])
            if (leader := cluster.leader) is None or not {*names} <= leader.voters.keys() & cluster.statuses.keys():
                return False
            return all(
                cluster.statuses[name].leader_id == leader.server_id
                and cluster.statuses[name].last_applied >= max(leader.configuration_index, 1)
                and not decode((self.data(name) / SERVER_FILE).read_bytes(), "").join
                for name in names
            )

        eventually(have_joined, f"{', '.join(names)} to vote")

    def followed_by(self, server_id: str) -> list[str]:
        """The servers to which this one replicates its log; empty if it is not the leader."""

        async def ask() -> list[str]:
            admin = AdminClient(self.address(server_id))
            try:
                return [peer.server_id for peer in (await admin.status(DEADLINE_S)).peers]
            finally:
                await admin.close()

        return asyncio.run(ask())

    def leader(self, *at: str) -> str:
        """The leader; empty if there is none."""
        leader = self.survey(*at).leader
        return leader.server_id if leader else ""

    def wait_for_leader(self, *at: str) -> str:
        """The leader, as soon as there is one."""
        return eventually(lambda: self.leader(*at), "a leader")


def eventually(condition: Callable[[], Any], what: str) -> Any:
    """The value of the condition, as soon as it is true."""
    deadline = time.monotonic() + DEADLINE_S
    pause_s = 0.02
    while not (value := _holds_or_pause(condition, pause_s)):
        assert time.monotonic() < deadline, f"waited {DEADLINE_S:g} s for {what}"
        pause_s = min(2 * pause_s, 0.1)
    return value


def _holds_or_pause(condition: Callable[[], Any], pause_s: float) -> Any:
    """Check a condition. If it does not hold, leave the processor to the servers, no shorter than the check took."""
    began_at = time.monotonic()
    if value := condition():
        return value
    time.sleep(max(pause_s, time.monotonic() - began_at))
    return False
