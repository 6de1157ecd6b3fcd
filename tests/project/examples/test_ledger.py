"""The ledger of `examples/ledger` in real web servers, under crashes, pauses and partitions."""

import asyncio
import http.client
import json
import os
import re
import signal
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import count
from random import Random

import pytest

from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.support.systems import needs_linux
from tfraft import connect
from tfraft.testing.chaos.relay import Relay, RelayLinks

pytestmark = pytest.mark.process

LEDGER = ROOT / "examples" / "ledger"
NAMES = "n1", "n2", "n3"
RECORDING_EXIT_CODES = """
import os, runpy, sys

def waitpid(*arguments, original=os.waitpid):
    process, status = original(*arguments)
    if process:
        with open("exit codes", "a") as file:
            print(os.waitstatus_to_exitcode(status), file=file)
    return process, status

os.waitpid = waitpid
if sys.argv[1] == "uvicorn":
    from uvicorn.supervisors.multiprocess import Process

    Process.is_alive = lambda worker, timeout=None: worker.process.is_alive()
runpy.run_module(sys.argv.pop(1), run_name="__main__")
"""
"""Runs a web server, and records how each of its workers ends.

The health check of uvicorn is left out, because no timeout suits it: it kills a worker that starts slowly, and waits
for the whole time if a worker dies during a check."""


class WebSite(Site):
    """Web servers with the ledger, each in a process group of its own."""

    def __exit__(self, *error):
        for process in self.processes:
            if process.poll() is None and os.getpgid(process.pid) == process.pid:
                os.killpg(process.pid, signal.SIGKILL)
        super().__exit__(*error)

    def start(self, name, server, *options, names=("n1",), **variables):
        host, port = self.address(f"web {name}").split(":")
        words = {
            "uvicorn": ["--app-dir", LEDGER, "--host", host, "--port", port, "--no-access-log", "api:app"],
            "gunicorn": ["--pythonpath", LEDGER, "--bind", f"{host}:{port}", "wsgi:app"],
        }[server]
        (self.path / "gunicorn.conf.py").write_text("post_worker_init = lambda worker: worker.log.info('is ready')")
        members = ",".join(f"{one}={self.address(one)}" for one in names)
        environ = {**self.environ, "HOME": str(self.path), "NODE": name, "MEMBERS": members, **variables}
        with (self.path / f"{name}.log").open("ab") as log:
            command = [sys.executable, "-c", RECORDING_EXIT_CODES, server, *options, *words]
            process = subprocess.Popen(command, cwd=self.path, env=environ, stderr=log, start_new_session=True)
        self.processes.append(process)
        return process

    def ask(self, name, method, path):
        """The answer; None if there is none, or the cluster is unavailable."""
        request = urllib.request.Request(f"http://{self.address(f'web {name}')}{path}", method=method)
        try:
            with urllib.request.urlopen(request, timeout=1.0) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            error.close()
            if error.code != 503:
                raise
        except OSError, http.client.HTTPException:
            return None

    def insist(self, method, path, names=("n1",)):
        """Repeat a request at changing servers until it has an answer."""
        answers, chance = [], Random()
        eventually(
            lambda: answers.append(self.ask(chance.choice(names), method, path)) or answers[-1] is not None, path
        )
        return answers[-1]

    def wait_for_workers(self, count):
        """Wait until this many workers have started to serve. Before that, SIGTERM would simply kill them."""
        log = self.path / "n1.log"
        eventually(lambda: len(re.findall("startup complete|is ready", log.read_text())) >= count, "the workers")

    def exit_codes_after_stopping(self, master):
        master.terminate()
        master.wait(DEADLINE_S)
        assert "Traceback" not in (self.path / "n1.log").read_text()
        return [*map(int, (self.path / "exit codes").read_text().split())]

    def holder(self, name):
        """The process that runs the node."""
        return int((self.data(name) / "LOCK").read_text() or 0)


@pytest.fixture
def site(tmp_path):
    with WebSite(tmp_path) as site:
        yield site


@contextmanager
def relays(site):
    """Forward the addresses of the members to their own ports. Yields a function that cuts one off, or none."""
    links, loop = RelayLinks(Random(0)), asyncio.new_event_loop()
    each = {name: Relay(name, site.address(f"own {name}"), links) for name in NAMES}
    for name, relay in each.items():
        loop.run_until_complete(relay.listen(site.address(name)))

    def isolate(*names):
        links.repair()
        links.block(names, NAMES)
        links.block(NAMES, names)

    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    try:
        yield lambda *names: loop.call_soon_threadsafe(isolate, *names)
    finally:
        for relay in each.values():
            asyncio.run_coroutine_threadsafe(relay.close(), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


def test_each_payment_is_made_once_under_crashes_pauses_and_partitions(site):
    def start(name):
        return site.start(name, "uvicorn", names=NAMES, LISTEN=site.address(f"own {name}"))

    def pay():
        while not is_over.is_set():
            balances.append(site.insist("PUT", f"/payments/{next(ids)}?source=ada&target=bob&amount=1", NAMES))

    def leader_after_more_payments():
        goal = len(balances) + 20
        eventually(lambda: len(balances) >= goal or any(payer.done() for payer in payers), "payments")
        return site.wait_for_leader(*NAMES)

    balances, ids, is_over = [], count(), threading.Event()
    with relays(site) as isolate, ThreadPoolExecutor() as pool:
        processes = {name: start(name) for name in NAMES}
        site.insist("PUT", "/payments/salary?target=ada&amount=1000000", NAMES)
        site.wait_for_voters(*NAMES)
        payers = [pool.submit(pay) for _ in range(3)]
        try:
            processes[killed := leader_after_more_payments()].kill()
            processes[killed].wait()
            processes[killed] = start(killed)
            (paused := processes[leader_after_more_payments()]).send_signal(signal.SIGSTOP)
            leader = leader_after_more_payments()
            paused.send_signal(signal.SIGCONT)
            isolate(leader)
            leader_after_more_payments()
            isolate()
            for process in processes.values():
                process.kill()
                process.wait()
            for name in NAMES:
                start(name)
            leader_after_more_payments()
        finally:
            is_over.set()
        assert [payer.result() for payer in payers] == [None] * 3
        assert sorted(balances) == list(range(1_000_000 - len(balances), 1_000_000))
        for name in NAMES:
            assert site.insist("GET", "/accounts/bob", [name]) == len(balances)


@pytest.mark.parametrize("server", ["uvicorn", "gunicorn"])
def test_another_worker_takes_over_the_node(site, server):
    pytest.importorskip(server)
    master = site.start("n1", server, "--workers", "2")
    assert site.insist("PUT", "/payments/1?target=ada&amount=1") == 1
    site.wait_for_workers(2)
    os.kill(killed := site.holder("n1"), signal.SIGKILL)
    eventually(lambda: site.holder("n1") not in (0, killed), "another worker")
    assert [site.insist("PUT", f"/payments/{number}?target=ada&amount=1") for number in (1, 2)] == [1, 2]
    site.wait_for_workers(3)
    usual = -signal.SIGTERM if server == "uvicorn" else 0  # uvicorn raises the signal again when it has shut down.
    assert site.exit_codes_after_stopping(master) == [-signal.SIGKILL, usual, usual]


def test_with_preload_each_worker_exits_normally(site):
    pytest.importorskip("gunicorn")
    master = site.start("n1", "gunicorn", "--workers", "2", "--preload")
    assert site.insist("PUT", "/payments/1?target=ada&amount=1") == 1
    site.wait_for_workers(2)
    assert site.exit_codes_after_stopping(master) == [0, 0]


@needs_linux("waitid")
def test_with_preload_the_master_runs_the_node_and_its_workers_keep_neither_lock_nor_port(site):
    pytest.importorskip("gunicorn")
    master = site.start("n1", "gunicorn", "--workers", "2", "--preload")
    assert [site.insist("PUT", f"/payments/{number}?target=ada&amount=1") for number in (1, 2, 3)] == [1, 2, 3]
    assert site.holder("n1") == master.pid
    site.wait_for_workers(2)  # A worker that is frozen right after its fork has not closed its copies yet.
    os.killpg(master.pid, signal.SIGSTOP)  # The workers outlive their master.
    try:
        master.kill()
        os.waitid(os.P_PID, master.pid, os.WEXITED | os.WNOWAIT)
        members = f"n1={site.address('n1')}"
        script = subprocess.run(
            [sys.executable, LEDGER / "ledger.py", "n1", members], cwd=site.path, capture_output=True
        )
    finally:
        os.killpg(master.pid, signal.SIGKILL)
    assert (script.stdout, script.stderr) == (b"ada has 93\n", b"")


def test_the_tools_work_with_an_embedded_node_and_serve_continues_with_a_later_class(site):
    web = site.start("n1", "uvicorn")
    site.insist("PUT", "/payments/1?target=ada&amount=5")
    assert site.tf_raft("status", at="n1").returncode == 0
    assert "n1" in site.tf_raft("doctor", at="n1").stdout
    assert site.tf_raft("backup", str(site.path / "ledger.backup"), at="n1").returncode == 0
    web.terminate()
    web.wait(DEADLINE_S)
    site.serve("n1", "--objects", f"{LEDGER / 'ledger_v2.py'}:Ledger")
    with connect(site.address("n1"), timeout_s=DEADLINE_S) as client:
        assert client.execute("EVALMETHOD", "Ledger", "deposit", '{"account": "ada", "amount": 1}') == b"6"
        assert client.hget("tf-raft:object:Ledger:accounts", "ada") == b'{"balance":6,"currency":"EUR"}'
