"""Real servers beside a writer, which lose one server whenever `status` says that they can.

An operator's procedure waits only through `WatchedCluster.watch`, which asks for the status without a pause. The first
time that `status` says "can lose 1" in a new *situation*, one server is killed. The others must then confirm a write,
and serve all that were confirmed before. The server is started again, and the procedure continues.

A situation consists of the members with their addresses and votes, and of the starts and stops by the operator so far.
"""

import asyncio
import json
import re
import signal
import subprocess
import sys
import threading
import time
from contextlib import suppress

import tfraft
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.status import status
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.errors import OutcomeUnknown, TfRaftError, Unavailable
from tfraft.support.record import record

KEY = "numbers"
WRITE_TIMEOUT_S = 0.5
"""After this time, the writer connects again and sends the next number."""
WRITE_PAUSE_S = 0.005
"""Leaves the processor to the servers."""
MAX_ATTEMPTS = 5
"""How often the operator types a command that a change of the leader has interrupted."""


class Writer:
    """Appends increasing numbers to a list, from a thread, at the addresses that `addresses()` returns."""

    def __init__(self, addresses):
        self.sent = 0
        self.confirmed = []
        self.last_error = ""
        self._addresses = addresses
        self._stopping = threading.Event()
        self._thread = None

    def start(self):
        self._stopping.clear()
        self._thread = threading.Thread(target=self._write_until_stopped)
        self._thread.start()

    def stop(self):
        self._stopping.set()
        if self._thread is not None:
            self._thread.join(DEADLINE_S)
            assert not self._thread.is_alive()

    def wait_for_new_write(self, what):
        """Wait until a write is confirmed that has not been sent yet."""
        sent = self.sent
        eventually(lambda: self.confirmed and self.confirmed[-1] > sent, what)

    def _write_until_stopped(self):
        while not self._stopping.wait(WRITE_PAUSE_S):
            try:
                with tfraft.connect(self._addresses(), timeout_s=WRITE_TIMEOUT_S) as client:
                    while not self._stopping.wait(WRITE_PAUSE_S):
                        self.sent += 1
                        client.rpush(KEY, self.sent)
                        self.confirmed.append(self.sent)
            except (Unavailable, OutcomeUnknown) as error:
                self.last_error = str(error)


@record
class Report:
    """What `status` prints: a row for each server by its id, and the last line. Both are empty without an answer."""

    rows: dict[str, dict]
    summary: str

    @property
    def allows_a_loss(self):
        """The test of docs/operations.md#restart-the-servers-in-turn."""
        return bool(re.match(r"(healthy|degraded) .* can lose [1-9]", self.summary))

    @property
    def voters(self):
        """Includes all servers that do not answer, whose rows say nothing about a vote."""
        return [name for name, row in self.rows.items() if not row["health"].startswith(("learner", "no vote"))]

    @property
    def leader(self):
        """The leader of the highest term; None if there is none."""
        terms = {name: row["term"] for name, row in self.rows.items() if row["role"] == "leader"}
        return max(terms, key=terms.get, default=None)

    def __str__(self):
        servers = [f"{name} {row['role'] or 'down'} ({row['health']})" for name, row in self.rows.items()]
        return f"{self.summary}; {', '.join(servers)}"

    def is_ok(self, name):
        return name in self.rows and self.rows[name]["health"].startswith("ok")


class WatchedCluster:
    """The servers of `site`, with a writer. `victim` is the role of the server to kill: `leader` or `follower`."""

    def __init__(self, site, victim):
        self.site = site
        self.writer = Writer(self._addresses)
        self.kills = 0
        self._victim = victim
        self._killed = None
        self._servers = {}
        self._options = {}
        self._known_addresses = {}
        self._steps = 0
        self._tested_situations = set()

    # --- What an operator does ---

    def start(self, name, *options, address=None):
        """Start a server, with these options or else with its last ones, at `address` or else at its own."""
        self._steps += 1
        self._options[name] = options or self._options.get(name, ())
        self._known_addresses = {**self._known_addresses, name: address or self.site.address(name)}
        self._serve(name)

    def stop(self, name, number=signal.SIGTERM):
        self._steps += 1
        assert self._servers.pop(name).end(number) == (0 if number == signal.SIGTERM else -number)

    def set_founders(self, *names):
        """Change the founders of these servers for their next start. Returns the options."""
        options = "--founders", ",".join(map(self.site.address, names))
        self._options.update(dict.fromkeys(names, options))
        return options

    def run(self, *words, is_done=lambda report: False):
        """Run a command of `tf-raft` on the cluster, and watch meanwhile.

        If the command fails, it is repeated unless `is_done`: it may have lost its leader, before or after its work."""
        for _ in range(MAX_ATTEMPTS):
            command = [sys.executable, "-m", "tfraft", *words, "--connect", ",".join(self._addresses())]
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, env=self.site.environ)
            self.site.processes.append(process)
            self.watch(lambda _, process=process: process.poll() is not None, f"{words[0]} to end")
            if process.returncode == 0 or is_done(self.watch(lambda report: report.leader, "a leader")):
                return
        raise AssertionError(f"{' '.join(words)} has failed {MAX_ATTEMPTS} times")

    def remove(self, name):
        """Remove a server. If it is running, wait until it exits."""
        self.run("remove", name, is_done=lambda report: name not in report.rows)
        if name in self._servers:
            self.watch(lambda _: self._servers[name].process.poll() is not None, f"{name} to exit")
            del self._servers[name]
        self._known_addresses = {other: at for other, at in self._known_addresses.items() if other != name}

    def lose_all(self):
        """Kill all servers during the writes. Then stop the writer, and forget the addresses."""
        for server in self._servers.values():
            server.process.kill()
        for name in list(self._servers):
            self.stop(name, signal.SIGKILL)
        self.writer.stop()
        self._known_addresses = {}

    def report(self):
        """Run `status` in this process: a new one would take so long to start that it missed short situations."""

        async def ask():
            lines = []
            output = JsonOutput(lines.append)
            async with RemoteCluster(self._addresses()) as cluster:
                await status(Context(cluster, output, EventWatcher(time.time()), VERBS, DEADLINE_S), [])
            output.end()
            answer = json.loads(lines[0])
            return Report({row["node"]: row for row in answer["value"]}, answer["text"].splitlines()[-1])

        with suppress(TfRaftError):
            return asyncio.run(ask())
        return Report({}, "")

    # --- The oracle ---

    def watch(self, condition, what):
        """The first report that meets the condition. Until then, test each new situation that allows a loss."""
        deadline = time.monotonic() + DEADLINE_S
        while True:
            report = self.report()
            if report.allows_a_loss and self._situation(report) not in self._tested_situations:
                began_at = time.monotonic()
                self.accept(report)
                self.kill_one(report)
                self.check_the_others()
                self.restart_the_killed_server()
                deadline += time.monotonic() - began_at
            elif condition(report):
                return report
            assert time.monotonic() < deadline, f"waited {DEADLINE_S:g} s for {what}: {report}"

    def accept(self, report):
        """Do not test the situation of this report, or not again."""
        self._tested_situations.add(self._situation(report))

    def kill_one(self, report):
        """Kill the leader, or the voting follower that was started first, so that the newer ones are needed."""
        voters = [name for name in self._servers if name in report.voters]
        followers = [name for name in voters if report.rows[name]["role"] == "follower"]
        followers += [name for name in voters if name != report.leader]  # On a busy machine, none may give its status.
        self._killed = report.leader if self._victim == "leader" else followers[0]
        self._servers[self._killed].end(signal.SIGKILL)
        self.kills += 1
        print(f"killed {self._killed} after {len(self.writer.confirmed)} confirmed writes: {report}")

    def check_the_others(self):
        """The others confirm a write without the killed server, and serve all earlier ones."""
        self.writer.wait_for_new_write(f"the others to confirm a write without {self._killed}")
        self.check_writes()

    def restart_the_killed_server(self):
        name = self._killed
        self._serve(name)
        process = self._servers[name].process  # It exits if it was removed meanwhile.
        eventually(lambda: self.report().is_ok(name) or process.poll() is not None, f"{name} to be back")

    def check_writes(self):
        """A new client reads every confirmed write, once and in order."""
        confirmed = list(self.writer.confirmed)
        expected = set(confirmed)
        assert [number for number in self.stored_numbers() if number in expected] == confirmed

    def stored_numbers(self):
        with tfraft.connect(self._addresses(), timeout_s=DEADLINE_S) as client:
            return [int(number) for number in client.lrange(KEY, 0, -1)]

    def _serve(self, name):
        self._servers[name] = self.site.serve(name, *self._options[name], "--listen", self._known_addresses[name])

    def _situation(self, report):
        members = frozenset((name, row["address"], name in report.voters) for name, row in report.rows.items())
        return self._steps, members

    def _addresses(self):
        """The addresses that the operator and the writer use. The dict is only replaced, as two threads read it."""
        return list(self._known_addresses.values())
