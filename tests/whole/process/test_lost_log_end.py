"""Acknowledged writes survive a disk that loses the end of a log while its server is stopped."""

import signal

import pytest

from tests.support.server_processes import Site, eventually
from tests.whole.process.test_serve import founded

pytestmark = [pytest.mark.process, pytest.mark.slow]


def used(log):
    """The number of bytes used in the segment."""
    return len(log.read_bytes().rstrip(b"\0"))


def test_server_whose_latest_writes_were_zeroed_after_a_shutdown_does_not_become_leader(tmp_path):
    with Site(tmp_path) as site:
        founded(site, "n2", "n3")
        n1, n2, n3 = site.servers
        log = site.data("n1") / "n1" / "0000000001.wal"
        assert n3.end() == 0
        before = used(log)
        assert site.tf_raft("prompt", at="n1", script="INCR a\n" * 8).stdout.splitlines()[-1] == "8"
        assert [n1.end(), n2.end()] == [0, 0]

        text = log.read_bytes()
        log.write_bytes(text[:before].ljust(len(text), b"\0"))
        damaged = site.serve("n1")
        site.serve("n3")
        eventually(lambda: damaged.says("n1 does not vote until"), "n1 to notice the damage")
        site.serve("n2")
        eventually(lambda: site.tf_raft("prompt", at="n2", script="GET a\n").stdout == "8\n", "the writes to be there")


def test_server_and_recover_report_a_last_record_with_a_zeroed_sector(tmp_path):
    with Site(tmp_path) as site:
        n1 = site.found("n1")
        n1.wait_until_it_leads()
        assert site.tf_raft("prompt", at="n1", script=f"SET a {'x' * 4000}\n").returncode == 0
        n1.end(signal.SIGKILL)
        log = site.data("n1") / "n1" / "0000000001.wal"
        data = bytearray(log.read_bytes())
        sector = (data.index(b"x" * 4000) // 512 + 2) * 512
        data[sector : sector + 512] = bytes(512)
        log.write_bytes(data)
        asked = site.run("recover", "--force-new-cluster", "--id=n1", f"--data-dir={site.data('n1')}", script="no\n")
        assert "An incomplete record follows" in asked.stderr
        n1 = site.serve("n1")
        n1.wait_until_it_leads()
        assert n1.says(f"{log}: cutting off ")
