"""Backup, restore and recovery of independent servers as processes, with the commands that users type."""

import json
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from tests.process.test_serve import founded
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = pytest.mark.process


def tf_raft(site: Site, *args: str) -> subprocess.CompletedProcess[str]:
    """Run a command without further settings."""
    command = [sys.executable, "-m", "tfraft", *args]
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=site.environ, timeout=DEADLINE_S
    )


class Writer:
    """Writes k1, k2, … to the cluster from another process until it is closed."""

    def __init__(self, site: Site, at: str) -> None:
        self.acknowledged = 0
        command = [sys.executable, "-m", "tfraft", "prompt", "--connect", site.address(at)]
        self._process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=site.environ
        )
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._write)
        self._thread.start()

    def _write(self) -> None:
        stdin, stdout = self._process.stdin, self._process.stdout
        assert stdin is not None
        assert stdout is not None
        with stdin, stdout:
            while not self._closing.wait(0.005):
                number = self.acknowledged + 1
                stdin.write(b"SET k%d %d\n" % (number, number))
                stdin.flush()
                if stdout.readline() != b"OK\n":
                    return
                self.acknowledged = number

    def close(self) -> int:
        """Stop writing, and return the number of acknowledged writes."""
        self._closing.set()
        self._thread.join(DEADLINE_S)
        self._process.kill()
        self._process.wait()
        return self.acknowledged


def values(site: Site, at: str, count: int) -> list[str]:
    """The values of the keys k1 to k`count`."""
    script = "".join(f"GET k{number}\n" for number in range(1, count + 1))
    return site.tf_raft("prompt", at=at, script=script).stdout.splitlines()


@pytest.mark.slow
def test_backup_during_writes_contains_all_writes_acknowledged_before_it(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founded(site, "n2", "n3")
        writer = Writer(site, "n1")
        try:
            eventually(lambda: writer.acknowledged >= 50, "50 writes")
            before = writer.acknowledged
            done = site.tf_raft("backup", str(tmp_path / "monday"), "--json", at="n2")
            assert (done.returncode, done.stderr) == (0, "")
            after = writer.acknowledged
            eventually(lambda: writer.acknowledged > after, "the writes to go on")
        finally:
            total = writer.close()
        done = restore(site, "m1")
        assert (done.returncode, done.stderr) == (0, "")
        site.serve("m1")
        eventually(lambda: site.leader("m1") == "m1", "m1 to lead")
        found = [value for value in values(site, "m1", total) if value != "(nil)"]
        # It may contain some later writes, too, but only together with all earlier ones.
        assert found == [str(number) for number in range(1, len(found) + 1)]
        assert before <= len(found) <= total

        site.join("m2", "m1")
        site.wait_for_voters("m1", "m2")
        assert values(site, "m2", before) == [str(number) for number in range(1, before + 1)]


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
        site.serve("n3")
        eventually(lambda: site.leader("n3") == "n3", "n3 to lead")
        old = site.servers[:2]
        eventually(lambda: any(one.says("is a server of cluster") for one in old), "the old leader to be refused")
        assert site.tf_raft("prompt", at="n3", script="SET a new\n").stdout == "OK\n"
        assert site.tf_raft("prompt", at="n1", script="SET b old\n").stdout == "OK\n"
        assert site.voters("n3") == ["n3"]
        assert site.tf_raft("prompt", at="n3", script="GET a\nGET b\n").stdout == "new\n(nil)\n"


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
