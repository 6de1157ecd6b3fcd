"""`tf-raft lock`: runs a command on one machine at a time, and stops it before the lock expires."""

import os
import signal
import socket
import subprocess
import sys
import time

import pytest

import tfraft
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.support.systems import needs_linux, skip_module_on_windows
from tests.whole.process.lab import is_alive
from tfraft.cli import lock_guard

skip_module_on_windows("signals and process groups")

pytestmark = pytest.mark.process

STUBBORN = "trap '' TERM; sleep 100 & echo $!; wait"
"""A command with a child, of which neither ends on SIGTERM. Prints the id of the child."""
NOT_FREE = "error: the lock 'a' was not free in time\n"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("lock")) as site:
        site.found("n1", "--resp-listen", "off", "--http-listen", "off")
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
        assert end_of(start(site, "echo ran", "--wait", "0", "--timeout", "300")) == (75, "", NOT_FREE)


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


ESCAPING = {
    "child": STUBBORN,
    "other group": "timeout 100 sh -c 'echo $$; exec sleep 100'; true",
    "other session": "setsid sh -c 'trap \"\" TERM; echo $$; exec sleep 100' & wait",
    "daemon": "(env -i setsid sh -c 'echo $$; exec sleep 100' &); sleep 100",
}


WITH_SETSID = needs_linux("the programs setsid and timeout")


@pytest.mark.parametrize(
    "script",
    [pytest.param(one, id=name, marks=() if one is STUBBORN else WITH_SETSID) for name, one in ESCAPING.items()],
)
def test_all_processes_are_stopped_when_the_lock_is_lost(site, client, script):
    process = start(site, script, "--ttl", "5")
    child = int(process.stdout.readline())
    client.flushall()
    assert end_of(process) == (4, "", "error: the lock was lost, so the command was stopped\n")
    assert not is_alive(child)


@pytest.mark.skipif(not os.path.exists("/bin/ps"), reason="needs ps")
def test_other_systems_find_the_processes_with_ps(monkeypatch):
    monkeypatch.setattr(lock_guard, "_IS_LINUX", False)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as child:
        assert (child.pid, os.getpid()) in list(lock_guard._processes())


@WITH_SETSID
def test_daemon_that_the_command_leaves_behind_is_stopped_before_the_release(site, client):
    code, output, _ = end_of(start(site, "setsid sleep 100 & echo $!"))
    assert (code, is_alive(int(output))) == (0, False)


@WITH_SETSID
def test_command_is_stopped_if_its_parent_is_killed(site, client):
    process = start(site, "setsid sleep 100 & echo $PPID $!; wait")
    parent, child = map(int, process.stdout.readline().split())
    os.kill(parent, signal.SIGKILL)
    assert end_of(process) == (
        4,
        "",
        "error: the parent process of the command was killed, so the command was stopped\n",
    )
    assert not is_alive(child)


def test_lock_stays_taken_for_the_least_time_after_a_short_command(site, client):
    options = "--wait", "0", "--at-least", "3600", "--timeout", "300"
    assert [end_of(start(site, "echo ran", *options))[:2] for _ in range(2)] == [(0, "ran\n"), (75, "")]
    (left_s,) = client.httl("tf-raft:lock:a", *client.hkeys("tf-raft:lock:a"))
    assert 3000 < left_s <= 3600


def test_script_without_an_interpreter_line_runs_without_our_settings_for_grpc(site, client, tmp_path, monkeypatch):
    (program := tmp_path / "program").write_text('echo "$1" ${GRPC_DNS_RESOLVER-unset}\n')
    program.chmod(0o700)
    environ = {name: value for name, value in site.environ.items() if not name.startswith("GRPC_")}
    monkeypatch.setattr(site, "environ", environ)
    done = site.run("lock", "a", "--connect", site.address("n1"), "--", str(program), "a b")
    assert (done.returncode, done.stdout) == (0, "a b unset\n")


def test_process_that_the_command_leaves_behind_can_finish(tmp_path):
    ours, theirs = socket.socketpair()
    script = f"(while kill -0 $$ 2>/dev/null; do :; done; sleep 0.1; echo done > '{tmp_path}/log') &"
    code = f"import sys, lock_guard; lock_guard.LINGER_S = {DEADLINE_S}; lock_guard.main(*sys.argv[1:])"
    with ours, theirs:
        ours.sendall(b"until %f\n" % (time.monotonic() + 3600))
        words = [
            sys.executable,
            "-BS",
            "-c",
            f"import sys; sys.path.append({os.path.dirname(lock_guard.__file__)!r}); {code}",
        ]
        subprocess.run(
            [*words, str(theirs.fileno()), "1", "sh", "-c", script],
            pass_fds=[theirs.fileno()],
            check=True,
            timeout=DEADLINE_S,
        )
    assert (tmp_path / "log").read_text() == "done\n"


def test_program_that_cannot_be_executed_is_reported(site, client, tmp_path):
    (program := tmp_path / "program").write_bytes(b"\0")
    program.chmod(0o700)
    done = site.run("lock", "a", "--connect", site.address("n1"), "--", str(program))
    assert (done.returncode, done.stderr) == (127, f"error: {program}: Exec format error\n")


@WITH_SETSID
@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
def test_command_has_ended_when_the_lock_of_a_failed_holder_passes_on(site, client, number):
    process = start(
        site, ESCAPING["other session"], "--ttl", "10"
    )  # The command is killed a tenth of this before the lock expires.
    child = int(process.stdout.readline())
    process.send_signal(number)
    with client.lock("a"):
        assert not is_alive(child)
    process.send_signal(signal.SIGCONT)
    assert end_of(process)[0] == (4 if number == signal.SIGSTOP else -9)


def test_unknown_command_is_reported_without_a_server(site):
    done = site.run("lock", "a", "--", "no-such-program", "--help")
    assert (done.returncode, done.stderr) == (127, "error: no-such-program: command not found, or not executable\n")
