"""Moves with three servers, while the leader is killed, the user interrupts, or clients write."""

import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest

import tfraft
from tests.support.redis_servers import fill
from tests.support.server_processes import Site, eventually
from tests.tools.import_export.conftest import Moving
from tfraft.cli.moving import MoveDisplay

pytestmark = pytest.mark.process

NAMES = ("n1", "n2", "n3")


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with Site(tmp_path) as site:
        yield site


def start_three(site):
    site.found("n1")
    for name in NAMES[1:]:
        site.join(name, "n1")
    site.wait_for_voters(*NAMES)
    return ",".join(map(site.address, NAMES))


@pytest.mark.parametrize("keys", [3000, pytest.param(100_000, marks=[pytest.mark.campaign, pytest.mark.timeout(1800)])])
def test_a_round_trip_keeps_everything_when_the_leader_is_killed(site, source, target, capfd, monkeypatch, keys):
    fill(source, keys, large=keys // 2)
    move, show, killed = Moving(start_three(site), capfd), MoveDisplay.progress, []

    def kill_the_leader(self, phase, done, total):
        show(self, phase, done, total)
        if phase == "keys copied" and done > total // 3 and not killed:  # The next batch is under way.
            killed.append(site.servers[NAMES.index(leader)].end(signal.SIGKILL))

    leader = site.wait_for_leader("n1")
    monkeypatch.setattr(MoveDisplay, "progress", kill_the_leader)
    assert (move("import", source.url), killed) == (0, [-signal.SIGKILL]), move.err
    assert move("export", target.url) == 0, move.err
    (digest, details), (expected_digest, expected) = target.state(), source.state()
    assert [read for read in expected if details.get(read) != expected[read]][:5] == []
    assert digest == expected_digest


def test_an_export_is_one_state_while_clients_write(site, target, capfd):
    site.found("n1")
    keys, is_done = [f"counter {number}" for number in range(50)], Event()
    with tfraft.connect(site.address("n1"), timeout_s=60) as client, ThreadPoolExecutor(1) as thread:

        def count():
            for number in range(1, 1_000_000):
                client.mset(dict.fromkeys(keys, number))
                if is_done.is_set():
                    return

        client.mset({f"filler {number}": bytes(1000) for number in range(3000)} | dict.fromkeys(keys, 0))
        counting = thread.submit(count)
        code = Moving(site.address("n1"), capfd)("export", target.url)
        is_done.set()
        counting.result()
    assert (code, len(set(target.call("MGET", *keys)))) == (0, 1)


def test_an_import_that_ctrl_c_has_ended_can_be_repeated(site, source, target, capfd):
    fill(source, 1000, large=10)
    site.found("n1")
    eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
    move = Moving(site.address("n1"), capfd)
    interrupting = (
        "import signal, sys; from tfraft.cli import main, moving;"
        "moving.MoveDisplay.progress = lambda self, phase, done, total: "
        "phase == 'keys copied' and done and signal.raise_signal(signal.SIGINT);"
        "sys.exit(main.main())"
    )
    command = [sys.executable, "-c", interrupting, "import", source.url, "--connect", move.address]
    done = subprocess.run(command, capture_output=True, text=True, env=site.environ, timeout=120)
    assert (done.returncode, done.stdout) == (130, "")
    assert done.stderr == (
        "interrupted; the target is incomplete: "
        "run the command again with --replace (other keys stay), or with a new, empty target\n"
    )
    assert [move("import", source.url), move("import", source.url, "--replace"), move("export", target.url)] == [
        7,
        0,
        0,
    ]
    assert target.state() == source.state()


def test_an_import_stops_when_the_cluster_is_full(site, source, capfd):
    source.call_all([("SET", number, bytes(1000)) for number in range(1000)])
    site.found("n1", "--max-memory-bytes", "1000000")
    eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
    move = Moving(site.address("n1"), capfd)
    assert move("import", source.url) == 4
    assert "error: the cluster refuses writes: " in move.err
    assert "maxmemory" in move.err
