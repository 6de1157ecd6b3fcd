"""A running program goes through `restore` and `recover` of real servers."""

import shutil
import signal

import pytest

import tfraft
from tests.support import bank
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site
from tfraft.client.tcp import succession

pytestmark = pytest.mark.process

OBJECTS = "--objects", f"{bank.__file__}:Bank"


def restore(site, backup):
    shutil.rmtree(site.data("n1"))
    return site.run("restore", backup, "--id=n1", f"--data-dir={site.data('n1')}", f"--advertise={site.address('n1')}")


def recover(site, backup):
    return site.run("recover", "--force-new-cluster", "--id=n1", f"--data-dir={site.data('n1')}", "--yes")


@pytest.mark.parametrize(("repair", "contents", "balance"), [(restore, b"saved", 1), (recover, b"later", 11)])
def test_program_with_a_watch_a_lock_and_an_object_continues(tmp_path, monkeypatch, repair, contents, balance):
    monkeypatch.setattr(succession, "REQUIRED_SILENCE_S", 0)
    monkeypatch.setattr(succession, "REQUIRED_SILENCE_WITH_COPY_S", 0)
    backup = str(tmp_path / "backup")
    with Site(tmp_path) as site:
        site.found("n1", *OBJECTS)
        if repair is recover:
            site.serve("n2", "--join", site.address("n1"), *OBJECTS)
            site.wait_for_voters("n1", "n2")
        with tfraft.connect(site.address("n1"), timeout_s=DEADLINE_S) as client, client.watch("k") as changes:
            accounts, lock = bank.Bank.using(client), client.lock("a", ttl_s=3600)
            lease = lock.acquire()
            client.set("k", "saved")
            accounts.with_lease(lease).deposit.blocking("ada", 1)
            if repair is restore:
                assert site.tf_raft("backup", backup, at="n1").returncode == 0
            client.set("k", "later")
            accounts.deposit.blocking("ada", 10)
            assert [next(changes).value, next(changes).value, changes.get(0)] == [b"saved", b"later", None]
            for server in site.servers:
                server.end(signal.SIGKILL)
            assert (done := repair(site, backup)).returncode == 0, done.stderr
            site.serve("n1", *OBJECTS)

            assert changes.get(DEADLINE_S).contents == {b"k": contents}
            with pytest.raises(tfraft.LeaseLost):
                accounts.with_lease(lease).deposit.blocking("ada", 100)
            lease.release()
            with lock as again:
                assert again.token > lease.token
                assert accounts.with_lease(again).deposit.blocking("ada", 1000) == balance + 1000
            client.set("k", "new")
            assert changes.get(DEADLINE_S).value == b"new"
