"""`tf-raft lock`: runs a command on one machine at a time, and stops it before the lock expires."""

import signal
import subprocess
import sys

import pytest

import tfraft
from tests.process.lab import is_alive
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = pytest.mark.process

STUBBORN = "trap '' TERM; sleep 100 & echo $!; wait"
"""A command with a child, of which neither ends on SIGTERM. Prints the id of the child."""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("lock")) as site:
        site.serve("n1", "--bootstrap", "--resp-listen", "off", "--http-listen", "off")
        yield site


@pytest.fixture
def client(site):
    with tfraft.connect(site.address("n1"), timeout_s=DEADLINE_S) as client:
        client.flushall()
        yield client


def start(site, script, *options):
    command = [sys.executable, "-m", "tfraft", "lock", "a", "--connect", site.address("n1"), *options]
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    process = subprocess.Popen([*command, "--", "sh", "-c", script], env=site.environ, text=True, **pipes)
    site.processes.append(process)
    return process


def end_of(process):
    output, errors = process.communicate(timeout=DEADLINE_S)
    return process.returncode, output, errors


def test_command_waits_for_the_lock_and_gets_input_token_and_exit_code(site, client):
    with client.lock("a") as lease:
        process = start(site, "read line; echo $line $TFRAFT_LOCK_TOKEN; exit 7")
        eventually(lambda: client.hlen("tf-raft:lock:a") == 2, "the command to wait")
    word, token = process.communicate("hello\n", DEADLINE_S)[0].split()
    assert (process.returncode, word, int(token) > lease.token, client.dbsize()) == (7, "hello", True, 0)


def test_command_is_not_run_if_the_lock_is_not_free_in_time(site, client):
    with client.lock("a"):
        assert end_of(start(site, "echo ran", "--wait", "0")) == (75, "", "error: the lock 'a' was not free in time\n")


def test_signal_while_waiting_leaves_the_queue(site, client):
    with client.lock("a"):
        process = start(site, "echo ran", "--ttl", "3600")
        eventually(lambda: client.hlen("tf-raft:lock:a") == 2, "the command to wait")
        process.terminate()
        assert (end_of(process), client.hlen("tf-raft:lock:a")) == ((143, "", ""), 1)


def test_signals_are_passed_on(site, client):
    process = start(site, "trap 'echo got' USR1; echo ready; read line; read line")
    for number, line in (signal.SIGUSR1, "ready\n"), (signal.SIGTERM, "got\n"):
        assert process.stdout.readline() == line
        process.send_signal(number)
    assert process.wait(DEADLINE_S) == 143
    assert end_of(process)[2] == ""


def test_whole_process_group_is_stopped_when_the_lock_is_lost(site, client):
    process = start(site, STUBBORN, "--ttl", "3")
    child = int(process.stdout.readline())
    client.flushall()
    assert end_of(process) == (4, "", "error: the lock was lost, so the command was stopped\n")
    eventually(lambda: not is_alive(child), "the child to end")


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
def test_command_has_ended_when_the_lock_of_a_failed_holder_passes_on(site, client, number):
    process = start(site, STUBBORN, "--ttl", "10")  # The command is killed a tenth of this before the lock expires.
    child = int(process.stdout.readline())
    process.send_signal(number)
    with client.lock("a"):
        assert not is_alive(child)
    process.send_signal(signal.SIGCONT)
    assert end_of(process)[0] == (4 if number == signal.SIGSTOP else -9)


def test_unknown_command_is_reported_without_a_server(site):
    done = site.run("lock", "a", "--", "no-such-program", "--help")
    assert (done.returncode, done.stderr) == (127, "error: no-such-program: command not found, or not executable\n")
