"""Acknowledged writes survive a disk that loses the end of a log while its server is stopped."""

import pytest

from tests.process.test_serve import founded
from tests.support.server_processes import Site, eventually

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
