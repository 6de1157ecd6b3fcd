"""`tf-raft serve`: independent servers create a cluster, join it, leave it, and shut down cleanly."""

import json
import shutil
import signal
import socket
import subprocess
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, Site, eventually
from tests.support.systems import needs_linux
from tfraft.clusters.local.ports import HOST
from tfraft.server.server_directory import SERVER_FILE, decode

resource = pytest.importorskip("resource", reason="needs Linux or macOS: Windows has no resource")

pytestmark = pytest.mark.process


def founded(site: Site, *others: str) -> None:
    """A cluster in which n1 and these servers vote."""
    site.found("n1")
    for name in others:
        site.join(name, "n1")
    site.wait_for_voters("n1", *others)


def test_three_servers_form_a_cluster_that_survives_the_loss_of_its_leader(
    tmp_path: Path,
) -> None:
    with Site(tmp_path) as site:
        early = site.join("n3", "n2", "n1")
        eventually(lambda: early.says("n3 has not joined yet: no server answers at"), "n3 to say that it waits")
        founded(site, "n2")
        site.wait_for_voters("n1", "n2", "n3")
        assert early.says("n3 is now a learner")

        done = site.tf_raft("prompt", at="n3", script="SET a 1\nGET a\nKILL n1\n")
        assert done.stdout == "OK\n1\n"
        assert done.stderr.startswith("error line 3: this command cannot kill n1")
        assert done.returncode == 4

        leader = site.wait_for_leader("n2")
        left = next(name for name in ("n1", "n2", "n3") if name != leader)
        process = next(server for server in site.servers if server.server_id == leader)
        assert process.end() == 0
        assert process.last_words.startswith(f"{leader} stopped cleanly")
        done = site.tf_raft("prompt", at=left, script="SET b 2\nGET a\n")
        assert (done.stdout, done.stderr, done.returncode) == ("OK\n1\n", "", 0)
        assert site.tf_raft("status", at=leader).returncode == 3

        again = site.serve(leader)
        eventually(lambda: again.says(f"{leader} follows"), "the old leader to follow the new one")
        eventually(lambda: site.status(left)[leader]["health"].startswith("ok"), "the old leader to catch up")
        assert site.tf_raft("log", leader, at=left).returncode == 0


def test_removed_server_exits_and_refuses_to_start_under_its_id(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founded(site, "n2")
        leaving = site.servers[1]
        done = site.tf_raft("remove", "n2", "--json", at="n1")
        assert (json.loads(done.stdout)["ok"], done.returncode) == (True, 0)
        assert leaving.exit_code() == 0
        assert leaving.last_words == "n2 was removed from its cluster, and stops: its id cannot be used again"

        again = site.serve("n2")
        assert again.exit_code() == 7
        assert again.last_words.startswith("n2 was removed from its cluster, and its id cannot be reused")

        shutil.rmtree(site.data("n2"))
        wiped = site.join("n2", "n1")
        assert wiped.exit_code() == 2
        assert "its id cannot be reused" in wiped.last_words


def test_member_without_its_data_is_refused(tmp_path: Path) -> None:
    """The server has forgotten its vote, and could vote twice in a term."""
    with Site(tmp_path) as site:
        founded(site, "n2")
        assert site.servers[1].end(signal.SIGKILL) == -9
        shutil.rmtree(site.data("n2") / "n2")
        lost = site.serve("n2")
        assert lost.exit_code() == 7
        assert lost.last_words.startswith("the state of n2 is lost")


def test_server_without_data_cannot_use_the_name_of_a_member(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founded(site, "n2", "n3")
        assert site.servers[2].end() == 0
        shutil.rmtree(site.data("n3"))
        wiped = site.join("n3", "n2", "n1")
        assert wiped.exit_code() == 2
        told = "n3 is already a member; if its data is lost, remove n3 and join with a new id"
        assert wiped.last_words == told
        assert list(site.data("n3").iterdir()) == [site.data("n3") / "LOCK"]


def test_interrupted_join_continues_at_the_next_start(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founded(site)
        cluster_id = decode((site.data("n1") / SERVER_FILE).read_bytes(), "").cluster_id
        site.data("n2").mkdir()
        (site.data("n2") / SERVER_FILE).write_text(
            f'format = 1\ncluster_id = "{cluster_id}"\nserver_id = "n2"\njoin = ["{site.address("n1")}"]\n'
            "started = false\nremoved = false\n"
        )
        site.serve("n2")
        site.wait_for_voters("n1", "n2")
        assert decode((site.data("n2") / SERVER_FILE).read_bytes(), "").join == ()


def test_server_logs_its_status_on_sigusr1(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founded(site)

        def says_it() -> bool:
            # Again and again: the server answers other requests a moment before it has a status to log.
            site.servers[0].process.send_signal(signal.SIGUSR1)
            return site.servers[0].says('n1 stands so: {"server_id":"n1","role":"leader"')

        eventually(says_it, "n1 to say it")


def test_new_server_requires_founders_or_join(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        server = site.serve("n1")
        assert server.exit_code() == 2
        assert "give the addresses of all servers in --founders" in server.last_words


def test_founders_create_a_single_cluster_when_all_are_reachable(tmp_path: Path) -> None:
    """If a founder that lost its disk created another one, its clients would find an empty store."""
    with Site(tmp_path) as site:
        names = sorted(("n1", "n2", "n3"), key=site.address)
        founders = ("--founders", ",".join(map(site.address, names)))
        servers = [site.serve(name, *founders) for name in names[:2]]
        for server in servers:
            eventually(partial(server.says, f"no answer from {site.address(names[2])}"), "it to wait for the third")
        servers.append(site.serve(names[2], *founders))
        for server in servers[1:]:
            eventually(partial(server.says, f"{server.server_id} is now a voter"), "it to vote")

        first = servers[0]
        assert [server.end() for server in servers[1:]] == [0, 0]
        assert first.end() == 0
        shutil.rmtree(site.data(names[0]))
        wiped = site.serve(names[0], *founders)
        eventually(partial(wiped.says, "no answer from"), "it to wait for the others")
        for name in names[1:]:
            site.serve(name, *founders)
        assert wiped.exit_code() == 2
        assert wiped.last_words.startswith(f"{names[0]} is already a member; if its data is lost, remove {names[0]}")


def test_data_directory_in_use_by_another_server_is_refused(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founded(site)
        second = site.found("n1")
        assert second.exit_code() == 7
        assert f"is in use by process {site.servers[0].process.pid}" in second.last_words


def test_port_in_use_is_reported(tmp_path: Path) -> None:
    with Site(tmp_path) as site, socket.socket() as stranger:
        stranger.bind((HOST, 0))
        stranger.listen()
        address = f"{HOST}:{stranger.getsockname()[1]}"
        server = site.found("n1", "--listen", address)
        assert server.exit_code() == 75
        assert server.last_words == f"cannot listen on {address}: Address already in use"


@needs_linux("systemd")
@pytest.mark.parametrize(
    ("how", "port"),
    [
        ([], "--listen"),
        ([], "--http-listen"),
        (["--join", f"{HOST}:1"], "--listen"),
        (["--founders", f"{HOST}:1"], "--listen"),
    ],
)
def test_systemd_is_notified_only_after_the_server_listens(how, port, tmp_path):
    with Site(tmp_path) as site, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(site.environ.setdefault("NOTIFY_SOCKET", str(tmp_path / "notify")))
        systemd.setblocking(False)
        with socket.create_server((HOST, 0)) as stranger:
            address = f"{HOST}:{stranger.getsockname()[1]}"
            start = site.serve if how else site.found
            assert start("n1", *how, port, address).exit_code() == 75
        assert systemd.recv(1000).startswith(b"EXTEND_TIMEOUT_USEC=")
        told = []
        with suppress(BlockingIOError):
            while True:
                told.append(systemd.recv(1000))
        assert b"READY=1" not in told


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_signal_ends_a_server_that_has_not_joined_yet(number: int, tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        server = site.join("n2", "n1")
        eventually(lambda: server.says("n2 has not joined yet"), "n2 to look")
        assert server.end(number) == 0
        assert not (site.data("n2") / SERVER_FILE).exists()


@needs_linux("limits of another process")
def test_disk_failure_ends_the_server_with_a_clear_last_log_line(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        # The log goes to a pipe, because the limit below applies to files, and so would the coverage data of the
        # process.
        environ = {name: value for name, value in site.environ.items() if not name.startswith("COVERAGE_")}
        command = [sys.executable, "-m", "tfraft", "serve", "--id", "n1", "--data-dir", str(site.data("n1"))]
        with subprocess.Popen(
            [*command, "--listen", site.address("n1"), "--founders", site.address("n1")],
            stderr=subprocess.PIPE,
            text=True,
            env=environ,
        ) as process:
            try:
                eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
                resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (0, 0))

                def has_ended_after_a_write() -> bool:
                    done = site.tf_raft("prompt", "--timeout", "2", at="n1", script="SET a 1\n")
                    # A new leader writes entries of its own, so it can end before the SET is sent (3) or after it (4).
                    assert done.returncode in (3, 4)
                    return process.poll() is not None

                eventually(has_ended_after_a_write, "n1 to end")
                _, log = process.communicate(timeout=DEADLINE_S)
            finally:
                process.kill()
        last = json.loads(log.splitlines()[-1])
        assert (last["level"], process.returncode) == ("ERROR", 1)
        assert "could not be saved" in last["msg"]
        assert "File too large" in last["msg"]
        assert "Traceback" not in log


@needs_linux("systemd")
def test_server_reads_settings_from_file_and_environment_and_notifies_systemd(tmp_path: Path) -> None:
    with Site(tmp_path) as site, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(site.environ.setdefault("NOTIFY_SOCKET", str(tmp_path / "notify")))
        systemd.setblocking(False)
        config = tmp_path / "n1.toml"
        config.write_text(
            f'id = "n1"\ndata_dir = "{site.data("n1")}"\nlisten = "{site.address("n1")}"\nlog_format = "human"\n'
        )
        site.environ["TFRAFT_FOUNDERS"] = site.address("n1")
        command = [sys.executable, "-m", "tfraft", "serve", "--config", str(config), CALM]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env=site.environ) as process:
            try:
                eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
                process.terminate()
                _, log = process.communicate(timeout=DEADLINE_S)
            finally:
                process.kill()
        assert process.returncode == 0
        assert " INFO    n1 leader of term 1 (votes n1)" in log
        told = [systemd.recv(1000).decode().split(",")[0] for _ in range(5)]
        assert [words for words in told if not words.startswith("STATUS=")] == [
            "EXTEND_TIMEOUT_USEC=3600000000",
            "READY=1",
            "STOPPING=1",
        ]
        assert [words for words in told if words.startswith("STATUS=")] == [
            "STATUS=n1 → candidate of term 1",
            "STATUS=n1 leader of term 1 (votes n1)",
        ]


def test_server_at_a_new_address_logs_the_necessary_command(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founded(site)
        assert site.servers[0].end() == 0
        known, new = site.address("n1"), site.address("another")
        moved = site.serve("n1", "--advertise", new)
        eventually(
            lambda: moved.says(f"the address of n1 in the cluster is {known}, not {new}: use UPDATE n1 {new}"),
            "a warning",
        )


def test_servers_with_new_addresses_find_each_other_through_join(tmp_path):
    with Site(tmp_path) as site:
        founded(site, "n2", "n3")
        assert [server.end() for server in site.servers] == [0, 0, 0]
        site.move("n1", "n2", "n3")
        everywhere = ",".join(map(site.address, ("n1", "n2", "n3")))
        for name in ("n1", "n2"):
            site.serve(name, "--join", everywhere)
        eventually(lambda: site.leader("n1"), "two of them to elect a leader")
        site.serve("n3", "--join", everywhere)
        outdated = "has an outdated address in the cluster"
        eventually(lambda: site.status("n1")["n3"]["health"] == outdated, "the leader to hear the third")
        assert site.tf_raft("update", "n3", site.address("n3"), at="n1").returncode == 0
        eventually(lambda: site.status("n1")["n3"]["health"].startswith("ok"), "the third to have its new address")


@pytest.mark.slow
def test_server_removed_during_its_absence_learns_this_when_it_returns(tmp_path: Path) -> None:
    """§4.2.2: the leader no longer connects to it, so it has to ask."""
    with Site(tmp_path) as site:
        founded(site, "n2", "n3")
        assert site.servers[2].end() == 0
        eventually(lambda: site.tf_raft("remove", "n3", at="n2").returncode == 0, "n3 to be removed")
        eventually(lambda: "n3" not in site.followed_by(site.wait_for_leader("n2")), "the leader to let go of n3")
        site.move("n3")  # After an election, the new leader would contact it again.
        again = site.serve("n3")
        assert again.exit_code() == 0
        assert again.says("says that n3 was removed")
        assert site.serve("n3").exit_code() == 7


def test_log_begins_with_a_variable_that_overrides_the_file(tmp_path):
    config = tmp_path / "n1.toml"
    config.write_text("priority = 1")
    with Site(tmp_path) as site:
        site.environ["TFRAFT_PRIORITY"] = "2"
        server = site.found("n1", "--config", str(config))
        server.wait_until_it_leads()
    first = server.lines[0]
    assert (first["level"], first["msg"]) == (
        "WARNING",
        f"TFRAFT_PRIORITY overrides priority in {config}: using 2, not 1",
    )
