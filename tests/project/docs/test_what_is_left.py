"""Follows the table "What is left" of docs/backup.md on servers with a past, and counts the acknowledged writes."""

import re
import shutil

import pytest

import tfraft
from tests.support.logged_saves import read_saves
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = [pytest.mark.process, pytest.mark.slow]

THREE = ("n1", "n2", "n3")


class Operator:
    """Runs servers, of which n1 founds the cluster."""

    def __init__(self, site):
        self.site = site
        self.running = {}
        self.acknowledged = 0
        self.backup = str(site.path / "monday.backup")

    def start(self, *names, options=()):
        for name in names:
            seeds = ",".join(self.site.address(other) for other in THREE if other != name)
            if name == "n1":
                self.running[name] = self.site.found(name, *options)
            else:
                self.running[name] = self.site.serve(name, "--join", seeds, *options)

    def stop(self, *names):
        for name in names:
            assert self.running.pop(name).end() == 0

    def connect(self):
        return tfraft.connect([self.site.address(name) for name in self.running], timeout_s=DEADLINE_S)

    def write(self, count):
        with self.connect() as client:
            for _ in range(count):
                self.acknowledged += 1
                client.set(f"write {self.acknowledged}.", "yes")

    def lost_writes(self):
        self.write(1)
        with self.connect() as client:
            return self.acknowledged - client.dbsize()

    def take_backup(self, at):
        assert self.site.tf_raft("backup", self.backup, at=at).returncode == 0

    def wait_until_all_have_the_writes(self):
        last_index = eventually(lambda: self.site.survey(*self.running).leader, "a leader").commit_index

        def have_applied():
            statuses = self.site.survey(*self.running).statuses
            return all(name in statuses and statuses[name].last_applied >= last_index for name in self.running)

        eventually(have_applied, "all servers to catch up")

    def damage_write(self, name, number):
        """Flip a bit in the record with this write."""
        log = self.site.data(name) / name
        key = f"write {number}.".encode()
        logged = next(logged for logged in read_saves(log) if key in b"".join(logged.save.entries.data))
        flip(log / "0000000001.wal", logged.offset + 40)

    def repair(self, name):
        self.wait_until_all_have_the_writes()
        self.stop(name)
        self.damage_write(name, 5)
        self.start(name)
        eventually(lambda: self.running[name].says("votes again"), "the repair")

    def verify(self, name):
        return self.site.run("log", "verify", f"--data-dir={self.site.data(name)}").stdout

    def follow_lost_quorum(self, *survivors):
        """Choose by what the commands print. Returns the survivor that was recovered, or "backup"."""
        self.stop(*self.running)
        printed = {name: self.verify(name) for name in survivors}
        printed["backup"] = self.site.run("restore", "--check", self.backup).stdout
        entries = {}
        for name, text in printed.items():
            if found := re.search(r"(?:last usable entry:|through entry) (\d+) of term (\d+)", text):
                entries[name] = int(found[2]), int(found[1])
        chosen = max(entries, key=entries.get)
        if chosen == "backup":
            name = "m1"
            command = ["restore", self.backup, f"--advertise={self.site.address(name)}"]
        else:
            name = chosen
            command = ["recover", "--force-new-cluster", "--yes"]
        done = self.site.run(*command, f"--id={name}", f"--data-dir={self.site.data(name)}")
        assert done.returncode == 0, done.stderr
        self.start(name)
        return chosen


def flip(path, offset):
    data = bytearray(path.read_bytes())
    data[offset] ^= 1
    path.write_bytes(data)


@pytest.fixture
def operator(tmp_path):
    with Site(tmp_path) as site:
        yield Operator(site)


@pytest.fixture
def cluster(operator):
    """Three servers with 50 writes, which are also in a backup."""
    operator.start(*THREE)
    operator.site.wait_for_voters(*THREE)
    operator.write(50)
    operator.take_backup("n1")
    operator.wait_until_all_have_the_writes()
    return operator


def test_damaged_server_beside_a_lagging_one_is_repaired_without_loss(cluster):
    cluster.stop("n3")
    cluster.write(50)
    cluster.stop("n1", "n2")
    cluster.damage_write("n1", 60)
    cluster.start(*THREE)
    eventually(lambda: cluster.running["n1"].says("votes again"), "the repair")
    cluster.stop("n2")
    assert cluster.lost_writes() == 0


def test_server_that_refuses_its_data_is_replaced_without_loss(cluster):
    cluster.stop("n3")
    cluster.write(50)
    cluster.stop("n1")
    shutil.rmtree(cluster.site.data("n1") / "n1")
    cluster.start("n1", "n3", "n4")
    n1 = cluster.running.pop("n1")
    assert n1.exit_code() == 7
    assert n1.last_words.endswith("not even from a copy of its files: see docs/backup.md#what-is-left")
    cluster.site.wait_for_voters("n2", "n3", "n4")
    assert cluster.site.tf_raft("remove", "n1", at="n2").returncode == 0
    cluster.stop("n2")
    assert cluster.lost_writes() == 0


def test_only_survivor_that_once_repaired_its_log_is_recovered_and_backed_up_without_loss(cluster):
    cluster.repair("n2")
    cluster.stop("n3")
    cluster.write(50)
    assert cluster.follow_lost_quorum("n2") == "n2"
    cluster.start("n4")
    cluster.site.wait_for_voters("n2", "n4")
    assert cluster.lost_writes() == 0
    cluster.take_backup("n2")
    assert cluster.follow_lost_quorum() == "backup"
    assert cluster.lost_writes() == 0


def test_two_logs_that_were_set_aside_lose_only_the_writes_from_the_later_damage_on(cluster):
    cluster.stop("n3")
    cluster.write(150)
    cluster.stop("n1", "n2")
    cluster.damage_write("n1", 190)
    cluster.damage_write("n2", 196)
    cluster.start(*THREE)
    for server in cluster.running.values():
        eventually(lambda: server.says("is listening on"), "the start")  # noqa: B023
    cluster.stop(*THREE)
    assert re.match(r"n2  DAMAGED.*damaged-1\n$", cluster.verify("n2"), re.DOTALL)
    assert cluster.follow_lost_quorum(*THREE) == "n2"
    assert cluster.lost_writes() == 5


def test_backup_is_preferred_to_a_survivor_that_lags_behind_it(cluster):
    cluster.stop("n3")
    cluster.write(50)
    cluster.take_backup("n1")
    cluster.write(7)
    assert cluster.follow_lost_quorum("n3") == "backup"
    assert cluster.lost_writes() == 7


@pytest.mark.parametrize(("has_records", "chosen", "lost"), [(True, "n1", 0), (False, "backup", 7)])
def test_lone_server_with_a_damaged_snapshot_needs_the_backup_only_if_earlier_records_are_lost(
    operator, has_records, chosen, lost
):
    operator.start("n1", options=["--keep-entries=1"])
    operator.write(50)
    operator.take_backup("n1")
    operator.write(7)
    operator.stop("n1")
    flip(next(operator.site.data("n1").rglob("*.snapshot")), 300)
    if not has_records:
        flip(next(operator.site.data("n1").rglob("*01.wal")), 1_000)
    n1 = operator.site.serve("n1")
    assert (n1.exit_code(), "what-is-left" in n1.last_words) == (7, True)
    assert operator.follow_lost_quorum("n1") == chosen
    assert operator.lost_writes() == lost
