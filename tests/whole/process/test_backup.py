"""Backup, restore and recovery of independent servers as processes, with the commands that users type."""

import json
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.whole.process.test_serve import founded

pytestmark = pytest.mark.process


def tf_raft(site: Site, *args: str) -> subprocess.CompletedProcess[str]:
    """Run a command without further settings."""
    command = [sys.executable, "-m", "tfraft", *args]
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=site.environ, timeout=DEADLINE_S
    )


def restore(site: Site, server_id: str) -> subprocess.CompletedProcess[str]:
    """Restore the backup to the directory of this server."""
    where = ("--data-dir", str(site.data(server_id)), "--advertise", site.address(server_id))
    return tf_raft(site, "restore", str(site.path / "monday"), "--id", server_id, *where)


@pytest.mark.slow
def test_restored_server_with_a_former_name_refuses_the_servers_of_the_old_cluster(tmp_path: Path) -> None:
    """The old leader still connects to this name and address."""
    with Site(tmp_path) as site:
        founded(site, "n2", "n3")
        assert site.tf_raft("prompt", at="n1", script="SET a old\n").stdout == "OK\n"
        assert site.tf_raft("backup", str(tmp_path / "monday"), at="n1").returncode == 0
        assert site.servers[2].end() == 0
        shutil.move(site.data("n3"), tmp_path / "before")
        assert restore(site, "n3").returncode == 0
        restored = site.serve("n3")
        eventually(lambda: site.leader("n3") == "n3", "n3 to lead")
        old = site.servers[:2]
        eventually(lambda: any(one.says("is a server of cluster") for one in old), "the old leader to be refused")
        eventually(lambda: restored.says("finds another cluster"), "n3 to find the old servers")
        assert "n3 refuses reads and writes" in site.tf_raft("prompt", at="n3", script="SET a new\n").stderr
        assert site.tf_raft("prompt", at="n1", script="SET b old\n").stdout == "OK\n"
        assert site.voters("n3") == ["n3"]
        for server in old:
            assert server.end() == 0
        eventually(lambda: restored.says("no longer finds another cluster"), "n3 to serve")
        assert site.tf_raft("prompt", at="n3", script="GET a\nGET b\n").stdout == "old\n(nil)\n"


@pytest.mark.slow
def test_recovered_server_refuses_returning_members_of_the_old_cluster(tmp_path: Path) -> None:
    """The quorum was wrongly considered lost, so the old cluster and the recovered one both run."""
    with Site(tmp_path) as site:
        founded(site, "n2", "n3")
        assert site.tf_raft("prompt", at="n1", script="SET a 1\nSET b 2\n").stdout == "OK\nOK\n"
        eventually(lambda: len({row["applied"] for row in site.status("n1").values()}) == 1, "all to have all of it")
        recover = ("recover", "--force-new-cluster", "--id", "n1", "--data-dir", str(site.data("n1")))
        done = tf_raft(site, *recover, "--yes")
        assert (done.returncode, "is in use by process" in done.stderr) == (7, True)
        for server in site.servers:
            assert server.end(signal.SIGKILL) == -9

        done = tf_raft(site, *recover)
        assert (done.returncode, "add --yes" in done.stderr) == (2, True)
        done = tf_raft(site, *recover, "--yes", "--json")
        assert done.returncode == 0
        assert "are LOST" in done.stderr
        assert json.loads(done.stdout)["value"]["left"] == ["n2", "n3"]
        site.serve("n1")
        eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
        assert site.tf_raft("prompt", at="n1", script="GET a\nGET b\nSET a 9\n").stdout == "1\n2\nOK\n"

        back = [site.serve("n2"), site.serve("n3")]
        eventually(lambda: any(one.says("is a server of cluster") for one in back), "those that are back to be refused")
        eventually(lambda: site.leader("n2"), "them to be a cluster of their own")
        assert site.tf_raft("prompt", at="n2", script="GET a\n").stdout == "1\n"
        assert site.voters("n1") == ["n1"]


def test_log_of_a_stopped_server_can_be_shown_and_damage_has_exit_code_7(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founded(site)
        assert site.tf_raft("prompt", at="n1", script='SET greeting "hello world"\n').stdout == "OK\n"
        data = str(site.data("n1"))
        done = tf_raft(site, "log", "verify", "--data-dir", data)
        assert (done.returncode, "is in use by process" in done.stderr) == (7, True)
        assert site.servers[0].end() == 0

        done = tf_raft(site, "log", "verify", "--data-dir", data)
        assert (done.returncode, done.stdout.startswith("n1  intact: 1 segments")) == (0, True)
        done = tf_raft(site, "log", "show", "--data-dir", data)
        assert 'SET greeting "hello world"' in done.stdout.splitlines()[-1]

        segment = site.data("n1") / "n1" / "0000000001.wal"
        with segment.open("r+b") as file:
            file.seek(segment.read_bytes().index(b"greeting"))
            file.write(b"G")
        done = tf_raft(site, "log", "verify", "--data-dir", data, "--json")
        found = json.loads(done.stdout)
        assert (done.returncode, found["ok"]) == (7, False)
        assert found["value"]["n1"]["first_damage"]["segment"] == "0000000001.wal"
