"""The procedures of the manual on real servers: "OK" and "can lose 1" are true at every step.

Each procedure is a function. `watched_cluster.py` has the writer, and kills the servers."""

import re
import shutil
import signal
from functools import partial

import pytest

from tests.support.server_processes import Site, eventually
from tests.whole.process.watched_cluster import WatchedCluster

pytestmark = pytest.mark.process

NAMES = "n1", "n2", "n3"


def start_founders(cluster, *names):
    options = cluster.set_founders(*names)
    for name in names:
        cluster.start(name, *options)
    cluster.writer.start()


def kill_one_at_the_first_ok(cluster):
    eventually(lambda: cluster.writer.confirmed, "the first OK")
    cluster.kill_one(report_with_a_leader(cluster))


def report_with_a_leader(cluster):
    return eventually(lambda: (report := cluster.report()).leader and report, "a leader")


def set_up(cluster, names=NAMES):
    """A cluster with confirmed writes. No server is killed yet: the cases that found a cluster do that."""
    start_founders(cluster, *names)
    wait_until_complete(cluster, names)


def wait_until_complete(cluster, names):
    cluster.site.wait_for_voters(*names)
    cluster.writer.wait_for_new_write("the first OK")
    cluster.accept(eventually(lambda: (report := cluster.report()).allows_a_loss and report, "a complete cluster"))


def wait_for_vote(cluster, name):
    cluster.watch(lambda report: report.is_ok(name), f"{name} to vote")


def wait_until_a_server_may_stop(cluster):
    return cluster.watch(lambda report: report.allows_a_loss, "status to allow a loss")


def check_the_end(cluster, voters):
    assert sorted(wait_until_a_server_may_stop(cluster).voters) == sorted(voters)
    cluster.check_writes()


def join(cluster, name, member):
    cluster.start(name, "--join", cluster.site.address(member))
    wait_for_vote(cluster, name)


def run_without_a_cluster(cluster, *words):
    done = cluster.site.run(*words)
    assert done.returncode == 0, done.stderr
    return done.stdout


# --- docs/operations.md ---


def found(cluster):
    start_founders(cluster, *NAMES)
    kill_one_at_the_first_ok(cluster)
    cluster.check_the_others()
    cluster.restart_the_killed_server()
    check_the_end(cluster, NAMES)


def found_with_a_late_founder(cluster):
    """The last founder joins only after the writer has an answer, so a false OK does not depend on speed.

    No cluster is created until that server answers, and SIGSTOP after its answer could come too late. So it first
    runs with `--join` and an address where nothing listens."""
    site = cluster.site
    first, second, late = sorted(NAMES, key=site.address)
    founders = cluster.set_founders(*NAMES)
    cluster.start(first, *founders)
    cluster.start(second, *founders)
    cluster.start(late, "--join", site.address("unused"))
    site.wait_for_voters(first, second)
    cluster.stop(late)
    writer = cluster.writer
    writer.start()
    eventually(lambda: writer.confirmed or "founders" in writer.last_error, "an OK, or the reason to wait")
    if writer.confirmed:  # With only two voters, as in 0.9.0.
        kill_one_at_the_first_ok(cluster)
        cluster.start(late, *founders)
    else:
        cluster.start(late, *founders)
        kill_one_at_the_first_ok(cluster)
    cluster.check_the_others()


def add(cluster):
    set_up(cluster)
    join(cluster, "n4", "n1")
    cluster.set_founders(*NAMES, "n4")
    check_the_end(cluster, [*NAMES, "n4"])


def add_to_a_single_server(cluster):
    start_founders(cluster, "n1")
    cluster.writer.wait_for_new_write("the first OK")
    cluster.stop("n1")
    cluster.start("n1", *cluster.set_founders(*NAMES))
    join(cluster, "n2", "n1")
    join(cluster, "n3", "n2")
    cluster.set_founders(*NAMES)
    check_the_end(cluster, NAMES)


def remove(cluster):
    """A follower of five servers, and then the leader of four."""
    names = [*NAMES, "n4", "n5"]
    set_up(cluster, names)
    leader = wait_until_a_server_may_stop(cluster).leader
    follower = next(name for name in names if name != leader)
    cluster.remove(follower)
    leader = wait_until_a_server_may_stop(cluster).leader
    cluster.remove(leader)
    check_the_end(cluster, set(names) - {follower, leader})


def move_a_founder(cluster):
    set_up(cluster)
    move_n2(cluster)
    cluster.set_founders(*NAMES)
    check_the_end(cluster, NAMES)


def move_a_server_that_has_joined(cluster):
    """No other server has its old address in a setting, so none can reach it between `update` and its start."""
    start_founders(cluster, "n1")
    cluster.writer.wait_for_new_write("the first OK")
    cluster.stop("n1")
    cluster.start("n1", "--log-level=info")  # Any option replaces its founders.
    for name in "n2", "n3":
        cluster.start(name, "--join", cluster.site.address("n1"))
    wait_until_complete(cluster, NAMES)
    move_n2(cluster)
    check_the_end(cluster, NAMES)


def move_n2(cluster):
    if wait_until_a_server_may_stop(cluster).leader == "n2":
        cluster.run("transfer", "n1")
    cluster.site.move("n2")
    cluster.run("update", "n2", cluster.site.address("n2"))
    cluster.stop("n2")
    cluster.start("n2")
    wait_for_vote(cluster, "n2")


def move_all(cluster):
    set_up(cluster)
    for name in NAMES:
        cluster.stop(name)
    cluster.site.move(*NAMES)
    founders = cluster.set_founders(*NAMES)
    for name in NAMES:
        cluster.start(name, *founders)
    cluster.watch(lambda report: report.leader, "a leader")
    for name in NAMES:
        cluster.run("update", name, cluster.site.address(name))
    check_the_end(cluster, NAMES)


# --- docs/replace.md ---


def replace(cluster, is_lost):
    set_up(cluster)
    cluster.run("transfer", "n3")
    if is_lost:
        cluster.stop("n3", signal.SIGKILL)
    cluster.start("n4", "--founders", ",".join(map(cluster.site.address, ("n1", "n2", "n4"))))
    wait_for_vote(cluster, "n4")
    cluster.remove("n3")
    cluster.set_founders("n1", "n2", "n4")
    check_the_end(cluster, ["n1", "n2", "n4"])


def replace_a_running_server(cluster):
    replace(cluster, is_lost=False)


def replace_a_lost_server(cluster):
    replace(cluster, is_lost=True)


def replace_at_the_same_address(cluster):
    set_up(cluster)
    cluster.remove("n3")
    cluster.start("n4", *cluster.set_founders(*NAMES), address=cluster.site.address("n3"))
    wait_for_vote(cluster, "n4")
    check_the_end(cluster, ["n1", "n2", "n4"])


# --- docs/backup.md ---


def restore(cluster):
    """A backup has every write that was confirmed before it began, and later ones only with all earlier ones."""
    site = cluster.site
    backup = str(site.path / "monday.backup")
    set_up(cluster)
    last_before_the_backup = cluster.writer.confirmed[-1]
    cluster.run("backup", backup)
    cluster.writer.wait_for_new_write("a write after the backup")
    cluster.lose_all()
    place = "--data-dir", str(site.data("m1")), "--advertise", site.address("m1")
    run_without_a_cluster(cluster, "restore", backup, "--id", "m1", *place)
    cluster.start("m1")
    last_promised = max([last_before_the_backup, *cluster.stored_numbers()])
    cluster.writer.confirmed = [number for number in cluster.writer.confirmed if number <= last_promised]
    grow_from(cluster, "m1")


def recover(cluster):
    """The leader's directory is lost. A majority had each confirmed write, so the later of the other logs has all."""
    site = cluster.site
    set_up(cluster)
    leader = wait_until_a_server_may_stop(cluster).leader
    cluster.lose_all()
    shutil.rmtree(site.data(leader))
    survivor = max((name for name in NAMES if name != leader), key=partial(last_usable_entry, cluster))
    place = "--id", survivor, "--data-dir", str(site.data(survivor))
    run_without_a_cluster(cluster, "recover", "--force-new-cluster", *place, "--yes")
    cluster.start(survivor)
    grow_from(cluster, survivor)


def last_usable_entry(cluster, name):
    """The term and the index."""
    printed = run_without_a_cluster(cluster, "log", "verify", "--data-dir", str(cluster.site.data(name)))
    index, term = re.search(r"last usable entry: (\d+) of term (\d+)", printed).groups()
    return int(term), int(index)


def grow_from(cluster, first):
    """The first server of a new cluster confirms writes alone, and two more join it at the same time."""
    cluster.writer.start()
    cluster.writer.wait_for_new_write(f"{first} to confirm a write")
    for name in "m2", "m3":
        cluster.start(name, "--join", cluster.site.address(first))
    for name in "m2", "m3":
        wait_for_vote(cluster, name)
    cluster.set_founders(first, "m2", "m3")
    check_the_end(cluster, [first, "m2", "m3"])


PROCEDURES = (
    found,
    add,
    add_to_a_single_server,
    remove,
    move_a_founder,
    move_a_server_that_has_joined,
    move_all,
    replace_a_running_server,
    replace_a_lost_server,
    replace_at_the_same_address,
    restore,
    recover,
)
CASES = [
    pytest.param(found_with_a_late_founder, "leader", marks=pytest.mark.ci),
    *((procedure, victim) for procedure in PROCEDURES for victim in ("leader", "follower")),
]


@pytest.mark.parametrize(("procedure", "victim"), CASES)
def test_others_serve_every_confirmed_write_whenever_a_server_may_be_lost(tmp_path, procedure, victim):
    with Site(tmp_path) as site:
        cluster = WatchedCluster(site, victim)
        try:
            procedure(cluster)
        finally:
            cluster.writer.stop()
        assert cluster.kills > 0
        assert [server.log.name for server in site.servers if "Traceback" in server.log.read_text()] == []
